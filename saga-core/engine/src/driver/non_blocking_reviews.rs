//! Derives a run's non-blocking reviews from its journal. A review that asks for a signal is open exactly as long as
//! the run waits for that signal.
//!
//! The reviews are derived again whenever a run is loaded, because its journal may have been written by
//! `Engine::adopt`, or by a saga version in which the signal's `ask` was different. This is idempotent: stores ignore a
//! request to open an existing review or to settle a missing one.

use super::RunDriver;
use crate::authoring::SignalShape;
use crate::storage::reviews::{answer_wanted, discrepancy};
use crate::telemetry::metrics::count_reviews;
use saga_model::contract::Class;
use saga_model::decide::{effect_reports, once};
use saga_model::exchange::FailureReport;
use saga_model::journal::{
    CallState, Discrepancy, Entry, Reason, ReviewKind, RunPhase, Settlement, StepStatus, WaitKind, WaitName,
};
use saga_model::run::CallNumber;
use saga_store::ReviewChange;

impl RunDriver {
    /// Returns the signal of this wait, if it declares `ask`.
    fn asked_signal(&self, wait: &str) -> Option<&SignalShape> {
        self.registered.asked.iter().find(|signal| WaitName(wait).is_for(signal.name))
    }

    fn wait_name(&self, call: CallNumber) -> Option<&str> {
        match self.run.calls.get(call.0 as usize)? {
            CallState::Wait(wait) if let WaitKind::Signal { name, .. } = &wait.kind => Some(name),
            _ => None,
        }
    }

    /// Returns whether the entry starts a wait that asks a person.
    pub(super) fn opens_signal_review(&self, entry: &Entry) -> bool {
        match entry {
            Entry::WaitStarted { wait: WaitKind::Signal { name, .. }, .. }
            | Entry::WaitStartedUntil { signal: Some(name), .. } => self.asked_signal(name).is_some(),
            _ => false,
        }
    }

    /// Returns the open waits that may have a review: those that declare `ask`, and those open at load time.
    pub(super) fn waits_with_reviews(&self) -> Vec<CallNumber> {
        if !self.may_have_signal_reviews() || self.run.phase != RunPhase::Forward {
            return Vec::new();
        }
        let asks = |call: &CallNumber| {
            self.inherited_waits.contains(call)
                || self.wait_name(*call).and_then(|name| self.asked_signal(name)).is_some()
        };
        self.run.open_waits().map(|(call, _)| call).filter(asks).collect()
    }

    fn may_have_signal_reviews(&self) -> bool {
        !self.registered.asked.is_empty() || !self.inherited_waits.is_empty()
    }

    /// Buffers the reviews of the open waits that ask a person. Call it after each load.
    pub(super) fn derive_non_blocking_reviews(&mut self) {
        let signals = self.run.open_waits().filter(|(_, wait)| matches!(wait.kind, WaitKind::Signal { .. }));
        self.inherited_waits = signals.map(|(call, _)| call).collect();
        let reviews: Vec<ReviewChange> =
            self.waits_with_reviews().into_iter().filter_map(|call| self.open_signal_review(call)).collect();
        self.journal.review_changes.extend(reviews);
    }

    /// Buffers the review changes for an entry that was just applied. `waits_before` is the result of
    /// [`RunDriver::waits_with_reviews`] before that entry.
    pub(super) fn buffer_review_changes(&mut self, entry: &Entry, waits_before: &[CallNumber]) {
        let may_change_reviews = self.may_have_signal_reviews()
            || !self.registered.once.is_empty()
            || matches!(entry, Entry::EffectReported { .. } | Entry::ClaimDenied { .. });
        if !may_change_reviews {
            return;
        }
        let changes = self.review_changes(entry, waits_before);
        for change in &changes {
            if let ReviewChange::Open(review) = change {
                count_reviews(review.reason, 1);
            }
        }
        self.journal.review_changes.extend(changes);
    }

    fn review_changes(&self, entry: &Entry, before: &[CallNumber]) -> Vec<ReviewChange> {
        let (settlement, by) = match entry {
            Entry::SignalReceived { .. } => (Settlement::Answered, "a signal"),
            Entry::WaitElapsed { .. } => (Settlement::Expired, "the clock"),
            _ => (Settlement::Withdrawn, "the run"),
        };
        let settle = |call: &CallNumber| ReviewChange::Settle {
            review: ReviewKind::number_for_signal(*call),
            decision: settlement.name().to_owned(),
            by: by.to_owned(),
        };
        let after = self.waits_with_reviews();
        let settled = before.iter().filter(|call| !after.contains(call)).map(settle);
        let opened =
            after.iter().filter(|call| !before.contains(call)).filter_map(|call| self.open_signal_review(*call));
        settled.chain(opened).chain(self.discrepancy_review(entry)).collect()
    }

    fn open_signal_review(&self, call: CallNumber) -> Option<ReviewChange> {
        let wait = self.wait_name(call)?;
        let SignalShape { name, form, .. } = self.asked_signal(wait)?;
        let description = form.docs.first().map(|(_, doc)| *doc).filter(|doc| !doc.is_empty());
        let message = match description {
            Some(description) if wait == *name => description.to_owned(),
            Some(description) => format!("{description} ({wait})"),
            None => format!("the run waits for {wait}"),
        };
        let last = FailureReport::internal(Class::Transient, Reason::AnswerWanted.name(), message);
        Some(answer_wanted(&self.run, call, name, form.ask?, last))
    }

    /// Returns the review that an entry opens because it contradicts the journal, or shows a problem with a claim.
    fn discrepancy_review(&self, entry: &Entry) -> Option<ReviewChange> {
        let call = entry.call()?;
        let step = self.run.step(call)?;
        let (kind, message) = match entry {
            Entry::EffectReported { by, contradicts: Some(kind @ Discrepancy::OnlyThere), .. }
                if step.status == StepStatus::Open && step.undone.is_none() =>
            {
                (*kind, effect_reports::abandoned_report(&step.step, *kind, by))
            }
            Entry::EffectReported { by, contradicts: Some(kind), .. } => {
                (*kind, effect_reports::contradiction(&step.step, *kind, by))
            }
            Entry::ClaimDenied { holder, .. } => {
                (Discrepancy::AmountDiffers, once::late_conflict(&self.run, call, *holder)?)
            }
            // A deploy has changed how a step computes its `once` key, so earlier claims no longer protect its effect.
            _ => {
                let earlier = || self.registered.changed_keys.get(step.step.as_str())?.report((self.id(), call));
                let (review, message) = once::changed_key(&self.run, entry, &self.registered.once, earlier)?;
                return self.open_discrepancy(call, review, message);
            }
        };
        self.open_discrepancy(call, kind.review(call), message)
    }

    pub(super) fn open_discrepancy(
        &self,
        call: CallNumber,
        review: u32,
        message: FailureReport,
    ) -> Option<ReviewChange> {
        let definition = self.registered.definition;
        let step = self.run.step(call)?;
        let owner = definition.step(&step.step).and_then(|step| step.owner).unwrap_or(definition.owner);
        Some(discrepancy(&self.run, call, review, owner, message))
    }
}
