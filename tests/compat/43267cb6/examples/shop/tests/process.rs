//! Runs the shop's binaries for the end-to-end tests, and talks to them.

use crate::mocks::carrier::{self, Depot};
use crate::mocks::provider::{self, Provider};
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use reqwest::{Client, RequestBuilder, Response};
use saga_cluster::Cluster;
use serde_json::{Value, json};
use sqlx::PgPool;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};
use tokio::sync::watch;
use typed_sagas::console::fresh_token;
use typed_sagas::webhook::Signatures;

pub(crate) const WEBHOOK_SECRET: &str = "whsec_dGhlIHNlY3JldCBvZiB0aGUgdGVzdHMh";

/// Everything outside the shop: its database and the mocks.
pub(crate) struct Surroundings {
    pub(crate) database: Cluster,
    pub(crate) pool: PgPool,
    pub(crate) provider: Arc<Provider>,
    pub(crate) depot: Arc<Depot>,
    /// While this is true, the carrier processes requests but withholds its replies.
    pub(crate) carrier_stalls: watch::Sender<bool>,
    pub(crate) console_token: String,
    variables: Vec<(&'static str, String)>,
}

impl Surroundings {
    pub(crate) async fn start() -> Surroundings {
        let database = Cluster::start().unwrap();
        let (provider, depot) = (Arc::<Provider>::default(), Arc::<Depot>::default());
        let (carrier_stalls, stalls) = watch::channel(false);
        let stall = from_fn(move |request: Request, next: Next| {
            let mut stalls = stalls.clone();
            async move {
                let response = next.run(request).await;
                drop(stalls.wait_for(|stalls| !stalls).await);
                response
            }
        });
        let (console_token, digest) = fresh_token();
        let variables = vec![
            ("DATABASE_URL", database.url()),
            ("PAYMENTS_URL", crate::mocks::serve(provider::router(provider.clone())).await.unwrap()),
            ("PAYMENTS_API_KEY", "test".to_owned()),
            ("PAYMENTS_WEBHOOK_SECRETS", WEBHOOK_SECRET.to_owned()),
            ("CARRIER_URL", crate::mocks::serve(carrier::router(depot.clone()).layer(stall)).await.unwrap()),
            ("CARRIER_API_KEY", "test".to_owned()),
            (
                "CONSOLE_USERS",
                json!([{ "token": digest, "id": "anna", "name": "Anna", "role": "operator" }]).to_string(),
            ),
            ("LISTEN_ADDRESS", "127.0.0.1:0".to_owned()),
        ];
        let pool = PgPool::connect(&database.url()).await.unwrap();
        Surroundings { database, pool, provider, depot, carrier_stalls, console_token, variables }
    }

    /// Returns the command that runs the shop in these surroundings.
    pub(crate) fn command(&self) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_shop"));
        command.env_clear().envs(self.variables.iter().cloned());
        command
    }
}

/// A running shop, which is killed with SIGKILL when it is dropped.
pub(crate) struct Shop {
    process: Child,
    pub(crate) url: String,
    client: Client,
}

impl Shop {
    /// Starts the process, and reads its address from its output.
    pub(crate) fn start(command: &mut Command) -> Shop {
        let client = Client::builder().no_proxy().redirect(reqwest::redirect::Policy::none()).build().unwrap();
        let mut shop = Shop { process: command.stdout(Stdio::piped()).spawn().unwrap(), url: String::new(), client };
        let mut lines = BufReader::new(shop.process.stdout.take().unwrap()).lines().map_while(Result::ok);
        let url = |line: String| match serde_json::from_str::<Value>(&line) {
            Ok(log) => Some(format!("http://{}", log["fields"]["address"].as_str()?)),
            Err(_) => line.strip_prefix("The shop is at ").map(str::to_owned),
        };
        shop.url = lines.find_map(url).unwrap_or_else(|| panic!("the shop exited before it listened"));
        std::thread::spawn(move || lines.for_each(|line| eprintln!("{line}")));
        shop
    }

    pub(crate) fn get(&self, path: &str) -> RequestBuilder {
        self.client.get(format!("{}{path}", self.url))
    }

    pub(crate) fn post(&self, path: &str) -> RequestBuilder {
        // The console accepts forms only from its own pages.
        self.client.post(format!("{}{path}", self.url)).header("origin", &self.url)
    }

    pub(crate) async fn place(&self, id: &str, card: &str, items: &[&str]) -> u16 {
        status(self.post("/orders").json(&json!({ "id": id, "card": card, "items": items }))).await
    }

    pub(crate) async fn order(&self, id: &str) -> Value {
        send(self.get(&format!("/orders/{id}"))).await.json().await.unwrap()
    }

    /// Waits until the value at this JSON pointer in the order is `expected`.
    pub(crate) async fn wait_for(&self, id: &str, pointer: &str, expected: &str) {
        let is_reached = async || self.order(id).await.pointer(pointer).is_some_and(|value| value == expected);
        eventually(&format!("{pointer} of {id} is {expected}"), is_reached).await;
    }

    pub(crate) async fn fraud_check(&self, secret: &str, order_id: &str, passed: bool) -> u16 {
        status(with_fraud_check(self.post("/webhooks/payments"), secret, order_id, passed)).await
    }

    pub(crate) fn signal(&self, name: &str) {
        let kill = Command::new("sh").args(["-c", &format!("kill -{name} {}", self.process.id())]).status();
        assert!(kill.unwrap().success());
    }

    pub(crate) async fn exit_status(&mut self) -> ExitStatus {
        eventually("the shop has exited", async || self.process.try_wait().unwrap().is_some()).await;
        self.process.wait().unwrap()
    }
}

impl Drop for Shop {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// Adds the body and the signature of the provider's webhook to a request.
pub(crate) fn with_fraud_check(
    mut request: RequestBuilder,
    secret: &str,
    order_id: &str,
    passed: bool,
) -> RequestBuilder {
    let id = format!("evt_{order_id}_{passed}");
    let body = json!({ "type": "fraud_check", "id": id, "order_id": order_id, "passed": passed }).to_string();
    for (name, value) in Signatures::standard([secret]).unwrap().sign(&id, body.as_bytes(), SystemTime::now()) {
        request = request.header(name, value);
    }
    request.body(body)
}

pub(crate) async fn send(request: RequestBuilder) -> Response {
    request.send().await.unwrap()
}

pub(crate) async fn status(request: RequestBuilder) -> u16 {
    send(request).await.status().as_u16()
}

pub(crate) async fn eventually(expectation: &str, mut holds: impl AsyncFnMut() -> bool) {
    let started = Instant::now();
    while !holds().await {
        assert!(started.elapsed() < Duration::from_secs(90), "timed out waiting until {expectation}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}
