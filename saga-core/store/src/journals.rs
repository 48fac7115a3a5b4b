//! Reads the whole journals of several runs, and folds a journal into its run.

use crate::{RunRow, Store, StoreError, StoredEntry, limits};
use saga_model::journal::{Broken, Entry, RulesVersion, Run};
use saga_model::run::RunId;

/// Returns the stored journal of each run, in the order of `rows`.
pub async fn journals(store: &(impl Store + ?Sized), rows: &[RunRow]) -> Result<Vec<Vec<StoredEntry>>, StoreError> {
    /// The number of entries per run in the first, batched read.
    const FIRST_PAGE: u32 = 64;
    let mut journals = store.journals(rows.iter().map(|row| row.run).collect(), FIRST_PAGE).await?;
    journals.resize(rows.len(), Vec::new());
    for (journal, row) in journals.iter_mut().zip(rows) {
        loop {
            let after = journal.last().map_or(0, |last| last.sequence);
            if after >= row.length {
                break;
            }
            let page = store.journal(row.run, after, limits::LONGEST_BATCH).await?;
            if page.is_empty() {
                break;
            }
            journal.extend(page);
        }
    }
    Ok(journals)
}

/// The recommended batch size for [`journals`].
pub const LOAD_BATCH: usize = 100;

/// Applies the next page of a journal to `run`, which is `None` before the first entry. `decode` gets the run as it is
/// before each entry.
pub fn fold_journal<E: From<Broken>>(
    mut run: Option<Run>,
    id: RunId,
    page: &[StoredEntry],
    decode: impl Fn(Option<&Run>, &StoredEntry) -> Result<Entry, E>,
) -> Result<Option<Run>, E> {
    for stored in page {
        let expected = run.as_ref().map_or(0, |run| run.length) + 1;
        if stored.sequence != expected {
            return Err(Broken::Gap { expected, found: stored.sequence }.into());
        }
        let entry = decode(run.as_ref(), stored)?;
        match &mut run {
            Some(run) => {
                run.apply(&entry, stored.at)?;
                run.read_key_forms(&entry, &stored.body);
            }
            None => {
                let mut new_run = Run::begin(id, &entry, stored.at)?;
                new_run.rules = RulesVersion::from_stored(&stored.body);
                run = Some(new_run);
            }
        }
    }
    Ok(run)
}
