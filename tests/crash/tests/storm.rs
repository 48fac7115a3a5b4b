//! A storm of random faults while workers compete for the runs of one store.
//!
//! Workers are killed and restarted, or are paused or disconnected for longer than their lease. On PostgreSQL and
//! MySQL the server also crashes, and each worker's clock is skewed by up to ten minutes. After the storm, every run
//! must have ended or opened a review, as its class guarantees.
//!
//! The test prints its seed. `SAGA_CRASH_SEED=n` repeats the same faults, though the interleaving still depends on the
//! machine. `SAGA_CRASH_SECONDS=n` sets the duration.
#![allow(clippy::print_stdout, reason = "test code")]

use crate::support::{Fixture, Server, Worker, journal, set_clock, settled};
use saga_cluster::Proxy;
use saga_core::journal::{Action, Decision, Reason};
use saga_core::store::Page;
use saga_core::{Client, RunId};
use saga_crash::guarantees::StartedRun;
use saga_crash::sagas::child_of;
use saga_faults::skip_unless;
use saga_programs::skip_without;
use std::collections::BTreeMap;
use std::process::Command;
use std::time::{Duration, Instant};

const RUNS_PER_SECOND: u64 = 14;
/// Delays before and after each effect, so that kills interrupt some attempts before their effect and some after it.
const WORKER: &[&str] =
    &["--lease", "500", "--concurrency", "12", "--slow", "*=30", "--slow", "after:*=60", "--slow", "undo:*=30"];

/// A xorshift generator, which is small and gives the same sequence on every machine.
struct Rng(u64);

/// The clock skews of workers, in minutes. They apply only with a server: SQLite workers share one machine's clock.
const CLOCK_SKEWS: [i64; 3] = [-10, 0, 10];

impl Rng {
    fn one_of<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[usize::try_from(self.below(items.len() as u64)).unwrap()]
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % bound
    }
}

fn setting(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().unwrap())
}

async fn start(client: &Client, rng: &mut Rng, number: u64) -> StartedRun {
    StartedRun::start(client, number, rng.below(u64::MAX)).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_workers_on_sqlite_survive_the_storm() {
    skip_unless!(Sqlite);
    storm(Fixture::new(), 2, 0).await;
}

/// If `set_clock` had no effect, the storm would pass without testing clock skew.
#[test]
fn set_clock_skews_the_clock_of_a_process() {
    skip_without!(Faketime);
    let mut date = Command::new("date");
    set_clock(&mut date, 10);
    let seen = String::from_utf8(date.arg("+%s").output().unwrap().stdout).unwrap();
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_secs();
    assert!(seen.trim().parse::<u64>().unwrap().abs_diff(now + 600) < 60, "{seen} at {now}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_workers_on_crashing_postgres_survive_the_storm() {
    skip_unless!(Postgres);
    skip_without!(Faketime);
    storm(Fixture::on(Server::postgres()), 3, 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_workers_on_crashing_mysql_survive_the_storm() {
    skip_unless!(MySql);
    skip_without!(Faketime);
    storm(Fixture::on(Server::mysql()), 3, 2).await;
}

/// Waits for a run's outcome, ignoring crash loop reviews because `retry_crash_loops` resolves them.
async fn final_outcome(client: &Client, run: RunId, limit: Duration) -> String {
    let deadline = Instant::now() + limit;
    loop {
        let remaining = deadline.saturating_duration_since(Instant::now());
        match settled(client, run, remaining).await {
            Some(outcome) if outcome.contains("/crash_loop/") => tokio::time::sleep(Duration::from_millis(20)).await,
            outcome => return outcome.unwrap_or_else(|| "stuck".to_owned()),
        }
    }
}

/// Acts as an operator who retries every crash loop. On a slow machine, the storm can kill workers five times at the
/// same point of a run.
async fn retry_crash_loops(client: Client) {
    loop {
        for review in client.store().reviews(true, Page::first(200)).await.unwrap() {
            if review.reason == Reason::CrashLoop && review.requested.is_none() {
                println!("{}: retried after a crash loop", review.run);
                // If the workers have died during the check of a step that is not idempotent, only that can be repeated.
                let decision = if review.actions.contains(&Action::Retry) { Decision::Retry } else { Decision::Verify };
                client.decide(review.run, review.review, decision, "the operator", "a storm").await.unwrap();
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// A worker, its proxy to the server, and the time of its next fault.
struct Target {
    worker: Worker,
    proxy: Option<Proxy>,
    next_fault: Instant,
}

/// The length of a pause or a stall. It exceeds the lease, so another worker takes over in the meantime.
const OUTAGE: Duration = Duration::from_millis(1_300);

fn random_uptime(rng: &mut Rng) -> Duration {
    Duration::from_millis(500 + rng.below(1_500))
}

/// Runs the storm with `worker_count` workers, and crashes the server `crashes` times.
async fn storm(mut fixture: Fixture, worker_count: usize, crashes: u32) {
    let seed = setting("SAGA_CRASH_SEED").unwrap_or_else(|| {
        let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
        u64::from(since.subsec_nanos()) | 1
    });
    println!("SAGA_CRASH_SEED={seed}");
    let duration = Duration::from_secs(setting("SAGA_CRASH_SECONDS").unwrap_or(15));
    let runs = RUNS_PER_SECOND * duration.as_secs();
    let mut rng = Rng(seed.max(1));
    let client = fixture.client().await;
    let mut crashed = 0;
    let mut started = Vec::new();
    let mut workers: Vec<Target> = Vec::new();
    let (mut kills, mut pauses, mut stalls) = (0, 0, 0);
    let storm_start = Instant::now();
    while storm_start.elapsed() < duration {
        // Keep starting runs, so that late kills hit as many runs as early ones.
        let due = (RUNS_PER_SECOND * u64::try_from(storm_start.elapsed().as_millis()).unwrap() / 1_000).min(runs);
        while (started.len() as u64) < due {
            started.push(start(&client, &mut rng, started.len() as u64).await);
        }
        while workers.len() < worker_count {
            let proxy = fixture.server.as_ref().map(Server::proxy);
            let worker = match &proxy {
                Some(proxy) => fixture.remote_worker(proxy, *rng.one_of(&CLOCK_SKEWS), WORKER),
                None => fixture.worker(WORKER),
            };
            workers.push(Target { worker, proxy, next_fault: Instant::now() + random_uptime(&mut rng) });
        }
        for target in workers.iter_mut().filter(|target| target.next_fault <= Instant::now()) {
            match (rng.below(4), &target.proxy) {
                (0, _) => {
                    target.worker.pause_for(OUTAGE);
                    target.next_fault = Instant::now() + OUTAGE + random_uptime(&mut rng);
                    pauses += 1;
                }
                (1, Some(proxy)) => {
                    proxy.stall(OUTAGE);
                    target.next_fault = Instant::now() + OUTAGE + random_uptime(&mut rng);
                    stalls += 1;
                }
                _ => {
                    target.worker.kill();
                    kills += 1;
                }
            }
        }
        // Remove the killed workers. They are the only ones whose `next_fault` is still in the past.
        workers.retain(|target| target.next_fault > Instant::now());
        if let Some(server) = fixture.server.as_mut().filter(|_| crashed < crashes)
            && storm_start.elapsed() > duration * (crashed + 1) / (crashes + 1)
        {
            crashed += 1;
            tokio::task::block_in_place(|| server.crash());
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    while (started.len() as u64) < runs {
        started.push(start(&client, &mut rng, started.len() as u64).await);
    }
    drop(workers);
    let _stable_workers: Vec<Worker> = (0..worker_count).map(|_| fixture.worker(WORKER)).collect();
    let operator = tokio::spawn(retry_crash_loops(client.clone()));
    let ledger = fixture.ledger();
    let (mut failures, mut outcomes) = (Vec::new(), BTreeMap::<String, u32>::new());
    let mut children = 0;
    let storm_end = Instant::now();
    for run in &started {
        let remaining = Duration::from_secs(60).saturating_sub(storm_end.elapsed()).max(Duration::from_millis(100));
        let outcome = final_outcome(&client, run.run, remaining).await;
        if let Some(violation) = run.check(&outcome, &ledger).unwrap() {
            failures.push(format!(
                "{} {} refuse={}: {violation}\n    {:?}\n{}",
                run.run,
                run.class,
                run.refuse,
                client.store().run(run.run).await.unwrap(),
                journal(&client, run.run).await
            ));
        }
        if let Some(child) = child_of(&client, run.run).await.unwrap() {
            children += 1;
            let outcome = final_outcome(&client, child, remaining).await;
            if let Some(violation) = run.check_child(child, &outcome, &ledger).unwrap() {
                let (parent_journal, child_journal) = (journal(&client, run.run).await, journal(&client, child).await);
                let journals = format!("{parent_journal}\n  its child:\n{child_journal}");
                failures.push(format!("{child} child refuse={}: {violation}\n{journals}", run.refuse));
            }
        }
        *outcomes.entry(outcome).or_default() += 1;
    }
    operator.abort();
    let mut lost = 0;
    for run in &started {
        lost += journal(&client, run.run).await.count("attempt_lost");
    }
    println!("{kills} kills, {pauses} pauses, {stalls} stalls, {lost} lost attempts, outcomes {outcomes:?}");
    assert!(failures.is_empty(), "SAGA_CRASH_SEED={seed}: {} of {runs} runs:\n{}", failures.len(), failures.join("\n"));
    assert!(lost > 0, "the storm interrupted nothing: {kills} kills, but no attempt was lost");
    let health = client.store().health().await.unwrap();
    assert_eq!(health.runs.iter().map(|(_, count)| count).sum::<u64>(), runs + children, "no run is lost: {health:?}");
    assert_eq!(health.quarantined, 0);
}
