//! Tests that a pager's alerts are resolved when their reviews end, and only then.

use crate::stores::{self, Backend, TENANT, TestStore};
use axum::Router;
use axum::http::{HeaderMap, StatusCode, Uri};
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{Operator, OperatorClient, Report, Role};
use saga_core::store::audit::ActorKind;
use saga_core::store::{Page, ReviewRow};
use saga_core::{CancelResult, Engine, Failure, RunId, Saga, Settings, Signal, StepCx, StepError, saga, signal, step};
use saga_faults::{person, wait_for, wait_until};
use saga_programs::skip_without;
use saga_webhook::{Format, Webhook};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::RwLock;

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("lost")]
#[failure(unknown)]
pub struct Lost;

#[step(irreversible, not_idempotent, unknown = review)]
pub async fn pay(_cx: &StepCx) -> Result<(), Lost> {
    Err(Lost)
}

#[saga(version = 1, owner = "payments")]
pub async fn order(cx: &mut Saga) -> Result<(), StepError<Lost>> {
    pay(cx).await?;
    Ok(())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "editors")]
pub struct Approved;

#[saga(version = 1, owner = "platform")]
pub async fn article(cx: &mut Saga) -> Result<(), Lost> {
    signal::<Approved>(cx).forever().await;
    Ok(())
}

/// A mock of PagerDuty and Jira. Like them, it accepts and ignores a request to resolve an alert that is not open.
#[derive(Default)]
struct Pager {
    open: Mutex<BTreeSet<String>>,
    /// `trigger` or `resolve`, in the order in which they took effect.
    events: Mutex<Vec<&'static str>>,
    /// While a test holds the write lock, triggers stay in flight.
    gate: RwLock<()>,
    arrived: tokio::sync::Notify,
}

impl Pager {
    async fn start(format: Format) -> (Arc<Pager>, Webhook) {
        let (pager, listener) = (Arc::new(Pager::default()), TcpListener::bind("127.0.0.1:0").await.unwrap());
        let url = format!("http://{}/v2/alerts", listener.local_addr().unwrap());
        let served = pager.clone();
        let app = Router::new().fallback(async move |uri: Uri, headers: HeaderMap, body: String| {
            served.receive(&uri, &headers, &serde_json::from_str(&body).unwrap()).await
        });
        tokio::spawn(async move { axum::serve(listener, app).await });
        (pager, Webhook::with_format(format, &url, "k3y").unwrap())
    }

    async fn receive(&self, uri: &Uri, headers: &HeaderMap, body: &Value) -> StatusCode {
        let is_jira = headers.get("authorization").is_some_and(|key| key == "GenieKey k3y");
        let (action, key) = match uri.to_string().strip_prefix("/v2/alerts").unwrap() {
            "" if body["routing_key"] == "k3y" => {
                (body["event_action"].as_str(), body["dedup_key"].as_str().map(str::to_owned))
            }
            "" if is_jira => (Some("trigger"), body["alias"].as_str().map(str::to_owned)),
            rest if is_jira => {
                (Some("resolve"), rest[1..].strip_suffix("/close?identifierType=alias").map(str::to_owned))
            }
            _ => (None, None),
        };
        match (action, key) {
            (Some("trigger"), Some(key)) => {
                self.arrived.notify_one();
                drop(self.gate.read().await);
                self.open.lock().unwrap().insert(key);
                self.events.lock().unwrap().push("trigger");
            }
            (Some("resolve"), Some(key)) => {
                self.open.lock().unwrap().remove(&key);
                self.events.lock().unwrap().push("resolve");
            }
            _ => return StatusCode::BAD_REQUEST,
        }
        StatusCode::ACCEPTED
    }

    fn open_alerts(&self, run: RunId) -> usize {
        self.open.lock().unwrap().iter().filter(|key| key.starts_with(&run.to_string())).count()
    }
}

const NOTIFY_WITHIN: Duration = Duration::from_millis(200);

async fn worker(store: &TestStore, webhook: Option<Webhook>) -> Engine<()> {
    let mut settings = Settings::default();
    (settings.poll, settings.notify_within) = (Duration::from_millis(20), NOTIFY_WITHIN);
    let engine = Engine::builder(store.tenant_shard(), ()).saga::<order>().saga::<article>().settings(settings);
    webhook.into_iter().fold(engine, |engine, webhook| engine.notify(webhook)).start().await.unwrap()
}

fn admin(store: &TestStore) -> Operator {
    OperatorClient::new(store.all_shards()).operator(person("anna", Role::Admin))
}

async fn open_review(store: &TestStore, run: RunId) -> Option<ReviewRow> {
    store.all_shards().reviews(true, Page::first(100)).await.unwrap().into_iter().find(|review| review.run == run)
}

async fn decide(store: &TestStore, run: RunId, decision: Decision) {
    let review = wait_for!(open_review(store, run).await).review;
    let answer = admin(store).decide(run, review, decision, "I looked", None).await.unwrap();
    assert!(answer.is_accepted(), "{answer:?}");
}

async fn report_applied(store: &TestStore, run: RunId) {
    let mut provider = person("provider", Role::Operator);
    provider.actor.kind = ActorKind::Key;
    let report = Report::applied::<pay>(format!("{run}:0:pay"), &());
    OperatorClient::new(store.all_shards()).operator(provider).report(report).await.unwrap();
}

#[tokio::test]
async fn an_incident_is_resolved_however_its_review_ends() {
    let (store, (pager, webhook)) = (TestStore::open().await, Pager::start(Format::PagerDuty).await);
    let engine = worker(&store, Some(webhook)).await;
    let in_doubt = async || engine.start(order()).tenant(TENANT).await.unwrap().id();
    let asking = async || engine.start(article()).tenant(TENANT).await.unwrap();
    let (decided, reported, escalated, left_open) =
        (in_doubt().await, in_doubt().await, in_doubt().await, in_doubt().await);
    let (answered, cancelled) = (asking().await, asking().await);
    let ending = [decided, reported, escalated, answered.id(), cancelled.id()];
    wait_until!(ending.iter().chain([&left_open]).all(|run| pager.open_alerts(*run) == 1));

    decide(&store, escalated, Decision::Escalate { owner: "finance".to_owned() }).await;
    wait_until!(pager.open_alerts(escalated) == 2);
    decide(&store, escalated, Decision::Abandon).await;
    decide(&store, decided, Decision::MarkNotApplied).await;
    report_applied(&store, reported).await;
    answered.send(Approved).await.unwrap();
    assert_eq!(cancelled.cancel("anna", "withdrawn").await.unwrap(), CancelResult::Accepted);
    wait_until!(ending.iter().all(|run| pager.open_alerts(*run) == 0));

    // A discrepancy of an ended run is opened and settled without a worker.
    wait_until!(store.all_shards().run(decided).await.unwrap().unwrap().state.is_terminal());
    report_applied(&store, decided).await;
    assert_eq!(wait_for!(open_review(&store, decided).await).reason, Reason::Discrepancy);
    wait_until!(pager.open_alerts(decided) == 1);
    decide(&store, decided, Decision::MarkUndone).await;
    wait_until!(pager.open_alerts(decided) == 0);
    assert_eq!(pager.open_alerts(left_open), 1);
}

#[tokio::test]
async fn another_worker_resolves_an_alert_whose_run_was_removed_meanwhile() {
    for format in [Format::PagerDuty, Format::Jira] {
        let (store, (pager, webhook)) = (TestStore::open().await, Pager::start(format).await);
        let first = worker(&store, Some(webhook.clone())).await;
        let run = first.start(order()).tenant(TENANT).await.unwrap().id();
        wait_until!(pager.open_alerts(run) == 1);
        first.stop(Duration::from_secs(30)).await;

        let _without_notifier = worker(&store, None).await;
        decide(&store, run, Decision::MarkNotApplied).await;
        wait_until!(admin(&store).purge(Duration::ZERO, "old").await.unwrap().unwrap() == [run]);
        let _last = worker(&store, Some(webhook)).await;
        wait_until!(pager.open_alerts(run) == 0, seconds = 30, "{format}");
    }
}

#[tokio::test]
async fn a_resolve_waits_for_a_trigger_that_outlasts_the_engines_timeout() {
    let (store, (pager, webhook)) = (TestStore::open().await, Pager::start(Format::PagerDuty).await);
    let held = pager.gate.write().await;
    let engine = worker(&store, Some(webhook)).await;
    let run = engine.start(order()).tenant(TENANT).await.unwrap().id();
    pager.arrived.notified().await;
    decide(&store, run, Decision::MarkNotApplied).await;
    wait_until!(open_review(&store, run).await.is_none());
    tokio::time::sleep(NOTIFY_WITHIN * 5).await;
    drop(held);
    wait_until!(pager.events.lock().unwrap().contains(&"resolve"));
    assert_eq!((pager.events.lock().unwrap()[0], pager.open_alerts(run)), ("trigger", 0));
}

const CASES: &[fn()] = &[
    an_incident_is_resolved_however_its_review_ends,
    another_worker_resolves_an_alert_whose_run_was_removed_meanwhile,
];

#[test]
fn alerts_are_resolved_on_postgres() {
    skip_without!(Postgres);
    stores::run_on(Backend::postgres(), CASES);
}

#[test]
fn alerts_are_resolved_on_shards() {
    skip_without!(Postgres);
    stores::run_on(Backend::shards(), CASES);
}
