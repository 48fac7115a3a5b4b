//! The demo. It starts a temporary database, the payment service and three workers, repeatedly kills the workers, and
//! restarts the database.
//!
//! Finally it compares stock, orders, payments and tickets with the outcomes of the runs. The exit code is 1 if
//! anything differs.

use super::databases::Databases;
use super::db::{self, DbPool, DbStore, INTEGER, RUN_KEY};
use super::order::{Order, process_order};
use super::shop;
use sqlx::{AssertSqlSafe, Row};
use std::error::Error;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, ExitCode, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};
use typed_sagas::{
    Client, Handle, RunOutcome,
    journal::{Decision, Reason},
    store::{Page, Store},
};

/// The tenants that share the workers.
const RESTAURANTS: [&str; 3] = ["anna's", "bruno's", "carla's"];

type ShowResult<T> = Result<T, Box<dyn Error>>;

/// A child process of this same binary, which is killed on drop.
struct Process(Child);

impl Process {
    fn start(arguments: &[&str]) -> ShowResult<Process> {
        let mut command = Command::new(std::env::current_exe()?);
        Ok(Process(command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?))
    }

    fn first_line(&mut self) -> ShowResult<String> {
        let output = self.0.stdout.as_mut().ok_or("the process has no stdout")?;
        let mut line = String::new();
        BufReader::new(output).read_line(&mut line)?;
        Ok(line.trim().to_owned())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn print(text: &str) -> ShowResult<()> {
    Ok(writeln!(std::io::stdout(), "{text}")?)
}

/// Runs the demo. With `cluster`, it uses three servers and kills their primary.
///
/// # Errors
/// Fails if the demo itself cannot continue. A mismatch is reported by the exit code instead.
pub async fn run(orders: u32, cluster: bool) -> ShowResult<ExitCode> {
    let mut databases = Databases::start(cluster)?;
    print(&format!("{} in a temporary folder, a payment service, and three workers.", databases.description()))?;
    let (url, others) = (databases.shop(), databases.others());
    shop::install(&others).await?;
    let store = DbStore::open(&url).await?;
    if cluster {
        shop::install_on(&mut *db::pool(&store).await?.acquire().await?).await?;
    }
    let mut service = Process::start(&["payments", "--database", &others])?;
    let payments = service.first_line()?;
    let client = Client::new(Arc::new(store.clone()));
    let mut work = vec!["work", "--database", &url, "--payments", &payments, "--kitchen", &others];
    work.extend(cluster.then_some("--cluster"));
    let mut workers = [Process::start(&work)?, Process::start(&work)?, Process::start(&work)?];
    let operator = tokio::spawn(operate(client.clone()));
    let started = Instant::now();
    let mut runs = Vec::new();
    for number in 0..orders {
        let order = Order {
            number,
            article: "pizza".to_owned(),
            count: i32::try_from(1 + number % 4)?,
            cents: 1_000 + i64::from(number),
        };
        // Each restaurant numbers its own orders. The same key identifies a different run in each tenant.
        let (restaurant, key) = (RESTAURANTS[number as usize % RESTAURANTS.len()], number as usize / RESTAURANTS.len());
        runs.push(client.start(process_order(order)).tenant(restaurant).key(format!("order {key}")).await?);
    }
    print(&format!("{orders} orders of three restaurants were started. Killing the workers one after the other."))?;
    let mut kills = 0;
    for round in 0..12_usize {
        tokio::time::sleep(Duration::from_millis(450)).await;
        if round == 6 {
            let open: i64 =
                query_number(&db::pool(&store).await?, "SELECT count(*) FROM saga.saga_runs WHERE NOT ended").await?;
            print(&format!("{} {open} orders were open.", tokio::task::block_in_place(|| databases.fail())?))?;
            wait_for_primary(&store).await?;
        }
        // Replacing a worker drops the old one, which kills it.
        workers[round % 3] = Process::start(&work)?;
        kills += 1;
        // Some customers cancel. They are refunded, unless the kitchen has been notified already.
        for run in runs.iter().skip(round).step_by(48) {
            let _ = run.cancel("customer", "not hungry any more").await?;
        }
    }
    let mut counts = Counts::default();
    for run in &runs {
        counts.add(run).await?;
    }
    print(&format!("All have ended after {:.0} s: {} workers were killed.", started.elapsed().as_secs_f64(), kills))?;
    let comparison = compare(&db::pool(&store).await?, &DbPool::connect_lazy(&others)?, &counts).await;
    operator.abort();
    let mismatches = comparison?;
    Ok(if mismatches == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Waits until the store has found the new or restarted primary.
async fn wait_for_primary(store: &DbStore) -> ShowResult<()> {
    let (started, timeout) = (Instant::now(), Duration::from_secs(120));
    while let Err(error) = store.now().await {
        if started.elapsed() > timeout {
            return Err(format!("no primary database server responded within {timeout:?}: {error}").into());
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}

/// Acts as an operator: retries each run that is in review because its workers were killed too often.
async fn operate(client: Client) {
    loop {
        let reviews = client.store().reviews(true, Page::first(100)).await.unwrap_or_default();
        for review in reviews.into_iter().filter(|review| review.reason == Reason::CrashLoop) {
            // The review may be resolved already, or the database may be restarting. The next poll tries again.
            let _ = client.decide(review.run, review.review, Decision::Retry, "anna", "the worker was killed").await;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// The totals that the outcomes of the runs imply.
#[derive(Default)]
struct Counts {
    completed: i64,
    refused: i64,
    cancelled: i64,
    taken: i64,
    cents: i64,
}

impl Counts {
    async fn add(&mut self, run: &Handle<process_order>) -> ShowResult<()> {
        let outcome = tokio::time::timeout(Duration::from_secs(120), run.outcome()).await;
        match outcome.map_err(|_| format!("run {} did not end in time", run.id()))?? {
            RunOutcome::Completed(number) => {
                self.completed += 1;
                self.taken += i64::from(1 + number % 4);
                self.cents += 1_000 + i64::from(number);
            }
            RunOutcome::Refused(_) => self.refused += 1,
            RunOutcome::Cancelled { .. } => self.cancelled += 1,
            other => return Err(format!("run {} ended as {other:?}", run.id()).into()),
        }
        Ok(())
    }
}

async fn query_number(database: &DbPool, query: &str) -> ShowResult<i64> {
    let query = format!("SELECT CAST(({query}) AS {INTEGER})");
    Ok(sqlx::query(AssertSqlSafe(query)).fetch_one(database).await?.try_get(0)?)
}

/// Compares the databases with `counts`, and returns the number of mismatches.
async fn compare(shop_db: &DbPool, others: &DbPool, counts: &Counts) -> ShowResult<u32> {
    // The last messages may still be in the outbox.
    let deadline = Instant::now() + Duration::from_secs(60);
    while query_number(shop_db, "SELECT count(*) FROM saga.saga_outbox").await? > 0 && Instant::now() < deadline {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let Counts { completed, refused, cancelled, taken, cents } = *counts;
    print(&format!("\n{completed} orders were completed, {refused} refused, {cancelled} cancelled.\n"))?;
    let keys = format!("SELECT DISTINCT tenant, {RUN_KEY} FROM saga.saga_runs WHERE tenant <> ''");
    let lines = [
        (
            "runs of three restaurants",
            completed + refused + cancelled,
            query_number(shop_db, &format!("SELECT count(*) FROM ({keys}) AS run_keys")).await?,
        ),
        ("taken from the stock", taken, shop::STOCK - query_number(shop_db, "SELECT amount FROM shop.stock").await?),
        ("orders recorded", completed, query_number(shop_db, "SELECT count(*) FROM shop.orders").await?),
        (
            "payments not refunded",
            completed,
            query_number(others, "SELECT count(*) FROM payments.charges WHERE NOT refunded").await?,
        ),
        (
            "cents that were charged",
            cents,
            query_number(others, "SELECT coalesce(sum(cents), 0) FROM payments.charges WHERE NOT refunded").await?,
        ),
        (
            "duplicate charges",
            0,
            query_number(others, "SELECT count(*) - count(DISTINCT charges.key) FROM payments.charges").await?,
        ),
        ("tickets in the kitchen", completed, query_number(others, "SELECT count(*) FROM kitchen.tickets").await?),
        (
            "orders with a ticket",
            completed,
            query_number(others, "SELECT count(DISTINCT number) FROM kitchen.tickets").await?,
        ),
    ];
    let mut mismatches = 0;
    for (label, expected, found) in lines {
        let verdict = if expected == found { "ok" } else { "WRONG" };
        mismatches += u32::from(expected != found);
        print(&format!("  {verdict:<6} {label:<28} {found:>8}  (the runs imply {expected})"))?;
    }
    let lost = query_number(shop_db, "SELECT count(*) FROM saga.saga_journal WHERE kind = 'attempt_lost'").await?;
    let failed = query_number(shop_db, "SELECT count(*) FROM saga.saga_journal WHERE kind = 'attempt_failed'").await?;
    let refunds = query_number(others, "SELECT count(*) FROM payments.charges WHERE refunded").await?;
    print(&format!(
        "\n{lost} attempts were lost with their workers, {failed} failed or got no response, and {refunds} payments \
         were refunded."
    ))?;
    Ok(mismatches)
}
