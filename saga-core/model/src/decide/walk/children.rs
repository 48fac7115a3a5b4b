//! Simulates the parent and the children of a walk's run, and verifies the messages that the run sends to them.

use super::Walk;
use crate::decide::{ChildEffect, Command, Item, child_effects};
use crate::journal::{ChildReport, End, Entry, StepState, StepStatus};
use crate::payload::Payload;
use crate::run::CallNumber;
use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct Messages {
    to_parent: Vec<ChildReport>,
    /// The number of releases that were sent to each child.
    released: BTreeMap<CallNumber, u32>,
    recalled: BTreeMap<CallNumber, u32>,
    received: u64,
}

impl Walk {
    pub(super) fn record_messages(&mut self, entry: &Entry) {
        for effect in child_effects(&self.run, entry) {
            match effect {
                ChildEffect::Begin { .. } => {}
                ChildEffect::SendToParent(_, Command::ChildReported { report, .. }) => {
                    self.messages.to_parent.push(report)
                }
                ChildEffect::SendToChild(child, Command::Cancel { .. }) => {
                    *self.messages.recalled.entry(call_of(child)).or_default() += 1
                }
                ChildEffect::SendToChild(child, Command::Release) => {
                    *self.messages.released.entry(call_of(child)).or_default() += 1
                }
                other => panic!("unexpected message: {other:?}"),
            }
        }
    }

    /// Delivers a message from a child or the parent, if one is due. Returns whether it did.
    pub(super) fn deliver_family_message(&mut self) -> bool {
        if self.run.open_review().is_some() || self.choose(6) == 5 {
            return false;
        }
        if self.run.waits_for_parent().is_some() && self.inbox.is_empty() {
            let recall = Command::Cancel { by: "its parent".to_owned(), reason: "undone".to_owned() };
            let command = if self.choose(2) == 0 { Command::Release } else { recall };
            self.deliver(command);
            return true;
        }
        let Some((call, step)) = self.child_due_to_report() else { return false };
        let recalled = step.child.is_some_and(|child| child.recalled);
        let had_completed = step.output().is_some();
        let report = match self.choose(6) {
            1 if !recalled => ChildReport::Refused { error: Payload::from_bytes(*b"1") },
            0 | 4 | 5 if !recalled => {
                self.effects.insert(call);
                ChildReport::Completed { output: Payload::from_bytes(*b"1") }
            }
            3 => {
                if !had_completed {
                    self.effects.insert(call);
                }
                ChildReport::Abandoned { by: "anna".to_owned() }
            }
            _ => {
                if self.effects.remove(&call) {
                    self.undone.push(call);
                }
                ChildReport::Cancelled { why: "undone".to_owned() }
            }
        };
        self.deliver(Command::ChildReported { call, report });
        true
    }

    pub(super) fn waits_for_family(&self) -> bool {
        self.run.waits_for_parent().is_some() || self.child_due_to_report().is_some()
    }

    fn child_due_to_report(&self) -> Option<(CallNumber, &StepState)> {
        let is_due = |step: &StepState| {
            step.child.is_some_and(|child| !child.gone && (child.recalled || step.status == StepStatus::Open))
        };
        let has_reported = |call| {
            let is_report = |item: &Item| matches!(item.command, Command::ChildReported { call: of, .. } if of == call);
            self.inbox.iter().any(is_report)
        };
        self.run.unsettled_steps().find(|(call, step)| is_due(step) && !has_reported(*call))
    }

    fn deliver(&mut self, command: Command) {
        self.messages.received += 1;
        self.inbox.push(Item { number: 1_000_000 + self.messages.received, command });
    }

    /// Asserts that the parent learned how the run ended, and that every held child was released.
    pub(super) fn check_messages(&self) {
        let Some(end) = self.run.ended() else { return };
        let completes = |report: &ChildReport| matches!(report, ChildReport::Completed { .. });
        if self.run.parent.is_some() {
            let last = self
                .messages
                .to_parent
                .last()
                .unwrap_or_else(|| panic!("the parent got no report: {:?}", self.journal));
            let fits = match end {
                End::Completed { .. } => completes(last),
                End::Refused { .. } => matches!(last, ChildReport::Refused { .. }),
                End::Cancelled => matches!(last, ChildReport::Cancelled { .. }),
                End::Abandoned { .. } => matches!(last, ChildReport::Abandoned { .. }),
            };
            assert!(fits, "the parent got {last:?} for {end:?}");
            assert!(self.messages.to_parent.iter().filter(|report| completes(report)).count() <= 1, "completed twice");
        } else {
            assert!(
                self.messages.to_parent.is_empty(),
                "a run without a parent reported {:?}",
                self.messages.to_parent
            );
        }
        for (call, step) in self.run.steps().filter(|(_, step)| step.child.is_some()) {
            let times = |counts: &BTreeMap<CallNumber, u32>| counts.get(&call).copied().unwrap_or(0);
            assert!(times(&self.messages.recalled) <= 1, "child {call} was recalled twice");
            // A child without a pivot is held after it has completed, so that its parent can still undo it.
            let has_completed = step.output().is_some() && step.undone.is_none();
            let is_held = has_completed && !step.pivot && step.child.is_some_and(|child| !child.gone);
            if is_held {
                assert!(times(&self.messages.released) == 1, "child {call} waits forever: {:?}", self.journal);
            }
        }
    }
}

pub(super) fn run_of(call: CallNumber) -> uuid::Uuid {
    uuid::Uuid::from_u128(1 + u128::from(call.0))
}

fn call_of(run: crate::run::RunId) -> CallNumber {
    CallNumber(u32::try_from(run.0.as_u128().saturating_sub(1)).unwrap_or(u32::MAX))
}
