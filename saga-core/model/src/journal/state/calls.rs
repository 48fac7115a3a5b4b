//! The state of the body's calls: steps, waits, and everything else.

use super::StepState;
use crate::journal::entries::WaitKind;
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};

/// The state of one call of the body. The variants are boxed, because a run can have thousands of calls.
#[derive(Debug, Clone, PartialEq)]
pub enum CallState {
    /// A step or a child saga.
    Step(Box<StepState>),
    /// A sleep, or a wait for a signal.
    Wait(Box<WaitState>),
    /// Any other call, such as `now`.
    Value(Box<ValueState>),
}

impl CallState {
    /// Returns the approximate size in memory, in bytes.
    pub(crate) fn size(&self) -> usize {
        const OVERHEAD: usize = 256;
        let values = match self {
            CallState::Step(step) => step.inputs.bytes().len() + step.output().map_or(0, |output| output.bytes().len()),
            CallState::Wait(wait) => wait.ended.iter().flatten().map(|signal| signal.bytes().len()).sum(),
            CallState::Value(_) => 0,
        };
        OVERHEAD + values
    }

    /// Returns the sequence number of the entry that gave the call its result. Concurrent branches get their results in
    /// this order, both in the original execution and on replay.
    pub fn settled(&self) -> Option<u64> {
        match self {
            CallState::Step(step) => step.settled,
            CallState::Wait(wait) => wait.settled,
            CallState::Value(value) => value.settled(),
        }
    }
}

/// The state of a sleep, or of a wait for a signal.
#[derive(Debug, Clone, PartialEq)]
pub struct WaitState {
    /// The awaited event.
    pub kind: WaitKind,
    /// The time at which the wait elapses, if it has a limit.
    pub until: Option<Timestamp>,
    /// `None` while the wait is open, `Some(Some(signal))` after a signal, and `Some(None)` if it ended without one.
    pub ended: Option<Option<Payload>>,
    /// The sequence number of the entry that ended the wait.
    pub settled: Option<u64>,
}

/// The state of a call that is neither a step nor a wait, such as `now` or `undo`.
#[derive(Debug, Clone, PartialEq)]
pub struct ValueState {
    /// The kind of call, such as `now`, `new_uuid`, or `undo 3` for the undo of call 3.
    pub kind: String,
    /// The serialized result.
    pub value: Payload,
    /// The sequence number of the entry that settled the call; 0 while an undo is unfinished.
    pub settled: u64,
}

/// The kind of a call that is neither a step nor a wait. See [`ValueState::kind()`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ValueKind<'a> {
    /// A call of `now`.
    Now,
    /// A call of `new_uuid`.
    Uuid,
    /// A call of `undo` for this step.
    Undo(CallNumber),
    /// A call that waits until the withdrawn steps of a race, an `undo_on_error!` block or a rewind are undone.
    Withdrawal,
    /// A placeholder for a call whose branch lost before the call started.
    NeverBegan,
    /// A call of `publish_state`.
    ShowState,
    /// The answer to the request that this wait received.
    Answer(CallNumber),
    /// The detached start of the saga with this name.
    DetachedStart(&'a str),
    /// A kind that this version does not know.
    Unknown(&'a str),
}
