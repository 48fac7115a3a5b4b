//! Serves a mock as an overloaded service would: some writes take effect late, and the server can crash.

use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use std::collections::HashSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::time::sleep;

/// The time that a slow write takes. It is well within a step's timeout.
pub(super) const SLOW_WRITE: Duration = Duration::from_secs(5);
const FAST_WRITE: Duration = Duration::from_millis(30);
const SLOW_EVERY: usize = 11;

pub(super) struct SlowServer {
    /// Stays bound during a crash, so that no other process can take the port.
    listener: std::net::TcpListener,
    router: Router,
    /// Owns the connections, so that shutting it down closes them all.
    runtime: Option<Runtime>,
}

/// The accepted writes. Like jobs in a durable queue, they outlive their connection and a crash.
struct Queue {
    runtime: Handle,
    accepted: AtomicUsize,
    keys_in_progress: Mutex<HashSet<String>>,
}

impl SlowServer {
    pub(super) fn start(mock: Router) -> SlowServer {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let queue = Queue { runtime: Handle::current(), accepted: 0.into(), keys_in_progress: Mutex::default() };
        let router = mock.layer(from_fn_with_state(Arc::new(queue), enqueue));
        let mut server = SlowServer { listener, router, runtime: None };
        server.recover();
        server
    }

    pub(super) fn url(&self) -> String {
        format!("http://{}", self.listener.local_addr().unwrap())
    }

    /// Closes all connections, and each new one until [`SlowServer::recover`].
    pub(super) fn crash(&mut self) {
        self.replace(|listener| async move {
            loop {
                drop(listener.accept().await);
            }
        });
    }

    pub(super) fn recover(&mut self) {
        let router = self.router.clone();
        self.replace(|listener| async move { axum::serve(listener, router).await.unwrap() });
    }

    fn replace<F: Future<Output = ()> + Send + 'static>(&mut self, serve: impl FnOnce(TcpListener) -> F) {
        self.stop();
        let runtime = self.runtime.insert(Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap());
        let _context = runtime.enter();
        runtime.spawn(serve(TcpListener::from_std(self.listener.try_clone().unwrap()).unwrap()));
    }

    fn stop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl Drop for SlowServer {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Delays a write. Until it is applied, reads do not see it, and a request with the same key gets a 409.
async fn enqueue(State(queue): State<Arc<Queue>>, request: Request, next: Next) -> Response {
    if request.method() == Method::GET {
        return next.run(request).await;
    }
    let (parts, body) = request.into_parts();
    let Ok(body) = to_bytes(body, usize::MAX).await else { return StatusCode::BAD_REQUEST.into_response() };
    let key = parts.headers.get("idempotency-key").map(|key| key.to_str().unwrap().to_owned());
    if key.clone().is_some_and(|key| !queue.keys_in_progress.lock().unwrap().insert(key)) {
        return (StatusCode::CONFLICT, "a request with this key is in progress").into_response();
    }
    let is_slow = queue.accepted.fetch_add(1, Ordering::Relaxed).is_multiple_of(SLOW_EVERY);
    let write = queue.runtime.clone().spawn(async move {
        sleep(if is_slow { SLOW_WRITE } else { FAST_WRITE }).await;
        let response = next.run(Request::from_parts(parts, body.into())).await;
        if let Some(key) = key {
            queue.keys_in_progress.lock().unwrap().remove(&key);
        }
        response
    });
    write.await.unwrap()
}
