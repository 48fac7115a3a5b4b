//! Reads of the memory backend.

use super::{Tables, description_key};
use crate::audit::{AuditEntry, AuditFilter, Recorded};
use crate::backend::{Load, OpenReview, Query, Rows, TypedLoad, TypedQuery};
use crate::working::table::{Item, RunRecord};
use crate::working::{LoadedItem, LoadedRun};
use crate::{
    BatchRow, DefinitionRow, DescriptionRow, Health, ListedReview, OpenRuns, Page, Quarantined, ReviewFilter,
    ReviewRow, RunQuery, RunRow, StoredEntry, WorkerRow, rules,
};
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use std::collections::BTreeMap;
use std::ops::Bound;

fn page_of<T>(rows: impl IntoIterator<Item = T>, page: Page) -> impl Iterator<Item = T> {
    rows.into_iter().skip(usize::try_from(page.skip).unwrap_or(usize::MAX)).take(page.limit as usize)
}

fn allows<T: PartialEq>(condition: &Option<T>, value: &T) -> bool {
    condition.as_ref().is_none_or(|condition| condition == value)
}

impl Tables {
    pub(super) fn query(&self, query: &Query, now: Timestamp) -> Rows {
        let table = &self.runs;
        match query.typed() {
            TypedQuery::RunsById { runs, reply } => reply.with(self.records(runs).map(RunRecord::summary)),
            TypedQuery::RunByKey { tenant, key, reply } => {
                reply.with(self.records(table.keys.get(&(tenant.clone(), key.clone()))).map(RunRecord::summary))
            }
            TypedQuery::Runs { query, page, reply } => {
                reply.with(page_of(self.matching(query), *page).map(RunRecord::summary))
            }
            TypedQuery::RunCounts { query, reply } => {
                let states: Vec<State> = self.matching(query).map(|record| record.row.state).collect();
                let count = |state| (state, states.iter().filter(|other| **other == state).count() as u64);
                reply.with(State::ALL.into_iter().map(count).filter(|(_, count)| *count > 0))
            }
            TypedQuery::OpenRuns { due_before, reply } => {
                let mut groups = Vec::new();
                let open = table.runs.values().filter(|record| !record.row.state.is_terminal());
                open.for_each(|record| OpenRuns::add(&mut groups, &record.row, *due_before));
                reply.with(groups)
            }
            TypedQuery::RecentOpenRuns { saga, from, reply, .. } => {
                let recent = table.created.iter().rev().take_while(|(created, _)| created >= from).map(|(_, run)| run);
                let is_wanted = |run: &&RunRecord| run.row.definition.saga == *saga && !run.row.state.is_terminal();
                reply.with(self.records(recent).filter(is_wanted).map(RunRecord::summary))
            }
            TypedQuery::EndedRuns { runs, reply } => reply.with(runs.iter().copied().filter(|run| !self.is_open(*run))),
            TypedQuery::RunIds { range, reply } => reply.with(table.ids.range(range.clone()).copied()),
            TypedQuery::RunKeys { ranges, reply } => {
                // Sorted on demand: only purges run this query, and an ordered index would slow down creating runs.
                let sorted: BTreeMap<&(String, String), &RunId> = table.keys.iter().collect();
                let found = ranges.iter().flat_map(|(tenant, keys)| {
                    sorted.range::<(String, String), _>(
                        (tenant.clone(), keys.start().clone())..=(tenant.clone(), keys.end().clone()),
                    )
                });
                reply.with(found.map(|((tenant, key), run)| (**run, tenant.clone(), key.clone(), self.is_open(**run))))
            }
            TypedQuery::OldRuns { before, after, limit, reply } => {
                let later = table.created.range((Bound::Excluded(*after), Bound::Unbounded)).map(|(_, run)| run);
                let old = self.records(later).filter(|run| run.row.state.is_terminal() && run.row.updated < *before);
                reply.with(old.take(*limit as usize).map(RunRecord::summary))
            }
            TypedQuery::Quarantined { page, reply } => {
                reply.with(page_of(self.records(&table.ids).filter_map(|record| self.quarantined(record)), *page))
            }
            TypedQuery::Orphans { grace, limit, reply } => {
                let before = now.minus(*grace);
                let due = self.records(table.due.iter().take_while(|(due, _)| *due <= before).map(|(_, run)| run));
                let orphans = due.filter(|run| run.quarantine.is_none() && !self.is_served(&run.row, before));
                reply.with(orphans.take(*limit as usize).map(|record| record.row.run))
            }
            TypedQuery::OtherFingerprints { definitions, reply } => {
                let count = |definition: &DefinitionRow| {
                    self.count_open(|RunRow { definition: other, .. }| {
                        let is_same_version = other.saga == definition.saga && other.version == definition.version;
                        is_same_version && other != definition
                    })
                };
                reply.with(definitions.iter().map(count))
            }
            TypedQuery::Journal { run, after, limit, reply } => reply.with(self.journal(*run, *after, *limit)),
            TypedQuery::Journals { runs, limit, reply } => {
                reply.with(runs.iter().map(|run| self.journal(*run, 0, *limit)))
            }
            TypedQuery::LastEntries { runs, reply } => {
                let last = |run: &RunRecord| Some((run.row.run, run.journal.last()?.clone(), run.row.error.clone()));
                reply.with(self.records(runs).filter_map(last))
            }
            TypedQuery::EntriesOfKind { runs, kind, reply } => {
                let entries = self.records(runs).flat_map(|run| run.journal.iter().map(|entry| (run.row.run, entry)));
                reply.with(entries.filter(|(_, entry)| entry.kind == kind).map(|(run, entry)| (run, entry.clone())))
            }
            TypedQuery::BlobUses { reply, .. } => {
                let open = table.runs.values().filter(|record| !record.row.state.is_terminal());
                reply.with(open.flat_map(|record| &record.journal).filter(|entry| entry.kind == "uses_blobs").cloned())
            }
            TypedQuery::Inbox { run, after, limit, reply } => {
                let unconsumed = self.records([run]).flat_map(|record| record.inbox.unconsumed_after(*after));
                reply.with(unconsumed.take(*limit as usize).map(|item| item.stored.clone()))
            }
            TypedQuery::DeduplicatedItem { run, id, reply } => {
                reply.with(table.item_with_id(*run, id).into_iter().map(|(turn, item)| (turn, item.stored.clone())))
            }
            TypedQuery::RememberedItems { runs, reply } => {
                reply.with(self.records(runs).flat_map(|record| self.remembered(record)))
            }
            TypedQuery::Reviews { only_open, page, reply } => {
                let filter = ReviewFilter { settled: !only_open, ..ReviewFilter::default() };
                reply.with(page_of(self.reviews(&filter), *page).map(|listed| listed.review))
            }
            TypedQuery::ListedReviews { query, page, reply } => {
                reply.with(page_of(self.reviews(&query.filter).filter(|row| query.allows(row)), *page))
            }
            TypedQuery::OpenReviews { runs, reply } => {
                reply.with(runs.iter().flat_map(|run| table.reviews_of(*run)).filter_map(|row| self.as_open(row)))
            }
            TypedQuery::HasDueNotices { reply } => reply.with([table.notices.values().any(|(due, _)| *due <= now)]),
            TypedQuery::Workers { grace, reply } => reply.with(self.workers_after(now.minus(*grace)).cloned()),
            TypedQuery::Description { definition, reply } => reply
                .with(self.descriptions.get(&description_key(definition)).into_iter().map(|(_, text)| text.clone())),
            TypedQuery::Descriptions { reply } => {
                let row = |(definition, machine): (DefinitionRow, String)| DescriptionRow {
                    open: self.count_open(|row| row.definition == definition),
                    definition,
                    machine,
                };
                reply.with(self.descriptions.values().cloned().map(row))
            }
            TypedQuery::Pauses { reply } => reply.with(self.pauses.values().cloned()),
            TypedQuery::Batches { id, page, reply } => {
                let batches = self.batches.iter().rev().filter(|row| allows(id, &row.frozen.batch));
                reply.with(page_of(batches, *page).map(|row| self.with_progress(row)))
            }
            TypedQuery::Audit { filter, after, limit, reply } => {
                reply.with(self.audit(filter, *after, *limit as usize))
            }
            TypedQuery::Schedules { from, limit, reply } => {
                reply.with(self.schedules.range(from.clone()..).take(*limit as usize).map(|(_, row)| row.clone()))
            }
            TypedQuery::DueSchedules { sagas, at, limit, reply } => {
                let mut due = Vec::from_iter(self.schedules.values().filter(|row| {
                    if sagas.as_ref().is_some_and(|sagas| !sagas.contains(&row.saga)) {
                        return false;
                    }
                    let is_due = row.due.is_some_and(|due| due <= *at);
                    is_due || row.waits_for.is_some_and(|run| !self.is_open(run))
                }));
                due.sort_by_key(|row| row.due);
                reply.with(due.into_iter().take(*limit as usize).cloned())
            }
            TypedQuery::Registers { from, limit, reply } => {
                let registers = self.registers.range(from.clone()..).take(*limit as usize);
                reply.with(registers.map(|(name, value)| (name.clone(), value.clone())))
            }
            TypedQuery::Health { reply } => reply.with([self.health(now)]),
            TypedQuery::UndeliveredMessages { .. }
            | TypedQuery::UndeliveredMessage { .. }
            | TypedQuery::MessageContents { .. }
            | TypedQuery::Trouble { .. }
            | TypedQuery::Warnings { .. } => Rows::default(),
        }
    }

    pub(super) fn load(&self, load: &Load, now: Timestamp) -> Rows {
        let table = &self.runs;
        let loaded = |RunRecord { row, input_digest, cancel, quarantine, .. }: &RunRecord| LoadedRun {
            row: row.clone(),
            input_digest: input_digest.clone(),
            cancel: *cancel,
            aside: *quarantine,
        };
        match load.typed() {
            TypedLoad::Runs { runs, reply } => reply.with(self.records(runs).map(loaded)),
            TypedLoad::UsedRegisterPrefixes { prefixes, reply } => {
                let first = |prefix: &String| self.registers.range(prefix.clone()..).next().map(|(name, _)| name);
                let is_used = |prefix: &&String| first(prefix).is_some_and(|name| name.starts_with(*prefix));
                reply.with(prefixes.iter().filter(is_used).cloned())
            }
            TypedLoad::RunsByKey { keys, reply } => {
                reply.with(self.records(keys.iter().filter_map(|key| table.keys.get(key))).map(loaded))
            }
            TypedLoad::Items { pending, ids, reply } => {
                let pending = self.records(pending).flat_map(|record| {
                    let is_pending = |item: &&Item| item.taken.is_none() || record.cancel == Some(item.stored.number);
                    record.inbox.iter().filter(is_pending).map(|item| (record.row.run, item))
                });
                let with_id = ids.iter().filter_map(|(run, id)| Some((*run, table.item_with_id(*run, id)?.1)));
                let loaded = |Item { stored, kind, once, taken }: Item| LoadedItem {
                    number: stored.number,
                    at: stored.at,
                    kind,
                    once,
                    taken,
                };
                reply.with(pending.chain(with_id).map(|(run, item)| (run, loaded(item.clone()))))
            }
            TypedLoad::JournalEnds { runs, reply } => {
                reply.with(self.records(runs).map(|record| (record.row.run, record.row.length)))
            }
            TypedLoad::Reviews { runs, reply } => {
                let reviews = runs.iter().flat_map(|run| table.reviews_of(*run));
                reply.with(reviews.map(|row| (row.clone(), table.notices.get(&(row.run, row.review)).copied())))
            }
            TypedLoad::UnlockedRuns { runs, reply } => reply.with(self.records(runs).map(RunRecord::summary)),
            TypedLoad::OpenReview { run, review, reply } => {
                reply.with(table.reviews.get(&(*run, *review)).and_then(|row| self.as_open(row)))
            }
            TypedLoad::DueNotices { limit, reply, .. } => {
                let mut due = Vec::from_iter(table.notices.iter().filter(|(_, (due, _))| *due <= now));
                due.sort_by_key(|(_, (due, _))| *due);
                reply.with(
                    due.into_iter().take(*limit as usize).filter_map(|(id, _)| self.as_open(table.reviews.get(id)?)),
                )
            }
            TypedLoad::AuditEnd { reply } => {
                reply.with(self.audit.last().into_iter().map(|last| (last.recorded.number, last.hash.clone())))
            }
            TypedLoad::SchedulePlan { name, reply } => {
                reply.with(self.schedules.get(name).into_iter().map(|row| row.plan.clone()))
            }
            TypedLoad::UndeliveredMessage { reply, .. } => reply.none(),
        }
    }

    fn records<'a>(&'a self, runs: impl IntoIterator<Item = &'a RunId>) -> impl Iterator<Item = &'a RunRecord> {
        runs.into_iter().filter_map(|run| self.runs.runs.get(run))
    }

    fn is_open(&self, run: RunId) -> bool {
        self.runs.runs.get(&run).is_some_and(|record| !record.row.state.is_terminal())
    }

    fn count(&self, condition: impl Fn(&RunRow) -> bool) -> u64 {
        self.runs.runs.values().filter(|record| condition(&record.row)).count() as u64
    }

    fn count_open(&self, condition: impl Fn(&RunRow) -> bool) -> u64 {
        self.count(|row| !row.state.is_terminal() && condition(row))
    }

    fn journal(&self, run: RunId, after: u64, limit: u32) -> Vec<StoredEntry> {
        let journal = self.runs.runs.get(&run).map_or(&[][..], |record| &record.journal);
        page_of(journal, Page { skip: after, limit }).cloned().collect()
    }

    fn matching<'a>(&'a self, query: &'a RunQuery) -> impl Iterator<Item = &'a RunRecord> {
        let older = self.runs.created.range((Bound::Unbounded, query.after.map_or(Bound::Unbounded, Bound::Excluded)));
        let recent = older.rev().take_while(|(at, _)| query.filter.created_from.is_none_or(|from| *at >= from));
        self.records(recent.map(|(_, run)| run)).filter(|record| self.matches(record, query))
    }

    fn matches(&self, RunRecord { row, journal, .. }: &RunRecord, query: &RunQuery) -> bool {
        let RunQuery { filter, labels, .. } = query;
        let reviews = || self.runs.reviews_of(row.run);
        let contains = |text: &String| {
            let text = text.to_ascii_lowercase();
            let columns = [Some(&row.key), row.error.as_ref(), row.why.as_ref()];
            columns.into_iter().flatten().any(|column| column.to_ascii_lowercase().contains(&text))
        };
        let terms = || journal.iter().filter(|entry| entry.kind == "labelled").filter_map(|entry| entry.step.as_ref());
        let has_term = |(first, last): &(String, String)| terms().any(|term| first <= term && term <= last);
        (filter.states.is_empty() || filter.states.contains(&row.state))
            && allows(&filter.saga, &row.definition.saga)
            && allows(&filter.version, &row.definition.version)
            && allows(&filter.tenant, &row.tenant)
            && allows(&filter.key, &row.key)
            && (filter.step.is_none() || filter.step == row.step)
            && filter.created_before.is_none_or(|before| row.created < before)
            && filter.still_since.is_none_or(|since| row.updated < since)
            && filter.text.as_ref().is_none_or(contains)
            && filter.reason.is_none_or(|reason| reviews().any(|row| row.settled.is_none() && row.reason == reason))
            && (filter.reference.is_none() || reviews().any(|row| row.last.reference == filter.reference))
            && query.allows(row, || reviews().any(|review| query.access.allows_owner(&review.owner)))
            && labels.iter().all(|label| label.ranges().iter().any(has_term))
    }

    fn remembered<'a>(&'a self, record: &'a RunRecord) -> impl Iterator<Item = (RunId, Timestamp)> {
        let RunRow { run, tenant, key, .. } = &record.row;
        record.inbox.iter().filter_map(move |item| {
            let id = (tenant.clone(), rules::original_key(key, *run).to_owned(), item.once.clone()?);
            if self.runs.remembered.get(&id) != Some(run) {
                return None;
            }
            Some((*run, item.taken?))
        })
    }

    fn quarantined(&self, record: &RunRecord) -> Option<Quarantined> {
        let reason = record.quarantine?;
        let row = &record.row;
        let review = self.runs.reviews.get(&(row.run, rules::QUARANTINE_REVIEW))?;
        let fence = if row.fence > 0 { Some(row.fence) } else { None };
        let owner = review.owner.clone();
        let since = Some(review.opened);
        Some(Quarantined { run: row.run.to_string(), fence, owner, reason, cause: row.quarantined.clone()?, since })
    }

    fn as_open(&self, row: &ReviewRow) -> Option<OpenReview> {
        let attempts = self.runs.notices.get(&(row.run, row.review)).map_or(0, |(_, attempts)| *attempts);
        if row.settled.is_some() {
            return None;
        }
        Some(OpenReview::new(row.run, row.review, attempts, Some(row.clone())))
    }

    fn reviews<'a>(&'a self, filter: &'a ReviewFilter) -> impl Iterator<Item = ListedReview> {
        let mut rows = Vec::from_iter(self.runs.reviews.values().filter(|row| {
            (filter.settled || row.settled.is_none())
                && allows(&filter.run, &row.run)
                && allows(&filter.saga, &row.saga)
                && allows(&filter.owner, &row.owner)
                && allows(&filter.reason, &row.reason)
        }));
        rows.sort_by_key(|row| row.opened);
        let listed = rows.into_iter().filter_map(|row| {
            let RunRow { tenant, key, definition, length, .. } = &self.runs.runs.get(&row.run)?.row;
            let assignment = self.assignments.get(&(row.run, row.review)).filter(|found| found.opened == row.opened);
            Some(ListedReview {
                review: row.clone(),
                tenant: tenant.clone(),
                key: key.clone(),
                definition: definition.clone(),
                length: *length,
                assignee: assignment.and_then(|assignment| assignment.assignee.clone()),
                proposal: assignment.and_then(|assignment| assignment.proposal.clone()),
            })
        });
        listed.filter(|listed| filter.assignee.is_none() || filter.assignee == listed.assignee)
    }

    fn workers_after(&self, time: Timestamp) -> impl Iterator<Item = &WorkerRow> {
        self.workers.values().map(|(row, _)| row).filter(move |row| row.until > time)
    }

    /// Returns whether a worker with the run's definition was alive after `time`.
    fn is_served(&self, run: &RunRow, time: Timestamp) -> bool {
        self.workers_after(time).any(|worker| worker.definitions.contains(&run.definition))
    }

    fn with_progress(&self, batch: &BatchRow) -> BatchRow {
        let records = self.audit.iter().map(|entry| &entry.recorded);
        let items = records.filter(|item| item.deed.batch == Some(batch.frozen.batch) && item.deed.run.is_some());
        let refused = items.clone().filter(|item| item.refused.is_some()).count() as u64;
        BatchRow { done: items.count() as u64 - refused, refused, ..batch.clone() }
    }

    fn audit(&self, filter: &AuditFilter, after: u64, limit: usize) -> Vec<AuditEntry> {
        let entries =
            self.audit.iter().filter(|AuditEntry { recorded: Recorded { number, deed: record, .. }, .. }| {
                let is_after_cursor = if filter.newest_first { *number < after } else { *number > after };
                is_after_cursor
                    && (filter.run.is_none() || filter.run == record.run)
                    && (filter.batch.is_none() || filter.batch == record.batch)
                    && allows(&filter.actor, &record.actor.id)
                    && allows(&filter.action, &record.action)
            });
        if filter.newest_first {
            entries.rev().take(limit).cloned().collect()
        } else {
            entries.take(limit).cloned().collect()
        }
    }

    fn health(&self, now: Timestamp) -> Health {
        Health {
            runs: State::ALL.map(|state| (state, self.count(|row| row.state == state))).to_vec(),
            due: self.runs.due.iter().take_while(|(due, _)| *due <= now).count() as u64,
            open_reviews: self.runs.reviews.values().filter(|row| row.settled.is_none()).count() as u64,
            quarantined: self.count(|row| row.quarantined.is_some()),
            workers: self.workers_after(now).count() as u64,
            without_worker: self.count_open(|row| !self.is_served(row, now)),
        }
    }
}
