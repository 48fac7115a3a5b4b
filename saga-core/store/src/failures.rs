//! Finds runs by their failures: [`ListedState::Retrying`] and [`RunQuery::code`].
//!
//! Failures are read from the journals, so this works on every store and with the runs of every release, and a commit
//! writes nothing for it. Only the journals of runs whose summary has an error are read.
//!
//! To *fold* a journal is to apply its entries in order, which gives the run's state.

use crate::limits::LONGEST_BATCH;
use crate::{LOAD_BATCH, ListedState, Page, RunQuery, RunRow, Store, StoreError, StoredEntry, fold_journal, journals};
use saga_model::decide::State;
use saga_model::journal::{Action, Amount, Entry, FailingCall, Run};
use saga_model::run::{CallNumber, RunId, Timestamp};
use std::collections::{HashMap, VecDeque};
use std::error::Error;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The number of runs at which the cache drops its older half.
const CACHE_CAPACITY: usize = 50_000;

/// The failures of one run.
#[derive(Debug, Default)]
pub struct RunFailures {
    /// See [`Run::failing_calls`].
    pub calls: Vec<FailingCall>,
    /// The amounts of the failing calls, and of the effects that exist or may exist.
    pub amounts: Vec<(CallNumber, Amount)>,
    /// The decisions that the open review offers.
    pub actions: Vec<Action>,
}

/// Returns `None` if the journal cannot be read. A worker quarantines such a run. Payloads stay encoded.
fn fold(row: &RunRow, mut journal: Vec<StoredEntry>) -> Option<Run> {
    // Later entries would not agree with the row.
    journal.retain(|stored| stored.sequence <= row.length);
    fold_journal::<Box<dyn Error>>(None, row.run, &journal, |_, stored| Ok(Entry::from_stored(&stored.body)?)).ok()?
}

impl RunFailures {
    fn of(run: &Run) -> RunFailures {
        let calls = run.failing_calls();
        let is_failing = |call| calls.binary_search_by_key(&Some(call), |failing| failing.call).is_ok();
        let at_stake = run.steps().filter(|(call, step)| step.may_have_an_effect() || is_failing(*call));
        let amounts = at_stake.filter_map(|(call, _)| Some((call, run.amount(call)?.clone()))).collect();
        let actions = run.open_review().map(|review| review.actions.clone()).unwrap_or_default();
        RunFailures { calls, amounts, actions }
    }
}

/// The failures of runs, each with the time and the length of the journal that they were read from.
type Cache = HashMap<RunId, ((Timestamp, u64), Arc<RunFailures>)>;

/// Answers queries about failures. It reads a journal again only after its run has changed.
#[derive(Debug, Default)]
pub struct FailureReader(Mutex<Cache>);

impl FailureReader {
    /// Like [`Store::query_runs`], but does not rely on the store for the conditions on failures. A store that was
    /// written before they existed would ignore them, and so widen a batch.
    pub async fn query_runs(
        &self,
        store: &(impl Store + ?Sized),
        query: RunQuery,
        page: Page,
    ) -> Result<Vec<RunRow>, StoreError> {
        if !query.is_about_failures() {
            return store.query_runs(query, page).await;
        }
        let mut scan = self.scan(query);
        let mut skip = page.skip;
        let mut found = Vec::new();
        while found.len() < page.limit.min(LONGEST_BATCH) as usize
            && let Some((row, _)) = scan.next(store).await?
        {
            if skip == 0 { found.push(row) } else { skip -= 1 }
        }
        Ok(found)
    }

    /// Counts the matching runs by state, by reading each of them.
    pub async fn count_runs(
        &self,
        store: &(impl Store + ?Sized),
        query: RunQuery,
    ) -> Result<Vec<(State, u64)>, StoreError> {
        let mut scan = self.scan(RunQuery { after: None, ..query });
        let mut counts = HashMap::new();
        while let Some((row, _)) = scan.next(store).await? {
            *counts.entry(row.state).or_default() += 1;
        }
        Ok(State::ALL.into_iter().filter_map(|state| counts.remove_entry(&state)).collect())
    }

    /// Starts to iterate over the matching runs and their failures, newest first.
    pub fn scan(&self, query: RunQuery) -> FailureScan<'_> {
        let mut candidates = RunQuery { code: None, listed: Vec::new(), ..query.clone() };
        let has_error = |state: &_| matches!(state, ListedState::Retrying | ListedState::Stored(State::Review));
        let lists_only_errors = !query.listed.is_empty() && query.listed.iter().all(has_error);
        candidates.needs_error |= query.code.is_some() || lists_only_errors;
        // The summary names only one step, but several branches can fail.
        candidates.filter.step = None;
        FailureScan {
            reader: self,
            query,
            candidates,
            unread: VecDeque::new(),
            found: VecDeque::new(),
            folded: HashMap::new(),
        }
    }

    /// Returns the calls that each run is retrying, in the order of `rows`.
    pub async fn retried_calls(
        &self,
        store: &(impl Store + ?Sized),
        rows: &[RunRow],
    ) -> Result<Vec<Vec<FailingCall>>, StoreError> {
        Ok(self.read(store, rows, can_retry, drop).await?.iter().map(|failures| failures.calls.clone()).collect())
    }

    /// Returns the failures of each run, in the order of `rows`. A run that is not wanted has none.
    /// `on_fold` gets each run whose journal had to be read.
    async fn read(
        &self,
        store: &(impl Store + ?Sized),
        rows: &[RunRow],
        is_wanted: impl Fn(&RunRow) -> bool,
        mut on_fold: impl FnMut(Run),
    ) -> Result<Vec<Arc<RunFailures>>, StoreError> {
        let mut found = HashMap::new();
        let mut missing = Vec::new();
        for row in rows.iter().filter(|row| row.error.is_some() && is_wanted(row)) {
            match self.cache().get(&row.run).filter(|(revision, _)| *revision == (row.updated, row.length)) {
                Some((_, failures)) => drop(found.insert(row.run, failures.clone())),
                None => missing.push(row.clone()),
            }
        }
        for rows in missing.chunks(LOAD_BATCH) {
            for (row, journal) in rows.iter().zip(journals(store, rows).await?) {
                let Some(run) = fold(row, journal) else { continue };
                let failures = Arc::new(RunFailures::of(&run));
                self.remember(row, failures.clone());
                found.insert(row.run, failures);
                on_fold(run);
            }
        }
        Ok(rows.iter().map(|row| found.get(&row.run).cloned().unwrap_or_default()).collect())
    }

    fn remember(&self, row: &RunRow, failures: Arc<RunFailures>) {
        let mut cache = self.cache();
        if cache.len() >= CACHE_CAPACITY {
            let mut revisions = Vec::from_iter(cache.values().map(|(revision, _)| *revision));
            let median = *revisions.select_nth_unstable(CACHE_CAPACITY / 2).1;
            cache.retain(|_, (revision, _)| *revision > median);
        }
        cache.insert(row.run, ((row.updated, row.length), failures));
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// An iteration over runs and their failures: see [`FailureReader::scan`].
#[derive(Debug)]
pub struct FailureScan<'a> {
    reader: &'a FailureReader,
    query: RunQuery,
    /// The part of `query` that every store can answer, and the position in its results.
    candidates: RunQuery,
    /// The candidates whose failures have not been read yet.
    unread: VecDeque<RunRow>,
    /// The matches that `next` has yet to return.
    found: VecDeque<(RunRow, Arc<RunFailures>)>,
    folded: HashMap<RunId, Run>,
}

impl FailureScan<'_> {
    /// Takes the run that `next` has just returned, unless its failures were cached. Its payloads are still encoded.
    pub fn take_folded(&mut self, run: RunId) -> Option<Run> {
        self.folded.remove(&run)
    }

    /// Returns the next matching run, or `None` at the end.
    pub async fn next(
        &mut self,
        store: &(impl Store + ?Sized),
    ) -> Result<Option<(RunRow, Arc<RunFailures>)>, StoreError> {
        while self.found.is_empty() {
            if self.unread.is_empty() {
                self.unread = store.query_runs(self.candidates.clone(), Page::first(LONGEST_BATCH)).await?.into();
                let Some(last) = self.unread.back() else { break };
                self.candidates.after = Some((last.created, last.run));
            }
            let rows = Vec::from_iter(self.unread.drain(..self.unread.len().min(LOAD_BATCH)));
            let has_code = self.query.code.is_some();
            let is_wanted = |row: &RunRow| if row.state.is_terminal() { has_code } else { row.quarantined.is_none() };
            self.folded.clear();
            let failures =
                self.reader.read(store, &rows, is_wanted, |run| drop(self.folded.insert(run.id, run))).await?;
            let runs = rows.into_iter().zip(failures);
            self.found.extend(runs.filter(|(row, failures)| is_match(&self.query, row, &failures.calls)));
        }
        Ok(self.found.pop_front())
    }
}

/// Returns whether the run's failing calls, if it has any, are being retried.
fn can_retry(row: &RunRow) -> bool {
    ListedState::Retrying.can_be(row.state) && row.quarantined.is_none()
}

/// Checks the conditions on the listed state, the step and the error code.
fn is_match(RunQuery { filter, listed, code, .. }: &RunQuery, row: &RunRow, calls: &[FailingCall]) -> bool {
    let is_at = |step: &Option<String>| filter.step.is_none() || filter.step == *step;
    let has_code = |call: &FailingCall| code.as_deref().is_none_or(|code| code == call.code.as_deref().unwrap_or(""));
    let is_listed = listed.is_empty() || listed.contains(&ListedState::of(row));
    // With a matching failing call, the run also counts as retrying. Without one, only its summary can match.
    let has_matching_call = calls.iter().any(|call| is_at(&call.step) && has_code(call));
    if has_matching_call {
        let is_listed_as_retrying = listed.contains(&ListedState::Retrying) && can_retry(row);
        is_listed || is_listed_as_retrying
    } else {
        is_listed && code.is_none() && is_at(&row.step)
    }
}
