//! Writes runs, journal entries, inbox items and reviews.

use crate::connection::{Pipeline, Sql, list, sql};
use saga_core::RunId;
use saga_core::store::ReviewRow;
use saga_core::store::backend::SEARCHED_KINDS;
use saga_core::store::backend::backlog::PRIORITY_KIND;
use saga_core::store::working::{Changes, ToTell};
use std::collections::HashMap;

/// The columns of a run that an update sets, in the order of `LoadedRun::changing_columns`.
const CHANGING: &str = "state, ended, step, why, error, past_pivot, cancel, length, inbox_last, fence, worker, due, \
    claims, quarantined, quarantined_as, updated";

/// Queues the statements for all changes. A duplicate key makes the first one fail, and the transaction is retried.
pub(super) fn push(pipeline: &mut Pipeline<'_>, changes: Changes) {
    let Changes { mut created, changed, entries, items, taken, reviews } = changes;
    // Transactions that insert keys in the same order cannot deadlock on them.
    created.sort_by(|a, b| (&a.row.tenant, &a.row.key).cmp(&(&b.row.tenant, &b.row.key)));
    pipeline.push_rows("INSERT INTO saga_runs", &created);
    // Each statement has a high fixed cost, so update all runs that get the same values in one. Runs that advance
    // together often do.
    let mut updates: HashMap<Sql, Vec<RunId>> = HashMap::new();
    for run in changed {
        updates.entry(Sql::assign(CHANGING, run.changing_columns())).or_default().push(run.row.run);
    }
    for (columns, runs) in updates {
        pipeline.push(sql!("UPDATE saga_runs FORCE INDEX (PRIMARY) SET ? WHERE run IN (?)", columns, list(runs)));
    }
    pipeline.push_rows("INSERT INTO saga_journal", &entries);
    // Queries find some kinds of entries, such as labels, through `saga_journal_terms`.
    let is_searched = |kind: &str| SEARCHED_KINDS.contains(&kind) || kind == PRIORITY_KIND;
    let searched = entries.iter().filter(|(_, entry)| is_searched(&entry.kind));
    let terms = searched.map(|(run, entry)| (run, entry.sequence, &entry.kind, &entry.step));
    pipeline.push_rows("INSERT INTO saga_journal_terms", terms);
    pipeline.push_rows("INSERT INTO saga_inbox (run, number, at, body, sent_by, note, kind, name, once, taken)", items);
    for (run, number, at) in taken {
        pipeline.push(sql!("UPDATE saga_inbox SET taken = ? WHERE run = ? AND number = ?", at, run, number));
    }
    push_reviews(pipeline, &reviews);
}

pub(super) fn push_reviews(pipeline: &mut Pipeline<'_>, reviews: &[(ReviewRow, Option<ToTell>)]) {
    pipeline.push_rows("REPLACE INTO saga_reviews", reviews.iter().map(|review| (review, &review.0.last.reference)));
}
