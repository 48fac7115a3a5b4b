//! The invariants at the end of a walk, which compare its journal with its ledger of effects.

use super::Walk;
use crate::contract::Idempotency;
use crate::journal::{End, Entry, StepStatus};
use crate::run::CallNumber;

impl Walk {
    /// Asserts the invariants of a walk whose run has ended.
    pub fn check(&self) {
        self.check_messages();
        self.check_no_duplicates();
        self.check_effects_match_end();
        self.check_undo_order();
    }

    /// A step that is not safe to repeat takes effect at most once, unless it was undone.
    fn check_no_duplicates(&self) {
        for (call, times) in &self.times_applied {
            let step = self.run.step(*call).unwrap();
            let contract = self.definition.step(&step.step).unwrap();
            let must_not_repeat = contract.idempotency == Idempotency::NotIdempotent || contract.is_transactional();
            if must_not_repeat && !contract.is_read_only() && !self.undone.contains(call) {
                assert!(*times <= 1, "`{}` was done {times} times: {:#?}", step.step, self.journal);
            }
        }
    }

    /// A completed run has all its effects, an unwound one only those that are kept, and an abandoned one names them
    /// all.
    fn check_effects_match_end(&self) {
        // The ledger also has an entry for a read-only step. The names of those steps end in "look".
        let is_read_only = |call: CallNumber| self.run.step(call).unwrap().step.ends_with("look");
        match self.run.ended().unwrap() {
            End::Completed { .. } => {
                for (call, step) in self.run.steps() {
                    assert!(matches!(step.status, StepStatus::Done { .. }), "completed with {step:?}");
                    assert!(self.effects.contains(&call), "completed without the effect of `{}`", step.step);
                }
            }
            End::Refused { .. } | End::Cancelled => {
                for &call in &self.effects {
                    let step = self.run.step(call).unwrap();
                    let may_stay = step.kept || is_read_only(call);
                    assert!(may_stay, "ended undone, but `{}` is left: {:#?}", step.step, self.journal);
                }
            }
            End::Abandoned { left, .. } => {
                for &call in &self.effects {
                    assert!(left.contains(&call) || is_read_only(call), "`left` omits call {call}");
                }
            }
        }
    }

    /// An unwind undoes the completed steps in the reverse order of their completion.
    fn check_undo_order(&self) {
        let unwind = self.journal.iter().skip_while(|(entry, _)| !matches!(entry, Entry::UnwindStarted { .. }));
        let mut undo_order: Vec<u64> = Vec::new();
        for (entry, _) in unwind {
            if let Entry::Undone { call, .. } = entry
                && let Some(step) = self.run.step(*call)
                && step.output().is_some()
            {
                undo_order.extend(step.settled);
            }
        }
        assert!(undo_order.is_sorted_by(|earlier, later| earlier > later), "undone out of order: {undo_order:?}");
    }
}
