//! Everything at once: a database in a temporary folder, the payment service, three workers that are killed again and again, a restart of the
//! database, and a reckoning of stock, orders, payments and tickets against the runs.
//!
//! Decides what must be equal at the end. The exit code is 1 if anything is not.

use crate::databases::Databases;
use crate::order::{Order, process_order};
use crate::shop;
use sqlx::{AssertSqlSafe, PgPool, Row};
use std::error::Error;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, ExitCode, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};
use typed_sagas::{
    Client, Handle, PgStore, RunOutcome,
    journal::{Decision, Reason},
    store::{Page, Store},
};

/// Who shares the service: each gets its turn.
const RESTAURANTS: [&str; 3] = ["anna's", "bruno's", "carla's"];

type Shown<T> = Result<T, Box<dyn Error>>;

/// A process of this program; killed when it is dropped.
struct Process(Child);

impl Process {
    fn start(arguments: &[&str]) -> Shown<Process> {
        let mut command = Command::new(std::env::current_exe()?);
        Ok(Process(command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?))
    }

    fn first_line(&mut self) -> Shown<String> {
        let output = self.0.stdout.as_mut().ok_or("it has no output")?;
        let mut line = String::new();
        BufReader::new(output).read_line(&mut line)?;
        Ok(line.trim().to_owned())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn say(words: &str) -> Shown<()> {
    Ok(writeln!(std::io::stdout(), "{words}")?)
}

/// Shows it; with `cluster`, on three servers whose primary is killed.
///
/// # Errors
/// If the show itself cannot go on.
pub async fn run(orders: u32, cluster: bool) -> Shown<ExitCode> {
    let servers = if cluster { "Three PostgreSQL servers with synchronous replication" } else { "A PostgreSQL server" };
    say(&format!("{servers} in a temporary folder, a payment service, and three workers."))?;
    let mut databases = Databases::start(cluster)?;
    let (url, others) = (databases.shop(), databases.others());
    let store = PgStore::open(&url).await?;
    shop::install(&others).await?;
    if cluster {
        shop::install_on(&mut *store.pool().await?.acquire().await?).await?;
    }
    let mut service = Process::start(&["payments", "--database", &others])?;
    let payments = service.first_line()?;
    let client = Client::new(Arc::new(store.clone()));
    let mut work = vec!["work", "--database", &url, "--payments", &payments, "--kitchen", &others];
    work.extend(cluster.then_some("--cluster"));
    let mut workers = [Process::start(&work)?, Process::start(&work)?, Process::start(&work)?];
    let operator = tokio::spawn(operate(client.clone()));
    let began = Instant::now();
    let mut runs = Vec::new();
    for number in 0..orders {
        let order = Order {
            number,
            article: "pizza".to_owned(),
            count: i32::try_from(1 + number % 4)?,
            cents: 1_000 + i64::from(number),
        };
        // Each restaurant counts its own orders: the same key is another run for another tenant.
        let (restaurant, key) = (RESTAURANTS[number as usize % RESTAURANTS.len()], number as usize / RESTAURANTS.len());
        runs.push(client.start(process_order(order)).tenant(restaurant).key(format!("order {key}")).await?);
    }
    say(&format!("{orders} orders of three restaurants are in. Workers are killed, one after the other."))?;
    let mut kills = 0;
    for round in 0..12_usize {
        tokio::time::sleep(Duration::from_millis(450)).await;
        if round == 6 {
            let open: i64 = number(&store.pool().await?, "SELECT count(*) FROM saga.saga_runs WHERE NOT ended").await?;
            say(&format!("{} {open} orders were open.", tokio::task::block_in_place(|| databases.fail())?))?;
            // Until the store has found the new primary.
            while store.now().await.is_err() {}
        }
        // The one that was there is killed.
        workers[round % 3] = Process::start(&work)?;
        kills += 1;
        // Now and then a customer thinks better of it: what was paid is given back, unless the kitchen knows.
        for run in runs.iter().skip(round).step_by(48) {
            let _ = run.cancel("customer", "not hungry any more").await?;
        }
    }
    let mut counts = Counts::default();
    for run in &runs {
        counts.add(run).await?;
    }
    say(&format!("All have ended after {:.0} s: {} workers were killed.", began.elapsed().as_secs_f64(), kills))?;
    let reckoning = reckon(&store.pool().await?, &PgPool::connect_lazy(&others)?, &counts).await;
    operator.abort();
    let wrong = reckoning?;
    Ok(if wrong == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// A person who knows that workers are killed: what is asked because of that is tried again.
async fn operate(client: Client) {
    loop {
        let asked = client.store().reviews(true, Page::first(100)).await.unwrap_or_default();
        for review in asked.into_iter().filter(|review| review.reason == Reason::CrashLoop) {
            // Somebody may have answered, or the database is just being restarted: it is looked at again.
            let _ = client.decide(review.run, review.review, Decision::Retry, "anna", "a kill too many").await;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// What the runs say.
#[derive(Default)]
struct Counts {
    completed: i64,
    refused: i64,
    cancelled: i64,
    taken: i64,
    cents: i64,
}

impl Counts {
    async fn add(&mut self, run: &Handle<process_order>) -> Shown<()> {
        let outcome = tokio::time::timeout(Duration::from_secs(120), run.outcome()).await;
        match outcome.map_err(|_| format!("run {} does not end", run.run()))?? {
            RunOutcome::Completed(number) => {
                self.completed += 1;
                self.taken += i64::from(1 + number % 4);
                self.cents += 1_000 + i64::from(number);
            }
            RunOutcome::Refused(_) => self.refused += 1,
            RunOutcome::Cancelled { .. } => self.cancelled += 1,
            other => return Err(format!("run {} ended as {other:?}", run.run()).into()),
        }
        Ok(())
    }
}

async fn number(database: &PgPool, query: &str) -> Shown<i64> {
    Ok(sqlx::query(AssertSqlSafe(query.to_owned())).fetch_one(database).await?.try_get(0)?)
}

/// Compares everything with what the runs say; how much differs.
async fn reckon(own: &PgPool, others: &PgPool, counts: &Counts) -> Shown<u32> {
    // The last messages may still be on their way to the kitchen.
    let until = Instant::now() + Duration::from_secs(60);
    while number(own, "SELECT count(*) FROM saga.saga_outbox").await? > 0 && Instant::now() < until {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let Counts { completed, refused, cancelled, taken, cents } = *counts;
    say(&format!("\n{completed} orders were completed, {refused} refused, {cancelled} cancelled.\n"))?;
    let lines = [
        (
            "runs of three restaurants",
            completed + refused + cancelled,
            number(own, "SELECT count(DISTINCT (tenant, key)) FROM saga.saga_runs WHERE tenant <> ''").await?,
        ),
        ("taken from the stock", taken, shop::STOCK - number(own, "SELECT amount::bigint FROM shop.stock").await?),
        ("orders written down", completed, number(own, "SELECT count(*) FROM shop.orders").await?),
        (
            "payments that stand",
            completed,
            number(others, "SELECT count(*) FROM payments.charges WHERE NOT refunded").await?,
        ),
        (
            "cents that were charged",
            cents,
            number(others, "SELECT coalesce(sum(cents), 0)::bigint FROM payments.charges WHERE NOT refunded").await?,
        ),
        (
            "charges under one key twice",
            0,
            number(others, "SELECT count(*) - count(DISTINCT key) FROM payments.charges").await?,
        ),
        ("tickets in the kitchen", completed, number(others, "SELECT count(*) FROM kitchen.tickets").await?),
        (
            "orders with a ticket",
            completed,
            number(others, "SELECT count(DISTINCT number) FROM kitchen.tickets").await?,
        ),
    ];
    let mut wrong = 0;
    for (what, expected, found) in lines {
        let mark = if expected == found { "ok" } else { "WRONG" };
        wrong += u32::from(expected != found);
        say(&format!("  {mark:<6} {what:<28} {found:>8}  (the runs say {expected})"))?;
    }
    let lost = number(own, "SELECT count(*) FROM saga.saga_journal WHERE kind = 'attempt_lost'").await?;
    let again = number(own, "SELECT count(*) FROM saga.saga_journal WHERE kind = 'attempt_failed'").await?;
    let refunds = number(others, "SELECT count(*) FROM payments.charges WHERE refunded").await?;
    say(&format!(
        "\n{lost} attempts were lost with their workers, {again} failed or were not answered, {refunds} payments were taken back."
    ))?;
    Ok(wrong)
}
