//! A durare worker or client with a closed-loop load generator: `durare-peer worker|client FILE|URL`.
//!
//! It speaks the protocol in `benches/src/harness/driver.rs`.

mod workflows;

use durare::{
    Client, DurableEngine, PostgresProvider, RateLimiter, SqliteProvider, StateProvider, WorkflowOptions, WorkflowQueue,
};
use serde::Deserialize;
use sqlx::postgres::PgPoolOptions;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqlitePoolOptions, SqliteSynchronous};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use workflows::{QUEUE, RESULT_POLL, TOPIC, payload, queued_result};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// Returns the milliseconds between polls of the queue and of each result. The defaults are 1,000 and 100.
/// A short interval is best for a single workflow. With many, the polls would compete with the work.
fn polling_intervals(at_once: usize) -> [u64; 2] {
    if at_once == 1 { [2, 2] } else { [10, 25] }
}

/// The time that a query may wait for a connection or a lock. The defaults are too short for 2,000 workflows.
const WAIT_LIMIT: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Shape {
    Plain,
    Client,
    Signal,
    Child,
    Exclusive,
    Limit,
    Realistic,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Message {
    Prepare { prepare: Shape, at_once: usize },
    Load { shape: Shape, at_once: usize, seconds: f64 },
}

enum Role {
    Worker(Box<DurableEngine>),
    Client(Client),
}

#[tokio::main]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [role, address] = &arguments[..] else { return Err("expected `worker` or `client`, and a database".into()) };
    let provider = connect(address).await?;
    let mut current = Arc::new(match role.as_str() {
        "worker" => Role::Worker(Box::new(DurableEngine::new(provider.clone()).await?)),
        "client" => Role::Client(Client::new(provider.clone())),
        other => return Err(format!("expected `worker` or `client`, found `{other}`").into()),
    });
    println!("\"ready\"");
    for line in std::io::stdin().lines() {
        match serde_json::from_str(&line?)? {
            Message::Prepare { prepare: shape, at_once } => {
                let [queue_poll, result_poll] = polling_intervals(at_once);
                RESULT_POLL.store(result_poll, Ordering::Relaxed);
                if let Role::Worker(previous) = &*current {
                    previous.shutdown(Duration::from_secs(10)).await?;
                    let engine = launch(provider.clone(), shape, Duration::from_millis(queue_poll)).await?;
                    current = Arc::new(Role::Worker(Box::new(engine)));
                }
                println!("\"ready\"");
            }
            Message::Load { shape, at_once, seconds } => println!("{}", load(&current, shape, at_once, seconds).await?),
        }
    }
    Ok(())
}

async fn connect(address: &str) -> Result<Arc<dyn StateProvider>> {
    if address.starts_with("postgres") {
        // The check before each use of a connection would double the round trips.
        let pool = PgPoolOptions::new().max_connections(24).acquire_timeout(WAIT_LIMIT).test_before_acquire(false);
        return Ok(Arc::new(PostgresProvider::from_pool_with_schema(pool.connect(address).await?, "dbos")?));
    }
    // `SqliteProvider::connect` would use `synchronous = NORMAL`, which does not sync each commit.
    let file = SqliteConnectOptions::new().filename(address).create_if_missing(true).foreign_keys(true);
    let file = file.journal_mode(SqliteJournalMode::Wal).synchronous(SqliteSynchronous::Full).busy_timeout(WAIT_LIMIT);
    let pool = SqlitePoolOptions::new().max_connections(5).acquire_timeout(WAIT_LIMIT).test_before_acquire(false);
    Ok(Arc::new(SqliteProvider::from_pool(pool.connect_with(file).await?)))
}

/// Starts an engine. It has a queue only if the shape needs one, so that other shapes do not pay for the polling.
async fn launch(provider: Arc<dyn StateProvider>, shape: Shape, poll: Duration) -> Result<DurableEngine> {
    let mut engine = DurableEngine::new(provider).await?;
    // Without the maximum, lock conflicts would make the dispatcher back off for up to two minutes.
    let queue = WorkflowQueue::new(QUEUE).base_polling_interval(poll).max_polling_interval(poll);
    let rate = RateLimiter { limit: 100_000, period: Duration::from_secs(1) };
    match shape {
        Shape::Client => engine.register_queue(queue),
        Shape::Exclusive => engine.register_queue(queue.partitioned().global_concurrency(1)),
        Shape::Limit => engine.register_queue(queue.global_concurrency(1_000).rate_limiter(rate)),
        Shape::Plain | Shape::Signal | Shape::Child | Shape::Realistic => {}
    }
    engine.launch().await?;
    Ok(engine)
}

/// Runs workflows in `at_once` tasks, and returns their timings.
async fn load(role: &Arc<Role>, shape: Shape, at_once: usize, seconds: f64) -> Result<serde_json::Value> {
    let (started, mut tasks) = (Instant::now(), JoinSet::new());
    for _ in 0..at_once {
        let role = role.clone();
        tasks.spawn(async move {
            let mut latencies = Vec::new();
            while latencies.is_empty() || started.elapsed().as_secs_f64() < seconds {
                let began = Instant::now();
                run(&role, shape).await?;
                latencies.push(began.elapsed().as_secs_f64());
            }
            Result::Ok(latencies)
        });
    }
    let mut latencies = Vec::new();
    while let Some(task) = tasks.join_next().await {
        latencies.extend(task??);
    }
    Ok(serde_json::json!({ "seconds": started.elapsed().as_secs_f64(), "latencies": latencies }))
}

/// Runs one workflow, and checks its result.
async fn run(role: &Role, shape: Shape) -> Result<()> {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    let number = NEXT.fetch_add(1, Ordering::Relaxed);
    let (input, options) = ((number, payload()), WorkflowOptions::default());
    let result: u64 = match (role, shape) {
        (Role::Client(client), Shape::Client) => {
            queued_result(client.enqueue(QUEUE, "three_steps", input, options).await?).await?
        }
        (Role::Client(_), _) | (_, Shape::Client) => return Err("this process does not run that shape".into()),
        (Role::Worker(engine), Shape::Plain) => engine.start("three_steps", input, options).await?.await?,
        (Role::Worker(engine), Shape::Child) => engine.start("with_child", input, options).await?.await?,
        (Role::Worker(engine), Shape::Limit) => engine.start("with_limit", input, options).await?.await?,
        (Role::Worker(engine), Shape::Exclusive) => {
            let options = options.queue(QUEUE).partition_key(number.to_string());
            queued_result(engine.start("three_steps", input, options).await?).await?
        }
        (Role::Worker(engine), Shape::Signal | Shape::Realistic) => {
            let name = if matches!(shape, Shape::Signal) { "with_signal" } else { "realistic" };
            let handle = engine.start(name, input, options).await?;
            engine.send(handle.id(), number, TOPIC).await?;
            handle.await?
        }
    };
    if result == number { Ok(()) } else { Err(format!("expected the result {number}, found {result}").into()) }
}
