//! A call keeps the form of its key, and reports resolve a key that an operator has renewed.

use axum::Router;
use axum::http::{HeaderMap, StatusCode, Uri};
use saga_core::http::{HttpFailure, Remote};
use saga_core::journal::Decision;
use saga_core::operator::{OperatorClient, Principal, Report, Reported, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::time::{hours, minutes, seconds};
use saga_core::{Engine, KeyForm, PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, sleep, step};
use std::sync::{Arc, Mutex};

/// A status in a script for a request that gets no response. The steps' timeouts outlast a dropped worker's lease.
const HANG: u16 = 0;

#[step(compensable(undo = refund, retry(max_attempts = 3, initial_interval = "1m", max_interval = "1m")), idempotent(key), timeout = "2m", retry(max_attempts = 3, initial_interval = "1m", max_interval = "1m"))]
async fn charge(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/charges").send(cx).await.map(drop)
}

/// Asks for the long form, whatever the `Remote` sends.
async fn refund(cx: &UndoCx<Remote>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    cx.env().post(format!("/refunds/{}", cx.effect_key())).send(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn returned(cx: &mut Saga, after: u32) -> Result<(), PlainFailure> {
    charge(cx).await?;
    sleep(cx, seconds(after)).await;
    Err(PlainFailure::refused("returned"))
}

/// Sends the long form beside the header, as metadata.
#[step(compensable(undo = refund), idempotent(key), timeout = "2m", retry(max_attempts = 3, initial_interval = "1m", max_interval = "1m"))]
async fn tag(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post(format!("/tagged/{}", cx.key())).send(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn tagged(cx: &mut Saga) -> Result<(), PlainFailure> {
    tag(cx).await?;
    Err(PlainFailure::refused("returned"))
}

#[step(irreversible, idempotent(key), retriable)]
async fn pay(cx: &StepCx<Remote>, supplier: u32) -> Result<(), HttpFailure> {
    cx.env().post(format!("/payouts/{supplier}")).send(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn payouts(cx: &mut Saga) -> Result<(), PlainFailure> {
    pay(cx, 1).await?;
    pay(cx, 2).await?;
    Ok(())
}

/// Reads the long form without sending it.
#[step(compensable(undo = refund), idempotent(key))]
async fn log(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    let key = cx.key();
    tracing::info!(key);
    cx.env().post("/charges").send(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn logged(cx: &mut Saga) -> Result<(), PlainFailure> {
    log(cx).await?;
    Err(PlainFailure::refused("returned"))
}

struct Service {
    store: Arc<MemoryStore>,
    /// The statuses of the first responses.
    script: Vec<u16>,
    /// The path and the key of each request.
    requests: Arc<Mutex<Vec<(String, String)>>>,
}

impl Service {
    fn new(script: &[u16]) -> Service {
        let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
        Service { store, script: script.to_vec(), requests: Arc::default() }
    }

    async fn deploy(&self, form: KeyForm) -> Engine<Remote> {
        let (requests, script) = (self.requests.clone(), self.script.clone());
        let provider = Router::new().fallback(async move |uri: Uri, headers: HeaderMap| {
            let status = script.get(requests.lock().unwrap().len()).copied().unwrap_or(200);
            requests.lock().unwrap().push((uri.path().into(), headers["idempotency-key"].to_str().unwrap().into()));
            if status == HANG { std::future::pending().await } else { StatusCode::from_u16(status).unwrap() }
        });
        let remote = Remote::builder("https://bank.test").key_form(form).service(provider).build().unwrap();
        Engine::builder(self.store.clone(), remote)
            .saga::<returned>()
            .saga::<tagged>()
            .saga::<logged>()
            .saga::<payouts>()
            .start()
            .await
            .unwrap()
    }

    /// Replaces the worker with one that sends this form, and returns all requests once it is idle.
    async fn redeploy(&self, old: Engine<Remote>, is_graceful: bool, form: KeyForm) -> Vec<(String, String)> {
        tokio::time::sleep(seconds(5)).await;
        if is_graceful {
            old.stop(seconds(1)).await;
        }
        drop(old);
        let _new = self.deploy(form).await;
        tokio::time::sleep(minutes(5)).await;
        self.requests.lock().unwrap().clone()
    }
}

#[tokio::test(start_paused = true)]
async fn a_call_keeps_its_key_form_across_a_deploy() {
    use KeyForm::{Long, Short, Uuid};
    let scripts: [(&[u16], u32); 5] = [(&[504], 0), (&[HANG], 0), (&[], 60), (&[200, 504], 0), (&[200, HANG], 0)];
    for (before, after) in [(Long, Uuid), (Uuid, Long), (Short, Uuid), (Uuid, Uuid)] {
        for ((script, wait), is_graceful) in scripts.into_iter().flat_map(|row| [(row, true), (row, false)]) {
            let service = Service::new(script);
            let old = service.deploy(before).await;
            old.start(returned(wait)).await.unwrap();
            let mut requests = service.redeploy(old, is_graceful, after).await;
            let case = format!("{before:?} to {after:?}, {script:?}, graceful: {is_graceful}: {requests:?}");
            assert_eq!(requests.len(), if script.is_empty() { 2 } else { 3 }, "{case}");
            requests.dedup();
            let [(_, charged), (refunded, _)] = &requests[..] else { panic!("a retry changed its key: {case}") };
            assert_eq!((KeyForm::of(charged), refunded), (Some(before), &format!("/refunds/{charged}")), "{case}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_that_sends_two_forms_keeps_both() {
    for status in [504, HANG] {
        let service = Service::new(&[status]);
        let old = service.deploy(KeyForm::Uuid).await;
        let run = old.start(tagged()).await.unwrap().id();
        let requests = service.redeploy(old, false, KeyForm::Short).await;
        assert_eq!(requests[0], requests[1]);
        assert_eq!(requests[2].0, format!("/refunds/{run}:0:tag"));
    }
}

#[tokio::test(start_paused = true)]
async fn reports_tell_a_renewed_key_from_the_refused_one() {
    for form in [KeyForm::Long, KeyForm::Short, KeyForm::Uuid] {
        let service = Service::new(&[200, 402]);
        let engine = service.deploy(form).await;
        let run = engine.start(payouts()).await.unwrap();
        tokio::time::sleep(seconds(1)).await;
        engine.decide(run.id(), 1, Decision::MarkNotApplied, "anna", "the account is funded").await.unwrap();
        let _ = tokio::time::timeout(hours(1), run.outcome()).await.unwrap().unwrap();
        let [refused, renewed] = [1, 2].map(|index| service.requests.lock().unwrap()[index].1.clone());
        assert_eq!(KeyForm::of(&renewed), Some(form));

        let actor = Actor { id: "bank".into(), name: "bank".into(), kind: ActorKind::Key };
        let principal = Principal { actor, role: Role::Admin, payloads: true, origin: "a test".into() };
        let bank = OperatorClient::new(service.store.clone()).operator(principal);
        assert_eq!(bank.effect(&renewed).await.unwrap().unwrap().key_in(form), renewed);
        assert!(bank.effect(&refused).await.unwrap().is_none());
        assert_eq!(bank.report(Report::applied::<pay>(&renewed, &())).await.unwrap(), Reported::Agrees);
        assert_eq!(bank.report(Report::not_applied::<pay>(&refused)).await.unwrap(), Reported::Agrees);
        let doubled = bank.report(Report::applied::<pay>(&refused, &())).await.unwrap();
        assert!(matches!(doubled, Reported::Contradicts { .. }), "{doubled:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_with_a_form_that_the_service_has_not_seen_opens_a_review() {
    for (form, expected) in [(KeyForm::Long, None), (KeyForm::Uuid, Some("key_mismatch"))] {
        let engine = Service::new(&[]).deploy(form).await;
        let run = engine.start(logged()).await.unwrap();
        let _ = run.outcome_or_review().await.unwrap();
        let state = engine.inspect(run.id()).await.unwrap();
        assert_eq!(state.open_review().and_then(|review| review.last.code.as_deref()), expected);
    }
}
