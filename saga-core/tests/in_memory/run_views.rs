//! Lists of runs by label, and the links of one run.

use crate::capabilities::{sign_up, subscription};
use crate::custom_store::CustomStore;
use crate::{Go, admin, let_workers_run};
use saga_core::operator::BatchAction;
use saga_core::operator::Relation;
use saga_core::store::{MemoryStore, Page, RunFilter, RunQuery};
use saga_core::trace::{Propagator, TraceContext, set_propagator};
use saga_core::{Engine, PlainFailure, Saga, Status, saga, signal};
use std::sync::Arc;

#[saga(version = 1, owner = "shop", labels(customer: String = customer))]
pub async fn order(cx: &mut Saga, customer: String) -> Result<String, PlainFailure> {
    signal::<Go>(cx).forever().await;
    Ok(customer)
}

#[tokio::test(start_paused = true)]
async fn label_conditions_apply_to_queries_pages_and_searches() {
    let store = Arc::new(MemoryStore::new());
    let (engine, mut runs) = (Engine::builder(store.clone(), ()).saga::<order>().start().await.unwrap(), Vec::new());
    for customer in ["C-17", "C-18", "C-17"] {
        runs.push(engine.start(order(customer.to_owned())).await.unwrap().id());
        let_workers_run().await;
    }
    let ids = |statuses: Vec<Status>| Vec::from_iter(statuses.into_iter().map(|status| status.run));
    for anna in [admin(store.clone(), "anna"), admin(Arc::new(CustomStore(store)), "anna")] {
        let query = RunQuery::default().label(order::customer().is("C-17"));
        assert_eq!(ids(anna.query_runs(query.clone(), Page::first(9)).await.unwrap()), [runs[2], runs[0]]);
        let cancellable = anna.query_matching(query.clone(), &BatchAction::Cancel).await.unwrap();
        assert_eq!(cancellable, [(runs[2], None), (runs[0], None)]);
        assert_eq!(ids(anna.query_runs_after(query, runs[2], 9).await.unwrap()), [runs[0]]);
        let mut query = RunQuery::default();
        query.after =
            engine.query_runs(query.clone(), Page::first(1)).await.unwrap().pop().map(|row| (row.created, row.run));
        assert_eq!(ids(anna.query_runs(query, Page { skip: 1, limit: 9 }).await.unwrap()), [runs[0]]);
        let filter = RunFilter::default().label(order::customer().is("C-17"));
        assert_eq!(ids(anna.runs_after(filter, runs[2], 9).await.unwrap()), [runs[0]]);
        assert_eq!(ids(anna.search("customer=C-18").await.unwrap().runs), [runs[1]]);
    }
}

const TRACE_ID: &str = "4bf92f3577b34da6a3ce929d0e0e4736";

struct FixedTrace;

impl Propagator for FixedTrace {
    fn current(&self) -> Option<TraceContext> {
        TraceContext::new(&format!("00-{TRACE_ID}-00f067aa0ba902b7-01"), "")
    }

    fn set_parent(&self, _: &tracing::Span, _: &TraceContext) {}
}

#[tokio::test(start_paused = true)]
async fn run_details_have_the_trace_and_the_related_runs() {
    set_propagator(FixedTrace).unwrap();
    let store = Arc::new(MemoryStore::new());
    let engine = Engine::builder(store.clone(), ()).saga::<sign_up>().saga::<subscription>().start().await.unwrap();
    let (anna, run) = (admin(store, "anna"), engine.start(sign_up()).await.unwrap().id());
    let_workers_run().await;
    let details = anna.run_details(run, false).await.unwrap();
    assert_eq!((details.trace_id.as_deref(), details.page.trace_id()), (Some(TRACE_ID), Some(TRACE_ID)));
    let [(Relation::Detached, first)] = details.related[..] else { panic!("{:?}", details.related) };
    assert_eq!(details.page.related(), [(&*Relation::Detached.to_string(), first)]);

    engine.run::<subscription>(first).await.unwrap().send(Go).await.unwrap();
    let_workers_run().await;
    let related = anna.run_details(first, false).await.unwrap().related;
    let [(Relation::NextTurn, second)] = related[..] else { panic!("{related:?}") };
    assert_eq!(anna.run_details(second, false).await.unwrap().related, [(Relation::PreviousTurn, first)]);
}
