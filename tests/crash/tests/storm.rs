//! Workers compete for the runs of one store. At random they are killed and started again, stand still for longer than their lease and go
//! on, or lose the wire to their server for as long; a store with a server loses that too, in the middle, and each worker's clock is wrong by up
//! to ten minutes. Then it is quiet, and every run must have ended, or asked, as its class promises.
//!
//! The seed is printed; `SAGA_CRASH_SEED=n` repeats its kills, `SAGA_CRASH_SECONDS=n` makes the storm longer. The interleaving
//! is the machine's.
#![allow(clippy::print_stdout, reason = "test code")]

use crate::support::{Files, Worker, journal, set_clock, settled};
use saga_cluster::Proxy;
use saga_core::journal::{Decision, Reason};
use saga_core::store::Page;
use saga_core::{Client, RunId};
use saga_crash::promises::Started;
use saga_crash::sagas::child_of;
use std::collections::BTreeMap;
use std::process::Command;
use std::time::{Duration, Instant};

const RUNS_PER_SECOND: u64 = 14;
/// Slow on both sides of an effect, so that a kill finds attempts with it and without.
const WORKER: &[&str] =
    &["--lease", "500", "--concurrency", "12", "--slow", "*=30", "--slow", "after:*=60", "--slow", "undo:*=30"];

/// Xorshift: small, and the same on every machine.
struct Luck(u64);

/// By how many minutes a worker's clock is wrong, where the server's decides. On one machine there is one clock.
const CLOCKS: [i64; 3] = [-10, 0, 10];

impl Luck {
    fn one_of<'a, T>(&mut self, these: &'a [T]) -> &'a T {
        &these[usize::try_from(self.below(these.len() as u64)).unwrap()]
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

async fn start(client: &Client, luck: &mut Luck, number: u64) -> Started {
    Started::by_lot(client, number, luck.below(u64::MAX)).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_workers_in_a_storm_of_kills_keep_every_promise() {
    storm(Files::new(), 2, 0).await;
}

/// Otherwise the storm would say nothing about clocks.
#[test]
fn a_process_can_be_given_a_wrong_clock() {
    let mut date = Command::new("date");
    set_clock(&mut date, 10);
    let seen = String::from_utf8(date.arg("+%s").output().unwrap().stdout).unwrap();
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_secs();
    assert!(seen.trim().parse::<u64>().unwrap().abs_diff(now + 600) < 60, "{seen} at {now}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_workers_on_a_server_that_crashes_itself_keep_every_promise() {
    storm(Files::on_postgres(), 3, 2).await;
}

/// How a run ends, or what it asks, when nobody has it tried again any more.
async fn calm(client: &Client, run: RunId, limit: Duration) -> String {
    let until = Instant::now() + limit;
    loop {
        let left = until.saturating_duration_since(Instant::now());
        match settled(client, run, left).await {
            Some(end) if end.contains("/crash_loop/") => tokio::time::sleep(Duration::from_millis(20)).await,
            end => return end.unwrap_or_else(|| "stuck".to_owned()),
        }
    }
}

/// On a slow machine a worker is killed five times at the same place of a run, and a person is asked: one who knows about the storm
/// has it tried again.
async fn crash_loops_tried_again(client: Client) {
    loop {
        for review in client.store().reviews(true, Page::first(200)).await.unwrap() {
            if review.reason == Reason::CrashLoop && review.requested.is_none() {
                println!("{}: tried again after a crash loop", review.run);
                let decision =
                    client.decide(review.run, review.review, Decision::Retry, "the operator", "a storm").await;
                decision.unwrap();
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// A worker, until when it is left alone, and how it reaches a server.
struct Staff {
    worker: Worker,
    wire: Option<Proxy>,
    until: Instant,
}

/// Longer than a lease: whoever comes back finds that somebody else went on.
const ABSENT: Duration = Duration::from_millis(1_300);

fn life(luck: &mut Luck) -> Duration {
    Duration::from_millis(500 + luck.below(1_500))
}

/// So many workers, and so many times at which the server is killed.
async fn storm(mut files: Files, most: usize, crashes: u32) {
    let seed = setting("SAGA_CRASH_SEED").unwrap_or_else(|| {
        let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
        u64::from(since.subsec_nanos()) | 1
    });
    println!("SAGA_CRASH_SEED={seed}");
    let length = Duration::from_secs(setting("SAGA_CRASH_SECONDS").unwrap_or(15));
    let runs = RUNS_PER_SECOND * length.as_secs();
    let mut luck = Luck(seed.max(1));
    let client = files.any_client().await;
    let mut crashed = 0;
    let mut started = Vec::new();
    let mut workers: Vec<Staff> = Vec::new();
    let mut counts = (0, 0, 0);
    let began = Instant::now();
    while began.elapsed() < length {
        // Runs keep coming, so that the last kill finds as many as the first.
        let due = (RUNS_PER_SECOND * u64::try_from(began.elapsed().as_millis()).unwrap() / 1_000).min(runs);
        while (started.len() as u64) < due {
            started.push(start(&client, &mut luck, started.len() as u64).await);
        }
        while workers.len() < most {
            let wire = files.server.as_ref().map(|server| Proxy::to(server.port()).unwrap());
            let worker = match &wire {
                Some(wire) => files.worker_far_away(wire, *luck.one_of(&CLOCKS), WORKER),
                None => files.worker(WORKER),
            };
            workers.push(Staff { worker, wire, until: Instant::now() + life(&mut luck) });
        }
        for staff in workers.iter_mut().filter(|staff| staff.until <= Instant::now()) {
            match (luck.below(4), &staff.wire) {
                (0, _) => {
                    staff.worker.pause_for(ABSENT);
                    staff.until = Instant::now() + ABSENT + life(&mut luck);
                    counts.1 += 1;
                }
                (1, Some(wire)) => {
                    wire.stall(ABSENT);
                    staff.until = Instant::now() + ABSENT + life(&mut luck);
                    counts.2 += 1;
                }
                _ => {
                    staff.worker.kill();
                    counts.0 += 1;
                }
            }
        }
        // Those who were killed are the ones whose time is over and was not prolonged.
        workers.retain(|staff| staff.until > Instant::now());
        if let Some(server) = files.server.as_mut().filter(|_| crashed < crashes)
            && began.elapsed() > length * (crashed + 1) / (crashes + 1)
        {
            crashed += 1;
            tokio::task::block_in_place(|| server.crash().unwrap());
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    while (started.len() as u64) < runs {
        started.push(start(&client, &mut luck, started.len() as u64).await);
    }
    drop(workers);
    let _quiet: Vec<Worker> = (0..most).map(|_| files.worker(WORKER)).collect();
    let operator = tokio::spawn(crash_loops_tried_again(client.clone()));
    let ledger = files.ledger();
    let (mut wrong, mut ends) = (Vec::new(), BTreeMap::<String, u32>::new());
    let mut children = 0;
    let quiet = Instant::now();
    for run in &started {
        let left = Duration::from_secs(60).saturating_sub(quiet.elapsed()).max(Duration::from_millis(100));
        let end = calm(&client, run.run, left).await;
        if let Some(why) = run.judge(&end, &ledger).unwrap() {
            wrong.push(format!(
                "{} {} refuse={}: {why}\n{}",
                run.run,
                run.class,
                run.refuse,
                journal(&client, run.run).await
            ));
        }
        if let Some(child) = child_of(&client, run.run).await.unwrap() {
            children += 1;
            let end = calm(&client, child, left).await;
            if let Some(why) = run.judge_child(child, &end, &ledger).unwrap() {
                let (own, its) = (journal(&client, run.run).await, journal(&client, child).await);
                let journals = format!("{own}\n  its child:\n{its}");
                wrong.push(format!("{child} child refuse={}: {why}\n{journals}", run.refuse));
            }
        }
        *ends.entry(end).or_default() += 1;
    }
    operator.abort();
    let mut lost = 0;
    for run in &started {
        lost += journal(&client, run.run).await.count("attempt_lost");
    }
    let (kills, pauses, silences) = counts;
    println!("{kills} kills, {pauses} pauses, {silences} silent wires, {lost} lost attempts, ends {ends:?}");
    assert!(wrong.is_empty(), "SAGA_CRASH_SEED={seed}: {} of {runs} runs:\n{}", wrong.len(), wrong.join("\n"));
    assert!(lost > 0, "the storm must have hit something: {kills} kills and no attempt was lost");
    let health = client.store().health().await.unwrap();
    assert_eq!(health.runs.iter().map(|(_, count)| count).sum::<u64>(), runs + children, "no run is lost: {health:?}");
    assert_eq!(health.quarantined, 0);
}
