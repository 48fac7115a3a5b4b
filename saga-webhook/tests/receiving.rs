//! Tests that a provider's webhooks reach their runs over HTTP, on SQLite, on PostgreSQL and on shards.

use crate::stores::{self, Backend, TENANT, TestStore};
use axum::Router;
use saga_core::decide::State;
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{Operator, OperatorClient, Principal, Report, Reported, ReviewView, Role};
use saga_core::store::audit::{ActorKind, AuditFilter};
use saga_core::store::{Page, ReviewFilter};
use saga_core::{
    CancelResult, Engine, Failure, Handle, RunOutcome, Saga, Settings, StepCx, StepError, StepOutput, Timestamp,
    UndoCx, saga, step,
};
use saga_faults::{person, wait_for, wait_until};
use saga_programs::skip_without;
use saga_webhook::{Receiver, Signatures};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::net::TcpListener;
use tokio::sync::RwLock;

const SECRET: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
const PREVIOUS: &str = "whsec_AAAA9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
const FOREIGN: &str = "whsec_BBBB9r8GKYqrTwjUPD8ILPZIo2LaLaSw";

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("lost")]
#[failure(unknown)]
pub struct Lost;

/// While a test holds the write lock, requests to the provider stay in flight.
type Gate = Arc<RwLock<()>>;

#[step(compensable(undo = refund), not_idempotent, unknown = review, approval = "two", timeout = "5s")]
pub async fn charge(cx: &StepCx<Gate>, is_answered: bool) -> Result<String, Lost> {
    drop(cx.env().read().await);
    if is_answered { Ok("ch_1".to_owned()) } else { Err(Lost) }
}

pub async fn refund(cx: &UndoCx<Gate>, _is_answered: bool, _made: StepOutput<'_, String>) -> Result<(), Lost> {
    drop(cx.env().read().await);
    Ok(())
}

#[saga(version = 1, owner = "payments")]
pub async fn order(cx: &mut Saga, is_answered: bool, is_wanted: bool) -> Result<String, StepError<Lost>> {
    let charged = charge(cx, is_answered).await?;
    if !is_wanted {
        saga_core::sleep(cx, Duration::from_secs(3_600)).await;
    }
    Ok(charged.into_inner())
}

#[derive(Deserialize)]
struct Event {
    kind: String,
    key: String,
    second: Option<u64>,
}

fn read(body: &[u8]) -> serde_json::Result<Option<Report>> {
    let Event { kind, key, second } = serde_json::from_slice(body)?;
    let report = match kind.as_str() {
        "succeeded" => Report::applied::<charge>(key, &"ch_1".to_owned()).evidence("evt_1"),
        "failed" => Report::not_applied::<charge>(key),
        _ => return Ok(None),
    };
    Ok(Some(second.into_iter().fold(report, Report::at_second)))
}

struct Shop {
    store: TestStore,
    engine: Engine<Gate>,
    gate: Gate,
    client: OperatorClient,
    url: String,
}

async fn shop() -> Shop {
    let store = TestStore::open().await;
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(20);
    let gate = Gate::default();
    let engine =
        Engine::builder(store.tenant_shard(), gate.clone()).saga::<order>().settings(settings).start().await.unwrap();
    let client = OperatorClient::new(store.all_shards());
    let route = |signatures| Receiver::new(&client, "provider", signatures, read).largest_body(1_000).route();
    let app = Router::new()
        .route("/stripe", route(Signatures::stripe([SECRET, PREVIOUS]).unwrap()))
        .route("/standard", route(Signatures::standard([SECRET, PREVIOUS]).unwrap()));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, app).await });
    Shop { store, engine, gate, client, url }
}

fn signed(scheme: &str, secrets: &[&str], body: &str, at: SystemTime) -> Vec<(&'static str, String)> {
    let signatures = if scheme == "stripe" { Signatures::stripe(secrets) } else { Signatures::standard(secrets) };
    signatures.unwrap().sign("msg_1", body.as_bytes(), at)
}

fn event(kind: &str, run: &Handle<order>) -> Value {
    json!({ "kind": kind, "key": format!("{}:0:charge", run.id()) })
}

impl Shop {
    /// Posts a request, and returns the status and the body of the response.
    async fn post(&self, scheme: &str, headers: Vec<(&'static str, String)>, body: &str) -> String {
        let (url, body) = (format!("{}/{scheme}", self.url), body.to_owned());
        let posting = tokio::task::spawn_blocking(move || {
            let request = ureq::post(url).config().proxy(None).http_status_as_error(false).build();
            let request = headers.into_iter().fold(request, |request, (name, value)| request.header(name, value));
            let mut response = request.send(body).unwrap();
            format!("{} {}", response.status().as_u16(), response.body_mut().read_to_string().unwrap())
        });
        posting.await.unwrap()
    }

    async fn deliver(&self, event: &Value) -> String {
        let body = event.to_string();
        self.post("stripe", signed("stripe", &[SECRET], &body, SystemTime::now()), &body).await
    }

    async fn started(&self, is_answered: bool, is_wanted: bool, state: State) -> Handle<order> {
        let run = self.engine.start(order(is_answered, is_wanted)).tenant(TENANT).await.unwrap();
        wait_until!(run.status().await.unwrap().state == state);
        run
    }

    async fn in_doubt(&self) -> Handle<order> {
        self.started(false, true, State::Review).await
    }

    fn approver(&self, name: &str) -> Operator {
        self.client.operator(person(name, Role::Approver))
    }

    async fn reviews(&self) -> Vec<ReviewView> {
        self.approver("anna").reviews(ReviewFilter::default(), Page::first(10)).await.unwrap()
    }

    /// Resolves the only open review, with the approval of a second person.
    async fn decide(&self, decision: Decision) {
        let ReviewView { run, review, .. } = self.reviews().await.remove(0);
        assert!(self.approver("anna").decide(run, review, decision, "I looked", None).await.unwrap().is_accepted());
        let proposed = self.reviews().await.remove(0).proposed.unwrap().at;
        assert!(self.approver("carl").approve(run, review, proposed, "", None).await.unwrap().is_accepted());
    }

    async fn audit(&self) -> Vec<String> {
        let entries = self.client.store().audit(AuditFilter::default(), 0, 100).await.unwrap();
        entries.into_iter().map(|entry| entry.text).collect()
    }

    async fn has_entry(&self, run: &Handle<order>, kind: &str) -> bool {
        let journal = self.client.store().journal(run.id(), 0, 100).await.unwrap();
        journal.iter().any(|entry| entry.kind == kind)
    }

    /// Returns when the undo started. A step's first attempt is journaled as its intent, so only the undo has an
    /// `attempt_started` entry.
    async fn undo_started_at(&self, run: &Handle<order>) -> Option<Timestamp> {
        let journal = self.client.store().journal(run.id(), 0, 100).await.unwrap();
        journal.iter().find(|entry| entry.kind == "attempt_started").map(|entry| entry.at)
    }

    /// Returns a snapshot of everything that a report could change.
    async fn snapshot(&self, run: &Handle<order>) -> (usize, Vec<String>, usize) {
        let journal = self.client.store().journal(run.id(), 0, 1_000).await.unwrap();
        (journal.len(), self.audit().await, self.reviews().await.len())
    }
}

async fn wait_for_outcome(run: &Handle<order>) -> RunOutcome<String, StepError<Lost>> {
    wait_until!(run.status().await.unwrap().state.is_terminal());
    run.outcome().await.unwrap()
}

#[tokio::test]
async fn a_report_resolves_an_unknown_outcome_and_is_idempotent() {
    for scheme in ["stripe", "standard"] {
        let shop = shop().await;
        let run = shop.in_doubt().await;
        let body = event("succeeded", &run).to_string();
        let headers = signed(scheme, &[FOREIGN, PREVIOUS], &body, SystemTime::now());
        assert_eq!(shop.post(scheme, headers.clone(), &body).await, "200 settles an open step");
        assert!(matches!(wait_for_outcome(&run).await, RunOutcome::Completed(id) if id == "ch_1"));
        let snapshot = shop.snapshot(&run).await;
        let (_, audit, 0) = &snapshot else { panic!("a review is open") };
        assert!(matches!(&audit[..], [record] if record.contains("provider") && record.contains("evt_1")), "{audit:?}");
        assert_eq!(shop.post(scheme, headers, &body).await, "200 agrees with the journal");
        assert_eq!(shop.snapshot(&run).await, snapshot);
    }
}

#[tokio::test]
async fn duplicate_deliveries_without_a_worker_are_recorded_once() {
    let shop = shop().await;
    let run = shop.in_doubt().await;
    shop.engine.stop(Duration::from_secs(30)).await;
    let event = event("succeeded", &run);
    let (first, second) = tokio::join!(shop.deliver(&event), shop.deliver(&event));
    assert_eq!([first, second, shop.deliver(&event).await], ["200 settles an open step"; 3]);
    let _worker = Engine::builder(shop.store.tenant_shard(), Gate::default()).saga::<order>().start().await.unwrap();
    assert!(matches!(wait_for_outcome(&run).await, RunOutcome::Completed(_)));
    let journal = shop.client.store().journal(run.id(), 0, 100).await.unwrap();
    assert_eq!(journal.iter().filter(|entry| entry.kind == "effect_reported").count(), 1);
}

#[tokio::test]
async fn a_reported_failure_refuses_the_run() {
    let shop = shop().await;
    let run = shop.in_doubt().await;
    assert_eq!(shop.deliver(&event("failed", &run)).await, "200 settles an open step");
    assert!(matches!(wait_for_outcome(&run).await, RunOutcome::Refused(_)));
    assert_eq!(shop.deliver(&event("failed", &run)).await, "200 agrees with the journal");
}

#[tokio::test]
async fn a_charge_reported_after_its_undo_opens_one_review() {
    let shop = shop().await;
    let run = shop.in_doubt().await;
    shop.decide(Decision::Compensate).await;
    assert!(matches!(wait_for_outcome(&run).await, RunOutcome::Refused(_)));
    let (event, contradicts) = (event("succeeded", &run), "200 contradicts the journal: a review has it");
    assert_eq!(shop.deliver(&event).await, contradicts);
    let reviews = shop.reviews().await;
    let [ReviewView { reason: Reason::Discrepancy, owner, last, .. }] = &reviews[..] else { panic!("{reviews:?}") };
    assert_eq!((owner.as_str(), last.code.as_deref()), ("payments", Some("only_there")));
    let snapshot = shop.snapshot(&run).await;
    assert_eq!(shop.deliver(&event).await, contradicts);
    assert_eq!(shop.snapshot(&run).await, snapshot);

    shop.decide(Decision::MarkUndone).await;
    assert_eq!(shop.deliver(&event).await, contradicts);
    assert!(shop.reviews().await.is_empty(), "a corrected discrepancy must not be reopened");
}

#[tokio::test]
async fn a_charge_reported_during_its_undo_opens_a_review() {
    let shop = shop().await;
    let run = shop.in_doubt().await;
    let held = shop.gate.write().await;
    shop.decide(Decision::Compensate).await;
    wait_for!(shop.undo_started_at(&run).await);
    assert!(shop.deliver(&event("succeeded", &run)).await.starts_with("200"));
    drop(held);
    drop(wait_for_outcome(&run).await);
    wait_until!(shop.reviews().await.iter().any(|review| review.reason == Reason::Discrepancy));
}

#[tokio::test]
async fn a_report_that_overtakes_the_reply_is_not_lost() {
    for (is_answered, kind, reviews) in [(false, "succeeded", 0), (true, "succeeded", 0), (true, "failed", 1)] {
        let shop = shop().await;
        let held = shop.gate.write().await;
        let run = shop.engine.start(order(is_answered, true)).tenant(TENANT).await.unwrap();
        wait_until!(shop.has_entry(&run, "step_intended").await);
        assert_eq!(shop.deliver(&event(kind, &run)).await, "200 settles an open step");
        drop(held);
        wait_until!(shop.has_entry(&run, "effect_reported").await, seconds = 30, "{is_answered} {kind}");
        wait_until!(shop.reviews().await.len() == reviews, seconds = 30, "{is_answered} {kind}");
    }
}

/// Providers report whole seconds, and an undo often follows within the same second.
#[tokio::test]
async fn whole_second_timestamps_neither_hide_nor_invent_late_charges() {
    let shop = shop().await;
    let undo_second = async |run: &Handle<order>| {
        drop(wait_for_outcome(run).await);
        shop.undo_started_at(run).await.unwrap().0 / 1_000_000
    };
    let contradicts_at = async |run: &Handle<order>, second: i64| {
        let mut event = event("succeeded", run);
        event["second"] = second.into();
        shop.deliver(&event).await.contains("contradicts")
    };
    let never_confirmed = shop.in_doubt().await;
    shop.decide(Decision::Compensate).await;
    let second = undo_second(&never_confirmed).await;
    assert_eq!(
        [contradicts_at(&never_confirmed, second - 1).await, contradicts_at(&never_confirmed, second).await],
        [false, true]
    );

    let confirmed = shop.started(true, false, State::Waiting).await;
    assert_eq!(confirmed.cancel("anna", "not wanted").await.unwrap(), CancelResult::Accepted);
    let second = undo_second(&confirmed).await;
    assert_eq!([contradicts_at(&confirmed, second).await, contradicts_at(&confirmed, second + 1).await], [false, true]);
}

#[tokio::test]
async fn a_denied_effect_pauses_the_run_and_opens_a_review() {
    let shop = shop().await;
    let run = shop.started(true, false, State::Waiting).await;
    assert!(shop.deliver(&event("failed", &run)).await.starts_with("200 contradicts"));
    assert_eq!(wait_for!(shop.reviews().await.pop()).last.code.as_deref(), Some("only_here"));
    wait_until!(shop.approver("anna").is_paused(run.id()).await.unwrap());
}

#[tokio::test]
async fn bad_old_and_missing_signatures_write_nothing() {
    let shop = shop().await;
    let run = shop.in_doubt().await;
    let (body, snapshot) = (event("succeeded", &run).to_string(), shop.snapshot(&run).await);
    let (now, hour) = (SystemTime::now(), Duration::from_secs(3_600));
    for (scheme, other) in [("stripe", "standard"), ("standard", "stripe")] {
        for (headers, expected) in [
            (vec![], "400 the header `"),
            (signed(other, &[SECRET], &body, now), "400 the header `"),
            (signed(scheme, &[FOREIGN], &body, now), "400 no signature matches"),
            (signed(scheme, &[SECRET], &format!("{body} "), now), "400 no signature matches"),
            (signed(scheme, &[SECRET], &body, now - hour), "400 the request was signed more than 300 seconds"),
            (signed(scheme, &[SECRET], &body, now + hour), "400 the request was signed more than 300 seconds"),
            (signed(scheme, &[SECRET], &body, UNIX_EPOCH), "400 the request was signed more than 300 seconds"),
        ] {
            let response = shop.post(scheme, headers.clone(), &body).await;
            assert!(response.starts_with(expected), "{scheme} {headers:?}: {response}");
        }
    }
    assert_eq!(shop.snapshot(&run).await, snapshot);
}

#[tokio::test]
async fn the_status_requests_a_retry_only_if_it_can_help() {
    let shop = shop().await;
    let run = shop.in_doubt().await;
    assert_eq!(shop.deliver(&event("pending", &run)).await, "200 ignored");
    for key in ["", "order-17", "a\0b\n", &format!("{}:7:charge", run.id()), &format!("{}:0:other", run.id())] {
        assert_eq!(shop.deliver(&json!({ "kind": "succeeded", "key": key })).await, "200 no run has this key", "{key}");
    }
    assert!(shop.audit().await.iter().any(|record| record.contains("order-17")));
    let unreadable = shop.deliver(&json!({ "card": "4111" })).await;
    assert_eq!(unreadable, "500 the body cannot be read: the receiver's log says why");
    let large = shop.deliver(&json!("x".repeat(999))).await;
    assert_eq!(large, "413 the body is too large: expected at most 1000 bytes");

    // The store fails to record the report, and then recovers.
    shop.store.fail_audit_records(true).await;
    let event = event("succeeded", &run);
    assert_eq!(shop.deliver(&event).await, "503 the report cannot be taken now: send it again later");
    shop.store.fail_audit_records(false).await;
    assert_eq!(shop.deliver(&event).await, "200 settles an open step");
}

#[tokio::test]
async fn reports_by_viewers_and_people_are_refused_and_audited() {
    let shop = shop().await;
    let run = shop.in_doubt().await;
    let mut viewer = person("vera", Role::Viewer);
    viewer.actor.kind = ActorKind::Key;
    for principal in [viewer, person("adam", Role::Admin)] {
        let Principal { actor, .. } = principal.clone();
        let report = read(event("succeeded", &run).to_string().as_bytes()).unwrap().unwrap();
        assert!(matches!(shop.client.operator(principal).report(report).await, Ok(Reported::Refused { .. })));
        let record = shop.audit().await.pop().unwrap();
        assert!(record.contains(&actor.id) && record.contains("refused"), "{record}");
    }
    assert_eq!(run.status().await.unwrap().state, State::Review);
}

/// The tests above, for running on other backends. The test harness itself runs them on SQLite.
const CASES: &[fn()] = &[
    a_report_resolves_an_unknown_outcome_and_is_idempotent,
    duplicate_deliveries_without_a_worker_are_recorded_once,
    a_reported_failure_refuses_the_run,
    a_charge_reported_after_its_undo_opens_one_review,
    a_charge_reported_during_its_undo_opens_a_review,
    a_report_that_overtakes_the_reply_is_not_lost,
    whole_second_timestamps_neither_hide_nor_invent_late_charges,
    a_denied_effect_pauses_the_run_and_opens_a_review,
    bad_old_and_missing_signatures_write_nothing,
    the_status_requests_a_retry_only_if_it_can_help,
    reports_by_viewers_and_people_are_refused_and_audited,
];

#[test]
fn reports_reach_runs_on_postgres() {
    skip_without!(Postgres);
    stores::run_on(Backend::postgres(), CASES);
}

#[test]
fn reports_reach_runs_on_shards() {
    skip_without!(Postgres);
    stores::run_on(Backend::shards(), CASES);
}
