//! The body of a walk: what a script asks for, one after the other or in branches side by side.
//!
//! Decides what is asked next from the answers so far, as a user's body would; knows nothing of journals.

use super::world::{BEFORE_PIVOT, Script};
use crate::contract::StepContract;
use crate::decide::BodyState;
use crate::exchange::{Answer, Limit, Request, RequestKind, SignalReader, WrittenInputs};
use crate::payload::Payload;
use crate::run::CallNumber;
use std::collections::VecDeque;
use std::time::Duration;

/// A body that goes through stages; the branches of a stage go on side by side.
pub(super) struct Body {
    stages: VecDeque<Vec<Branch>>,
    asked: u32,
    failed: bool,
    refuses: bool,
}

#[derive(Default)]
struct Branch {
    rest: VecDeque<RequestKind>,
    asking: Option<Request>,
}

impl Body {
    pub(super) fn of(script: &Script, contracts: &'static [StepContract]) -> Body {
        let step = |index: &usize| RequestKind::Step {
            name: contracts[*index].name,
            inputs: WrittenInputs { payload: Payload::from_bytes(*b"{}"), needs: Vec::new(), consumes: Vec::new() },
        };
        let wait = || {
            let (limit, reads) = (Some(Limit::After(Duration::from_secs(60))), SignalReader(|_| Ok(None)));
            RequestKind::Signal { name: "go", matching: None, limit, reads }
        };
        let (mut beside, mut alone) = (Vec::new(), Vec::new());
        if script.branches > 1 {
            let (before, after): (Vec<usize>, Vec<usize>) =
                script.steps.iter().partition(|index| **index < BEFORE_PIVOT);
            beside = (0..script.branches).map(|_| Branch::default()).collect();
            for (number, index) in before.iter().enumerate() {
                beside[number % script.branches].rest.push_back(step(index));
            }
            if script.waits {
                beside[script.branches - 1].rest.push_front(wait());
            }
            alone.extend(after.iter().map(step));
        } else {
            alone.extend(script.steps.iter().map(step));
            if script.waits {
                alone.insert(alone.len().saturating_sub(1), wait());
            }
        }
        let one = |kind| vec![Branch { rest: VecDeque::from([kind]), asking: None }];
        let stages = [beside].into_iter().chain(alone.into_iter().map(one)).collect();
        Body { stages, asked: 0, failed: false, refuses: script.refuses }
    }

    /// Asks for all that it can, or returns.
    pub(super) fn poll(&mut self) -> BodyState {
        let returned = || Payload::from_bytes(*b"null");
        while let Some(stage) = self.stages.front_mut() {
            for branch in stage.iter_mut().filter(|branch| branch.asking.is_none()) {
                branch.asking = branch.rest.pop_front().map(|kind| {
                    self.asked += 1;
                    Request { call: CallNumber(self.asked - 1), kind }
                });
            }
            let mut asks: Vec<Request> = stage.iter().filter_map(|branch| branch.asking.clone()).collect();
            if !asks.is_empty() {
                asks.sort_by_key(|request| request.call);
                return BodyState::Pending(asks.into());
            }
            if self.failed {
                return BodyState::Returned(Err((returned(), "a step failed".to_owned())), CallNumber(self.asked));
            }
            self.stages.pop_front();
        }
        if self.refuses {
            BodyState::Returned(Err((returned(), "refused".to_owned())), CallNumber(self.asked))
        } else {
            BodyState::Returned(Ok(returned()), CallNumber(self.asked))
        }
    }

    /// A branch whose step failed goes no further; the others go on to their ends.
    pub(super) fn answer(&mut self, call: CallNumber, answer: &Answer) {
        let branches = self.stages.front_mut().into_iter().flatten();
        for branch in branches.filter(|branch| branch.asking.as_ref().is_some_and(|asking| asking.call == call)) {
            branch.asking = None;
            if matches!(answer, Answer::Failed(_)) {
                branch.rest.clear();
                self.failed = true;
            }
        }
    }
}
