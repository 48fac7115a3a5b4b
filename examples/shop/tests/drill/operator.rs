//! Plays the person who follows the runbook, with the `saga` command and the services' records.

use super::deployment::Deployment;
use super::traffic::Order;
use crate::process::status;
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant, SystemTime};
use tokio::time::sleep;
use typed_sagas::prelude::{minutes, seconds};

/// The command's exit codes.
const REFUSED: i32 = 3;
const HAS_FINDINGS: i32 = 4;

pub(super) struct Operator<'a>(pub(super) &'a Deployment);

/// A difference that `saga reconcile` reports.
#[derive(Debug, PartialEq)]
pub(super) struct Finding {
    pub(super) step: &'static str,
    pub(super) kind: String,
    pub(super) key: String,
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("expected a string, found {value}"))
}

impl Operator<'_> {
    /// Runs the command, and returns its output or the reason for its refusal.
    fn saga(&self, arguments: &[&str]) -> Result<Value, String> {
        let mut command = Command::new(Path::new(env!("CARGO_BIN_EXE_shop")).with_file_name("saga"));
        command.env_clear().env("SAGA_STORE", self.0.outside.database.url()).env("SAGA_ACTOR", "anna");
        let output = command.args(arguments).args(["--yes", "--output", "json"]).output();
        let output = output.unwrap_or_else(|error| panic!("run `cargo build -p saga-cli` first: {error}"));
        match output.status.code() {
            Some(0 | HAS_FINDINGS) => Ok(serde_json::from_slice(&output.stdout).unwrap()),
            Some(REFUSED) => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
            _ => panic!("{arguments:?}: {output:?}"),
        }
    }

    pub(super) fn start_recovery(&self, since: &str) {
        self.saga(&["recovery", "start", "--since", since, "--reason", "point-in-time recovery"]).unwrap();
    }

    /// Returns the store's recovery, or null.
    pub(super) fn recovery(&self) -> Value {
        self.saga(&["recovery", "show"]).unwrap()["recoveries"][0].clone()
    }

    pub(super) fn unguarded_runs(&self) -> Vec<String> {
        let runs = self.saga(&["recovery", "unguarded"]).unwrap();
        runs.as_array().unwrap().iter().map(|run| text(&run["run"]).to_owned()).collect()
    }

    pub(super) fn can_finish(&self) -> Result<(), String> {
        let count = self.unguarded_runs().len().to_string();
        self.saga(&["recovery", "finish", "--compared", &count, "--reason", "progress", "--dry-run"]).map(drop)
    }

    pub(super) fn finish_recovery(&self) -> Result<(), String> {
        let (count, reason) = (self.unguarded_runs().len().to_string(), "access log and webhooks replayed");
        self.saga(&["recovery", "finish", "--compared", &count, "--reason", reason]).map(drop)
    }

    fn start_of_loss(&self) -> SystemTime {
        let query = format!("SELECT extract(epoch FROM timestamptz '{}')", text(&self.recovery()["since"]));
        SystemTime::UNIX_EPOCH + Duration::from_secs_f64(self.0.outside.database.sql(&query).unwrap().parse().unwrap())
    }

    pub(super) fn trust_orders(&self) {
        self.saga(&["recovery", "trust", "order", "--reason", "one run and one fraud check for each order"]).unwrap();
    }

    /// Replays the orders of the access log.
    pub(super) async fn repeat_orders(&self) {
        for order in self.0.traffic.orders.since(self.start_of_loss()) {
            self.0.traffic.place(order).await;
        }
    }

    pub(super) async fn repeat_cancels(&self) {
        for order in self.0.traffic.cancels.since(self.start_of_loss()) {
            self.0.traffic.cancel(order).await;
        }
    }

    pub(super) async fn resend_webhooks(&self) {
        for order in self.0.traffic.webhooks.since(self.start_of_loss()) {
            self.0.traffic.send_fraud_check(order).await;
        }
    }

    /// Exports each step's effects at its service, with their statuses. A line has the idempotency key if the step has
    /// one, and otherwise the service's ID.
    pub(super) fn statements(&self) -> [(&'static str, Vec<(String, &'static str)>); 5] {
        let (provider, carrier) = (self.0.outside.provider.ledger(), self.0.outside.depot.ledger());
        let (payments, labels) = (|| provider.payments.iter().cloned(), || carrier.labels.iter().cloned());
        let hold_status = |state| if state == "held" { "authorised" } else { state };
        let label_status = |state| if state == "cancelled" { state } else { "paid" };
        let captures = payments().filter(|hold| hold.state == "captured");
        let dispatches = labels().filter(|label| label.state == "dispatched");
        [
            ("payments.authorize", payments().map(|hold| (hold.key, hold_status(hold.state))).collect()),
            ("payments.capture", captures.map(|hold| (hold.id, "captured")).collect()),
            ("payments.refund", provider.refunds.iter().map(|refund| (refund.key.clone(), "succeeded")).collect()),
            ("buy_label", labels().map(|label| (label.key, label_status(label.state))).collect()),
            ("dispatch", dispatches.map(|label| (label.id, "completed")).collect()),
        ]
    }

    pub(super) fn reconcile(&self) -> Vec<Finding> {
        let (recovery, file, mut findings) = (self.recovery(), tempfile::NamedTempFile::new().unwrap(), Vec::new());
        let [from, to] = ["since", "until"].map(|end| &text(&recovery[end])[..10]);
        for (step, lines) in self.statements() {
            let lines = String::from_iter(lines.iter().map(|(reference, status)| format!("{reference},{status}\n")));
            std::fs::write(&file, format!("reference,status\n{lines}")).unwrap();
            let mut arguments = vec!["reconcile", file.path().to_str().unwrap(), "--step", step];
            arguments.extend(["--from", from, "--to", to, "--key-column", "reference", "--amount-column", "none"]);
            if matches!(step, "payments.capture" | "dispatch") {
                arguments.extend(["--match", "output:id"]);
            }
            for found in self.saga(&arguments).unwrap()["findings"].as_array().unwrap() {
                findings.push(Finding { step, kind: text(&found["kind"]).into(), key: text(&found["key"]).into() });
            }
        }
        findings
    }

    /// Decides reviews as they open, until `attempt` succeeds.
    pub(super) async fn decide_until(&self, attempt: impl Fn() -> Result<(), String>) {
        let started = Instant::now();
        loop {
            let reviews = self.saga(&["review", "list", "--limit", "1000"]).unwrap();
            for review in reviews.as_array().unwrap().iter().filter(|review| review["decided"].is_null()) {
                self.decide(review).await;
            }
            let Err(obstacle) = attempt() else { return };
            assert!(started.elapsed() < minutes(4), "{obstacle}");
            sleep(seconds(1)).await;
        }
    }

    async fn decide(&self, review: &Value) {
        let (decision, number) = (self.decision(review), review["review"].to_string());
        eprintln!("{decision} {} {}: {}", review["key"], review["last"]["code"], review["last"]["message"]);
        match self.saga(&[
            "review",
            "resolve",
            text(&review["run"]),
            &number,
            "--with",
            decision,
            "--reason",
            "checked",
        ]) {
            Ok(_) if decision == "abandon" => self.settle_by_hand(text(&review["key"])).await,
            Ok(_) => {}
            // The run may have settled the review. If not, it is listed again.
            Err(refusal) => eprintln!("{refusal}"),
        }
    }

    fn decision(&self, review: &Value) -> &'static str {
        let (provider, carrier) = (self.0.outside.provider.ledger(), self.0.outside.depot.ledger());
        let is_own = |key: &str| key.starts_with(text(&review["run"]));
        let holds = || provider.payments.iter().filter(|hold| review["key"] == hold.order_id);
        let has = |state| {
            holds().any(|hold| is_own(&hold.key) && hold.state == state)
                || carrier.labels.iter().any(|label| is_own(&label.key) && label.state == state)
        };
        match text(&review["last"]["code"]) {
            "restored_once" if holds().any(|hold| !is_own(&hold.key) && hold.state != "voided") => "compensate",
            "restored_undo" if has("voided") || has("cancelled") => "compensate",
            "restored_twice" if holds().filter(|hold| hold.state != "voided").count() < 2 => "retry",
            "restored_missing" => "compensate",
            // The restored store has accepted a cancel for an order that was already paid.
            "restored_stop" if has("captured") => "abandon",
            "restored_once" | "restored_undo" | "restored_stop" => "retry",
            // The fraud check and the carrier repeat their verdicts, so the run is sure to repeat the effects that it lacks.
            "restored_path" => "retry",
            _ => panic!("the runbook has no advice for {review:#}"),
        }
    }

    /// Ends an order that no run will complete: the customer pays only for the parcels that have left.
    pub(super) async fn settle_by_hand(&self, id: &str) {
        let Deployment { outside, provider_url, carrier_url, traffic, .. } = self.0;
        let (order, client, mut shipped) = (Order::with_id(id), &traffic.client, Vec::new());
        let labels = Vec::from_iter(outside.depot.ledger().labels.iter().filter(|label| label.order_id == id).cloned());
        for label in labels {
            if label.state == "dispatched" {
                shipped.push(label.item);
            } else {
                let cancel = client.post(format!("{carrier_url}/cancellations")).json(&json!({ "key": label.key }));
                assert_eq!(status(cancel).await, 200);
            }
        }
        let price = sqlx::query_scalar("SELECT coalesce(sum(cents), 0) FROM products WHERE name = ANY($1)");
        let price: i64 = price.bind(&shipped).fetch_one(&outside.pool).await.unwrap();
        let (payment, refunded) = {
            let ledger = outside.provider.ledger();
            let payment = ledger.payments.iter().find(|hold| hold.order_id == id && hold.state != "voided").unwrap();
            let refunds = ledger.refunds.iter().filter(|refund| refund.payment_id == payment.id);
            (payment.clone(), refunds.map(|refund| refund.cents).sum::<i64>())
        };
        let owed = payment.cents - refunded - price;
        if payment.state == "held" {
            assert_eq!(status(client.delete(format!("{provider_url}/holds/{}", payment.key))).await, 200);
        } else if owed > 0 {
            let refund = client.post(format!("{provider_url}/refunds")).header("idempotency-key", &payment.id);
            assert_eq!(status(refund.json(&json!({ "payment_id": payment.id, "cents": owed }))).await, 200);
        }
        let outcome = match shipped.len() {
            0 if payment.state == "held" => "cancelled",
            0 => "refunded",
            count if count < order.items().len() => "partly_shipped",
            _ => "shipped",
        };
        // The row also keeps a repeated request from starting the order again.
        let insert =
            sqlx::query("INSERT INTO orders VALUES ($1, $2, $3, $4) ON CONFLICT (id) DO UPDATE SET status = $4");
        insert.bind(id).bind(order.card()).bind(order.items()).bind(outcome).execute(&outside.pool).await.unwrap();
    }
}
