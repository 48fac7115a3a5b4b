//! Decides what a write changes, for the memory store and for the working sets of the databases. Each write is accepted whole, or refused without a trace.

use super::super::kinds::ItemKind;
use super::super::rules::{self, Ownership};
use super::super::writes::{
    Append, InboxKind, InboxPost, LeaseAction, NewRun, QuarantineDecision, RelatedWrite, ReviewChange, Write, Written,
};
use super::super::{Due, InboxItem, Refused, ReviewRow, RunRow, limits};
use super::state::{Held, Item, Runs};
use saga_model::decide::RunSummary;
use saga_model::journal::ReviewKind;
use saga_model::run::{RunId, Timestamp};

impl Runs {
    pub(crate) fn write(&mut self, write: Write, now: Timestamp) -> Result<Written, Refused> {
        limits::check(&write)?;
        match write {
            Write::Create(run) => self.create(run, now),
            Write::Append(append) => self.append(append, now),
            Write::Post(post) => self.post(post, now),
        }
    }

    fn create(&mut self, new: NewRun, now: Timestamp) -> Result<Written, Refused> {
        let which = (new.tenant.clone(), new.key.clone());
        if let Some(there) = self.keys.get(&which).and_then(|run| self.runs.get(run)) {
            let theirs = &there.row.definition;
            rules::same_run(
                &new.key,
                there.row.run,
                (&theirs.saga, theirs.version, &there.input_digest),
                (&new.definition.saga, new.definition.version, &new.input_digest),
            )?;
            return Ok(Written::Existing(Box::new(there.read())));
        }
        if self.runs.contains_key(&new.run) {
            return Err(rules::identity_taken(new.run));
        }
        let (run, at) = (new.run, rules::stamp(now, Timestamp(0)));
        let then = if new.then == LeaseAction::Keep { LeaseAction::Release(Due::Now) } else { new.then };
        let ended = new.head.state.is_terminal();
        let (worker, fence, due) = match (new.claim, rules::ownership(new.head.state, then, now, false)) {
            (Some((worker, lease)), _) if !ended => (Some(worker), 1, Some(now.plus(lease))),
            (_, Ownership::Free(due)) => (None, 0, due),
            (_, Ownership::Kept) => (None, 0, None),
        };
        let row = RunRow {
            run,
            tenant: new.tenant,
            key: new.key,
            definition: new.definition,
            owner: new.owner,
            state: new.head.state,
            step: None,
            why: None,
            error: None,
            past_pivot: false,
            cancel_requested: false,
            length: 0,
            inbox_last: 0,
            unconsumed_signals: 0,
            fence,
            worker: None,
            due: None,
            claims: u32::try_from(fence).unwrap_or(1),
            quarantined: None,
            created: at,
            updated: at,
        };
        let mut held = Held {
            row,
            input_digest: new.input_digest,
            journal: Vec::new(),
            inbox: Vec::new(),
            cancel: None,
            aside: None,
            reach: 0,
        };
        held.set_summary(new.head);
        held.push(new.entries, at);
        self.keys.insert(which, run);
        self.created.insert((at, run));
        self.ids.insert(run);
        self.runs.insert(run, held);
        self.hand(run, worker, due);
        Ok(Written::Created { at })
    }

    fn append(&mut self, append: Append, now: Timestamp) -> Result<Written, Refused> {
        let run = append.run;
        let held = self.runs.get(&run).ok_or(Refused::NoSuchRun(run))?;
        held.standing().append(&append)?;
        for change in &append.reviews {
            if let ReviewChange::Open(review) = change {
                rules::open_review(run, review.review, self.reviews.contains_key(&(run, review.review)))?;
            }
        }
        for relative in &append.relatives {
            if let RelatedWrite::Begin(child) = relative
                && (self.keys.contains_key(&(child.tenant.clone(), child.key.clone()))
                    || self.runs.contains_key(&child.run))
            {
                return Err(rules::child_taken(child.run, &child.key));
            }
        }
        let held = self.runs.get_mut(&run).ok_or(Refused::NoSuchRun(run))?;
        let at = rules::stamp(now, held.row.updated);
        if !append.entries.is_empty() {
            held.row.updated = at;
        }
        held.row.claims = 0;
        let progress = rules::is_progress(&append);
        held.push(append.entries, at);
        for item in &mut held.inbox {
            if item.taken.is_none() && append.inbox_taken.contains(&item.stored.number) {
                item.taken = Some(at);
            }
        }
        let wanted = held.inbox.iter().any(|item| {
            item.taken.is_none() && rules::wants(item.kind.is_message(), item.stored.number, append.inbox_seen)
        });
        let ownership = rules::ownership(append.head.state, append.then, now, wanted);
        held.set_summary(append.head);
        let saga = held.row.definition.saga.clone();
        let repaired = progress && held.row.quarantined.take().is_some();
        if repaired {
            held.aside = None;
        }
        if let Ownership::Free(due) = ownership {
            self.hand(run, None, due);
        }
        if repaired {
            let (decision, by) = rules::REPAIRED;
            self.settle(run, rules::QUARANTINE_REVIEW, decision, by, at);
        }
        for change in append.reviews {
            self.change_review(run, &saga, change, at);
        }
        let told = self.write_to(append.relatives, now)?;
        Ok(Written::Appended { at, told })
    }

    /// What an append writes to others. Nothing in it can be refused any more but a word to who cannot hear it.
    fn write_to(&mut self, relatives: Vec<RelatedWrite>, now: Timestamp) -> Result<Vec<(RunId, u64)>, Refused> {
        let mut told = Vec::new();
        for relative in relatives {
            match relative {
                RelatedWrite::Begin(child) => drop(self.create(*child, now)?),
                RelatedWrite::Tell(post) => {
                    let run = post.run;
                    if let Ok(Written::Posted { number, .. }) = self.post(*post, now) {
                        told.push((run, number));
                    }
                }
            }
        }
        Ok(told)
    }

    /// See [`OperatorStore::change_review`](crate::OperatorStore::change_review).
    pub(crate) fn change_side_review(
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
                self.tell(run, review.review, at);
                self.reviews.insert((run, review.review), review);
            }
            ReviewChange::Settle { review, decision, by } => self.settle(run, review, &decision, &by, at),
            ReviewChange::Escalate { review, owner } => {
                if let Some(row) = self.open_review(run, review) {
                    row.owner = owner;
                    row.level = row.level.saturating_add(1);
                    row.requested = None;
                    self.tell(run, review, at);
                }
            }
            ReviewChange::Refuse { review } => {
                if let Some(row) = self.open_review(run, review) {
                    row.requested = None;
                }
            }
        }
    }

    pub(super) fn open_review(&mut self, run: RunId, review: u32) -> Option<&mut ReviewRow> {
        self.reviews.get_mut(&(run, review)).filter(|row| row.settled.is_none())
    }

    fn settle(&mut self, run: RunId, review: u32, decision: &str, by: &str, at: Timestamp) {
        if let Some(row) = self.open_review(run, review) {
            row.settled = Some((decision.to_owned(), by.to_owned(), at));
            row.requested = None;
            self.to_tell.remove(&(run, review));
        }
    }

    fn post(&mut self, post: InboxPost, now: Timestamp) -> Result<Written, Refused> {
        let run = post.run;
        let held = self.runs.get(&run).ok_or(Refused::NoSuchRun(run))?;
        if let Some((_, first)) = post.once.as_deref().and_then(|once| self.item_with_id(run, once)) {
            return Ok(Written::Posted { number: first.stored.number, at: first.stored.at });
        }
        let standing = held.standing();
        let at = rules::stamp(now, held.row.updated);
        match &post.kind {
            InboxKind::Signal { .. } | InboxKind::Child | InboxKind::Parent => standing.signal()?,
            InboxKind::Cancel => {
                let number = standing.cancel()?;
                if let Some(first) = held.inbox.iter().find(|item| Some(item.stored.number) == number) {
                    return Ok(Written::Posted { number: first.stored.number, at: first.stored.at });
                }
            }
            InboxKind::Decision { review } => {
                let question = self.open_review(run, *review);
                standing.decision(*review, question.as_ref().map(|row| row.requested.clone()))?;
                if let Some(row) = question {
                    row.requested = Some((post.by.clone(), at));
                }
            }
            InboxKind::Aside(decision) => {
                let question = self.open_review(run, rules::QUARANTINE_REVIEW);
                standing.decide_aside(question.map(|row| row.reason), decision, &post.note)?;
            }
        }
        let held = self.runs.get_mut(&run).ok_or(Refused::NoSuchRun(run))?;
        held.row.inbox_last += 1;
        let number = held.row.inbox_last;
        if matches!(post.kind, InboxKind::Cancel) {
            held.cancel = Some(number);
        }
        held.inbox.push(Item {
            stored: InboxItem { number, at, body: post.body, by: post.by.clone(), note: post.note },
            kind: ItemKind::of(&post.kind),
            once: post.once,
            taken: matches!(post.kind, InboxKind::Aside(_)).then_some(at),
        });
        match post.kind {
            InboxKind::Aside(decision) => self.settle_quarantine(run, decision, &post.by, at, now),
            _ if held.row.worker.is_none() => self.hand(run, None, Some(now)),
            _ => {}
        }
        Ok(Written::Posted { number, at })
    }

    fn settle_quarantine(&mut self, run: RunId, decision: QuarantineDecision, by: &str, at: Timestamp, now: Timestamp) {
        let Some(held) = self.runs.get_mut(&run) else { return };
        let action = decision.action().name();
        match decision {
            QuarantineDecision::Escalate { owner } => {
                let escalated = ReviewChange::Escalate { review: rules::QUARANTINE_REVIEW, owner };
                self.change_review(run, "", escalated, at);
            }
            QuarantineDecision::Retry => {
                (held.row.quarantined, held.aside, held.row.claims) = (None, None, 0);
                if held.row.worker.is_none() {
                    self.hand(run, None, Some(now));
                }
                self.settle(run, rules::QUARANTINE_REVIEW, action, by, at);
            }
            QuarantineDecision::Abandon { entries, head, relatives, .. } => {
                (held.row.quarantined, held.aside, held.row.updated) = (None, None, at);
                held.row.length = held.row.length.max(held.reach);
                held.push(entries, at);
                held.set_summary(head);
                self.hand(run, None, None);
                let open: Vec<u32> =
                    self.reviews.range((run, 0)..=(run, u32::MAX)).map(|((_, number), _)| *number).collect();
                for review in open.into_iter().filter(|review| !ReviewKind::of(*review).is_discrepancy()) {
                    self.settle(run, review, action, by, at);
                }
                // Nobody is begun by an end.
                let _ = self.write_to(relatives, now);
            }
        }
    }
}

impl Held {
    fn set_summary(&mut self, head: RunSummary) {
        self.row.state = head.state;
        self.row.step = head.step;
        self.row.why = head.why;
        self.row.error = head.error;
        self.row.past_pivot = head.past_pivot;
    }
}
