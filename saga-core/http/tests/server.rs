//! A scripted HTTP server on loopback, and a way to run one attempt against it.

use saga_core::http::{HttpFailure, Remote};
use saga_core::store::MemoryStore;
use saga_core::{Engine, Failure, RunOutcome, Saga, StepCx, StepError, saga, step};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

/// Makes the server keep the connection open without answering.
pub(crate) const HANG: &str = "hang";

pub(crate) struct Server {
    pub(crate) url: String,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Server {
    /// Answers each connection with the next of these raw responses, and closes it.
    pub(crate) async fn start(responses: &[impl AsRef<str>]) -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server = Server { url: format!("http://{}", listener.local_addr().unwrap()), requests: Arc::default() };
        let responses: Vec<String> = responses.iter().map(|response| response.as_ref().to_owned()).collect();
        let requests = server.requests.clone();
        tokio::spawn(async move {
            for response in responses {
                let (mut socket, mut buffer) = (listener.accept().await.unwrap().0, vec![0; 8_192]);
                let length = socket.read(&mut buffer).await.unwrap();
                requests.lock().unwrap().push(String::from_utf8_lossy(&buffer[..length]).into_owned());
                if response == HANG {
                    std::future::pending::<()>().await;
                }
                // The client hangs up on an oversized response.
                let _ = socket.write_all(response.as_bytes()).await;
            }
        });
        server
    }

    pub(crate) fn remote(&self) -> Remote {
        Remote::new(&self.url).unwrap()
    }

    pub(crate) fn requests(&self) -> Vec<String> {
        self.requests.lock().unwrap().clone()
    }
}

pub(crate) fn response(status: u16, headers: &str, body: &str) -> String {
    format!("HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: {}\r\n{headers}\r\n{body}", body.len())
}

/// Returns a URL at which connections are refused, and the socket that reserves its port.
pub(crate) fn closed_port() -> (String, tokio::net::TcpSocket) {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    (format!("http://{}", socket.local_addr().unwrap()), socket)
}

pub(crate) type Attempt<'a> = Pin<Box<dyn Future<Output = Result<String, HttpFailure>> + Send + 'a>>;

pub(crate) struct Script {
    pub(crate) remote: Remote,
    code: for<'a> fn(&'a StepCx<Script>) -> Attempt<'a>,
    result: Arc<Mutex<Option<Result<String, HttpFailure>>>>,
}

#[step(irreversible, idempotent, timeout = "20s")]
async fn scripted(cx: &StepCx<Script>) -> Result<(), HttpFailure> {
    let result = (cx.env().code)(cx).await;
    *cx.env().result.lock().unwrap() = Some(result);
    Ok(())
}

#[saga(version = 1, owner = "support")]
async fn once(cx: &mut Saga) -> Result<(), StepError<HttpFailure>> {
    scripted(cx).await?;
    Ok(())
}

/// Runs `code` as one attempt of a step.
pub(crate) async fn attempt(
    remote: Remote,
    code: for<'a> fn(&'a StepCx<Script>) -> Attempt<'a>,
) -> Result<String, HttpFailure> {
    let result = Arc::default();
    let script = Script { remote, code, result: Arc::clone(&result) };
    let engine = Engine::builder(Arc::new(MemoryStore::new()), script).saga::<once>().start().await.unwrap();
    assert_eq!(engine.start(once()).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(()));
    result.lock().unwrap().take().unwrap()
}

pub(crate) fn class_and_code(failure: &HttpFailure) -> String {
    format!("{:?} {}", failure.class(), failure.code().unwrap_or_default())
}
