//! Tests the alert rules and the dashboard of `examples/shop` with `promtool`, on the metrics of a real engine.

use book_snippets::{Act, ApiError, Mock};
use metrics_exporter_prometheus::PrometheusBuilder;
use saga_programs::{Program, skip_without};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;
use typed_sagas::outbox::{Delivery, Message, Outbox, Publish, PublishError, Relay, RelaySettings, StuckMessages};
use typed_sagas::store::StoreFuture;
use typed_sagas::{StepOutput, prelude::*};

const MINUTES: usize = 10;

fn shipped(file: &str) -> PathBuf {
    Path::new("../../examples/shop/monitoring").join(file).canonicalize().unwrap()
}

fn run_promtool_tests(file: &Path) {
    let output = Command::new(Program::Promtool.find().unwrap()).args(["test", "rules"]).arg(file).output().unwrap();
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert!(output.status.success(), "{stdout}{stderr}");
}

const PAYMENTS: typed_sagas::Breaker = typed_sagas::Breaker::named("payments");

#[step(compensable(undo = refund), idempotent(key), breaker = PAYMENTS, amount(value = cents, currency = "EUR"))]
async fn charge(cx: &StepCx<Mock>, cents: u64) -> Result<u64, ApiError> {
    cx.env().post("charge", cx.key(), &cents.to_string()).await
}

async fn refund(cx: &UndoCx<Mock>, _cents: u64, _charge: StepOutput<'_, u64>) -> Result<(), ApiError> {
    cx.env().revert("refund", cx.effect_key()).await
}

#[saga(version = 1, owner = "payments")]
async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    let _charged = charge(cx, 100).await?;
    Err(PlainFailure::refused("out of stock"))
}

/// An outbox in which a dead letter blocks two messages. A database would not keep up with virtual time.
struct BlockedOutbox;

impl Outbox for BlockedOutbox {
    fn take(&self, _after: &str, _limit: u32, _hold: Duration) -> StoreFuture<'_, Vec<Message>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn delivered(&self, _deliveries: Vec<Delivery>) -> StoreFuture<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    fn failed(&self, _delivery: Delivery, _pause: Duration) -> StoreFuture<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    fn count_stuck(&self, _age: Duration, _limit: u32) -> StoreFuture<'_, Option<StuckMessages>> {
        Box::pin(async { Ok(Some(StuckMessages::new(1, 2))) })
    }
}

struct Discard;

impl Publish for Discard {
    async fn publish(&self, _message: &Message) -> Result<(), PublishError> {
        Ok(())
    }
}

/// Returns each exported series with one value per minute, while the undos of new orders are refused, and the
/// outbox is blocked.
async fn scrape_an_incident() -> BTreeMap<String, Vec<String>> {
    let recorder = PrometheusBuilder::new().build_recorder();
    let exporter = recorder.handle();
    let _installed = metrics::set_default_local_recorder(&recorder);
    let _relay = Relay::start(BlockedOutbox, Discard, RelaySettings::default());
    let (store, mock) = (Arc::new(MemoryStore::new()), Mock::default());
    let _engine = Engine::builder(store.clone(), mock.clone()).saga::<order>().start().await.unwrap();
    let client = Client::new(store);
    let mut series = BTreeMap::new();
    for minute in 0..MINUTES {
        mock.script("refund", &[Act::Refuse]);
        client.start(order()).await.unwrap();
        tokio::time::sleep(seconds(60)).await;
        for sample in exporter.render().lines().filter(|line| line.starts_with("saga_")) {
            let (name, value) = sample.rsplit_once(' ').unwrap();
            let values = series.entry(name.to_owned()).or_insert_with(|| vec!["_".to_owned(); minute]);
            values.push(value.to_owned());
        }
    }
    series
}

/// Splits `name{a="1",b="2"}` into the name and the labels.
fn parse(series: &str) -> (&str, Vec<&str>) {
    let (name, labels) = series.split_once('{').unwrap_or((series, ""));
    (name, labels.trim_end_matches('}').split_terminator(',').collect())
}

#[tokio::test(start_paused = true)]
async fn the_gauges_add_up_the_running_relays_of_a_process() {
    let recorder = PrometheusBuilder::new().build_recorder();
    let _installed = metrics::set_default_local_recorder(&recorder);
    let relays = [2, 1].map(|running| (running, Relay::start(BlockedOutbox, Discard, RelaySettings::default())));
    for (running, relay) in relays {
        tokio::time::sleep(seconds(70)).await;
        let scraped = recorder.handle().render();
        for sample in [format!("saga_dead_letters {running}"), format!("saga_messages_overdue {}", 2 * running)] {
            assert!(scraped.lines().any(|line| line == sample), "{scraped}");
        }
        relay.stop().await;
    }
}

#[test]
fn the_alert_rules_pass_their_tests() {
    skip_without!(Promtool);
    run_promtool_tests(&shipped("alerts.test.yml"));
}

#[tokio::test(start_paused = true)]
async fn every_alert_is_tested_with_series_that_the_engine_exports() {
    let exported = scrape_an_incident().await;
    let [rules, tests] = ["alerts.yml", "alerts.test.yml"].map(|file| std::fs::read_to_string(shipped(file)).unwrap());
    let alerts: Vec<&str> = rules.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")).collect();
    let inputs: Vec<&str> = tests.lines().filter_map(|line| line.trim().strip_prefix("- series: ")).collect();
    assert!(alerts.len() > 9 && inputs.len() > 9);
    for alert in alerts {
        assert!(tests.contains(&format!("alertname: {alert}\n        exp_alerts:\n")), "no test fires {alert}");
    }
    for input in inputs {
        let (name, mut labels) = parse(input.trim_matches('\''));
        labels.retain(|label| !label.starts_with("instance=") && !label.starts_with("job=")); // added by Prometheus
        assert!(exported.keys().any(|series| parse(series) == (name, labels.clone())), "{input} is not exported");
    }
}

#[tokio::test(start_paused = true)]
async fn an_incident_raises_its_alerts_and_fills_every_panel() {
    skip_without!(Promtool);
    let input_series = scrape_an_incident().await.into_iter().map(|(series, values)| {
        let (name, mut labels) = parse(&series);
        labels.push(r#"job="shop""#);
        json!({ "series": format!("{name}{{{}}}", labels.join(",")), "values": values.join(" ") })
    });
    let last_scrape = format!("{}m", MINUTES - 1);
    let expect = |query: &str, samples| json!({ "expr": query, "eval_time": last_scrape, "exp_samples": samples });

    let firing = ["SagaReviewOpen", "SagaReviewOpened", "SagaDeadLetter", "SagaOutboxStalled"]
        .map(|alert| json!({ "labels": format!(r#"{{alertname="{alert}",job="shop"}}"#), "value": 1 }));
    let mut tests = vec![expect("count by (alertname, job) (ALERTS)", json!(firing))];
    let dashboard: Value = serde_json::from_slice(&std::fs::read(shipped("dashboard.json")).unwrap()).unwrap();
    for target in dashboard["panels"].as_array().unwrap().iter().flat_map(|panel| panel["targets"].as_array().unwrap())
    {
        let query = target["expr"].as_str().unwrap().replace("$job", "shop").replace("$__rate_interval", "4m");
        // Without its fallback, a query returns nothing if a name is wrong. The comparison drops NaN.
        let query = query.trim_end_matches(" or vector(0)");
        tests.push(expect(&format!("count(({query}) >= 0) > bool 0"), json!([{ "labels": "{}", "value": 1 }])));
    }
    assert!(tests.len() > 12);

    // JSON is valid YAML.
    let test = json!({ "interval": "1m", "input_series": Vec::from_iter(input_series), "promql_expr_test": tests });
    let file = tempfile::NamedTempFile::new().unwrap();
    serde_json::to_writer(&file, &json!({ "rule_files": [shipped("alerts.yml")], "tests": [test] })).unwrap();
    run_promtool_tests(file.path());
}
