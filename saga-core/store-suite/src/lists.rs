//! Listing and reading runs and journals.

use super::bench::{Bench, Lines};
use super::format;
use super::requests::{append, entry, new_run};
use saga_model::decide::State;
use saga_model::journal::Reason;
use saga_model::key::{KeyTarget, RunIdPattern};
use saga_model::run::{CallNumber, RunId};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Append, NewRun, Page, RunFilter, Write};
use std::collections::BTreeSet;
use uuid::Uuid;

super::cases! {
    "runs are listed in pages, newest first", newest_first => ["5 4", "3 2", "1", ""];
    "runs that start between two pages hide no older runs", concurrent_inserts => ["all 6 seen true"];
    "runs can be filtered by state and by saga", filtered => ["c b", "d", "d c b", "e", "", "e d c b a"];
    "a page has at most 1000 rows", page_limit => ["1000 rows", "1 rows", "0 rows", "0 rows"];
    "a journal is read in pages after a sequence number", journal => ["1 2 3", "4 5", "5", "", "1 2 3 4 5"];
    "`journals` returns the same entries as `journal` does for each run", several_journals => ["same journals true"];
    "`ended` returns the runs that have ended or do not exist", ended => ["the ended and the unknown run true"];
    "a run is found by the pattern of its ID", by_pattern => ["5 of 5", "0 for an unknown run"];
    "a list, a lookup by ID and a lookup by key return the same row", same_row => ["3 of 3"];
    "quarantined runs are listed too", quarantined => ["a"];
}

async fn several_journals(bench: &Bench) -> Lines {
    let (long, short) = (bench.leased("a", "w1").await?, bench.leased("b", "w1").await?);
    bench.write_each([1, 2, 3].map(|length| Write::Append(append(long, length)))).await?;
    let runs = vec![short, RunId::fresh(), long];
    let journals = bench.store.journals(runs.clone(), 3).await?;
    let mut same = journals.len() <= runs.len();
    for (run, journal) in runs.into_iter().zip(journals) {
        same &= journal == bench.store.journal(run, 0, 3).await?;
    }
    Ok(vec![format!("same journals {same}")])
}

async fn ended(bench: &Bench) -> Lines {
    let (completed, open, unknown) = (bench.ended("a").await?, bench.leased("b", "w1").await?, RunId::fresh());
    let ended = BTreeSet::from_iter(bench.store.ended(vec![open, unknown, completed]).await?);
    Ok(vec![format!("the ended and the unknown run {}", ended == BTreeSet::from([completed, unknown]))])
}

/// Three of the run IDs share a timestamp: a fresh ID, and the lowest and highest ID of its millisecond.
async fn by_pattern(bench: &Bench) -> Lines {
    let pattern = |run| RunIdPattern::of(KeyTarget::effect(run, CallNumber(3)));
    let time_ordered = RunId::fresh();
    let (first, last) = pattern(time_ordered).range().into_inner();
    let runs = [first, time_ordered, last, RunId(Uuid::new_v4()), RunId(Uuid::max())];
    bench.write_each(runs.map(|run| Write::Create(NewRun { run, ..new_run(&run.to_string()) }))).await?;
    let mut found = 0;
    for run in runs {
        found += usize::from(bench.store.runs_matching(pattern(run)).await? == [run]);
    }
    let unknown = bench.store.runs_matching(pattern(RunId(Uuid::from_u128(time_ordered.0.as_u128() ^ 1)))).await?;
    Ok(vec![format!("{found} of {}", runs.len()), format!("{} for an unknown run", unknown.len())])
}

async fn newest_first(bench: &Bench) -> Lines {
    bench.create_in_order(["1", "2", "3", "4", "5"].map(new_run)).await?;
    let mut lines = Vec::new();
    for skip in [0, 2, 4, u64::MAX] {
        lines.push(format::keys(&bench.store.list(RunFilter::default(), Page { skip, limit: 2 }).await?));
    }
    Ok(lines)
}

async fn concurrent_inserts(bench: &Bench) -> Lines {
    let existing = ["1", "2", "3", "4", "5", "6"];
    bench.create_in_order(existing.map(new_run)).await?;
    let mut seen = BTreeSet::new();
    let mut skip = 0;
    loop {
        let rows = bench.store.list(RunFilter::default(), Page { skip, limit: 2 }).await?;
        if rows.is_empty() {
            break;
        }
        skip += rows.len() as u64;
        seen.extend(rows.into_iter().map(|row| row.key));
        if skip < 6 {
            bench.create_in_order([new_run(&format!("new {skip}"))]).await?;
        }
    }
    Ok(vec![format!("all 6 seen {}", existing.iter().all(|key| seen.contains(*key)))])
}

async fn filtered(bench: &Bench) -> Lines {
    bench.ended("a").await?;
    bench.advance(1).await;
    bench.create_in_order(["b", "c"].map(new_run)).await?;
    bench.suspended("d").await?;
    bench.advance(1).await;
    let mut refund = new_run("e");
    refund.definition.saga = "refund".to_owned();
    refund.head.state = State::Refused;
    bench.create(refund).await?;
    let filter = |states: &[State], saga: Option<&str>| RunFilter {
        states: states.to_vec(),
        saga: saga.map(str::to_owned),
        ..RunFilter::default()
    };
    let filters = [
        filter(&[State::Running], None),
        filter(&[State::Waiting], Some("approval")),
        filter(&[State::Waiting, State::Running], None),
        filter(&[], Some("refund")),
        filter(&[State::Running], Some("refund")),
        filter(&[], None),
    ];
    let mut lines = Vec::new();
    for filter in filters {
        lines.push(bench.keys(filter).await?);
    }
    Ok(lines)
}

async fn page_limit(bench: &Bench) -> Lines {
    let runs =
        (0..=LONGEST_BATCH).map(|number| Write::Create(NewRun { entries: Vec::new(), ..new_run(&number.to_string()) }));
    bench.commit(runs.collect()).await?;
    let mut lines = Vec::new();
    for (skip, limit) in [(0, u32::MAX), (1_000, u32::MAX), (1_001, 9), (0, 0)] {
        let rows = bench.store.list(RunFilter::default(), Page { skip, limit }).await?;
        lines.push(format!("{} rows", rows.len()));
    }
    Ok(lines)
}

async fn journal(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.append(Append { entries: vec![entry("{}"); 4], ..append(run, 1) }).await?;
    let mut lines = Vec::new();
    for (after, limit) in [(0, 3), (3, 3), (4, 1), (u64::MAX, 9), (0, u32::MAX)] {
        lines.push(bench.sequences(run, after, limit).await?);
    }
    Ok(lines)
}

async fn same_row(bench: &Bench) -> Lines {
    bench.leased("a", "w1").await?;
    bench.suspended("b").await?;
    bench.ended("c").await?;
    let rows = bench.store.list(RunFilter::default(), Page::first(9)).await?;
    let mut same = 0;
    for row in &rows {
        let (by_run, by_key) = (bench.store.run(row.run).await?, bench.store.find("", &row.key).await?);
        same += u32::from(by_run.as_ref() == Some(row) && by_key == by_run);
    }
    Ok(vec![format!("{same} of {}", rows.len())])
}

async fn quarantined(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let result = bench.quarantine(run, None, Reason::CrashLoop, "crashed", 5).await?;
    Ok(vec![if result == "quarantined" { bench.keys(RunFilter::default()).await? } else { result }])
}
