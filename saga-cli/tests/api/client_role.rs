//! The role for services.

use super::stores::{Service, on_all_stores};
use super::{assert_problem, ok, outcome, start, worker};
use crate::access::table::{API, CONSOLE};
use crate::company::sagas::Proceed;
use crate::company::{ADMIN, Company, identify, request, send};
use saga_core::operator::{Operator, OperatorClient};
use saga_core::shards::ShardTable;
use saga_core::store::audit::{ActorKind, AuditFilter};
use saga_core::store::{OperatorStore, StoreFuture};
use saga_core::{PlainFailure, RunId, Saga, StepError, child, saga, signal};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use saga_faults::wait_for;
use saga_sqlite::SqliteStore;
use serde_json::json;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};

const CLIENT: &str = "webshop/client//";

#[tokio::test(flavor = "multi_thread")]
async fn a_client_starts_signals_asks_cancels_and_reads() {
    let company = Company::open().await;
    let tab = start(&company, CLIENT, "tab", json!({})).await;
    let asked =
        ok(&company, CLIENT, &format!(r#"POST /v1/runs/{tab}/requests/Add {{"value":{{"cents":5}},"wait":30}}"#)).await;
    assert_eq!(asked["reply"]["answer"]["value"], 5);
    let trip = start(&company, CLIENT, "trip", json!({"cents": 1})).await;
    ok(&company, CLIENT, &format!(r#"POST /v1/runs/{trip}/signals/Proceed {{"value":{{"note":""}}}}"#)).await;
    let cancel = format!(r#"POST /v1/runs/{tab}/cancel {{"reason":"r"}}"#);
    assert_problem(&company.call("other/client/globex/", &cancel).await, 404, "not-found");
    ok(&company, CLIENT, &cancel).await;
    assert_eq!(outcome(&company, CLIENT, tab).await["state"], "cancelled");
    let record = company.records("start").await.remove(0).deed;
    assert_eq!((record.role.as_str(), record.actor.kind), ("client", ActorKind::Key));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_cannot_settle_a_review_by_a_decision_or_a_signal() {
    let company = Company::open().await;
    let (asking, doubtful) = (company.asking("", "a", 1).await.run, company.in_doubt("", "b", 1).await.run);
    for line in [
        format!(r#"POST /v1/runs/{doubtful}/reviews/1/decisions/mark_not_applied {{"reason":"r"}}"#),
        format!(r#"POST /v1/runs/{asking}/answers/Verdict {{"value":"Ship","reason":"r"}}"#),
        format!(r#"POST /v1/runs/{asking}/signals/Verdict {{"value":"Ship"}}"#),
        // This run has not asked yet.
        format!(r#"POST /v1/runs/{doubtful}/signals/Verdict {{"value":"Ship"}}"#),
    ] {
        let response = company.call(CLIENT, &line).await;
        assert_problem(&response, 403, "forbidden");
        assert!(response.text.contains("as client you may not"), "{response:?}");
    }
    let refused = company.command(CLIENT, &format!("run retry {doubtful}"));
    assert!(refused.status == 3 && refused.text.contains("as client you may not"), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_route_gives_a_client_another_action() {
    let company = Company::open().await;
    let tenant = company.tenant("acme").await;
    let routes = CONSOLE.iter().map(|line| (&company.console, line)).chain(API.iter().map(|line| (&company.api, line)));
    for (router, line) in routes {
        send(router, request(CLIENT, &tenant.fill(line.trim_start_matches('+')))).await;
    }
    let records = company.store.audit(AuditFilter::default(), 0, 1_000).await.unwrap();
    let own = records.iter().map(|entry| &entry.recorded).filter(|record| record.deed.actor.id == "webshop");
    let accepted = own.filter(|record| record.refused.is_none()).map(|record| record.deed.action.as_str());
    let accepted = BTreeSet::from_iter(accepted);
    assert!(
        accepted.contains("start") && accepted.is_subset(&["ask", "cancel", "download", "send", "start"].into()),
        "{accepted:?}"
    );
}

#[saga(version = 1, owner = "shop")]
async fn parcel(cx: &mut Saga) -> Result<String, PlainFailure> {
    let Proceed { note } = signal::<Proceed>(cx).forever().await;
    Ok(note)
}

#[saga(version = 1, owner = "shop")]
async fn consignment(cx: &mut Saga) -> Result<(), StepError<PlainFailure>> {
    child(cx, parcel()).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_cannot_end_a_pause_by_a_cancel() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<consignment>().saga::<parcel>().start().await.unwrap();
    let single = start(&company, CLIENT, "parcel", json!({})).await;
    let parent = start(&company, CLIENT, "consignment", json!({})).await;
    let steps = async || ok(&company, CLIENT, &format!("GET /v1/runs/{parent}")).await["steps"].clone();
    let inner: RunId = wait_for!(steps().await[0]["child"].as_str().map(|id| id.parse().unwrap()), seconds = 20);
    let admin = company.operator(ADMIN);
    for (run, paused) in [(single, single), (parent, inner)] {
        let cancel = format!(r#"POST /v1/runs/{run}/cancel {{"reason":"r"}}"#);
        assert!(admin.pause_run(paused, "refunding by hand").await.unwrap().is_accepted());
        assert_problem(&company.call(CLIENT, &cancel).await, 403, "forbidden");
        assert!(admin.resume_run(paused, "").await.unwrap().is_accepted());
        ok(&company, CLIENT, &cancel).await;
    }
}

/// Pauses a run after a number of requests to the store, unless the cancel has been stored by then.
struct LatePause {
    store: Arc<dyn OperatorStore>,
    admin: Operator,
    cancelled: RunId,
    paused: RunId,
    remaining: AtomicI32,
}

impl Interceptor for LatePause {
    fn has_operator_state(&self) -> bool {
        true
    }

    fn request<'a>(&'a self, _: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async {
            let is_cancelled = self.store.run(self.cancelled).await?.unwrap().cancel_requested;
            if !is_cancelled && self.remaining.fetch_sub(1, Ordering::Relaxed) == 0 {
                assert!(self.admin.pause_run(self.paused, "refunding by hand").await.unwrap().is_accepted());
            }
            Ok(())
        })
    }
}

/// Returns whether the pause came before the cancel, and the status of the cancel.
async fn race(service: &Service, cancelled: RunId, paused: RunId, requests: i32, has_key: bool) -> (bool, u16) {
    let (store, admin) = (service.store.clone(), service.operator(ADMIN));
    let hook = Arc::new(LatePause { store, admin, cancelled, paused, remaining: requests.into() });
    let store = InterceptedStore::for_operators(service.store.clone(), hook.clone());
    let api = saga_api::Api::new(OperatorClient::new(Arc::new(store)), identify).router();
    let mut cancel = request(CLIENT, &format!(r#"POST /v1/runs/{cancelled}/cancel {{"reason":"r"}}"#));
    if has_key {
        cancel.headers_mut().insert("idempotency-key", cancelled.to_string().parse().unwrap());
    }
    let status = send(&api, cancel).await.status;
    (hook.remaining.load(Ordering::Relaxed) < 0, status)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_at_any_point_during_a_cancel_refuses_the_client() {
    on_all_stores(async |service| {
        let worker = service.worker().saga::<consignment>().saga::<parcel>().start().await.unwrap();
        let mut families = Vec::new();
        for _ in 0..4 {
            let parent = worker.start(consignment()).await.unwrap().id();
            let steps = async || service.operator(ADMIN).run(parent, false).await.unwrap().steps;
            families.push((parent, wait_for!(steps().await.first().and_then(|step| step.view.child), seconds = 20)));
        }
        worker.stop(std::time::Duration::from_secs(5)).await;
        let mut requests = 0;
        for ((run, inner), has_key) in [(families[0], false), (families[1], true)] {
            requests = 0;
            while let (true, status) = race(&service, run, inner, requests, has_key).await {
                assert_eq!(status, 403, "paused after {requests} requests");
                assert!(service.operator(ADMIN).resume_run(inner, "").await.unwrap().is_accepted());
                requests += 1;
            }
            assert!(service.row(run).await.cancel_requested);
        }
        assert_eq!(
            race(&service, families[2].0, families[3].0, requests - 1, true).await,
            (true, 200),
            "an unrelated pause"
        );
        assert_eq!(
            race(&service, families[3].1, families[3].1, i32::MAX, false).await,
            (false, 403),
            "a paused parent"
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_during_a_cancel_refuses_the_client_on_a_later_shard() {
    let table = json!({ "shards": [
        { "name": "one", "address": "one" },
        { "name": "two", "address": "two", "tenants": ["acme"] },
    ] });
    let (table, folder) = (ShardTable::from_json(&table.to_string()).unwrap(), tempfile::tempdir().unwrap());
    let shards = table.open(async |name| SqliteStore::open(folder.path().join(name))).await.unwrap();
    let worker = Service::new(shards.of("acme").clone()).worker().saga::<parcel>().start().await.unwrap();
    let run = worker.start(parcel()).tenant("acme").await.unwrap().id();
    worker.stop(std::time::Duration::from_secs(5)).await;
    let (service, mut requests) = (Service::new(shards.view()), 0);
    while let (true, status) = race(&service, run, run, requests, false).await {
        assert_eq!(status, 403, "paused after {requests} requests");
        assert!(service.operator(ADMIN).resume_run(run, "").await.unwrap().is_accepted());
        requests += 1;
    }
    assert!(requests > 0 && service.row(run).await.cancel_requested);
}
