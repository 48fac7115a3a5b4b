//! What operators ask of a store with many runs in it. Each answer should take less than a second: a page that takes longer is not looked at.

use crate::report::{Spread, table};
use crate::{Options, Outcome};
use saga_cluster::Cluster;
use saga_core::RunId;
use saga_core::decide::{RunSummary, State};
use saga_core::definition::Fingerprint;
use saga_core::journal::Reason;
use saga_core::operator::open_states;
use saga_core::store::{
    DefinitionRow, Due, LeaseAction, NewEntry, NewRun, OperatorStore, Page, ReviewFilter, RunFilter, Write,
};
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use std::time::{Duration, Instant};

const GOAL: Duration = Duration::from_secs(1);

/// Each run has this much that a list must not load.
const PAYLOAD: usize = 1_024;

pub(crate) async fn measure(options: &Options) -> Outcome<bool> {
    let folder = tempfile::tempdir()?;
    let mut good = true;
    if options.wants("sqlite") {
        good &= on("SQLite", &SqliteStore::open(folder.path().join("sagas.db"))?, options).await?;
    }
    if options.wants("postgres") {
        let cluster = Cluster::start()?;
        good &= on("PostgreSQL", &PgStore::open(&cluster.url()).await?, options).await?;
    }
    Ok(good)
}

async fn on(name: &str, store: &dyn OperatorStore, options: &Options) -> Outcome<bool> {
    fill(store, options.runs, |number| number.is_multiple_of(100)).await?;
    let all = RunFilter::default;
    let text = |text: &str| Some(text.to_owned());
    let page = Page::first(50);
    let lists: [(&str, RunFilter, Page); 7] = [
        ("the newest that are open", RunFilter { states: open_states(), ..all() }, page),
        ("the newest of all", all(), page),
        ("the last page of all", all(), Page { skip: u64::from(options.runs) - 50, limit: 50 }),
        ("one key", RunFilter { key: text("order-77"), ..all() }, page),
        ("one tenant", RunFilter { tenant: text("tenant-3"), ..all() }, page),
        ("words that are nowhere", RunFilter { text: text("nowhere to be found"), ..all() }, page),
        ("those that are asked about", RunFilter { reason: Some(Reason::UndoFailed), ..all() }, page),
    ];
    let mut rows = Vec::new();
    let mut good = true;
    let mut line = |what: String, times: Vec<f64>| {
        let spread = Spread::of(times);
        good &= spread.median < GOAL.as_secs_f64() * 1_000.0;
        rows.push(vec![what, spread.to_string()]);
    };
    for (what, filter, page) in lists {
        let (mut listed, mut counted) = (Vec::new(), Vec::new());
        for _ in 0..options.rounds {
            let began = Instant::now();
            store.list(filter.clone(), page).await?;
            listed.push(began.elapsed().as_secs_f64() * 1_000.0);
            let began = Instant::now();
            store.count(filter.clone()).await?;
            counted.push(began.elapsed().as_secs_f64() * 1_000.0);
        }
        line(format!("list {what}"), listed);
        line(format!("count {what}"), counted);
    }
    let mut asked = Vec::new();
    for _ in 0..options.rounds {
        let began = Instant::now();
        store.questions(ReviewFilter::default(), page).await?;
        store.health().await?;
        asked.push(began.elapsed().as_secs_f64() * 1_000.0);
    }
    line("the open questions, and the health of the store".to_owned(), asked);
    println!("{name}, {} runs\n{}", options.runs, table(&["question", "ms, to be below 1000"], &rows));
    Ok(good)
}

/// Puts runs in that no worker ever had: some are open, and the others have ended.
pub(crate) async fn fill(store: &dyn OperatorStore, runs: u32, is_open: impl Fn(u32) -> bool) -> Outcome<()> {
    let body = format!(r#"{{"started":"{}"}}"#, "x".repeat(PAYLOAD)).into_bytes();
    create(store, runs, |number| new(number, is_open(number), &body)).await
}

/// Creates so many, many in one commit.
pub(crate) async fn create(store: &dyn OperatorStore, runs: u32, new: impl Fn(u32) -> NewRun) -> Outcome<()> {
    for begin in (0..runs).step_by(500) {
        let writes = (begin..(begin + 500).min(runs)).map(|number| Write::Create(new(number))).collect();
        store.commit(writes).await?.into_iter().collect::<Result<Vec<_>, _>>()?;
    }
    Ok(())
}

fn new(number: u32, is_open: bool, body: &[u8]) -> NewRun {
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
