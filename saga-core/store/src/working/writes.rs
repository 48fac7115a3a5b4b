//! The effect of each write on a table of runs. A write is accepted as a whole, or refused without any change.
//!
//! `Some((at, 0))` beside a review is its notice to the owner: due at `at`, with no attempts so far.

use super::LoadedRun;
use super::table::{Item, RunRecord, RunTable};
use crate::item_kind::ItemKind;
use crate::rules::{self, Ownership};
use crate::{
    Append, Due, InboxItem, InboxKind, InboxPost, LeaseAction, NewRun, QuarantineDecision, QuarantineRequest, Refused,
    RelatedWrite, ReviewChange, ReviewRow, RunRow, Write, Written, limits,
};
use saga_model::decide::RunSummary;
use saga_model::journal::{Reason, ReviewKind};
use saga_model::run::{RunId, Timestamp};
use std::time::Duration;

impl RunTable {
    pub(crate) fn write(&mut self, write: Write, now: Timestamp) -> Result<Written, Refused> {
        limits::check(&write)?;
        match write {
            Write::Create(run) => self.create(run, now),
            Write::Append(append) => self.append(append, now),
            Write::Post(post) => self.post(post, now),
        }
    }

    fn create(&mut self, new: NewRun, now: Timestamp) -> Result<Written, Refused> {
        // The key is taken. A repeated start gets the existing run, and another saga, version or input is refused.
        if let Some(existing) = self.keys.get(&(new.tenant.clone(), new.key.clone())).and_then(|run| self.runs.get(run))
        {
            let definition = &existing.row.definition;
            rules::same_run(
                &new.key,
                existing.row.run,
                (&definition.saga, definition.version, &existing.input_digest),
                (&new.definition.saga, new.definition.version, &new.input_digest),
            )?;
            return Ok(Written::Existing(Box::new(existing.summary())));
        }
        if self.runs.contains_key(&new.run) {
            return Err(rules::identity_taken(new.run));
        }
        let run = new.run;
        let at = rules::stamp(now, Timestamp(0));
        let then = if new.then == LeaseAction::Keep { LeaseAction::Release(Due::Now) } else { new.then };
        let ended = new.head.state.is_terminal();
        let (worker, fence, due) = match (new.claim, rules::ownership(new.head.state, then, now, false)) {
            (Some((worker, lease)), _) if !ended => (Some(worker), 1, Some(now.plus(lease))),
            (_, Ownership::Free(due)) => (None, 0, due),
            (_, Ownership::Kept) => (None, 0, None),
        };
        let RunSummary { state, step, why, error, past_pivot, .. } = new.head;
        let row = RunRow {
            run,
            tenant: new.tenant,
            key: new.key,
            definition: new.definition,
            owner: new.owner,
            state,
            step,
            why,
            error,
            past_pivot,
            cancel_requested: false,
            length: 0,
            inbox_last: 0,
            unconsumed_signals: 0,
            fence,
            claims: u32::from(worker.is_some()),
            worker,
            due,
            quarantined: None,
            created: at,
            updated: at,
        };
        let mut record = RunRecord::new(LoadedRun { row, input_digest: new.input_digest, cancel: None, aside: None });
        record.push(new.entries, at);
        self.insert(record);
        Ok(Written::Created { at })
    }

    /// Makes all checks of an append. They come before any change, because a refusal must leave the table unchanged.
    fn check_append(&self, append: &Append) -> Result<(), Refused> {
        let run = append.run;
        let record = self.runs.get(&run).ok_or(Refused::NoSuchRun(run))?;
        record.standing().append(append)?;
        for change in &append.reviews {
            if let ReviewChange::Open(review) = change {
                rules::open_review(run, review.review, self.reviews.contains_key(&(run, review.review)))?;
            }
        }
        for related in &append.relatives {
            let RelatedWrite::Begin(child) = related else { continue };
            let is_key_taken = self.keys.contains_key(&(child.tenant.clone(), child.key.clone()));
            if is_key_taken || self.runs.contains_key(&child.run) {
                return Err(rules::child_taken(child.run, &child.key));
            }
        }
        Ok(())
    }

    fn append(&mut self, append: Append, now: Timestamp) -> Result<Written, Refused> {
        self.check_append(&append)?;
        let run = append.run;
        let record = self.runs.get_mut(&run).ok_or(Refused::NoSuchRun(run))?;
        let at = rules::stamp(now, record.row.updated);
        if !append.entries.is_empty() {
            record.row.updated = at;
        }
        record.row.claims = 0;
        // An append that makes progress shows that a quarantined run has been repaired.
        let progress = rules::is_progress(&append);
        record.push(append.entries, at);
        append.inbox_taken.iter().for_each(|number| record.inbox.consume(*number, at));
        // A run that is being released must be due at once if an inbox item, such as a cancel, still needs it.
        let wants = |item: &Item| rules::wants(item.kind.is_message(), item.stored.number, append.inbox_seen);
        let wanted = append.then != LeaseAction::Keep && record.inbox.unconsumed_after(0).any(wants);
        let ownership = rules::ownership(append.head.state, append.then, now, wanted);
        record.set_summary(append.head);
        let saga = if append.reviews.is_empty() { String::new() } else { record.row.definition.saga.clone() };
        let repaired = progress && record.row.quarantined.take().is_some();
        if repaired {
            record.quarantine = None;
        }
        if let Ownership::Free(due) = ownership {
            self.set_lease(run, None, due);
        }
        if repaired {
            let (decision, by) = rules::REPAIRED;
            self.settle(run, rules::QUARANTINE_REVIEW, decision, by, at);
        }
        for change in append.reviews {
            self.change_review(run, &saga, change, at);
        }
        let told = self.write_related(append.relatives, now)?;
        Ok(Written::Appended { at, told })
    }

    /// Applies an append's writes to other runs. A message to a run that has ended or is missing is dropped.
    fn write_related(&mut self, writes: Vec<RelatedWrite>, now: Timestamp) -> Result<Vec<(RunId, u64)>, Refused> {
        let mut posted = Vec::new();
        for related in writes {
            match related {
                RelatedWrite::Begin(child) => drop(self.create(*child, now)?),
                RelatedWrite::Tell(post) => {
                    let run = post.run;
                    if let Ok(Written::Posted { number, .. }) = self.post(*post, now) {
                        posted.push((run, number));
                    }
                }
            }
        }
        Ok(posted)
    }

    /// Changes a non-blocking review: see [`OperatorStore::change_review`](crate::OperatorStore::change_review).
    pub(crate) fn change_non_blocking_review(
        &mut self,
        run: RunId,
        change: ReviewChange,
        now: Timestamp,
    ) -> Result<(), Refused> {
        let saga = self.runs.get(&run).ok_or(Refused::NoSuchRun(run))?.row.definition.saga.clone();
        match &change {
            ReviewChange::Open(new) if ReviewKind::of(new.review).is_discrepancy() => {
                if self.reviews.contains_key(&(run, new.review)) {
                    return Err(Refused::Rejected(format!("run {run} has a review {} already", new.review)));
                }
            }
            ReviewChange::Settle { review, .. } | ReviewChange::Escalate { review, .. }
                if ReviewKind::of(*review).is_non_blocking() =>
            {
                let open = self.open_review(run, *review).ok_or(Refused::ReviewNotOpen { run, review: *review })?;
                if let Some((by, at)) = open.requested.clone() {
                    return Err(Refused::AlreadyRequested { run, review: *review, by, at });
                }
            }
            _ => return Err(Refused::Rejected("only the worker of a run can change this review".to_owned())),
        }
        self.change_review(run, &saga, change, rules::stamp(now, Timestamp(0)));
        Ok(())
    }

    fn change_review(&mut self, run: RunId, saga: &str, change: ReviewChange, at: Timestamp) {
        match change {
            ReviewChange::Open(review) if self.reviews.contains_key(&(run, review.review)) => {}
            ReviewChange::Open(review) => {
                let review = ReviewRow { run, saga: saga.to_owned(), opened: at, ..*review };
                self.put_review(review, Some((at, 0)));
            }
            ReviewChange::Settle { review, decision, by } => self.settle(run, review, &decision, &by, at),
            ReviewChange::Escalate { review, owner } => {
                if let Some(row) = self.open_review(run, review) {
                    row.owner = owner;
                    row.level = row.level.saturating_add(1);
                    row.requested = None;
                    self.set_notice(run, review, Some((at, 0)));
                }
            }
            ReviewChange::Refuse { review } => {
                if let Some(row) = self.open_review(run, review) {
                    row.requested = None;
                }
            }
        }
    }

    fn open_review(&mut self, run: RunId, review: u32) -> Option<&mut ReviewRow> {
        self.reviews.get_mut(&(run, review)).filter(|row| row.settled.is_none())
    }

    fn settle(&mut self, run: RunId, review: u32, decision: &str, by: &str, at: Timestamp) {
        if let Some(row) = self.open_review(run, review) {
            row.settled = Some((decision.to_owned(), by.to_owned(), at));
            row.requested = None;
            self.set_notice(run, review, None);
        }
    }

    fn post(&mut self, post: InboxPost, now: Timestamp) -> Result<Written, Refused> {
        let run = post.run;
        let record = self.runs.get(&run).ok_or(Refused::NoSuchRun(run))?;
        if let Some((_, first)) = post.once.as_deref().and_then(|once| self.item_with_id(run, once)) {
            return Ok(Written::Posted { number: first.stored.number, at: first.stored.at });
        }
        // Check that the run accepts this kind of item. A repeated cancel gets the number of the first.
        let standing = record.standing();
        let at = rules::stamp(now, record.row.updated);
        match &post.kind {
            InboxKind::Signal { .. } | InboxKind::Child | InboxKind::Parent => standing.signal()?,
            InboxKind::Cancel => {
                let number = standing.cancel()?;
                if let Some(first) = record.inbox.iter().find(|item| Some(item.stored.number) == number) {
                    return Ok(Written::Posted { number: first.stored.number, at: first.stored.at });
                }
            }
            InboxKind::Decision { review } => {
                let open = self.open_review(run, *review);
                standing.decision(*review, open.as_ref().map(|row| row.requested.clone()))?;
                if let Some(row) = open {
                    row.requested = Some((post.by.clone(), at));
                }
            }
            InboxKind::Aside(decision) => {
                let open = self.open_review(run, rules::QUARANTINE_REVIEW);
                standing.decide_aside(open.map(|row| row.reason), decision, &post.note)?;
            }
        }
        let record = self.runs.get_mut(&run).ok_or(Refused::NoSuchRun(run))?;
        // The item is accepted. A quarantine decision (`Aside`) is applied here, and is stored as consumed.
        record.row.inbox_last += 1;
        let number = record.row.inbox_last;
        if matches!(post.kind, InboxKind::Cancel) {
            record.cancel = Some(number);
        }
        let taken = if matches!(post.kind, InboxKind::Aside(_)) { Some(at) } else { None };
        record.inbox.push(Item {
            stored: InboxItem { number, at, body: post.body, by: post.by.clone(), note: post.note },
            kind: ItemKind::of(&post.kind),
            once: post.once,
            taken,
        });
        match post.kind {
            InboxKind::Aside(decision) => self.settle_quarantine(run, decision, &post.by, at, now),
            _ => self.wake(run, now),
        }
        Ok(Written::Posted { number, at })
    }

    /// Makes an unleased run due. A run that is already due keeps its position in the queue.
    fn wake(&mut self, run: RunId, now: Timestamp) {
        if let Some(record) = self.runs.get(&run).filter(|record| record.row.worker.is_none()) {
            self.set_lease(run, None, Some(record.row.due.map_or(now, |due| due.min(now))));
        }
    }

    pub(super) fn quarantine(
        &mut self,
        request: &QuarantineRequest,
        retry_in: Duration,
        now: Timestamp,
    ) -> Result<(), Refused> {
        let record = self.runs.get_mut(&request.run).ok_or(Refused::NoSuchRun(request.run))?;
        record.standing().set_aside(request.fence)?;
        if rules::is_no_crash(request.reason) {
            record.row.claims = 0;
        }
        self.mark_quarantined(request.run, request.reason, &request.cause, now);
        self.set_lease(request.run, None, Some(now.plus(retry_in)));
        Ok(())
    }

    /// Marks a run as quarantined and opens its review. An open review keeps its age and its owner.
    pub(super) fn mark_quarantined(&mut self, run: RunId, reason: Reason, cause: &str, now: Timestamp) {
        let Some(record) = self.runs.get_mut(&run) else { return };
        record.row.quarantined = Some(rules::cause(cause));
        record.quarantine = Some(reason);
        let at = rules::stamp(now, record.row.updated);
        let review = rules::set_aside_review(run, &record.row.definition.saga, &record.row.owner, reason, cause, at);
        match self.open_review(run, rules::QUARANTINE_REVIEW) {
            Some(open) => {
                let owner = std::mem::take(&mut open.owner);
                *open = ReviewRow { opened: open.opened, owner, level: open.level, ..review };
            }
            None => self.put_review(review, Some((at, 0))),
        }
    }

    fn settle_quarantine(&mut self, run: RunId, decision: QuarantineDecision, by: &str, at: Timestamp, now: Timestamp) {
        let Some(record) = self.runs.get_mut(&run) else { return };
        let action = decision.action().name();
        match decision {
            QuarantineDecision::Escalate { owner } => {
                let escalated = ReviewChange::Escalate { review: rules::QUARANTINE_REVIEW, owner };
                self.change_review(run, "", escalated, at);
            }
            QuarantineDecision::Retry => {
                record.row.quarantined = None;
                record.quarantine = None;
                record.row.claims = 0;
                self.wake(run, now);
                self.settle(run, rules::QUARANTINE_REVIEW, action, by, at);
            }
            QuarantineDecision::Abandon { entries, head, relatives: related, .. } => {
                record.row.quarantined = None;
                record.quarantine = None;
                record.row.updated = at;
                record.row.length = record.row.length.max(record.journal_end);
                record.push(entries, at);
                record.set_summary(head);
                self.set_lease(run, None, None);
                let open: Vec<u32> = self.reviews_of(run).map(|row| row.review).collect();
                for review in open.into_iter().filter(|review| !ReviewKind::of(*review).is_discrepancy()) {
                    self.settle(run, review, action, by, at);
                }
                // Abandoning a run starts no child, so nothing here can be refused.
                let _ = self.write_related(related, now);
            }
        }
    }
}

impl RunRecord {
    fn set_summary(&mut self, head: RunSummary) {
        self.row.state = head.state;
        self.row.step = head.step;
        self.row.why = head.why;
        self.row.error = head.error;
        self.row.past_pivot = head.past_pivot;
    }
}
