//! The example's program as a process, with a pager that records its notices.

use crate::collector::{self, Collector};
use crate::http::{send, wait_until};
use crate::localstripe::SECRET_KEY;
use crate::shop::{Cart, Shop};
use axum::http::{Request, request::Builder};
use serde_json::json;
use std::fmt::Display;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use tokio::net::TcpListener;

type Lines = Arc<Mutex<Vec<String>>>;

/// Dropping it sends SIGKILL.
pub(crate) struct Service {
    process: Child,
    address: String,
    log: Lines,
    notices: Lines,
}

impl Service {
    pub(crate) async fn start(shop: &Shop) -> Service {
        Service::start_with(shop, None).await
    }

    /// Starts a service that exports its spans.
    pub(crate) async fn start_traced(shop: &Shop, collector: &Collector) -> Service {
        Service::start_with(shop, Some(collector)).await
    }

    async fn start_with(shop: &Shop, collector: Option<&Collector>) -> Service {
        let (log, notices) = (Lines::default(), Lines::default());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (pager_url, received) = (format!("http://{}/", listener.local_addr().unwrap()), notices.clone());
        let pager = axum::Router::new().fallback(async move |notice: String| received.lock().unwrap().push(notice));
        tokio::spawn(axum::serve(listener, pager).into_future());

        let mut process = Command::new(env!("CARGO_BIN_EXE_checkout"))
            .envs([("DATABASE_URL", shop.cluster.url().as_str()), ("LISTEN_ADDRESS", "127.0.0.1:0")])
            .envs([("STRIPE_URL", shop.stripe.url.as_str()), ("STRIPE_SECRET_KEY", SECRET_KEY)])
            .envs([("PAGER_URL", pager_url.as_str()), ("PAGER_SECRET", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")])
            .envs(collector::settings(collector))
            .env("NO_COLOR", "1")
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let (output, written) = (BufReader::new(process.stdout.take().unwrap()), log.clone());
        std::thread::spawn(move || {
            output.lines().map_while(Result::ok).for_each(|line| written.lock().unwrap().push(line))
        });
        let mut service = Service { process, address: String::new(), log, notices };
        service.address = service.logged("listening on").await.rsplit(' ').next().unwrap().to_owned();
        service
    }

    /// Waits for a line of the log that contains `text`.
    pub(crate) async fn logged(&self, text: &str) -> String {
        find(&self.log, text).await
    }

    /// Waits for a notice to the pager that contains `text`.
    pub(crate) async fn notified(&self, text: &str) -> String {
        find(&self.notices, text).await
    }

    /// Returns a request to check out the cart with this ID, without headers.
    pub(crate) fn request(&self, cart: impl Display) -> Builder {
        Request::post(format!("http://{}/carts/{cart}/checkout", self.address))
    }

    /// Sends one request to check the cart out.
    pub(crate) fn click(&self, user: &str, cart: &Cart, attempt: u64) -> impl Future<Output = (u16, String)> + use<> {
        let request = self.request(cart.id).header("x-user", user).header("x-request-id", next_request_id());
        send(request, json!({ "card": cart.card, "attempt": attempt }))
    }

    /// Repeats the request while the answer is "still working", as the shop's page does.
    pub(crate) async fn pay(&self, cart: &Cart, attempt: u64) -> (u16, String) {
        let mut answer = (202, String::new());
        wait_until("the checkout ends", async || {
            answer = self.click("anna", cart, attempt).await;
            answer.0 != 202
        })
        .await;
        answer
    }

    pub(crate) fn terminate(&self) {
        let mut kill = Command::new("sh");
        assert!(kill.args(["-c", &format!("kill -TERM {}", self.process.id())]).status().unwrap().success());
    }

    pub(crate) async fn refuses_connections(&self) -> bool {
        tokio::net::TcpStream::connect(&self.address).await.is_err()
    }

    pub(crate) async fn exits_successfully(mut self) -> bool {
        wait_until("the service exits", async || self.process.try_wait().unwrap().is_some()).await;
        self.process.wait().unwrap().success()
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
        if std::thread::panicking() {
            eprintln!("{}", self.log.lock().unwrap().join("\n"));
        }
    }
}

fn next_request_id() -> String {
    static NEXT: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);
    format!("req-{}", NEXT.fetch_add(1, std::sync::atomic::Ordering::Relaxed))
}

async fn find(lines: &Lines, text: &str) -> String {
    let found = || lines.lock().unwrap().iter().find(|line| line.contains(text)).cloned();
    wait_until(&format!("a line contains `{text}`"), async || found().is_some()).await;
    found().unwrap()
}
