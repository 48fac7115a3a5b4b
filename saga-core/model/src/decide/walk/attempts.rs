//! The simulated services: what an attempt does to the effects, and which outcome its worker sees.

use super::Walk;
use crate::contract::{Class, Idempotency, StepContract};
use crate::decide::outcome;
use crate::decide::{AttemptStart, Outcome};
use crate::exchange::{CheckResult, FailureReport};
use crate::journal::Phase;
use crate::payload::Payload;
use crate::run::CallNumber;
use std::time::Duration;

/// What happens to the request of a step or an undo.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Succeeds,
    FailsTransiently,
    IsRefused,
    RequestIsLost,
    ReplyIsLost,
    WorkerDiesBefore,
    WorkerDiesAfter,
    IsInterrupted,
}

/// The fates by the script's choice. The fuzz corpus and saved regressions depend on this order.
const FATES: [Fate; 8] = [
    Fate::Succeeds,
    Fate::FailsTransiently,
    Fate::IsRefused,
    Fate::RequestIsLost,
    Fate::ReplyIsLost,
    Fate::WorkerDiesBefore,
    Fate::WorkerDiesAfter,
    Fate::IsInterrupted,
];

impl Fate {
    fn takes_effect(self, contract: &StepContract) -> bool {
        match self {
            Fate::Succeeds => true,
            // A transactional effect exists only if it commits together with its outcome.
            Fate::ReplyIsLost | Fate::WorkerDiesAfter => !contract.is_transactional(),
            _ => false,
        }
    }
}

impl Walk {
    /// Ends an attempt as the script chooses, and records its outcome unless the worker dies.
    pub(super) fn perform(&mut self, attempt: AttemptStart) {
        let AttemptStart { call, phase, .. } = attempt;
        let contract = self.definition.step(&self.run.step(call).unwrap().step).unwrap();
        let started = self.now;
        let choice = self.choose(FATES.len() as u8);
        let result = match phase {
            Phase::Forward => self.send_step(call, contract, FATES[usize::from(choice)]),
            Phase::Check => self.look_up(call, choice),
            Phase::Undo => self.send_undo(call, contract, FATES[usize::from(choice)]),
        };
        let Some(result) = result else { return self.crash() };
        self.now = self.now.plus(Duration::from_millis(10));
        for entry in outcome(&self.run, contract, call, phase, result, started, 0.5) {
            self.write(entry);
        }
    }

    /// Returns the outcome of a step, or `None` if the worker dies.
    fn send_step(&mut self, call: CallNumber, contract: &StepContract, fate: Fate) -> Option<Outcome> {
        if fate.takes_effect(contract) {
            let is_new = self.effects.insert(call);
            if is_new || !deduplicates(contract) {
                *self.times_applied.entry(call).or_default() += 1;
            }
        }
        match fate {
            Fate::Succeeds => Some(Outcome::Done(output())),
            Fate::FailsTransiently => Some(failure(Class::Transient)),
            Fate::IsRefused => Some(failure(Class::Refused)),
            Fate::RequestIsLost | Fate::ReplyIsLost => Some(failure(Class::Unknown)),
            Fate::WorkerDiesBefore | Fate::WorkerDiesAfter => None,
            Fate::IsInterrupted => Some(Outcome::Interrupted),
        }
    }

    /// Returns the outcome of a check, or `None` if the worker dies.
    fn look_up(&self, call: CallNumber, choice: u8) -> Option<Outcome> {
        match choice {
            0..=3 if self.effects.contains(&call) => Some(Outcome::Found(CheckResult::Applied(output()))),
            0..=3 => Some(Outcome::Found(CheckResult::NotApplied)),
            4 => Some(Outcome::Found(CheckResult::Pending)),
            5 => Some(Outcome::Found(CheckResult::CannotTell)),
            6 => None,
            _ => Some(failure(Class::Transient)),
        }
    }

    /// Returns the outcome of an undo, or `None` if the worker dies.
    fn send_undo(&mut self, call: CallNumber, contract: &StepContract, fate: Fate) -> Option<Outcome> {
        let has_output = self.run.step(call).unwrap().output().is_some();
        let needs_no_output = contract.undo_is_safe_when_absent() && !contract.is_transactional();
        assert!(has_output || needs_no_output, "the undo lacks the output that it needs");
        if fate.takes_effect(contract) {
            self.effects.remove(&call);
            self.undone.push(call);
        }
        match fate {
            Fate::Succeeds => Some(Outcome::Undone),
            Fate::IsRefused => Some(failure(Class::Refused)),
            Fate::FailsTransiently | Fate::RequestIsLost | Fate::ReplyIsLost => Some(failure(Class::Unknown)),
            Fate::WorkerDiesBefore | Fate::WorkerDiesAfter => None,
            Fate::IsInterrupted => Some(Outcome::Interrupted),
        }
    }
}

/// Whether the service ignores a repetition of the step's request.
fn deduplicates(contract: &StepContract) -> bool {
    contract.idempotency != Idempotency::NotIdempotent && !contract.is_transactional()
}

fn output() -> Payload {
    Payload::from_bytes(*b"1")
}

fn failure(class: Class) -> Outcome {
    Outcome::Failed(FailureReport::internal(class, "walk", "walk"), None)
}
