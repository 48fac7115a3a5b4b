//! Runs leave the store whole: for a replay, or for an archive. Decides that only an admin who may read payloads gets them, because no value in them is
//! masked, and that a run is removed only by name, after its copy is safe.

use super::{Answer, Operator, Right};
use saga_engine::{ClientError, storage::codec};
use saga_model::run::RunId;
use saga_store::audit::AuditRecord;
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Changed, DefinitionRow, ExportedRun, InboxItem, Page, ReviewFilter, RunFilter, RunRow, RunWalk};
use std::collections::HashSet;

/// Walks through runs, the newest first, in constant memory. See [`Operator::export`].
#[derive(Debug)]
pub struct Export<'a> {
    operator: &'a Operator,
    walk: RunWalk,
    /// Listed and not read yet; the next one last.
    rows: Vec<RunRow>,
    described: HashSet<DefinitionRow>,
}

impl Export<'_> {
    /// The next runs, at most `limit`; none at the end.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn next(&mut self, limit: usize) -> Result<Vec<ExportedRun>, ClientError> {
        loop {
            if self.rows.is_empty() {
                self.rows = self.walk.next(&*self.operator.desk.store).await?;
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

    /// Leaves out the runs that somebody has removed since they were listed.
    async fn read(&mut self, rows: Vec<RunRow>) -> Result<Vec<ExportedRun>, ClientError> {
        let desk = &self.operator.desk;
        let (journals, mut runs) = (codec::journals(&*desk.store, &rows).await?, Vec::new());
        for (row, journal) in rows.into_iter().zip(journals) {
            if (journal.len() as u64) < row.length && desk.store.run(row.run).await?.is_none() {
                continue;
            }
            let all = ReviewFilter { settled: true, run: Some(row.run), ..ReviewFilter::default() };
            let mut reviews = Vec::new();
            while reviews.len() % LONGEST_BATCH as usize == 0
                && let page =
                    desk.store.questions(all.clone(), Page { skip: reviews.len() as u64, limit: LONGEST_BATCH }).await?
                && !page.is_empty()
            {
                reviews.extend(page.into_iter().map(|row| row.review));
            }
            let mut unread: Vec<InboxItem> = Vec::new();
            while let after = unread.last().map_or(0, |last| last.number)
                && after < row.inbox_last
                && let page = desk.store.inbox(row.run, after, LONGEST_BATCH).await?
                && !page.is_empty()
            {
                unread.extend(page);
            }
            let is_first = self.described.insert(row.definition.clone());
            let machine = if is_first { desk.described(&row.definition).await? } else { None };
            runs.push(ExportedRun::new(row, journal, reviews, unread, machine));
        }
        Ok(runs)
    }

    /// As [`ExportedRun::has_blobs`], but also looks into encoded payloads. `None` if that takes a codec which is not set here.
    pub fn has_blobs(&self, run: &ExportedRun) -> Option<bool> {
        if run.has_blobs() {
            return Some(true);
        }
        let mut found = Some(false);
        for mut entry in
            run.journal.iter().filter_map(|stored| codec::decode(stored, self.operator.desk.client.encoding()).ok())
        {
            match entry.payload_mut().filter(|payload| payload.coded().is_some()).map(|payload| payload.plain()) {
                Some(Ok(text)) if run.is_blob_in(text) => return Some(true),
                Some(Err(_)) => found = None,
                _ => {}
            }
        }
        found
    }

    /// Returns the IDs of those of these runs that [`Operator::remove`] would remove now.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn removable(&self, runs: &[ExportedRun]) -> Result<HashSet<RunId>, ClientError> {
        let runs = runs.iter().map(|run| run.row.run).collect();
        Ok(self.operator.desk.store.removable(runs).await?.into_iter().collect())
    }

    /// The next runs carry their definitions again. Call it where a new file begins.
    pub fn describe_again(&mut self) {
        self.described.clear();
    }
}

impl Operator {
    /// Prepares a walk through the runs that match the filter, each with its whole journal and with no value masked. It needs the role admin and the right to
    /// read payloads, and writes an audit record.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn export(&self, filter: RunFilter, why: &str) -> Result<Result<Export<'_>, Answer>, ClientError> {
        let states: Vec<&str> = filter.states.iter().map(|state| state.name()).collect();
        let deed =
            AuditRecord { saga: filter.saga.clone(), detail: states.join(", "), ..self.deed("export", None, why) };
        let (role, least) = (self.who.role, Right::Purge.least());
        if role < least || !self.who.payloads {
            let why = format!("an export masks no value: it takes the role {least}, and the right to read payloads");
            return self.refuse(deed, why).await.map(Err);
        }
        Ok(match self.act(saga_store::Change::Record, deed).await? {
            Answer::Done { .. } => {
                Ok(Export { operator: self, walk: RunWalk::new(filter), rows: Vec::new(), described: HashSet::new() })
            }
            refused => Err(refused),
        })
    }

    /// Removes those of these runs that are [removable](saga_store::OperatorStore::removable), with their journals and
    /// keys, and returns which. `archive` names the file that has their copies, for the audit records.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn remove(
        &self,
        runs: Vec<RunId>,
        archive: &str,
        why: &str,
    ) -> Result<Result<Vec<RunId>, Answer>, ClientError> {
        let deed = AuditRecord { detail: format!("to {archive}"), ..self.deed("archive", None, why) };
        if let Some(why) = self.hindrance(Right::Purge, why) {
            return self.refuse(deed, why).await.map(Err);
        }
        Ok(match self.desk.store.remove(runs, deed).await? {
            Ok(Changed::Purged(runs)) => Ok(runs),
            other => Err(super::act::answered(other)),
        })
    }
}
