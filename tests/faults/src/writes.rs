//! Raw writes for tests that corrupt a journal.

use saga_core::decide::RunSummary;
use saga_core::store::{Append, Due, LeaseAction, NewEntry, RunRow, Write};

/// Builds a write that appends `entry` to a run that was claimed with `fence`, and releases the run. The entry is not
/// validated, and the run's summary is copied from `row`.
pub fn append_entry(row: RunRow, fence: u64, entry: NewEntry) -> Write {
    let RunRow { run, length, state, step, why, error, past_pivot, .. } = row;
    Write::Append(Append {
        run,
        fence,
        length,
        entries: vec![entry],
        head: RunSummary { state, step, why, error, past_pivot, until: None },
        inbox_seen: None,
        inbox_taken: Vec::new(),
        reviews: Vec::new(),
        relatives: Vec::new(),
        then: LeaseAction::Release(Due::Now),
    })
}
