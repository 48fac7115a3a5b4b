//! Tests the requests for the start and the end of an incident.

use crate::formats::capture;
use crate::notifying::{Lost, SECRET, order};
use saga_core::journal::Decision;
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::time::{hours, minutes};
use saga_core::{
    Defaults, Engine, Incident, IncidentNotifier, Notice, Notifier, NotifyError, PlainFailure, Saga, StepCx, Timestamp,
    saga, step,
};
use saga_faults::person;
use saga_webhook::{Format, Webhook};
use serde_json::Value;
use std::sync::Arc;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

struct Pager(UnboundedSender<Incident>);

impl Notifier for Pager {
    async fn notify(&self, _notice: &Notice) -> Result<(), NotifyError> {
        Err("expected an incident".into())
    }
}

impl IncidentNotifier for Pager {
    async fn notify_incident(&self, incident: &Incident) -> Result<(), NotifyError> {
        Ok(self.0.send(incident.clone())?)
    }
}

/// Returns the headers and the body of the first and of the last notice about two reviews.
async fn requests(format: Format, secret: &str) -> [(String, Value); 2] {
    let (sender, mut notices) = unbounded_channel();
    let engine = Engine::builder(Arc::new(MemoryStore::with_clock(VirtualClock::start())), ()).saga::<order>();
    let pager = Pager(sender);
    let engine = engine.notify_by_cause(pager, Some("https://shop.example/admin"));
    let engine = engine.start().await.unwrap();
    let runs = [engine.start(order()).await.unwrap(), engine.start(order()).await.unwrap()];
    let mut next = async || {
        let notice = notices.recv().await.unwrap();
        capture(format, "/alerts", secret, async |webhook| webhook.notify_incident(&notice).await.unwrap()).await
    };
    let first = next().await;
    for run in runs {
        engine.decide(run.id(), 1, Decision::MarkNotApplied, "anna", "asked the bank").await.unwrap();
    }
    [first, next().await]
}

#[tokio::test(start_paused = true)]
async fn chat_gets_the_count_the_link_and_the_end() {
    let [first, last] = requests(Format::Slack, "").await.map(|(_, body)| body["text"].as_str().unwrap().to_owned());
    assert!(
        first.starts_with("payments: order needs a decision for 2 runs at its step pay: unknown outcome"),
        "{first}"
    );
    assert!(
        first.contains("https://shop.example/admin/reviews?owner=payments&amp;") && !first.contains("card"),
        "{first}"
    );
    assert!(last.starts_with("Resolved for payments: order no longer needs a decision for 2 runs"), "{last}");
}

#[tokio::test(start_paused = true)]
async fn end_resolves_the_alert_of_a_pager() {
    let [(_, first), (_, last)] = requests(Format::PagerDuty, "k3y").await;
    assert_eq!([&first["event_action"], &last["event_action"]], ["trigger", "resolve"]);
    assert!(first["dedup_key"] == last["dedup_key"] && first["payload"]["custom_details"]["runs"] == "2");
    let [(_, first), (last, _)] = requests(Format::Jira, "k3y").await;
    assert!(last.starts_with(&format!("POST /alerts/{}/close?", first["alias"].as_str().unwrap())), "{last}");
}

#[tokio::test(start_paused = true)]
async fn standard_receiver_does_not_take_the_end_for_a_duplicate() {
    let [first, last] = requests(Format::Standard, SECRET).await;
    assert_eq!([&first.1["type"], &last.1["type"]], ["incident.opened", "incident.ended"]);
    let id = |head: &str| head.lines().find(|line| line.starts_with("webhook-id")).unwrap().to_owned();
    assert!(id(&first.0) != id(&last.0) && first.1["data"]["id"] == last.1["data"]["id"]);
}

#[tokio::test(start_paused = true)]
async fn a_recovery_without_reviews_gets_one_notice_and_one_at_its_end() {
    let (store, (sender, mut notices)) =
        (Arc::new(MemoryStore::with_clock(VirtualClock::start())), unbounded_channel());
    let worker =
        || Engine::builder(store.clone(), ()).saga::<order>().notify_by_cause(Pager(sender.clone()), None).start();
    let _workers = [worker().await.unwrap(), worker().await.unwrap()];
    let admin = OperatorClient::new(store.clone()).operator(person("ada", Role::Admin));
    let mut only_notice = async || {
        tokio::time::sleep(hours(3)).await;
        assert_eq!(notices.len(), 1);
        let notice = notices.recv().await.unwrap();
        let sent = capture(Format::Slack, "/", "", async |webhook| webhook.notify_incident(&notice).await.unwrap());
        sent.await.1["text"].as_str().unwrap().to_owned()
    };
    assert!(admin.start_recovery(Timestamp(0), "restored").await.unwrap().is_accepted());
    let first = only_notice().await;
    assert!(first.starts_with("operators: the store lost commits") && first.contains("saga recovery show"), "{first}");
    assert!(admin.finish_recovery("all sent").await.unwrap().is_accepted());
    assert!(only_notice().await.starts_with("Resolved for operators"));
}

#[step(irreversible, idempotent, retriable)]
async fn mail(_cx: &StepCx) -> Result<(), PlainFailure> {
    Err(PlainFailure::of(&Lost))
}

#[saga(version = 1, owner = "support")]
async fn receipt(cx: &mut Saga) -> Result<(), PlainFailure> {
    mail(cx).await?;
    Ok(())
}

/// A user's notifier that knows nothing of incidents.
struct Forwarding(Webhook);

impl Notifier for Forwarding {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        self.0.notify(notice).await
    }
}

/// Returns the body of the first request that an engine with `notify` sends about three runs that keep failing.
async fn failing_step_request<N: Notifier>(format: Format, secret: &str, wrap: fn(Webhook) -> N) -> Value {
    let fail = async |webhook| {
        // Time does not advance in a runtime with a blocking task, such as the receiver's. The engine gets its own.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        let work = async move {
            let builder = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<receipt>().defaults(Defaults::V1);
            let engine = builder.notify(wrap(webhook)).start().await.unwrap();
            for _ in 0..3 {
                engine.start(receipt()).await.unwrap();
            }
            tokio::time::sleep(minutes(10)).await;
        };
        std::thread::spawn(move || runtime.block_on(work)).join().unwrap();
    };
    capture(format, "/alerts", secret, fail).await.1
}

#[tokio::test]
async fn a_webhook_gets_the_incident_of_a_step_that_keeps_failing() {
    let body = failing_step_request(Format::Standard, SECRET, |webhook| webhook).await;
    assert_eq!(body["type"], "incident.opened");
    let fields = ["saga", "step", "reason", "phase", "code", "owner"].map(|name| &body["data"][name]);
    assert_eq!(fields, ["receipt", "mail", "keeps_failing", "forward", "lost", "support"]);
    let text = failing_step_request(Format::Slack, "", |webhook| webhook).await["text"].to_string();
    assert!(text.contains("support: receipt keeps failing at its step mail, and is retrying 3 runs"), "{text}");
}

#[tokio::test]
async fn a_forwarded_notice_about_a_failing_step_asks_for_no_decision() {
    assert_eq!(failing_step_request(Format::Standard, SECRET, Forwarding).await["type"], "run.keeps_failing");
    let text = failing_step_request(Format::Slack, "", Forwarding).await["text"].to_string();
    assert!(text.contains("receipt keeps failing at its step mail") && !text.contains("review"), "{text}");
}
