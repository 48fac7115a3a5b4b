//! A cursor that reads whole runs, for a replay or an archive. No value is masked.

use crate::Operator;
use saga_engine::{ClientError, storage::codec};
use saga_model::run::RunId;
use saga_store::limits::LONGEST_BATCH;
use saga_store::{DefinitionRow, ExportedRun, InboxItem, Page, ReviewFilter, RunFilter, RunRow, RunWalk};
use std::collections::HashSet;

/// A cursor over whole runs, newest first. It uses constant memory. See [`Operator::export`].
#[derive(Debug)]
pub struct Export<'a> {
    operator: &'a Operator,
    walk: RunWalk,
    /// Runs that are listed but not read yet, in reverse order.
    rows: Vec<RunRow>,
    described: HashSet<DefinitionRow>,
}

impl<'a> Export<'a> {
    /// The caller must have authorized and audited the export.
    pub(crate) fn new(operator: &'a Operator, filter: RunFilter) -> Export<'a> {
        Export { operator, walk: RunWalk::new(filter), rows: Vec::new(), described: HashSet::new() }
    }

    /// Returns up to `limit` more runs, or an empty list at the end.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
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
        let (journals, mut runs) = (codec::journals(&*client.store, &rows).await?, Vec::new());
        for (row, journal) in rows.into_iter().zip(journals) {
            if (journal.len() as u64) < row.length && client.store.run(row.run).await?.is_none() {
                continue;
            }
            let all = ReviewFilter { settled: true, run: Some(row.run), ..ReviewFilter::default() };
            let mut reviews = Vec::new();
            while reviews.len() % LONGEST_BATCH as usize == 0
                && let page = client
                    .store
                    .questions(all.clone(), Page { skip: reviews.len() as u64, limit: LONGEST_BATCH })
                    .await?
                && !page.is_empty()
            {
                reviews.extend(page.into_iter().map(|row| row.review));
            }
            let mut unread: Vec<InboxItem> = Vec::new();
            while let after = unread.last().map_or(0, |last| last.number)
                && after < row.inbox_last
                && let page = client.store.inbox(row.run, after, LONGEST_BATCH).await?
                && !page.is_empty()
            {
                unread.extend(page);
            }
            let is_first = self.described.insert(row.definition.clone());
            let description = if is_first { client.description(&row.definition).await? } else { None };
            runs.push(ExportedRun::new(row, journal, reviews, unread, description));
        }
        Ok(runs)
    }

    /// Like [`ExportedRun::has_blobs`], but also inspects encoded payloads. Returns `None` if that needs a codec and
    /// none is set.
    pub fn has_blobs(&self, run: &ExportedRun) -> Option<bool> {
        if run.has_blobs() {
            return Some(true);
        }
        let mut found = Some(false);
        for mut entry in run.journal.iter().filter_map(|stored| codec::decode(stored, self.operator.encoding()).ok()) {
            match entry.payload_mut().filter(|payload| payload.coded().is_some()).map(|payload| payload.plain()) {
                Some(Ok(text)) if run.is_blob_in(text) => return Some(true),
                Some(Err(_)) => found = None,
                _ => {}
            }
        }
        found
    }

    /// Returns the IDs of the given runs that [`Operator::remove`] would remove now.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    pub async fn removable(&self, runs: &[ExportedRun]) -> Result<HashSet<RunId>, ClientError> {
        let runs = runs.iter().map(|run| run.row.run).collect();
        Ok(self.operator.client.store.removable(runs).await?.into_iter().collect())
    }

    /// Makes the following runs include their definitions again. Call it at the start of each file.
    pub fn describe_again(&mut self) {
        self.described.clear();
    }
}
