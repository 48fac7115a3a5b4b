//! A private localstripe process, with the additions of `serve.py`.

use crate::http::{send, wait_until};
use axum::http::Request;
use saga_programs::Program;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

pub(crate) const SECRET_KEY: &str = "sk_test_checkout";

/// Stripe's numbers of test cards.
pub(crate) const VALID: &str = "4242424242424242";
pub(crate) const DECLINED: &str = "4000000000000341";
pub(crate) const NEEDS_AUTHENTICATION: &str = "4000002760003184";

pub(crate) struct Localstripe {
    process: Child,
    pub(crate) url: String,
}

impl Localstripe {
    pub(crate) fn start() -> Localstripe {
        let mut python = Command::new(Program::Localstripe.find().unwrap().join("bin/python"));
        python.args(["-I", "-c", include_str!("serve.py")]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let (mut process, mut port) = (python.spawn().unwrap(), String::new());
        BufReader::new(process.stdout.take().unwrap()).read_line(&mut port).unwrap();
        assert!(!port.is_empty(), "localstripe did not start: {}", Program::Localstripe.advice());
        Localstripe { process, url: format!("http://127.0.0.1:{}/", port.trim()) }
    }

    pub(crate) async fn call(&self, method: &str, path: &str, json: Value) -> Value {
        let request = Request::builder().method(method).uri(format!("{}{path}", self.url));
        let (status, text) = send(request.header("authorization", format!("Bearer {SECRET_KEY}")), json).await;
        assert_eq!(status, 200, "{path}: {text}");
        serde_json::from_str(&text).unwrap()
    }

    /// Creates an object, and returns its ID.
    pub(crate) async fn create(&self, objects: &str, fields: Value) -> String {
        self.call("POST", &format!("v1/{objects}"), fields).await["id"].as_str().unwrap().to_owned()
    }

    pub(crate) async fn card(&self, number: &str) -> String {
        let card = json!({ "number": number, "exp_month": 12, "exp_year": 2099, "cvc": "123" });
        self.create("payment_methods", json!({ "type": "card", "card": card })).await
    }

    /// Returns the charges of a customer that have succeeded, including refunded ones.
    pub(crate) async fn charges(&self, customer: &str) -> Vec<Value> {
        let list = self.call("GET", &format!("v1/charges?limit=100&customer={customer}"), json!({})).await;
        list["data"].as_array().unwrap().iter().filter(|charge| charge["paid"] == true).cloned().collect()
    }

    /// Applies a fault to the next request that creates one of these objects for the customer.
    pub(crate) async fn inject(&self, customer: &str, objects: &str, fault: &str) {
        self.call("POST", &format!("_config/faults/{customer}/{objects}/{fault}"), json!({})).await;
    }

    pub(crate) async fn wait_for_held_request(&self) {
        wait_until("Stripe holds a request", async || self.call("GET", "_config/held", json!({})).await == 1).await;
    }

    pub(crate) async fn release(&self) {
        self.call("POST", "_config/release", json!({})).await;
    }
}

impl Drop for Localstripe {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}
