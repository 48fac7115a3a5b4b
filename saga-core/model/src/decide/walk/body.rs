//! A scripted saga body. Like a user's body, it derives its requests from the answers so far, not from the journal.

use super::world::{BEFORE_PIVOT, Script};
use crate::contract::StepContract;
use crate::decide::BodyState;
use crate::exchange::{Answer, Limit, Request, RequestKind, SignalReader, WrittenInputs};
use crate::payload::Payload;
use crate::run::CallNumber;
use std::collections::VecDeque;
use std::time::Duration;

/// A body that consists of stages. The branches of a stage run concurrently.
pub(super) struct Body {
    stages: VecDeque<Vec<Branch>>,
    next_call: u32,
    failed: bool,
    refuses: bool,
}

#[derive(Default)]
struct Branch {
    remaining: VecDeque<RequestKind>,
    pending: Option<Request>,
}

impl Body {
    pub(super) fn of(script: &Script, contracts: &'static [StepContract]) -> Body {
        let step = |index: &usize| RequestKind::Step {
            name: contracts[*index].name,
            inputs: WrittenInputs {
                payload: Payload::from_bytes(*b"{}"),
                needs: Vec::new(),
                consumes: Vec::new(),
                callee: None,
            },
        };
        let wait = || {
            let limit = Some(Limit::After(Duration::from_secs(60)));
            RequestKind::Signal { name: "go", matching: None, limit, reads: SignalReader::ANY }
        };
        let mut concurrent = Vec::new();
        let mut sequential = Vec::new();
        if script.branches > 1 {
            let (before, after): (Vec<usize>, Vec<usize>) =
                script.steps.iter().partition(|index| **index < BEFORE_PIVOT);
            concurrent = (0..script.branches).map(|_| Branch::default()).collect();
            for (number, index) in before.iter().enumerate() {
                concurrent[number % script.branches].remaining.push_back(step(index));
            }
            if script.waits {
                concurrent[script.branches - 1].remaining.push_front(wait());
            }
            sequential.extend(after.iter().map(step));
        } else {
            sequential.extend(script.steps.iter().map(step));
            if script.waits {
                sequential.insert(sequential.len().saturating_sub(1), wait());
            }
        }
        let single_stage = |kind| vec![Branch { remaining: VecDeque::from([kind]), pending: None }];
        let stages = [concurrent].into_iter().chain(sequential.into_iter().map(single_stage)).collect();
        Body { stages, next_call: 0, failed: false, refuses: script.refuses }
    }

    pub(super) fn poll(&mut self) -> BodyState {
        let returned = || Payload::from_bytes(*b"null");
        while let Some(stage) = self.stages.front_mut() {
            for branch in stage.iter_mut().filter(|branch| branch.pending.is_none()) {
                if let Some(kind) = branch.remaining.pop_front() {
                    branch.pending = Some(Request { call: CallNumber(self.next_call), kind, position: None });
                    self.next_call += 1;
                }
            }
            let mut requests: Vec<Request> = stage.iter().filter_map(|branch| branch.pending.clone()).collect();
            if !requests.is_empty() {
                requests.sort_by_key(|request| request.call);
                return BodyState::Pending(requests.into_iter().collect());
            }
            if self.failed {
                return BodyState::Returned(Err((returned(), "a step failed".to_owned())), CallNumber(self.next_call));
            }
            self.stages.pop_front();
        }
        if self.refuses {
            BodyState::Returned(Err((returned(), "refused".to_owned())), CallNumber(self.next_call))
        } else {
            BodyState::Returned(Ok(returned()), CallNumber(self.next_call))
        }
    }

    /// Delivers an answer. A branch stops when its step fails; the other branches run to completion.
    pub(super) fn answer(&mut self, call: CallNumber, answer: &Answer) {
        let branches = self.stages.front_mut().into_iter().flatten();
        for branch in branches.filter(|branch| branch.pending.as_ref().is_some_and(|pending| pending.call == call)) {
            branch.pending = None;
            if matches!(answer, Answer::Failed(_)) {
                branch.remaining.clear();
                self.failed = true;
            }
        }
    }
}
