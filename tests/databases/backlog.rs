//! Claims while more runs are due than a claim can take.

use crate::database::{Database, Store};

use saga_core::decide::State;
use saga_core::store::conformance::requests::{append, definition, head_in, new_run, post, signal};
use saga_core::store::{
    Append, Claim, Claimed, DefinitionRow, Due, InboxKind, LeaseAction, NewRun, Store as _, TenantLimits, WorkerId,
    Write,
};
use saga_core::{Client, PlainFailure, Priority, RunId, Saga, saga, sleep};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const LEASE: Duration = Duration::from_secs(600);

fn named(name: &str) -> DefinitionRow {
    DefinitionRow { saga: name.to_owned(), ..definition() }
}

/// Returns a run that is due now.
fn due(name: &str, tenant: &str) -> NewRun {
    let key = RunId::fresh().to_string();
    NewRun { definition: named(name), tenant: tenant.to_owned(), claim: None, ..new_run(&key) }
}

async fn commit(store: &Store, writes: impl IntoIterator<Item = Write>) {
    let results = store.commit(writes.into_iter().collect()).await.unwrap();
    assert!(results.iter().all(Result::is_ok), "{results:?}");
}

async fn create(store: &Store, count: usize, run: impl Fn() -> NewRun) {
    commit(store, (0..count).map(|_| Write::Create(run()))).await;
}

/// Creates runs of `mail` that a worker has started, and that are released until `until`.
async fn started(store: &Store, count: usize, until: Due) -> Vec<RunId> {
    let leased = |_| NewRun { claim: Some((WorkerId("creator".to_owned()), LEASE)), ..due("mail", "") };
    let runs = Vec::from_iter((0..count).map(leased));
    let ids = Vec::from_iter(runs.iter().map(|new| new.run));
    commit(store, runs.into_iter().map(Write::Create)).await;
    let suspend =
        |run: &RunId| Append { head: head_in(State::Waiting), then: LeaseAction::Release(until), ..append(*run, 1) };
    commit(store, ids.iter().map(suspend).map(Write::Append)).await;
    ids
}

fn request(worker: &str, limit: u32) -> Claim {
    Claim::new(WorkerId(worker.to_owned()), LEASE, limit, vec![named("checkout"), named("mail")])
}

async fn claim(store: &Store, limit: u32) -> Vec<Claimed> {
    store.claim(request("w1", limit)).await.unwrap()
}

fn count(claimed: &[Claimed], matches: impl Fn(&Claimed) -> bool) -> usize {
    claimed.iter().filter(|claimed| matches(claimed)).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn sagas_share_a_claim_whatever_their_number_of_tenants() {
    let database = Database::open().await;
    let store = &database.store;
    create(store, 300, || due("mail", &RunId::fresh().to_string())).await;
    create(store, 300, || due("checkout", "")).await;
    for _ in 0..3 {
        assert_eq!(count(&claim(store, 20).await, |claimed| claimed.row.definition.saga == "checkout"), 10);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn next_claim_takes_what_became_due_during_a_backlog_of_the_same_saga() {
    let database = Database::open().await;
    let (store, other_process) = (&database.store, database.reopen().await);
    let waiting = started(store, 2, Due::Never).await;
    create(store, 900, || due("mail", "")).await;
    assert_eq!(claim(store, 8).await.len(), 8);
    let of_tenant = due("mail", "b");
    let urgent = [waiting[0], waiting[1], of_tenant.run];
    let cancel = post(waiting[1], InboxKind::Cancel);
    commit(&other_process, [Write::Post(signal(waiting[0])), Write::Post(cancel), Write::Create(of_tenant)]).await;
    assert_eq!(count(&claim(store, 8).await, |claimed| urgent.contains(&claimed.row.run)), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn started_runs_go_first_but_do_not_starve_new_ones() {
    let database = Database::open().await;
    let store = &database.store;
    create(store, 50, || due("mail", "")).await;
    started(store, 50, Due::Now).await;
    let mut order = String::new();
    for _ in 0..18 {
        order.extend(claim(store, 1).await.iter().map(|claimed| if claimed.row.fence == 1 { 'N' } else { 's' }));
    }
    assert_eq!(order, "sssssssNssssssssNs");
}

#[tokio::test(flavor = "multi_thread")]
async fn runs_that_a_claim_did_not_see_arrive_are_not_lost() {
    let database = Database::open().await;
    let (store, other_process) = (&database.store, database.reopen().await);
    create(store, 200, || due("mail", "")).await;
    let first = claim(store, 8).await;
    // As after a slow commit, this run is due since before the runs that are known.
    let late = NewRun { then: LeaseAction::Release(Due::At(first[0].due.minus(LEASE))), ..due("mail", "b") };
    commit(&other_process, [Write::Create(late)]).await;
    // PostgreSQL looks that far back only once a second.
    let mut claimed = claim(store, 1_000).await.len();
    for _ in 0..100 {
        if claimed < 193 {
            tokio::time::sleep(Duration::from_millis(100)).await;
            claimed += claim(store, 1_000).await.len();
        }
    }
    assert_eq!(claimed, 193);
}

#[tokio::test(flavor = "multi_thread")]
async fn workers_with_outdated_knowledge_claim_each_run_once_and_fill_their_claims() {
    let database = Database::open().await;
    let stores = [database.store.clone(), database.reopen().await];
    create(&stores[0], 400, || due("mail", &RunId::fresh().to_string())).await;
    let mut claimed = BTreeSet::new();
    // The second worker takes more runs at once than the first can find missing in one claim.
    for (worker, limit) in [(0, 2), (1, 200), (0, 2), (1, 6), (0, 90), (1, 100)] {
        let runs = stores[worker].claim(request(&format!("w{worker}"), limit)).await.unwrap();
        assert_eq!(runs.len(), limit as usize, "after {} runs", claimed.len());
        claimed.extend(runs.iter().map(|claimed| claimed.row.run));
    }
    assert_eq!(claimed.len(), 400);
}

#[tokio::test(flavor = "multi_thread")]
async fn skipped_tenants_do_not_hide_the_others() {
    let database = Database::open().await;
    let store = &database.store;
    for tenant in ["", "a", "b"] {
        create(store, 100, || due("mail", tenant)).await;
    }
    let limits = TenantLimits::none().skip("").skip("a");
    let claimed = store.claim(Claim { limits, ..request("w1", 8) }).await.unwrap();
    assert_eq!((claimed.len(), count(&claimed, |claimed| claimed.row.tenant == "b")), (8, 8));
}

#[saga(version = 1, owner = "ops", priority = low)]
pub async fn digest(cx: &mut Saga) -> Result<(), PlainFailure> {
    sleep(cx, LEASE).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn claims_prefer_a_higher_priority_however_the_run_was_written() {
    let database = Database::open().await;
    let (store, client) = (&database.store, Client::new(Arc::new(database.store.clone())));
    let mut runs = Vec::new();
    for _ in 0..40 {
        runs.push(client.start(digest()).await.unwrap().id());
    }
    // A delayed start does not take the fast path.
    let normal = client.start(digest()).priority(Priority::Normal).after(Duration::ZERO).await.unwrap().id();
    let high = client.start(digest()).priority(Priority::High).await.unwrap().id();
    let definition = store.run(high).await.unwrap().unwrap().definition;
    let mut order = Vec::new();
    for _ in 0..3 {
        let claim = Claim { definitions: vec![definition.clone()], ..request("w1", 1) };
        order.extend(store.claim(claim).await.unwrap().iter().map(|claimed| claimed.row.run));
    }
    assert_eq!(order, [high, normal, runs[0]]);
}
