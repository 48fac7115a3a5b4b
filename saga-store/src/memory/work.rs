//! Who has which run: claims, renewals, runs that are set aside, and workers that come and go.

use super::super::rows::WorkerId;
use super::super::rows::{ClaimFigures, Claimed, DefinitionRow, Lease, RunRow, WorkerRow};
use super::super::writes::{Claim, QuarantineRequest};
use super::super::{Refused, ReviewRow};
use super::super::{in_turn, rules};
use super::state::{Held, Runs, Worker};
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use std::collections::BTreeSet;
use std::ops::Bound;
use std::time::Duration;

impl Runs {
    /// `judged`: by which time the leases of others are over, see [`super::super::Pace`].
    pub(super) fn claim(&mut self, claim: &Claim, now: Timestamp, judged: Timestamp) -> Vec<Claimed> {
        let known: BTreeSet<_> = claim.definitions.iter().map(identity).collect();
        let free = |row: &RunRow| match &row.worker {
            Some(worker) => *worker != claim.worker && row.due.is_none_or(|due| due <= judged),
            None => true,
        };
        let is_free = |held: &Held| known.contains(&identity(&held.row.definition)) && free(&held.row);
        let mine = |run: &RunId| self.runs.get(run).is_some_and(is_free);
        let limit = rules::page(claim.limit);
        let after = (Bound::Excluded(claim.after.as_str()), Bound::Unbounded);
        let later = self.due_of.range::<str, _>(after);
        let around =
            later.chain(self.due_of.range::<str, _>((Bound::Unbounded, Bound::Included(claim.after.as_str()))));
        let waiting = around.filter_map(|(tenant, runs)| {
            let held = if claim.limits.of(tenant).is_some() { self.leased(runs, now) } else { 0 };
            let due = runs.iter().take_while(|(due, _)| *due <= now).map(|(_, run)| *run).filter(mine);
            let due: Vec<RunId> = due.take(claim.limits.room(tenant, held, limit)).collect();
            (!due.is_empty()).then(|| (tenant.clone(), due))
        });
        let taken = in_turn(waiting.take(limit).collect(), &claim.after, limit);
        taken.into_iter().filter_map(|run| self.take(run, claim, now)).collect()
    }

    /// How many of these runs somebody has.
    fn leased(&self, runs: &BTreeSet<(Timestamp, RunId)>, now: Timestamp) -> usize {
        let has = |run: &RunId| self.runs.get(run).is_some_and(|held| held.row.worker.is_some());
        runs.iter().rev().take_while(|(due, _)| *due > now).filter(|(_, run)| has(run)).count()
    }

    fn take(&mut self, run: RunId, claim: &Claim, now: Timestamp) -> Option<Claimed> {
        let before = &self.runs.get(&run)?.row;
        let (due, lost_by) = (before.due.unwrap_or(now), before.worker.clone());
        self.hand(run, Some(claim.worker.clone()), Some(now.plus(claim.lease)));
        let held = self.runs.get_mut(&run)?;
        held.row.fence += 1;
        held.row.claims = held.row.claims.saturating_add(1);
        Some(Claimed { row: held.read(), at: now, due, lost_by })
    }

    pub(super) fn renew(&mut self, worker: &WorkerId, until: Timestamp) -> Vec<Lease> {
        if let Some(known) = self.workers.get_mut(&worker.0).filter(|known| !known.left) {
            known.row.until = until;
        }
        let mut held = self.held_by(worker);
        held.sort();
        for run in &held {
            self.hand(*run, Some(worker.clone()), Some(until));
        }
        let lease = |run: &RunId| {
            let row = &self.runs.get(run)?.row;
            Some(Lease { run: *run, fence: row.fence, inbox_last: row.inbox_last })
        };
        held.iter().filter_map(lease).collect()
    }

    pub(crate) fn quarantine(
        &mut self,
        aside: &QuarantineRequest,
        retry_in: Duration,
        now: Timestamp,
    ) -> Result<(), Refused> {
        let held = self.runs.get(&aside.run).ok_or(Refused::NoSuchRun(aside.run))?;
        held.standing().set_aside(aside.fence)?;
        self.ask_aside(aside.run, aside.reason, &aside.cause, now);
        if let Some(held) = self.runs.get_mut(&aside.run).filter(|_| rules::is_no_crash(aside.reason)) {
            held.row.claims = 0;
        }
        self.hand(aside.run, None, Some(now.plus(retry_in)));
        Ok(())
    }

    /// Marks a run as set aside and opens its question, unless it is open.
    pub(crate) fn ask_aside(&mut self, run: RunId, reason: Reason, cause: &str, now: Timestamp) {
        let Some(held) = self.runs.get_mut(&run) else { return };
        held.row.quarantined = Some(rules::cause(cause));
        held.aside = Some(reason);
        let at = rules::stamp(now, held.row.updated);
        let question = rules::set_aside_review(run, &held.row.definition.saga, &held.row.owner, reason, cause, at);
        match self.open_review(run, rules::QUARANTINE_REVIEW) {
            Some(open) => {
                let owner = std::mem::take(&mut open.owner);
                *open = ReviewRow { opened: open.opened, owner, level: open.level, ..question };
            }
            None => {
                self.reviews.insert((run, rules::QUARANTINE_REVIEW), question);
                self.tell(run, rules::QUARANTINE_REVIEW, at);
            }
        }
    }

    pub(super) fn sweep(&mut self, grace: Duration, limit: u32, now: Timestamp) -> Vec<RunId> {
        let before = rules::missing_since(now, grace);
        let lived = self.workers.values().filter(|worker| worker.row.until > before);
        let known: BTreeSet<_> = lived.flat_map(|worker| &worker.row.definitions).map(identity).collect();
        let due = self.due.iter().take_while(|(due, _)| *due <= before).filter_map(|(_, run)| self.runs.get(run));
        let missing = due.filter(|held| held.aside.is_none() && !known.contains(&identity(&held.row.definition)));
        let missing: Vec<(RunId, String)> = missing
            .take(rules::page(limit))
            .map(|held| (held.row.run, rules::definition_missing(&held.row.definition)))
            .collect();
        for (run, words) in &missing {
            self.ask_aside(*run, Reason::DefinitionMissing, words, now);
        }
        missing.into_iter().map(|(run, _)| run).collect()
    }

    pub(super) fn enroll(
        &mut self,
        worker: &WorkerId,
        mut definitions: Vec<DefinitionRow>,
        until: Timestamp,
        now: Timestamp,
    ) -> Vec<u64> {
        let others = definitions.iter().map(|definition| self.under_another_fingerprint(definition)).collect();
        definitions.sort_by(|left, right| identity(left).cmp(&identity(right)));
        definitions.dedup();
        let forgotten = rules::missing_since(now, rules::FORGET_WORKERS);
        self.workers.retain(|_, known| known.row.until >= forgotten);
        let claims = self.workers.get(&worker.0).map(|known| known.row.claims).unwrap_or_default();
        let row = WorkerRow { worker: worker.clone(), until, definitions, claims };
        self.workers.insert(worker.0.clone(), Worker { row, left: false });
        others
    }

    pub(super) fn report(&mut self, worker: &WorkerId, claims: ClaimFigures) {
        if let Some(known) = self.workers.get_mut(&worker.0) {
            known.row.claims = claims;
        }
    }

    pub(super) fn leave(&mut self, worker: &WorkerId, now: Timestamp) {
        if let Some(known) = self.workers.get_mut(&worker.0) {
            (known.row.until, known.left) = (known.row.until.min(now), true);
        }
        for run in self.held_by(worker) {
            self.hand(run, None, Some(now));
        }
    }

    pub(super) fn live(&self, now: Timestamp) -> Vec<WorkerRow> {
        self.workers.values().filter(|worker| worker.row.until > now).map(|worker| worker.row.clone()).collect()
    }
}

/// What tells one machine from another, in the order in which machines are listed.
pub(super) fn identity(definition: &DefinitionRow) -> (&str, u32, u64) {
    (&definition.saga, definition.version, definition.fingerprint.0)
}
