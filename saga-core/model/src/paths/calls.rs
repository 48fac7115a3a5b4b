//! The calls of a run, reduced to the facts that a graph can be matched against.

use super::graph::Role;
use crate::definition::{ANSWERS, SHOWS};
use crate::journal::{CallState, Run, StepStatus, ValueKind, WaitKind};
use crate::run::CallNumber;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation<'a> {
    Node(Role<'a>),
    /// The undo of a race's losers, or of a failed block. It has no node.
    Withdrawal,
    /// A call whose branch lost before the call started. The journal does not name it.
    NeverBegan,
}

/// The edges that may follow a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Exit {
    Any,
    Done,
    Refused,
}

#[derive(Debug, Clone, Copy)]
pub struct Call<'a> {
    pub number: CallNumber,
    pub operation: Operation<'a>,
    pub(super) exit: Exit,
    /// The sequence number of the call's first entry.
    pub started: u64,
    /// The sequence number of the entry with its result, if the body can have received that.
    pub settled: Option<u64>,
    pub has_lost: bool,
    /// Whether a later step consumed this step's evidence.
    pub is_consumed: bool,
}

impl Call<'_> {
    pub(super) fn fits(&self, node: Role<'_>) -> bool {
        match (self.operation, node) {
            (Operation::NeverBegan, _) => node.is_call(),
            (Operation::Node(Role::Undo(_)), Role::Undo(None)) => true,
            (Operation::Node(role), _) => role == node,
            (Operation::Withdrawal, _) => false,
        }
    }
}

/// Returns all calls of a run in order, including those that a rewind withdrew.
pub fn calls<'a>(run: &'a Run) -> Vec<Call<'a>> {
    let unwound = run.unwind_sequence().unwrap_or(u64::MAX);
    let call = |(number, state): (u32, &'a CallState)| {
        let number = CallNumber(number);
        let (operation, exit) = operation(run, number, state);
        Call {
            number,
            operation,
            exit,
            started: run.start_sequence(number).unwrap_or(u64::MAX),
            settled: state.settled().filter(|settled| *settled < unwound),
            has_lost: run.has_lost(number) || operation == Operation::NeverBegan,
            is_consumed: run.step(number).is_some_and(|step| step.consumed_by.is_some()),
        }
    };
    (0..).zip(&run.calls).map(call).collect()
}

fn operation<'a>(run: &'a Run, call: CallNumber, state: &'a CallState) -> (Operation<'a>, Exit) {
    let (role, exit) = match state {
        CallState::Step(step) => (
            if step.child.is_some() { Role::Child(&step.step) } else { Role::Step(&step.step) },
            if step.status == StepStatus::Open || run.has_passed(call) { Exit::Done } else { Exit::Refused },
        ),
        CallState::Wait(wait) => match &wait.kind {
            WaitKind::Signal { name, .. } => (Role::Signal(name.split('[').next().unwrap_or(name)), Exit::Any),
            WaitKind::Sleep { .. } => (Role::Sleep, Exit::Any),
        },
        CallState::Value(value) => match value.kind() {
            ValueKind::Withdrawal => return (Operation::Withdrawal, Exit::Any),
            ValueKind::NeverBegan => return (Operation::NeverBegan, Exit::Any),
            ValueKind::Undo(call) => (Role::Undo(run.step(call).map(|step| step.step.as_str())), Exit::Done),
            ValueKind::DetachedStart(saga) => (Role::Detached(saga), Exit::Any),
            ValueKind::ShowState => (Role::Value(SHOWS), Exit::Any),
            ValueKind::Answer(_) => (Role::Value(ANSWERS), Exit::Any),
            ValueKind::Now | ValueKind::Uuid | ValueKind::Unknown(_) => (Role::Value(&value.kind), Exit::Any),
        },
    };
    (Operation::Node(role), exit)
}
