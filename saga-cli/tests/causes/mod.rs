//! Retrying runs, the filter by error code, and causes: on each kind of store.

mod earlier_store;
mod front_ends;
mod outage;

use crate::api::stores::on_all_stores;
use crate::company::{ADMIN, identity};
use earlier_store::EarlierStore;
use saga_core::decide::State;
use saga_core::journal::{Phase, Reason};
use saga_core::operator::{
    BatchAction, BatchOperation, BatchSelection, FailureCause, Operator, OperatorClient, open_states,
};
use saga_core::shards::ShardTable;
use saga_core::store::{ListedState, MemoryStore, OperatorStore, Page, ReviewQuery, RunFilter, RunQuery};
use saga_core::time::minutes;
use saga_faults::wait_until;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;

fn admin(store: Arc<dyn OperatorStore>) -> Operator {
    OperatorClient::new(store).operator_for(identity(ADMIN).unwrap())
}

fn with_code(code: &str, step: Option<&str>) -> RunQuery {
    let filter = RunFilter { states: open_states(), step: step.map(str::to_owned), ..RunFilter::default() };
    let mut query = RunQuery::from(filter);
    query.code = Some(code.to_owned());
    query
}

/// Returns the sorted keys of the matching runs, which it reads two at a time.
async fn keys(operator: &Operator, query: RunQuery) -> String {
    let mut runs = operator.query_runs(query.clone(), Page::first(2)).await.unwrap();
    while let Some(last) = runs.last()
        && let more = operator.query_runs_after(query.clone(), last.run, 2).await.unwrap()
        && !more.is_empty()
    {
        let by_offset = operator.query_runs(query.clone(), Page { skip: runs.len() as u64, limit: 2 }).await.unwrap();
        assert_eq!(by_offset, more);
        runs.extend(more);
    }
    let counts = operator.count_listed(query).await.unwrap();
    assert_eq!(counts.iter().map(|(_, count)| count).sum::<u64>(), runs.len() as u64);
    let mut keys = Vec::from_iter(runs.iter().map(|run| if run.key.contains(':') { "child" } else { &run.key }));
    keys.sort_unstable();
    keys.join(" ")
}

async fn causes(operator: &Operator) -> Vec<String> {
    let mut lines = Vec::new();
    for cause in operator.causes(None, None).await.unwrap() {
        let keys = keys(operator, cause.query()).await;
        let FailureCause { saga, step, code, review, phase, runs, amounts, .. } = cause;
        assert_eq!(keys.split(' ').count() as u64, runs);
        let (step, code, amount) = (step.unwrap(), code.unwrap_or("-".to_owned()), &amounts[0]);
        let problem = review.map_or(phase.unwrap().name(), Reason::name);
        lines.push(format!("{saga} {step} {code} {problem} {amount}: {keys}"));
    }
    lines
}

async fn check(store: Arc<dyn OperatorStore>) {
    let admin = admin(store);
    let expected = [
        "dinner authorize http_503 forward 30.00 EUR: down-1 down-2 foreign",
        "bundle authorize http_503 forward 0.70 EUR: bundle",
        "bundle quote http_429 forward 0.70 EUR: bundle",
        "dinner authorize - forward 10.00 EUR: bare",
        "dinner authorize <b>50%_&code='x' forward 10.00 EUR: awkward",
        "dinner authorize http_500 undo 10.00 EUR: undoing",
        "dinner authorize http_502 unknown_outcome 10.00 EUR: gateway",
        "dinner authorize timeout unknown_outcome 10.00 EUR: unknown",
        "dinner quote http_429 forward 10.00 EUR: child",
        "dinner quote http_503 forward 10.00 EUR: carrier",
        "payout transfer timeout unknown_outcome 250.00 USD: payout",
    ];
    assert_eq!(causes(&admin).await, expected);
    let limited = |user| admin.client().operator_for(identity(user).unwrap());
    assert_eq!(causes(&limited("sam/admin/globex/")).await, ["dinner authorize http_503 forward 10.00 EUR: foreign"]);
    assert_eq!(causes(&limited("fay/admin//finance")).await, expected[10..]);

    let in_states = |states: &[ListedState]| RunQuery::default().in_states(states.to_vec());
    for (query, expected) in [
        (in_states(&[ListedState::Retrying]), "awkward bare bundle carrier child down-1 down-2 foreign undoing"),
        (in_states(&[State::Running.into()]), "awkward bare bundle carrier child down-1 down-2 foreign"),
        (
            in_states(&[ListedState::Retrying, State::Refused.into()]),
            "awkward bare bundle carrier child declined down-1 down-2 foreign undoing",
        ),
        (
            in_states(&[ListedState::Retrying, ListedState::Quarantined]),
            "awkward bare bundle carrier child down-1 down-2 foreign undoing",
        ),
        (with_code("http_503", None), "bundle carrier down-1 down-2 foreign"),
        (with_code("http_503", Some("quote")), "carrier"),
        (with_code("503", None), ""),
        (with_code("HTTP_503", None), ""),
        (with_code("declined", None), ""),
        (with_code("declined", Some("authorize")).in_states([]), "declined"),
    ] {
        assert_eq!(keys(&admin, query.clone()).await, expected, "{query:?}");
    }
    assert_eq!(admin.query_matching(with_code("http_503", None), &BatchAction::Cancel).await.unwrap().len(), 5);
    assert_eq!(admin.query_matching(with_code("http_502", None), &BatchAction::Retry).await.unwrap().len(), 1);
    for (step, code, count) in
        [(Some("authorize"), None, 2), (None, Some("timeout"), 2), (Some("authorize"), Some("timeout"), 1)]
    {
        let mut query = ReviewQuery::default();
        (query.step, query.code) = (step.map(str::to_owned), code.map(str::to_owned));
        assert_eq!(admin.query_reviews(query, Page::first(9)).await.unwrap().len(), count);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_cause_selects_exactly_its_runs_on_every_store() {
    on_all_stores(async |service| {
        let _workers = outage::seed(service.store.clone(), service.store.clone()).await;
        check(service.store.clone()).await;
        assert_eq!(service.store.query_runs(with_code("http_503", None), Page::first(99)).await.unwrap().len(), 5);
        assert_eq!(service.store.count_runs(with_code("timeout", None)).await.unwrap(), [(State::Review, 2)]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn causes_span_shards() {
    let table = r#"{"shards": [{"name": "a", "address": "a"}, {"name": "b", "address": "b", "tenants": ["acme"]}]}"#;
    let open = async |_: &str| Ok::<_, Infallible>(MemoryStore::default());
    let shards = ShardTable::from_json(table).unwrap().open(open).await.unwrap();
    let _workers = outage::seed(Arc::new(shards.of("acme").clone()), Arc::new(shards.of("globex").clone())).await;
    check(Arc::new(shards.view())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_that_ignores_the_conditions_widens_nothing_and_reads_only_failing_journals() {
    let earlier = Arc::new(EarlierStore::default());
    let _workers = outage::seed(earlier.inner.clone(), earlier.inner.clone()).await;
    let admin = admin(earlier.clone());
    for _ in 0..2 {
        admin.causes(None, None).await.unwrap();
        assert_eq!(earlier.journal_reads.load(Ordering::Relaxed), 12);
    }
    check(earlier).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_is_retrying_from_its_first_failure_until_it_succeeds_unless_it_is_paused() {
    let start = saga_core::Timestamp(1_800_000_000_000_000);
    let clock = saga_core::store::ManualClock::at(start);
    let store = Arc::new(MemoryStore::with_clock(clock.clone()));
    let (engine, admin) = (outage::worker(store.clone()).await, admin(store));
    let run = engine.start(outage::probe()).await.unwrap();
    let causes = async || admin.causes(None, None).await.unwrap();
    let is_failing_with = async |code: &str| {
        let is_suspended = run.status().await.unwrap().until.is_some();
        is_suspended && causes().await.first().is_some_and(|cause| cause.code.as_deref() == Some(code))
    };
    wait_until!(is_failing_with("http_503").await);
    assert!(!causes().await[0].is_lasting(start));
    assert!(admin.pause_run(run.id(), "r").await.unwrap().is_accepted());
    wait_until!(causes().await.is_empty());
    assert!(admin.resume_run(run.id(), "r").await.unwrap().is_accepted());
    wait_until!(is_failing_with("http_503").await);
    clock.advance(minutes(61));
    wait_until!(is_failing_with("http_429").await);
    let status = run.status().await.unwrap();
    assert!(status.retrying[0].phase == Phase::Forward && status.retrying[0].since < start.plus(minutes(1)));
    assert!(status.to_string().contains("running, will retry ping (after attempt 2): "), "{status}");
    assert!(!status.to_string().contains("until"), "{status}");
    clock.advance(minutes(61));
    wait_until!(causes().await.is_empty());
    assert_eq!(run.status().await.unwrap().retrying, []);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_preview_by_code_reads_each_journal_once() {
    let store = Arc::new(EarlierStore::default());
    let _workers = outage::seed(store.inner.clone(), store.inner.clone()).await;
    let (admin, mut query) = (admin(store.clone()), with_code("http_503", None));
    query.filter.tenant = Some("globex".to_owned());
    // The second preview finds the failures in the cache.
    for _ in 0..2 {
        let selection = BatchSelection::Matching(Box::new(query.clone()));
        let preview = admin.preview_batch(selection, BatchOperation::Retry).await.unwrap();
        assert_eq!(preview.totals[0].to_string(), "10.00 EUR");
        assert_eq!(store.journal_reads.swap(0, Ordering::Relaxed), 1);
    }
}
