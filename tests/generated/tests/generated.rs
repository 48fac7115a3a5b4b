//! Tests of the quick sample of generated sagas: it contains every construct, no random schedule breaks an
//! invariant, and the engine decides as in the golden trace.
#![allow(clippy::unwrap_used, reason = "test helpers may panic")]

use saga_cluster::Cluster;
use saga_core::definition::Definition;
use saga_core::store::{ManualClock, OperatorStore, StoreFuture};
use saga_generated::{FAMILIES, Family, SecondStore, Traces};
use saga_postgres::PgOptions;
use saga_programs::skip_without;
use saga_sqlite::SqliteOptions;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// For each construct, a text that occurs in the source of a family that uses it.
#[rustfmt::skip]
const CONSTRUCTS: &[&str] = &[
    // Steps.
    "step(compensable(", "needs = output", "step(verifiable(", "step(no_undo, verifiable(", "fn mail_",
    "step(irreversible", "step(read_only", ", idempotent,", "idempotent(key)", "ttl = ", "not_idempotent",
    "transactional", "unknown = review", "retriable", "total_timeout = ", "amount(", "approval(above", "approval = \"two\"",
    "expires_after = ", "limit = ONE_AT_ONCE", "limit = ONE_A_MINUTE", "evidence: &Done<", "evidence: Done<",
    "once(payment", "once(item", "provisional", "requires(", "breaker = FUSE",
    // Bodies.
    "undo(cx, done", "sleep(cx", "sleep_until(cx", ".forever()", "signal::<Go>", "signal::<Verdict>",
    "signal::<Countersign>", ".matching(", "request::<", "publish_state::<", "join!(", "all!(", "at most", "fail fast",
    "first!(cx, {", "first!(cx, _item", "for _ in", ".is_err() {", "#[part]", "child(cx", "start_detached(cx",
    "continue_as_new(cx", "if since(cx", "if !since(cx", "asked::Consent", "undo_on_error!(", "all!(cx, _parcel",
    "new_uuid(cx",
    // Sagas.
    "after_undo = ", "exclusive(account)", "exclusive(turn)", "deadline = ", "labels(", "keeps(", ".deploy_from(",
    ".old_child::<", "keeps(reserve_38 if ",
    // Starts and payloads.
    ".in_a_transaction()", ".after(", ".on_a_schedule(", ".blobs(",
];

#[test]
fn the_sample_contains_every_construct() {
    let is_missing = |construct: &&&str| !FAMILIES.iter().any(|family| family.source.contains(**construct));
    let missing: Vec<_> = CONSTRUCTS.iter().filter(is_missing).collect();
    assert!(missing.is_empty(), "choose another `QUICK` sample in build/main.rs; this one lacks {missing:?}");

    let children = |saga: &Definition| Vec::from_iter(saga.children().filter(|child| child.name.starts_with("child")));
    let has_grandchild = |root| children(root).into_iter().any(|child| !children(child).is_empty());
    assert!(FAMILIES.iter().any(|family| has_grandchild(&family.root)), "the sample has no grandchild");
}

#[test]
fn random_schedules_keep_the_invariants_and_match_the_golden_trace() {
    const WALKS: u64 = 25;
    let mut events = BTreeSet::new();
    let mut traces = Traces::default();
    for family in FAMILIES {
        let summary = family.search(WALKS, None).unwrap();
        traces.add(family.number, WALKS, &summary);
        events.extend(summary.events.into_keys());
    }
    assert_eq!(traces.check().unwrap(), FAMILIES.len(), "the golden trace lacks a family: run `cargo xtask bless`");

    let expected = [
        "report-failed",
        "report-missing",
        "dispute",
        "pause",
        "rewind",
        "mark",
        "answer",
        "compete",
        "deploy",
        "adopt",
        "keep",
        "release-claim",
        "outage",
        "lost-replies",
        "restore",
        "finish-recovery",
        "state-send",
        "state-cancel",
        "stale-send",
        "stale-cancel",
    ];
    assert!(expected.iter().all(|event| events.contains(event)), "only these events occurred: {events:?}");
}

type OpenFuture = StoreFuture<'static, Arc<dyn OperatorStore>>;

fn compare<'a>(
    families: impl IntoIterator<Item = &'a Family>,
    open: impl Fn(ManualClock) -> OpenFuture + Send + Sync + 'static,
) {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let store = SecondStore { runtime: runtime.handle().clone(), open: Arc::new(open) };
    let mut events = BTreeSet::new();
    for family in families {
        events.extend(family.search(1, Some(&store)).unwrap().events.into_keys());
    }
    assert!(events.len() >= 3, "only these events occurred: {events:?}");
}

#[test]
fn sqlite_matches_memory_on_random_schedules() {
    compare(FAMILIES, |clock| {
        Box::pin(async { Ok(Arc::new(SqliteOptions::in_memory().clock(clock).open()?) as Arc<dyn OperatorStore>) })
    });
}

#[test]
fn postgres_matches_memory_on_random_schedules() {
    skip_without!(Postgres);
    let server = Cluster::start().unwrap();
    let (url, schemas) = (server.url(), AtomicU64::new(0));
    compare(FAMILIES.iter().step_by(3), move |clock| {
        let schema = format!("saga_{}", schemas.fetch_add(1, Ordering::Relaxed));
        let options = PgOptions::url(&url).schema(&schema).clock(clock);
        Box::pin(async { Ok(Arc::new(options.open().await?) as Arc<dyn OperatorStore>) })
    });
}
