//! The latency of operators' queries on a store with many runs. Each should take less than a second.

use crate::harness::copies::create;
use crate::harness::database::{Database, StoreKind};
use crate::harness::report::{Spread, table};
use crate::{Options, Result};
use saga_cluster::Cluster;
use saga_core::RunId;
use saga_core::decide::{RunSummary, State};
use saga_core::definition::Fingerprint;
use saga_core::journal::Reason;
use saga_core::operator::open_states;
use saga_core::store::{
    DefinitionRow, Due, LeaseAction, NewEntry, NewRun, OperatorStore, Page, ReviewFilter, RunFilter,
};
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use std::time::{Duration, Instant};

const THRESHOLD: Duration = Duration::from_secs(1);

/// The size of each run's input, which a list must not load.
const PAYLOAD: usize = 1_024;

pub(crate) async fn measure(options: &Options) -> Result<bool> {
    let selected = options.only.select(["sqlite", "postgres", "mysql"], |name| [name.to_string()])?;
    let folder = tempfile::tempdir()?;
    let mut all_met = true;
    if selected.contains(&"sqlite") {
        all_met &= measure_store("SQLite", &SqliteStore::open(folder.path().join("sagas.db"))?, options).await?;
    }
    if selected.contains(&"postgres") {
        let cluster = Cluster::start()?;
        all_met &= measure_store("PostgreSQL", &PgStore::open(&cluster.url()).await?, options).await?;
    }
    if selected.contains(&"mysql") {
        let database = Database::new(StoreKind::MySql)?;
        all_met &= measure_store("MySQL", &*database.open().await?, options).await?;
    }
    Ok(all_met)
}

async fn measure_store(name: &str, store: &dyn OperatorStore, options: &Options) -> Result<bool> {
    fill(store, options.runs, |number| number.is_multiple_of(100)).await?;
    let all = RunFilter::default;
    let text = |text: &str| Some(text.to_owned());
    let page = Page::first(50);
    let lists: [(&str, RunFilter, Page); 7] = [
        ("newest open runs", RunFilter { states: open_states(), ..all() }, page),
        ("newest runs", all(), page),
        ("last page of all runs", all(), Page { skip: u64::from(options.runs).saturating_sub(50), limit: 50 }),
        ("one key", RunFilter { key: text("order-77"), ..all() }, page),
        ("one tenant", RunFilter { tenant: text("tenant-3"), ..all() }, page),
        ("text without a match", RunFilter { text: text("nowhere to be found"), ..all() }, page),
        ("one review reason", RunFilter { reason: Some(Reason::UndoFailed), ..all() }, page),
    ];
    let mut rows = Vec::new();
    let mut all_met = true;
    let mut add_row = |query: String, times: Vec<f64>| {
        let spread = Spread::of(times);
        all_met &= spread.median < THRESHOLD.as_secs_f64() * 1_000.0;
        rows.push(vec![query, spread.to_string()]);
    };
    for (query, filter, page) in lists {
        let (mut list_times, mut count_times) = (Vec::new(), Vec::new());
        for _ in 0..options.rounds {
            let started = Instant::now();
            store.list(filter.clone(), page).await?;
            list_times.push(started.elapsed().as_secs_f64() * 1_000.0);
            let started = Instant::now();
            store.count(filter.clone()).await?;
            count_times.push(started.elapsed().as_secs_f64() * 1_000.0);
        }
        add_row(format!("list: {query}"), list_times);
        add_row(format!("count: {query}"), count_times);
    }
    let mut review_times = Vec::new();
    for _ in 0..options.rounds {
        let started = Instant::now();
        store.questions(ReviewFilter::default(), page).await?;
        store.health().await?;
        review_times.push(started.elapsed().as_secs_f64() * 1_000.0);
    }
    add_row("open reviews and store health".to_owned(), review_times);
    println!("{name}, {} runs\n{}", options.runs, table(&["query", "ms (threshold: below 1000)"], &rows));
    Ok(all_met)
}

/// Inserts runs directly, without a worker. `is_open` selects the waiting ones; the others are completed.
pub(crate) async fn fill(store: &dyn OperatorStore, runs: u32, is_open: impl Fn(u32) -> bool) -> Result<()> {
    let body = format!(r#"{{"started":"{}"}}"#, "x".repeat(PAYLOAD)).into_bytes();
    create(store, runs, |number| new_run(number, is_open(number), &body)).await
}

fn new_run(number: u32, is_open: bool, body: &[u8]) -> NewRun {
    let state = if is_open { State::Waiting } else { State::Completed };
    let head = RunSummary {
        state,
        step: Some("pay".to_owned()),
        why: None,
        error: Some(format!("code {number}")),
        past_pivot: false,
        until: None,
    };
    NewRun {
        run: RunId::fresh(),
        tenant: format!("tenant-{}", number % 10),
        key: format!("order-{number}"),
        definition: DefinitionRow { saga: "order".to_owned(), version: 1, fingerprint: Fingerprint(7) },
        owner: "shop".to_owned(),
        input_digest: String::new(),
        input_size: PAYLOAD,
        entries: vec![NewEntry { kind: "started", call: None, step: None, body: body.to_vec() }],
        head,
        claim: None,
        then: LeaseAction::Release(Due::Never),
    }
}
