//! Writes of the memory backend.

use super::{Tables, description_key};
use crate::WorkerRow;
use crate::backend::{Handover, Mutation};
use crate::working::table::Item;
use crate::working::{Changes, NewItem};
use saga_model::run::{RunId, Timestamp};

impl Tables {
    pub(super) fn store(&mut self, Changes { created, changed, entries, items, taken, reviews }: Changes) {
        created.into_iter().chain(changed).for_each(|run| self.runs.put(run));
        for (run, entry) in entries {
            self.runs.runs.entry(run).and_modify(|record| record.journal.push(entry));
        }
        for (run, NewItem { item, kind, once, taken }) in items {
            self.runs.runs.entry(run).and_modify(|record| record.inbox.push(Item { stored: item, kind, once, taken }));
        }
        for (run, number, at) in taken {
            self.runs.runs.entry(run).and_modify(|record| record.inbox.consume(number, at));
        }
        reviews.into_iter().for_each(|(review, notice)| self.runs.put_review(review, notice));
    }

    pub(super) fn apply(&mut self, mutation: Mutation, now: Timestamp) -> bool {
        match mutation {
            Mutation::EnrollWorker { worker, definitions, lease, retention } => {
                self.workers.retain(|_, (row, _)| row.until >= now.minus(retention));
                let claims = self.workers.get(&worker.0).map(|(row, _)| row.claims).unwrap_or_default();
                let row = WorkerRow { worker: worker.clone(), until: now.plus(lease), definitions, claims };
                self.workers.insert(worker.0, (row, false));
            }
            Mutation::ReleaseWorker(worker) => {
                for lease in self.leases(&worker) {
                    self.runs.set_lease(lease.run, None, Some(now));
                }
                if let Some((row, has_left)) = self.workers.get_mut(&worker.0) {
                    row.until = row.until.min(now);
                    *has_left = true;
                }
            }
            Mutation::SetClaimFigures(worker, claims) => {
                self.workers.entry(worker.0).and_modify(|(row, _)| row.claims = claims);
            }
            Mutation::PutDescriptions(rows) => {
                self.descriptions.extend(rows.into_iter().map(|row| (description_key(&row.0), row)));
            }
            Mutation::SwapRegister { name, expected, value } => {
                if self.registers.get(&name) != expected.as_ref() {
                    return false;
                }
                match value {
                    Some(value) => self.registers.insert(name, value),
                    None => self.registers.remove(&name),
                };
            }
            Mutation::ChangeRegisters { add, delete } => {
                self.registers.extend(add);
                for (name, value) in delete {
                    self.apply(Mutation::SwapRegister { name, expected: Some(value), value: None }, now);
                }
            }
            Mutation::RetireKeys(handovers) => {
                for Handover { ended, tenant, key, retired_key, .. } in handovers {
                    self.runs.keys.remove(&(tenant.clone(), key));
                    self.runs.keys.insert((tenant, retired_key.clone()), ended);
                    self.runs.runs.entry(ended).and_modify(|record| record.row.key = retired_key);
                }
            }
            Mutation::HandOverInboxes(handovers) => handovers.into_iter().for_each(|turns| self.hand_over(turns)),
            Mutation::ClearDeduplicationIds { run, numbers } => {
                self.runs.runs.entry(run).and_modify(|record| record.inbox.clear_deduplication_ids(&numbers));
            }
            Mutation::DeleteRuns(runs) => {
                runs.into_iter().for_each(|(run, heir)| self.delete(run, heir));
                let table = &mut self.runs;
                table.reviews.retain(|(run, _), _| table.runs.contains_key(run));
                table.notices.retain(|(run, _), _| table.runs.contains_key(run));
                self.assignments.retain(|(run, _), _| table.runs.contains_key(run));
                table.remembered.retain(|(tenant, key, _), run| {
                    table.runs.contains_key(run) && table.keys.contains_key(&(tenant.clone(), key.clone()))
                });
            }
            Mutation::ScheduleNotices(notices) => {
                for notice in notices {
                    self.runs.set_notice(notice.run, notice.review, notice.due.map(|due| (due, notice.attempts)));
                }
            }
            Mutation::PutAssignment(row) => drop(self.assignments.insert((row.run, row.review), row)),
            Mutation::AppendAudit(entry) => self.audit.push(*entry),
            Mutation::AddPause(row) => {
                self.pauses.entry((row.saga.clone(), row.version)).or_insert(row);
            }
            Mutation::DeletePause { saga, version } => drop(self.pauses.remove(&(saga, version))),
            Mutation::AddBatch(row) => self.batches.push(row),
            Mutation::StopBatch { batch, by, at } => {
                let Some(row) = self.batches.iter_mut().find(|row| row.frozen.batch == batch) else { return false };
                if row.stopped.is_none() {
                    row.stopped = Some((by, at));
                }
            }
            Mutation::AddSchedule(row) | Mutation::UpdateSchedule(row) => {
                self.schedules.insert(row.name.clone(), row);
            }
            Mutation::DeleteSchedule(name) => drop(self.schedules.remove(&name)),
            // Rows are not encoded.
            Mutation::QuarantineUndecodable(_) => {}
            // There is no outbox.
            Mutation::RequeueDeadLetter { .. }
            | Mutation::DeleteDeadLetter(_)
            | Mutation::RetryMessage(_)
            | Mutation::DeleteMessage { .. } => {}
        }
        true
    }

    /// Moves the unconsumed signals of an endless saga's ended turn to the next turn, and indexes the deduplication IDs
    /// of the items that stay.
    fn hand_over(&mut self, Handover { ended, next, tenant, key, .. }: Handover) {
        let [Some(from), Some(to)] = self.runs.runs.get_disjoint_mut([&ended, &next]) else { return };
        for item in std::mem::take(&mut from.inbox) {
            let moves = item.taken.is_none() && item.kind.signal().is_some();
            if moves { to.inbox.push(item) } else { from.inbox.push(item) }
        }
        let ids = from.inbox.iter().filter_map(|item| item.once.clone());
        self.runs.remembered.extend(ids.map(|id| ((tenant.clone(), key.clone(), id), ended)));
    }

    /// Deletes a run. `heir` is the open turn of the same endless saga, if any. It inherits the consumed items whose
    /// deduplication IDs are remembered, so that a repeated message is still recognized.
    fn delete(&mut self, run: RunId, heir: Option<RunId>) {
        let Some(record) = self.runs.runs.remove(&run) else { return };
        self.runs.created.remove(&(record.row.created, run));
        self.runs.ids.remove(&run);
        self.runs.keys.remove(&(record.row.tenant, record.row.key));
        let Some(heir) = heir.and_then(|heir| self.runs.runs.get_mut(&heir)) else { return };
        for item in record.inbox.into_iter().filter(|item| item.taken.is_some()) {
            let id = item.once.clone().map(|id| (heir.row.tenant.clone(), heir.row.key.clone(), id));
            if id.is_some_and(|id| self.runs.remembered.get(&id) == Some(&run)) {
                heir.inbox.push(item);
            }
        }
    }
}
