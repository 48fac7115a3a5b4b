//! The runs of a dead worker are taken over before its leases expire, and the runs of a live worker never are.
//!
//! Leases last an hour here, so a takeover cannot come from their expiry.
#![cfg(unix)]

use crate::common::{TestStore, accepted, child_process, child_store_path, definition, new_run};
use saga_core::store::{Claim, Claimed, ManualClock, NewRun, Store, TenantLimits, WorkerId, Write};
use saga_core::{
    CancelResult, CheckResult, Client, Engine, Handle, PlainFailure, RunOutcome, Saga, Settings, StepCx, saga, step,
};
use saga_faults::kills::{WorkerProcess, ended};
use saga_faults::wait_until;
use saga_sqlite::{SqliteOptions, SqliteStore};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

const HOUR: Duration = Duration::from_secs(3_600);

/// Tells the test that a request is in flight, by creating the file `sent`. Only the first request hangs.
async fn request(sent: &str) -> Result<(), PlainFailure> {
    if fs::File::create_new(sent).is_ok() {
        std::future::pending::<()>().await;
    }
    Ok(())
}

#[step(compensable(undo = revert), idempotent, timeout = "1h")]
pub async fn repeatable(_cx: &StepCx, sent: &str) -> Result<(), PlainFailure> {
    request(sent).await
}

pub async fn revert(_cx: &StepCx, _sent: &str, _output: Option<&()>) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(irreversible, not_idempotent, verifiable(check = find, settle = "0s"), timeout = "1h")]
pub async fn unrepeatable(_cx: &StepCx, sent: &str) -> Result<(), PlainFailure> {
    request(sent).await
}

pub async fn find(_cx: &StepCx, _sent: &str) -> Result<CheckResult<()>, PlainFailure> {
    Ok(CheckResult::NotApplied)
}

#[saga(version = 1, owner = "support")]
pub async fn pay(cx: &mut Saga, sent: String, is_idempotent: bool) -> Result<(), PlainFailure> {
    if is_idempotent {
        repeatable(cx, &sent).await?;
    } else {
        unrepeatable(cx, &sent).await?;
    }
    Ok(())
}

async fn engine(path: &Path) -> Engine {
    let mut settings = Settings::default();
    // The name must not end up in a path.
    (settings.name, settings.lease) = ("../shop/eu 1".to_owned(), HOUR);
    let store = Arc::new(SqliteStore::open(path).unwrap());
    Engine::builder(store, ()).saga::<pay>().settings(settings).start().await.unwrap()
}

#[tokio::test]
#[ignore = "started as a process by other tests"]
async fn worker() {
    let _engine = engine(&child_store_path()).await;
    std::future::pending::<()>().await;
}

#[tokio::test]
#[ignore = "started as a process by another test"]
async fn exits_without_leaving() {
    enroll_with_a_run(&SqliteStore::open(child_store_path()).unwrap()).await;
}

fn start_worker(path: &Path) -> WorkerProcess {
    WorkerProcess(child_process("takeover::worker", path).stdout(Stdio::null()).spawn().unwrap())
}

/// Starts a run, and waits until a worker has sent its request.
async fn in_flight(db: &TestStore, name: &str, is_idempotent: bool) -> Handle<pay> {
    let sent = db.folder.path().join(name);
    let client = Client::new(Arc::new(db.store.clone()));
    let run = client.start(pay(sent.to_str().unwrap().to_owned(), is_idempotent)).await.unwrap();
    wait_until!(sent.exists());
    run
}

async fn enroll(store: &SqliteStore) -> WorkerId {
    let worker = WorkerId::fresh("test");
    store.enroll(&worker, Vec::new(), HOUR).await.unwrap();
    worker
}

async fn enroll_with_a_run(store: &SqliteStore) -> WorkerId {
    let worker = enroll(store).await;
    let (claim, tenant) = (Some((worker.clone(), HOUR)), "shop".to_owned());
    accepted(store, Write::Create(NewRun { claim, tenant, ..new_run(&worker.0) })).await;
    worker
}

/// Claims what it can, as the first claim of a process would. It does not register, and so cleans up no file.
async fn first_claim(options: SqliteOptions) -> Vec<Claimed> {
    let store = options.open().unwrap();
    let mut definitions = vec![definition()];
    definitions.extend(store.workers().await.unwrap().into_iter().flat_map(|worker| worker.definitions));
    store.claim(Claim::new(WorkerId::fresh("test"), HOUR, 10, definitions)).await.unwrap()
}

async fn claimable(path: &Path) -> usize {
    first_claim(SqliteOptions::file(path)).await.len()
}

fn lock_files(db: &TestStore) -> Vec<PathBuf> {
    let files = fs::read_dir(db.folder.path()).unwrap().map(|file| file.unwrap().path());
    files.filter(|file| file.file_name().unwrap().to_str().unwrap().starts_with("sagas.db-worker-")).collect()
}

#[tokio::test]
async fn a_restarted_process_resumes_the_runs_of_a_killed_one() {
    let db = TestStore::open();
    let killed = start_worker(&db.path);
    let run = in_flight(&db, "sent", true).await;
    drop(killed);
    let restarted = engine(&db.path).await;
    assert_eq!(ended(&run).await, RunOutcome::Completed(()));
    let journal = db.store.journal(run.id(), 0, 100).await.unwrap();
    assert_eq!(journal.iter().filter(|entry| entry.kind == "attempt_lost").count(), 1);
    assert!(restarted.stop(Duration::ZERO).await);
    assert_eq!(lock_files(&db), [] as [PathBuf; 0]);
}

#[tokio::test]
async fn a_running_worker_takes_over_from_a_killed_one() {
    let db = TestStore::open();
    let killed = start_worker(&db.path);
    let run = in_flight(&db, "sent", true).await;
    // This worker reaches the database through a symbolic link in another folder.
    let elsewhere = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink(&db.path, elsewhere.path().join("link.db")).unwrap();
    let _running = engine(&elsewhere.path().join("link.db")).await;
    // Give it time for a few polls, which must leave the run alone.
    tokio::time::sleep(Settings::default().poll * 3).await;
    assert_eq!(db.store.run(run.id()).await.unwrap().unwrap().fence, 1);
    drop(killed);
    assert_eq!(ended(&run).await, RunOutcome::Completed(()));
}

#[tokio::test]
async fn a_paused_process_keeps_its_lease_until_it_is_killed() {
    let db = TestStore::open();
    let paused = start_worker(&db.path);
    let run = in_flight(&db, "sent", true).await;
    let before = db.store.run(run.id()).await.unwrap().unwrap();
    // Hold the write lock until the process has stopped. Otherwise it could stop inside a transaction.
    let (sql, process) = (db.sql(), paused.0.id().to_string());
    sql.execute_batch("BEGIN IMMEDIATE").unwrap();
    assert!(Command::new("sh").args(["-c", "kill -s STOP $0", &process]).status().unwrap().success());
    tokio::time::sleep(Duration::from_millis(200)).await;
    drop(sql);
    assert_eq!(claimable(&db.path).await, 0);

    drop(paused);
    let [Claimed { row, lost_by, due, .. }] = &first_claim(SqliteOptions::file(&db.path)).await[..] else { panic!() };
    assert_eq!((lost_by, row.fence, row.claims), (&before.worker, before.fence + 1, before.claims + 1));
    assert_eq!(Some(*due), before.due, "the claim reports when the lease would have ended");
    assert_eq!(db.store.workers().await.unwrap().len(), 1, "the worker keeps its share of each limit");
}

#[tokio::test]
async fn a_request_that_a_check_or_an_undo_could_overtake_waits_for_the_lease() {
    let db = TestStore::open();
    let killed = start_worker(&db.path);
    let repeated = in_flight(&db, "repeated", true).await;
    let checked = in_flight(&db, "checked", false).await;
    let cancelled = in_flight(&db, "cancelled", true).await;
    drop(killed);
    assert_eq!(cancelled.cancel("anna", "a mistake").await.unwrap(), CancelResult::Accepted);
    let lease_end = db.store.run(checked.id()).await.unwrap().unwrap().due;
    let restarted = engine(&db.path).await;
    assert_eq!(ended(&repeated).await, RunOutcome::Completed(()));
    let is_waiting = async |run: &Handle<pay>| {
        let row = db.store.run(run.id()).await.unwrap().unwrap();
        row.worker.is_none() && row.why.is_some_and(|why| why.ends_with("may still arrive"))
    };
    wait_until!(is_waiting(&checked).await && is_waiting(&cancelled).await);
    assert_eq!(db.store.run(checked.id()).await.unwrap().unwrap().due, lease_end);
    assert!(restarted.stop(Duration::ZERO).await);

    let clock = ManualClock::at(db.store.now().await.unwrap().plus(HOUR));
    let store = Arc::new(SqliteOptions::file(&db.path).clock(clock).open().unwrap());
    let _later = Engine::builder(store, ()).saga::<pay>().start().await.unwrap();
    assert_eq!(ended(&checked).await, RunOutcome::Completed(()));
    assert!(matches!(ended(&cancelled).await, RunOutcome::Cancelled(_)));
}

#[tokio::test]
async fn a_check_waits_for_the_lease_if_the_first_successor_gives_the_run_up() {
    let db = TestStore::open();
    let killed = start_worker(&db.path);
    let run = in_flight(&db, "sent", false).await;
    drop(killed);
    let [Claimed { row, .. }] = &first_claim(SqliteOptions::file(&db.path)).await[..] else { panic!() };
    db.store.leave(row.worker.as_ref().unwrap()).await.unwrap();
    let _restarted = engine(&db.path).await;
    wait_until!(db.store.run(run.id()).await.unwrap().unwrap().length > row.length);
    let why = db.store.run(run.id()).await.unwrap().unwrap().why;
    assert!(why.as_ref().is_some_and(|why| why.ends_with("may still arrive")), "{why:?}");
}

#[tokio::test]
async fn a_dead_worker_stays_listed_until_the_lease_of_its_last_run_ends() {
    let db = TestStore::open();
    let killed = start_worker(&db.path);
    in_flight(&db, "sent", false).await;
    drop(killed);
    // The worker claimed the run a second after its last renewal.
    db.sql().execute("UPDATE saga_runs SET due = (SELECT until FROM saga_workers) + 1000000", []).unwrap();
    let [taken] = &first_claim(SqliteOptions::file(&db.path)).await[..] else { panic!() };
    let listed = db.store.workers().await.unwrap().into_iter().map(|row| (Some(row.worker), row.until));
    assert_eq!(Vec::from_iter(listed), [(taken.lost_by.clone(), taken.due)]);
}

#[tokio::test]
async fn a_run_that_was_claimed_three_times_without_a_commit_waits_for_its_lease() {
    let db = TestStore::open();
    let killed = start_worker(&db.path);
    in_flight(&db, "sent", true).await;
    drop(killed);
    for (claims, taken) in [(3, 0), (2, 1)] {
        db.sql().execute("UPDATE saga_runs SET claims = ?1", [claims]).unwrap();
        assert_eq!(claimable(&db.path).await, taken, "after {claims} claims");
    }
}

#[tokio::test]
async fn a_dead_workers_runs_do_not_count_against_their_tenants_limit() {
    let db = TestStore::open();
    assert!(child_process("takeover::exits_without_leaving", &db.path).output().unwrap().status.success());
    accepted(&db.store, Write::Create(NewRun { tenant: "shop".to_owned(), ..new_run("due") })).await;
    let claim = Claim::new(WorkerId::fresh("test"), HOUR, 10, vec![definition()]);
    let claimed = db.store.claim(Claim { limits: TenantLimits::each(1), ..claim }).await.unwrap();
    assert_eq!(claimed.len(), 1);
}

#[tokio::test]
async fn a_deleted_or_replaced_lock_file_proves_nothing() {
    let db = TestStore::open();
    let _alive = start_worker(&db.path);
    in_flight(&db, "sent", true).await;
    let [file] = &lock_files(&db)[..] else { panic!("expected one lock file") };
    let content = fs::read(file).unwrap();
    fs::remove_file(file).unwrap();
    assert_eq!(claimable(&db.path).await, 0, "deleted, as for a worker of an earlier release");
    fs::write(file, "").unwrap();
    assert_eq!(claimable(&db.path).await, 0, "empty");
    fs::write(file, content).unwrap();
    assert_eq!(claimable(&db.path).await, 0, "restored from a copy");
    fs::remove_file(file).unwrap();
    fs::create_dir(file).unwrap();
    assert_eq!(claimable(&db.path).await, 0, "a folder");
}

#[tokio::test]
async fn a_copy_of_the_database_and_its_lock_files_proves_nothing() {
    let (db, copy) = (TestStore::open(), tempfile::tempdir().unwrap());
    enroll_with_a_run(&db.store).await;
    saga_sqlite::backup(&db.path, copy.path().join("sagas.db")).unwrap();
    let [file] = &lock_files(&db)[..] else { panic!("expected one lock file") };
    fs::copy(file, copy.path().join(file.file_name().unwrap())).unwrap();
    assert_eq!(claimable(&copy.path().join("sagas.db")).await, 0);
}

#[tokio::test]
async fn a_worker_is_alive_until_its_process_ends_even_without_its_store() {
    let db = TestStore::open();
    let store = SqliteStore::open(&db.path).unwrap();
    enroll_with_a_run(&store).await;
    assert_eq!(claimable(&db.path).await, 0);
    drop(store);
    assert_eq!(claimable(&db.path).await, 0);
    assert!(child_process("takeover::exits_without_leaving", &db.path).output().unwrap().status.success());
    assert_eq!(claimable(&db.path).await, 1);
}

#[tokio::test]
async fn a_process_that_reuses_a_dead_workers_id_is_not_taken_for_dead() {
    let db = TestStore::open();
    assert!(child_process("takeover::exits_without_leaving", &db.path).output().unwrap().status.success());
    let reused = db.store.workers().await.unwrap().remove(0).worker;
    db.store.enroll(&reused, Vec::new(), HOUR).await.unwrap();
    assert_eq!(claimable(&db.path).await, 0);
}

#[tokio::test]
async fn a_probe_of_live_workers_writes_nothing() {
    let db = TestStore::open();
    enroll_with_a_run(&db.store).await;
    let sql = db.sql();
    let version = || sql.pragma_query_value(None, "data_version", |row| row.get::<_, i64>(0)).unwrap();
    let before = version();
    assert!(first_claim(SqliteOptions::file(&db.path).existing()).await.is_empty());
    assert_eq!(version(), before);
}

#[tokio::test]
async fn lock_files_do_not_pile_up() {
    let db = TestStore::open();
    for started in 1..=3 {
        let _idle = start_worker(&db.path);
        wait_until!(db.store.workers().await.unwrap().len() == started);
        assert_eq!(lock_files(&db).len(), 1);
    }
    let worker = enroll(&db.store).await;
    db.store.leave(&worker).await.unwrap();
    assert_eq!(lock_files(&db), [] as [PathBuf; 0]);
    // These stand for engines that are dropped without `stop`.
    for _ in 0..40 {
        enroll(&db.store).await;
    }
    assert_eq!(lock_files(&db).len(), 32);
}

#[tokio::test]
async fn a_worker_that_cannot_create_its_lock_file_works_with_its_lease() {
    let folder = tempfile::tempdir().unwrap();
    // The name of the lock file would exceed the limit of 255 bytes.
    let path = folder.path().join("s".repeat(240));
    assert!(child_process("takeover::exits_without_leaving", &path).output().unwrap().status.success());
    assert_eq!(claimable(&path).await, 0);
}
