//! A cursor that reads whole runs, for a replay or an archive. No value is masked.

use crate::{Operator, OperatorClient};
use saga_engine::{ClientError, storage::codec};
use saga_model::decide::State;
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{DefinitionRow, ExportedRun, InboxItem, Page, ReviewFilter, ReviewRow, RunFilter, RunPages, RunRow};
use std::collections::HashSet;

/// The reason why an ended run must stay in the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum KeepReason {
    /// A review about a discrepancy is open.
    OpenReview,
    /// It has blobs, which an archive does not contain.
    Blobs,
    /// It may have blobs in payloads that this client cannot decode.
    Encoded,
    /// An open run or an open recovery still needs it.
    NeededByOpenRun,
}

/// Returns a filter for the runs that ended before this time. These are the candidates for a purge or an archive.
pub fn ended_before(before: Timestamp) -> RunFilter {
    let states = State::ALL.into_iter().filter(|state| state.is_terminal()).collect();
    RunFilter { states, still_since: Some(before), ..RunFilter::default() }
}

/// A cursor over whole runs, newest first. It uses constant memory. See [`Operator::export`].
#[derive(Debug)]
pub struct Export<'a> {
    operator: &'a Operator,
    walk: RunPages,
    /// Runs that are listed but not read yet, in reverse order.
    rows: Vec<RunRow>,
    described: HashSet<DefinitionRow>,
}

impl Export<'_> {
    /// The caller must have authorized and audited the export.
    pub(crate) fn new(operator: &Operator, filter: RunFilter) -> Export<'_> {
        Export { operator, walk: RunPages::new(filter), rows: Vec::new(), described: HashSet::new() }
    }

    /// Returns up to `limit` more runs, or an empty list at the end.
    pub async fn next(&mut self, limit: usize) -> Result<Vec<ExportedRun>, ClientError> {
        loop {
            if self.rows.is_empty() {
                self.rows = self.walk.next(&*self.operator.client.store).await?;
                self.rows.reverse();
            }
            let rows: Vec<RunRow> = self.rows.drain(self.rows.len().saturating_sub(limit)..).rev().collect();
            if rows.is_empty() {
                return Ok(Vec::new());
            }
            let runs = self.read(rows).await?;
            if !runs.is_empty() {
                return Ok(runs);
            }
        }
    }

    /// Skips runs that have been removed since they were listed.
    async fn read(&mut self, rows: Vec<RunRow>) -> Result<Vec<ExportedRun>, ClientError> {
        let client = &self.operator.client;
        let journals = codec::journals(&*client.store, &rows).await?;
        let mut runs = Vec::new();
        for (row, journal) in rows.into_iter().zip(journals) {
            let is_incomplete = (journal.len() as u64) < row.length;
            if is_incomplete && client.store.run(row.run).await?.is_none() {
                continue;
            }
            let reviews = all_reviews(client, row.run).await?;
            let unread = unread_items(client, &row).await?;
            let is_first = self.described.insert(row.definition.clone());
            let description = if is_first { client.description(&row.definition).await? } else { None };
            runs.push(ExportedRun::new(row, journal, reviews, unread, description));
        }
        Ok(runs)
    }

    /// Like [`ExportedRun::has_blobs`], but also inspects encoded payloads. Returns `None` if the answer depends on an
    /// encoded payload and no codec is set.
    pub fn has_blobs(&self, run: &ExportedRun) -> Option<bool> {
        if run.has_blobs() {
            return Some(true);
        }
        let mut found = Some(false);
        for mut entry in run.journal.iter().filter_map(|stored| codec::decode(stored, self.operator.encoding()).ok()) {
            let Some(payload) = entry.payload_mut().filter(|payload| payload.coded().is_some()) else { continue };
            match payload.plain() {
                Ok(text) if run.is_blob_in(text) => return Some(true),
                Ok(_) => {}
                Err(_) => found = None,
            }
        }
        found
    }

    /// Returns, for each run, the reason why it must not be archived, if any. `also_encoded` assumes that payloads
    /// which cannot be decoded refer to no blobs.
    #[doc(hidden)]
    pub async fn reasons_to_keep(
        &self,
        runs: &[ExportedRun],
        also_encoded: bool,
    ) -> Result<Vec<Option<KeepReason>>, ClientError> {
        let ids = runs.iter().map(|run| run.row.run).collect();
        let removable: HashSet<RunId> = self.operator.client.store.removable(ids).await?.into_iter().collect();
        let is_dispute = |review: &ReviewRow| review.reason == Reason::Discrepancy && review.settled.is_none();
        let reason = |run: &ExportedRun| match self.has_blobs(run) {
            _ if run.reviews.iter().any(is_dispute) => Some(KeepReason::OpenReview),
            Some(true) => Some(KeepReason::Blobs),
            None if !also_encoded => Some(KeepReason::Encoded),
            _ if !removable.contains(&run.row.run) => Some(KeepReason::NeededByOpenRun),
            _ => None,
        };
        Ok(runs.iter().map(reason).collect())
    }

    /// Makes the export attach each definition again. Normally, only the first run that uses a definition carries it.
    /// Call this at the start of each file, so that the file is self-contained.
    pub fn describe_again(&mut self) {
        self.described.clear();
    }
}

/// Returns the open and the settled reviews of a run.
async fn all_reviews(client: &OperatorClient, run: RunId) -> Result<Vec<ReviewRow>, ClientError> {
    let filter = ReviewFilter { settled: true, run: Some(run), ..ReviewFilter::default() };
    let mut reviews: Vec<ReviewRow> = Vec::new();
    // A page that is not full is the last one.
    while reviews.len().is_multiple_of(LONGEST_BATCH as usize) {
        let page = Page { skip: reviews.len() as u64, limit: LONGEST_BATCH };
        let rows = client.store.questions(filter.clone(), page).await?;
        if rows.is_empty() {
            break;
        }
        reviews.extend(rows.into_iter().map(|row| row.review));
    }
    Ok(reviews)
}

/// Returns the items in a run's inbox.
async fn unread_items(client: &OperatorClient, row: &RunRow) -> Result<Vec<InboxItem>, ClientError> {
    let mut unread: Vec<InboxItem> = Vec::new();
    let mut after = 0;
    while after < row.inbox_last {
        let page = client.store.inbox(row.run, after, LONGEST_BATCH).await?;
        let Some(last) = page.last() else { break };
        after = last.number;
        unread.extend(page);
    }
    Ok(unread)
}
