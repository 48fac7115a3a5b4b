//! The kernel on a backend with only the required methods, and the defaults for stores that have no kernel.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{AuditFilter, AuditRecord};
use saga_store::backend::{Backend, Job, JobOutput, Kernel, Mutation, Query, Rows};
use saga_store::{
    Append, Capability, Change, Changed, Claim, Claimed, InboxPost, LabelFilter, Lease, ManualClock, MemoryBackend,
    MemoryStore, NewEntry, NewRun, OperatorStore, Page, Refused, RelatedWrite, RunFilter, RunPages, RunQuery, Store,
    StoreFuture, Wakeups, WorkerId, Write,
};
use saga_store_suite::requests::{append, audit_record, entry, head_in, new_run, signal};
use saga_store_suite::{Fresh, MinimalStore, run};
use std::sync::Arc;
use std::time::Duration;

/// A backend without fast paths. Like a constraint, it rejects every transaction that mentions the key `poison`.
///
/// If a run has the key `endless`, its next turn starts after every query, as it might on a busy worker.
struct Plain(MemoryBackend, Wakeups);

impl Backend for Plain {
    fn now(&self) -> StoreFuture<'_, Timestamp> {
        self.0.now()
    }

    fn query(&self, query: Query) -> StoreFuture<'_, Rows> {
        Box::pin(async move {
            let (rows, worker) = (self.0.query(query).await, Kernel::new(self.0.clone()));
            if let Some(turn) = worker.find("", "endless").await? {
                next_turn(&worker, append(turn.run, 1)).await;
            }
            rows
        })
    }

    fn apply(&self, mutation: Mutation) -> StoreFuture<'_, bool> {
        self.0.apply(mutation)
    }

    fn transact(&self, job: Job) -> StoreFuture<'_, Result<JobOutput, Refused>> {
        let mut start = [0; 16_384];
        // Only the start of the text, because some cases write very large entries.
        let _ = std::io::Write::write_fmt(&mut &mut start[..], format_args!("{job:?}"));
        if String::from_utf8_lossy(&start).contains("\"poison\"") {
            return Box::pin(async { Ok(Err(Refused::Rejected("a constraint".to_owned()))) });
        }
        self.0.transact(job)
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        self.0.claim(claim)
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        self.0.renew(worker, lease)
    }

    fn wakeups(&self) -> Option<&Wakeups> {
        Some(&self.1)
    }
}

fn leased(key: &str) -> NewRun {
    NewRun { claim: Some((WorkerId("w".to_owned()), Duration::MAX)), ..new_run(key) }
}

async fn next_turn(store: &dyn Store, last: Append) {
    let last = Append { head: head_in(State::Completed), ..last };
    store.begin_again(last, leased("endless")).await.unwrap().unwrap();
}

fn plain() -> (Kernel<Plain>, ManualClock) {
    let clock = ManualClock::at(Fresh::START);
    (Kernel::new(Plain(MemoryBackend::new(clock.clone()), Wakeups::default())), clock)
}

fn memory() -> (MemoryStore, ManualClock) {
    let clock = ManualClock::at(Fresh::START);
    (MemoryStore::with_clock(clock.clone()), clock)
}

fn record() -> AuditRecord {
    audit_record("test", None)
}

/// Creates ended runs with one creation time, and IDs in ascending order from `first`.
async fn create(store: &dyn Store, first: u128, count: u128) {
    let ended = |id| NewRun {
        run: RunId(uuid::Uuid::from_u128(id)),
        head: head_in(State::Completed),
        ..new_run(&id.to_string())
    };
    store.commit((first..first + count).map(ended).map(Write::Create).collect()).await.unwrap();
}

/// Walks through all runs, and calls `change` after each page. Returns the runs and the number of pages.
async fn walk(store: &dyn Store, change: impl AsyncFn(&[RunId])) -> (Vec<RunId>, u32) {
    let (mut walk, mut seen, mut pages) = (RunPages::new(RunFilter::default()), Vec::new(), 0);
    loop {
        let page = walk.next(store).await.unwrap();
        pages += 1;
        if page.is_empty() {
            return (seen, pages);
        }
        seen.extend(page.iter().map(|row| row.run));
        change(&seen).await;
    }
}

#[tokio::test]
async fn a_backend_with_only_required_methods_passes_the_suite() {
    run(async || {
        let (store, clock) = plain();
        Fresh::with_operators(store).with_clock(clock)
    })
    .await;
}

#[tokio::test]
async fn a_store_with_only_required_methods_passes_the_suite() {
    run(async || {
        let (store, clock) = memory();
        Fresh::new(MinimalStore(Arc::new(store))).with_clock(clock)
    })
    .await;
}

#[tokio::test]
async fn a_write_that_the_database_rejects_is_refused_alone() {
    let writes = ["a", "b", "poison", "c", "d"].map(|key| Write::Create(new_run(key)));
    let results = plain().0.commit(writes.to_vec()).await.unwrap();
    assert_eq!(results.iter().map(Result::is_ok).collect::<Vec<_>>(), [true, true, false, true, true]);
}

#[tokio::test]
async fn an_action_that_the_database_rejects_is_audited() {
    let (store, _) = plain();
    assert!(store.act(Change::Begin(Box::new(new_run("poison"))), record()).await.unwrap().is_err());
    let audit = store.audit(AuditFilter::default(), 0, 9).await.unwrap();
    assert!(matches!(&audit[..], [entry] if entry.recorded.refused.as_ref().unwrap().contains("a constraint")));
}

#[tokio::test]
async fn undeclared_capabilities_are_detected() {
    let store = MinimalStore(Arc::new(MemoryStore::new()));
    for capability in
        [Capability::EndlessSagas, Capability::Schedules, Capability::Deduplication, Capability::Registers]
    {
        assert_eq!(store.supports(capability).await.unwrap(), capability == Capability::Registers, "{capability:?}");
    }
}

#[tokio::test]
async fn a_purge_pages_past_needed_runs() {
    let (store, clock) = memory();
    create(&store, 1, 2_500).await;
    let user = leased("user");
    let owners: Vec<RunId> = (1..=1_700).map(|id| RunId(uuid::Uuid::from_u128(id))).collect();
    let mut uses = append(user.run, 1);
    (uses.entries[0].kind, uses.entries[0].body) = ("uses_blobs", serde_json::to_vec(&owners).unwrap());
    store.commit(vec![Write::Create(user), Write::Append(uses)]).await.unwrap();
    clock.advance(Duration::from_secs(2));
    let purged = store.act(Change::Purge { ended_for: Duration::from_secs(1), limit: 500 }, record()).await.unwrap();
    assert_eq!(purged, Ok(Changed::Purged((1_701..=2_200).map(|id| RunId(uuid::Uuid::from_u128(id))).collect())));
}

#[tokio::test]
async fn a_turn_with_an_answer_is_kept_while_new_turns_start() {
    let (store, _) = plain();
    let first = leased("endless");
    let request = InboxPost { once: Some("request".to_owned()), ..signal(first.run) };
    let (run, mut last) = (first.run, append(first.run, 1));
    (last.entries[0].kind, last.inbox_taken) = ("request_answered", vec![1]);
    store.commit(vec![Write::Create(first), Write::Post(request)]).await.unwrap();
    next_turn(&store, last).await;
    assert_eq!(store.removable(vec![run]).await.unwrap(), []);
}

#[tokio::test]
async fn only_converting_a_filter_decodes_its_labels() {
    let ((store, _), label) = (memory(), "cents=5".parse::<LabelFilter>().unwrap());
    let mut labelled = new_run("labelled");
    labelled.entries.push(NewEntry { kind: "labelled", step: Some(label.ranges()[0].0.clone()), ..entry("{}") });
    store.commit(vec![Write::Create(labelled), Write::Create(new_run("other"))]).await.unwrap();
    let mut query = RunQuery::default();
    query.filter = RunFilter::default().label(label);
    let found = store.query_runs(query.filter.clone().into(), Page::first(9)).await.unwrap();
    assert_eq!(Vec::from_iter(found.iter().map(|row| row.key.as_str())), ["labelled"]);
    assert_eq!(store.query_runs(query, Page::first(9)).await.unwrap(), [], "a query's reference is plain text");
}

#[tokio::test]
async fn each_page_takes_one_query_however_many_runs_share_a_timestamp() {
    for size in [1, 7, 1_000, 2_500, 10_500] {
        let (store, clock) = memory();
        for first in (0..10_500).step_by(size as usize) {
            create(&store, first + 1, size.min(10_500 - first)).await;
            clock.advance(Duration::from_micros(1));
        }
        let (seen, pages) = walk(&store, async |_| ()).await;
        assert!(seen.len() == 10_500 && seen.is_sorted_by(|one, other| one > other), "{size}");
        assert_eq!(pages, 12, "{size}");
    }
}

#[tokio::test]
async fn runs_that_leave_or_join_the_list_hide_no_others() {
    for (has_keyset, leaving) in
        [true, false].into_iter().flat_map(|keyset| [0, 1, 700, 999].map(|count| (keyset, count)))
    {
        let (memory, _) = memory();
        let minimal = MinimalStore(Arc::new(memory.clone()));
        create(&memory, 1, 5_000).await;
        let change = async |seen: &[RunId]| match leaving {
            0 if seen.len() < 2_500 => create(&memory, 10 * seen.len() as u128, 1_700).await,
            _ => drop(memory.remove(seen[seen.len() - leaving..].to_vec(), record()).await.unwrap()),
        };
        let store: &dyn Store = if has_keyset { &memory } else { &minimal };
        assert_eq!(walk(store, change).await.0.len(), 5_000, "{has_keyset} {leaving}");
    }
}

#[tokio::test(start_paused = true)]
async fn other_processes_hear_of_every_run_but_those_that_have_just_started_here() {
    let (store, _) = plain();
    let (parent, child, elsewhere) = (new_run("parent"), new_run("child"), new_run("elsewhere"));
    let runs = [parent.run, child.run, elsewhere.run];
    let starts_child = Append { relatives: vec![RelatedWrite::Begin(Box::new(child))], ..append(parent.run, 1) };
    store.commit(vec![Write::Create(parent), Write::Append(starts_child)]).await.unwrap();

    let wakeups = &store.backend().1;
    assert_eq!(wakeups.notify_updated(&runs), [elsewhere.run]);
    tokio::time::advance(Duration::from_millis(100)).await;
    assert_eq!(wakeups.notify_updated(&runs), runs);
}
