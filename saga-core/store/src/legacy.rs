//! Compatibility with earlier releases: label conditions inside a [`RunFilter`], and stores that implement [`Store`]
//! directly.

use crate::limits::LONGEST_BATCH;
use crate::pagination::after;
use crate::{
    Append, Capability, DefinitionRow, FailureReader, LabelFilter, LeaseAction, NewRun, Page, Refused, RunFilter,
    RunQuery, RunRow, Store, StoreError,
};
use saga_model::decide::{RunSummary, State};
use saga_model::definition::Fingerprint;
use saga_model::run::{RunId, Timestamp};
use std::cmp::Reverse;
use std::collections::HashSet;
use std::time::Duration;
use uuid::Uuid;

// Adding a field to `RunFilter` would be a breaking change, so label conditions are appended to its `reference`. A
// store that does not decode them matches no runs, which is safe. A condition is a list of terms (encoded label
// values). Terms contain no control characters, so those can serve as separators.

/// Precedes each condition.
const CONDITION: char = '\u{1e}';
/// Separates the terms of one condition.
const TERM: char = '\u{1f}';

impl RunFilter {
    /// Adds a condition on a label. The condition is appended to [`RunFilter::reference`], so set that field first.
    #[doc(hidden)]
    #[must_use]
    pub fn label(self, label: LabelFilter) -> RunFilter {
        append(self, label)
    }

    /// Splits the filter into one without label conditions, and those conditions. A run must match all of them.
    pub fn labels_apart(&self) -> (RunFilter, Vec<LabelFilter>) {
        let RunQuery { filter, labels, .. } = self.clone().into();
        (filter, labels)
    }
}

fn append(mut filter: RunFilter, label: LabelFilter) -> RunFilter {
    let terms: Vec<String> = label.ranges.into_iter().flat_map(<[String; 2]>::from).collect();
    filter.reference.get_or_insert_default().extend([CONDITION.to_string(), terms.join(&TERM.to_string())]);
    filter
}

/// Appends label conditions to a filter, for a store that only accepts a [`RunFilter`].
///
/// If the store would decode the reference as something else, the result matches no run, so that it cannot widen a
/// batch.
pub(crate) fn encode(filter: RunFilter, mut labels: Vec<LabelFilter>) -> RunFilter {
    // The decoder splits at the first separator, and takes an empty text before it for no reference at all.
    let is_ambiguous = |text: &str| text.contains(CONDITION) || (text.is_empty() && !labels.is_empty());
    if filter.reference.as_deref().is_some_and(is_ambiguous) {
        // A condition without ranges matches no run.
        labels.push(LabelFilter { ranges: Vec::new() });
    }
    labels.into_iter().fold(filter, append)
}

impl From<RunFilter> for RunQuery {
    fn from(mut filter: RunFilter) -> RunQuery {
        let Some((reference, conditions)) = filter.reference.as_deref().and_then(|text| text.split_once(CONDITION))
        else {
            return RunQuery { filter, ..RunQuery::default() };
        };
        let decode = |condition: &str| {
            let terms: Vec<&str> = condition.split(TERM).collect();
            let ranges = terms.as_chunks().0.iter().map(|&[first, last]| (first.to_owned(), last.to_owned()));
            LabelFilter { ranges: ranges.collect() }
        };
        let labels = conditions.split(CONDITION).map(decode).collect();
        filter.reference = if reference.is_empty() { None } else { Some(reference.to_owned()) };
        RunQuery { filter, labels, ..RunQuery::default() }
    }
}

/// Answers a query with [`Store::list`].
pub(crate) async fn query_runs<S: Store + ?Sized>(
    store: &S,
    query: RunQuery,
    page: Page,
) -> Result<Vec<RunRow>, StoreError> {
    if query.is_about_failures() {
        return FailureReader::default().query_runs(store, query, page).await;
    }
    if query.is_plain() {
        return list_after(store, query, page).await;
    }
    let end = page.skip.saturating_add(page.limit.min(LONGEST_BATCH).into());
    let mut found = Vec::new();
    let mut position = 0;
    scan(store, query, |row| {
        if (page.skip..end).contains(&position) {
            found.push(row);
        }
        position += 1;
        position < end
    })
    .await?;
    Ok(found)
}

/// Counts the runs of a query that is not [plain](RunQuery::is_plain).
pub(crate) async fn count_runs<S: Store + ?Sized>(store: &S, query: RunQuery) -> Result<Vec<(State, u64)>, StoreError> {
    if query.is_about_failures() {
        return FailureReader::default().count_runs(store, query).await;
    }
    let mut counts = State::ALL.map(|state| (state, 0));
    scan(store, RunQuery { after: None, ..query }, |row| {
        counts.iter_mut().for_each(|(state, count)| *count += u64::from(*state == row.state));
        true
    })
    .await?;
    Ok(counts.into_iter().filter(|(_, count)| *count > 0).collect())
}

/// Passes the matching runs to `visit`, newest first, until it returns `false`.
async fn scan<S: Store + ?Sized>(
    store: &S,
    mut query: RunQuery,
    mut visit: impl FnMut(RunRow) -> bool,
) -> Result<(), StoreError> {
    // Access by owner includes the runs that have a review of that owner, so collect those first.
    let mut reviewed = HashSet::new();
    let mut page = Page::first(LONGEST_BATCH);
    while query.access.owners().is_some()
        && let reviews = store.reviews(false, page).await?
        && !reviews.is_empty()
    {
        page.skip += u64::from(LONGEST_BATCH);
        reviewed.extend(reviews.iter().filter(|row| query.access.allows_owner(&row.owner)).map(|row| row.run));
    }
    loop {
        let rows = list_after(store, query.clone(), Page::first(LONGEST_BATCH)).await?;
        let Some(last) = rows.last() else { return Ok(()) };
        query.after = Some((last.created, last.run));
        for row in rows {
            if !query.allows(&row, || reviewed.contains(&row.run)) {
                continue;
            }
            let wants_more = visit(row);
            if !wants_more {
                return Ok(());
            }
        }
    }
}

/// Emulates keyset pagination with [`Store::list`], which only has offsets.
async fn list_after<S: Store + ?Sized>(store: &S, query: RunQuery, page: Page) -> Result<Vec<RunRow>, StoreError> {
    let mut filter = encode(query.filter, query.labels);
    let Some(last) = query.after else { return store.list(filter, page).await };
    // Exclude newer runs in the filter, so that only runs created at the same time as `last` must be skipped.
    let before = last.0.plus(Duration::from_micros(1));
    filter.created_before = Some(before.min(filter.created_before.unwrap_or(Timestamp::LATEST)));
    let list = |page| store.list(filter.clone(), page);
    // The offset counts from the cursor, so move the cursor past that many rows first.
    let mut last = Reverse(last);
    let mut skip = page.skip;
    while skip > 0 {
        let page_size = u32::try_from(skip).unwrap_or(u32::MAX).min(LONGEST_BATCH);
        let skipped = after(list, RunRow::sort_key, &last, page_size).await?;
        let Some(row) = skipped.last() else { return Ok(skipped) };
        last = row.sort_key();
        skip -= skipped.len() as u64;
    }
    after(list, RunRow::sort_key, &last, page.limit).await
}

/// The result of the default [`Store::begin_again`].
pub(crate) fn endless_sagas_unsupported() -> Refused {
    Refused::Rejected("this store cannot run endless sagas: it must implement `Store::begin_again`".to_owned())
}

/// Detects a capability of a store that does not declare any.
pub(crate) async fn supports<S: Store + ?Sized>(store: &S, capability: Capability) -> Result<bool, StoreError> {
    Ok(match capability {
        Capability::Registers => store.registers().is_some(),
        Capability::Schedules => store.schedules().is_some(),
        Capability::Deduplication => store.deduplication().is_some(),
        Capability::KeyPolicy => false,
        Capability::EndlessSagas => {
            let (append, next) = probe();
            store.begin_again(append, next).await?.err() != Some(endless_sagas_unsupported())
        }
    })
}

/// Returns arguments for `begin_again` that every store refuses, because no run has the nil ID.
fn probe() -> (Append, NewRun) {
    let run = RunId(Uuid::nil());
    let then = LeaseAction::Keep;
    let name = || "probe".to_owned();
    let head = RunSummary { state: State::Running, step: None, why: None, error: None, past_pivot: false, until: None };
    let append = Append {
        run,
        fence: 0,
        length: 0,
        entries: Vec::new(),
        head: head.clone(),
        inbox_seen: None,
        inbox_taken: Vec::new(),
        reviews: Vec::new(),
        relatives: Vec::new(),
        then,
    };
    let next = NewRun {
        run,
        tenant: String::new(),
        key: name(),
        definition: DefinitionRow { saga: name(), version: 0, fingerprint: Fingerprint(0) },
        owner: name(),
        input_digest: String::new(),
        input_size: 0,
        entries: Vec::new(),
        head,
        claim: None,
        then,
    };
    (append, next)
}
