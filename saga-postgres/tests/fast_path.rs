//! The fast path stores what the kernel would. The store falls back to a transaction if the fast path fails, so a bug in
//! it can show only in the number of transactions.

use crate::common::{append, head_in, leased_run, new_run, query_number, worker};
use saga_cluster::Cluster;
use saga_core::decide::State;
use saga_core::store::conformance::requests::post;
use saga_core::store::{
    Append, Due, InboxKind, LeaseAction, ManualClock, MemoryStore, NewRun, Refused, RelatedWrite, Store, Write,
};
use saga_core::time::seconds;
use saga_core::{Engine, PlainFailure, RunId, RunOutcome, Saga, StepCx, Timestamp, child, saga, step};
use saga_postgres::{PgOptions, PgStore};
use saga_store::backend::{Operation, Outcome};
use saga_store::{DirectClaim, Extras, TenantLimits};
use std::sync::Arc;

async fn transactions(cluster: &Cluster) -> i64 {
    query_number(&cluster.url(), "SELECT coalesce(sum(commits), 0)::bigint FROM saga.saga_writers").await
}

#[tokio::test(flavor = "multi_thread")]
async fn batches_any_mix_and_isolates_a_stale_append() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let fresh = || RunId::fresh().to_string();
    for with_stale in [false, true] {
        for (appends, new) in (0..3).flat_map(|appends| (0..3).map(move |new| (appends, new))) {
            let mut writes: Vec<Write> = (0..new).map(|_| Write::Create(new_run(&fresh()))).collect();
            for _ in 0..appends {
                writes.push(Write::Append(append(leased_run(&store, &fresh()).await, 1)));
            }
            if with_stale {
                writes.push(Write::Append(Append { fence: 7, ..append(leased_run(&store, &fresh()).await, 1) }));
            }
            let answers = store.commit(writes).await.unwrap();
            let (good, stale) = answers.split_at(appends + new);
            assert!(good.iter().all(Result::is_ok), "{answers:?}");
            assert_eq!(matches!(stale, [Err(Refused::StaleFence { .. })]), with_stale, "{answers:?}");
        }
        assert_eq!(transactions(&cluster).await, if with_stale { 9 } else { 0 });
    }
    for entries in ["SELECT count(*) FROM saga.saga_journal", "SELECT sum(length)::bigint FROM saga.saga_runs"] {
        assert_eq!(query_number(&cluster.url(), entries).await, 63, "45 runs, of which 18 have a second entry");
    }
}

/// The other run of an append.
#[derive(Debug, Clone, Copy)]
enum Other {
    None,
    Child,
    /// An unleased recipient with this due time.
    Waiting(Due),
    Leased,
}

/// Returns the runs to create first, and an append that is committed together with the others.
fn case(then: LeaseAction, ends: bool, other: Other, capacity: Option<usize>) -> (Vec<NewRun>, Operation, [RunId; 2]) {
    let [own, second] = [(); 2].map(|()| new_run(&RunId::fresh().to_string()));
    let ids = [own.run, second.run];
    let tell = RelatedWrite::Tell(Box::new(post(second.run, InboxKind::Child)));
    let (existing, related) = match other {
        Other::None => (None, None),
        Other::Child => (None, Some(RelatedWrite::Begin(Box::new(NewRun { claim: None, ..second })))),
        Other::Waiting(due) => (Some(NewRun { claim: None, then: LeaseAction::Release(due), ..second }), Some(tell)),
        Other::Leased => (Some(second), Some(tell)),
    };
    let (runs, limits) = (vec![ids[1]], TenantLimits::none());
    let claim = capacity.filter(|_| related.is_some());
    let claim = claim.map(|capacity| DirectClaim {
        worker: worker(),
        lease: seconds(9),
        runs,
        capacity,
        limits,
        paused: vec![],
    });
    let head = head_in(if ends { State::Completed } else { State::Waiting });
    let write = Append { then, head, inbox_seen: Some(0), relatives: Vec::from_iter(related), ..append(own.run, 1) };
    let operation = Operation::with_extras(Write::Append(write), Extras { claim, register: None });
    ([own].into_iter().chain(existing).collect(), operation, ids)
}

#[tokio::test(flavor = "multi_thread")]
async fn releases_children_and_messages_have_the_same_result_as_in_the_kernel() {
    let (cluster, clock) = (Cluster::start().unwrap(), ManualClock::at(Timestamp(1_000_000_000)));
    let postgres = PgOptions::url(&cluster.url()).clock(clock.clone()).open().await.unwrap();
    let memory = MemoryStore::with_clock(clock);
    let dues = [Due::Now, Due::After(seconds(5)), Due::At(Timestamp(7)), Due::Never];
    let others = [Other::None, Other::Child, Other::Leased].into_iter().chain(dues.map(Other::Waiting));
    let mut cases = Vec::new();
    for (then, ends) in dues
        .map(|due| (LeaseAction::Release(due), false))
        .into_iter()
        .chain([false, true].map(|ends| (LeaseAction::Keep, ends)))
    {
        for (other, capacity) in
            others.clone().flat_map(|other| [None, Some(0), Some(1)].map(|capacity| (other, capacity)))
        {
            // Each case runs alone and in a group, because the two have different statements.
            cases.push([(); 2].map(|()| case(then, ends, other, capacity)));
        }
    }
    let (mut groups, together): (Vec<_>, Vec<_>) = cases.into_iter().map(|[alone, other]| (vec![alone], other)).unzip();
    groups.push(together);
    for group in groups {
        let mut seen = Vec::new();
        for store in [&postgres as &dyn Store, &memory] {
            let created = group.iter().flat_map(|(runs, ..)| runs.iter().cloned().map(Write::Create));
            assert!(store.commit(created.collect()).await.unwrap().iter().all(Result::is_ok));
            let before = transactions(&cluster).await;
            let operations = group.iter().map(|(_, operation, _)| operation.clone()).collect();
            let mut lines = Vec::new();
            for outcome in store.operations().unwrap().commit_operations(operations).await.unwrap() {
                lines.push(match outcome.unwrap() {
                    Outcome::Delivered(written, deliveries) if !deliveries.is_empty() => {
                        format!("{written:?} {deliveries:?}")
                    }
                    outcome => format!("{:?}", outcome.into_written()),
                });
            }
            assert_eq!(transactions(&cluster).await, before, "{:?}", group[0].1);
            for run in group.iter().flat_map(|(.., ids)| *ids) {
                let (journal, inbox) = (store.journal(run, 0, 9).await.unwrap(), store.inbox(run, 0, 9).await.unwrap());
                lines.push(format!("{:?} {journal:?} {inbox:?}", store.run(run).await.unwrap()));
            }
            seen.push(lines);
        }
        seen[0].iter().zip(&seen[1]).for_each(|(postgres, memory)| assert_eq!(postgres, memory));
    }
}

#[step(no_undo, idempotent)]
pub async fn pack(_cx: &StepCx) -> Result<u32, PlainFailure> {
    Ok(7)
}

#[saga(version = 1, owner = "shop")]
pub async fn parcel(cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(pack(cx).await?.into_inner())
}

#[saga(version = 1, owner = "shop")]
pub async fn shipment(cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(child(cx, parcel()).await?)
}

#[tokio::test(flavor = "multi_thread")]
async fn saga_with_a_child_needs_no_transaction() {
    let cluster = Cluster::start().unwrap();
    let store = Arc::new(PgStore::open(&cluster.url()).await.unwrap());
    let engine = Engine::builder(store, ()).saga::<shipment>().saga::<parcel>().start().await.unwrap();
    let before = transactions(&cluster).await;
    for _ in 0..5 {
        assert_eq!(engine.start(shipment()).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(7));
    }
    assert_eq!(transactions(&cluster).await, before);
}
