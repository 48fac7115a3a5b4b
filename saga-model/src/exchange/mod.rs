//! How a body asks and is answered: the one place through which a body and whoever drives it talk.
//!
//! Decides call numbers: in the order in which a body asks. That order follows from the order of the answers, which a
//! replay repeats. A body that is polled leaves requests here or has been answered; it never sees a store, a clock or a
//! cancel: suspension means only that it is not polled again.

mod failure;
mod inputs;

pub use failure::{
    BLOB_STORE_FAILED, Failure, FailureReport, Found, StepError, StepErrorRecord, Unanswered, catch_panic, cut,
    display_safely,
};
pub use inputs::{DecodeError, EncodeError, WrittenInputs};

use crate::payload::{Payload, PayloadError};
use crate::run::{CallNumber, RunId, Timestamp};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The context of a saga's body. Pass it as the first argument to every step, wait and child in the body.
#[derive(Debug)]
pub struct Saga {
    #[doc(hidden)]
    pub exchange: Exchange,
}

/// What a body asks for.
#[derive(Debug, Clone, PartialEq)]
pub struct Request {
    #[doc(hidden)]
    pub call: CallNumber,
    #[doc(hidden)]
    pub kind: RequestKind,
}

/// The operation that a body requests.
#[derive(Debug, Clone, PartialEq)]
pub enum RequestKind {
    /// Calls a step or a child.
    Step {
        /// The name of the step, or of the child's saga.
        name: &'static str,
        /// The serialized arguments.
        inputs: WrittenInputs,
    },
    /// Waits for a signal.
    Signal {
        /// The name of the signal.
        name: &'static str,
        /// The JSON value that the signal must match, if any.
        matching: Option<String>,
        /// The end of the wait; `None` to wait forever.
        limit: Option<Limit>,
        /// Deserializes a candidate signal.
        reads: SignalReader,
    },
    /// Sleeps.
    Sleep {
        /// The end of the sleep.
        limit: Limit,
    },
    /// Undoes one step, and continues.
    Undo {
        /// The step to undo.
        undone: CallNumber,
    },
    /// Ends this turn, and starts the next.
    Again {
        /// The parameters of the next turn.
        inputs: Payload,
    },
    /// Starts a detached run.
    Detach {
        /// The name of its saga.
        saga: &'static str,
        /// Its parameters.
        inputs: Payload,
    },
    /// Publishes a state for clients to read.
    Show {
        /// The serialized state.
        state: Payload,
    },
    /// Answers the request that the wait `to` has received.
    Reply {
        /// The wait that received the request.
        to: CallNumber,
        /// The serialized answer.
        answer: Payload,
    },
    /// The branches that made these calls have lost a race.
    Withdraw {
        /// The calls to end and undo, in ascending order.
        calls: Vec<CallNumber>,
    },
    /// Stands for an unanswered request of such a branch. It gets no answer, but its number needs an entry.
    Withdrawn,
    /// Reads the store's clock.
    Now,
    /// Generates a random UUID.
    Uuid,
}

/// When a wait ends by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    /// After this duration, counted from the entry that starts the wait.
    After(Duration),
    /// At this time.
    At(Timestamp),
}

/// Reads a message as the type that a wait is for, and answers with the value by which waits choose.
#[derive(Clone, Copy)]
pub struct SignalReader(pub fn(&Payload) -> Result<Option<String>, PayloadError>);

impl fmt::Debug for SignalReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Reads")
    }
}

/// It follows from the name of the signal.
impl PartialEq for SignalReader {
    fn eq(&self, _: &SignalReader) -> bool {
        true
    }
}

/// What it is answered.
#[derive(Debug, Clone, PartialEq)]
pub enum Answer {
    /// The step completed with this output.
    Done(Payload),
    /// The step failed, and left no effect.
    Failed(StepErrorRecord),
    /// The signal's payload, or `None` if the wait timed out.
    Signal(Option<Payload>),
    /// The sleep is over.
    Slept,
    /// What was asked for is done, and has no value.
    Nothing,
    /// A time, a UUID, or the ID of a detached run.
    Value(Payload),
}

/// Why a body cannot go on although nothing is wrong with the world.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum BodyFault {
    /// The arguments of a call cannot be serialized.
    #[error("call {call} (`{step}`) cannot be journaled: {source}")]
    Inputs {
        /// The number that the call would have had.
        call: CallNumber,
        /// The name of the step or function.
        step: &'static str,
        /// The serialization error.
        source: EncodeError,
    },
    /// A recorded result cannot be deserialized.
    #[error("what call {call} recorded cannot be read by this code: {source}")]
    Recorded {
        /// The call that recorded it.
        call: CallNumber,
        /// The deserialization error.
        source: PayloadError,
    },
    /// An answer is of another kind than its request.
    #[error("the body asked for a step and was answered with something else at call {call}")]
    Mismatch {
        /// The call that was answered.
        call: CallNumber,
    },
    /// The body awaited a future that is neither a step nor a wait.
    #[error("the body awaits something that is not journaled")]
    NotJournaled,
    /// The body panicked with this message.
    #[error("the body panicked: {0}")]
    Panicked(String),
}

/// The version under which a run began, and the numbers of the calls that it has taken back.
#[derive(Debug)]
pub struct RunHistory {
    /// The version of the saga that started the run.
    pub version: u32,
    /// The ranges of call numbers that rewinds took back.
    pub withdrawn: Vec<Range<u32>>,
}

impl State {
    /// Moves on to a number that was not taken back.
    fn pass_withdrawn(&mut self) {
        let withdrawn = self.past.as_ref().map_or(&[][..], |past| &past.withdrawn);
        while let Some(calls) = withdrawn.iter().find(|calls| calls.contains(&self.next)) {
            self.next = calls.end;
        }
    }
}

#[derive(Debug, Default)]
struct State {
    next: u32,
    /// What a replay has to know of the run's past, where there is anything.
    past: Option<Box<RunHistory>>,
    asked: Vec<Request>,
    answers: BTreeMap<CallNumber, Answer>,
    fault: Option<Box<BodyFault>>,
    /// The calls of the parts and branches that have failed, and whose error the body has handled.
    failed: Vec<CallNumber>,
}

impl Saga {
    /// A handle for one branch beside others. Used by generated code.
    #[doc(hidden)]
    pub fn branch(&mut self) -> Saga {
        Saga { exchange: self.exchange.clone() }
    }
}

/// The channel between a body and its driver. Each branch has a clone.
#[derive(Debug, Clone)]
pub struct Exchange {
    run: RunId,
    state: Arc<Mutex<State>>,
    /// The innermost scope that collects calls.
    scope: Option<Arc<Scope>>,
}

/// The calls of one branch of a race, or of a compound, including those of the branches within it.
#[derive(Debug)]
pub struct Scope {
    calls: Mutex<Vec<CallNumber>>,
    outer: Option<Arc<Scope>>,
    is_closed: AtomicBool,
}

impl Scope {
    /// Lets [`Exchange::enter_scope`] remove it from the handle.
    pub fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
    }

    /// Removes and returns the calls collected so far.
    pub fn take_calls(&self) -> Vec<CallNumber> {
        std::mem::take(&mut self.calls.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Exchange {
    /// Creates the exchange of a body that has made no call yet.
    pub fn new(run: RunId) -> Self {
        Exchange { run, state: Arc::default(), scope: None }
    }

    /// The same exchange for a branch of a race, and the list of that branch's calls.
    pub fn scoped(&self) -> (Exchange, Arc<Scope>) {
        let scope =
            Arc::new(Scope { calls: Mutex::default(), outer: self.scope.clone(), is_closed: AtomicBool::new(false) });
        (Exchange { scope: Some(scope.clone()), ..self.clone() }, scope)
    }

    /// Begins a scope on this very exchange.
    pub fn enter_scope(&mut self) -> Arc<Scope> {
        while let Some(closed) = self.scope.take_if(|scope| scope.is_closed.load(Ordering::Relaxed)) {
            self.scope.clone_from(&closed.outer);
        }
        let scope;
        (*self, scope) = self.scoped();
        scope
    }

    /// Records the calls of a failed part or branch whose error the body handled.
    pub fn note_failed(&self, calls: Vec<CallNumber>) {
        self.with(|state| state.failed.extend(calls));
    }

    /// Takes the calls that have failed since the last time. The simulator checks them.
    pub fn take_failed(&self) -> Vec<CallNumber> {
        self.with(|state| std::mem::take(&mut state.failed))
    }

    /// Returns the ID of the run.
    pub fn run(&self) -> RunId {
        self.run
    }

    fn with<T>(&self, act: impl FnOnce(&mut State) -> T) -> T {
        // Nothing in here can panic half way, so a poisoned lock still guards a sound state.
        act(&mut self.state.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Queues a request, and returns the call number assigned to it.
    pub fn ask(&self, kind: RequestKind) -> CallNumber {
        self.with(|state| {
            let call = CallNumber(state.next);
            state.next += 1;
            state.pass_withdrawn();
            // Most bodies ask for one thing at a time.
            if state.asked.is_empty() {
                state.asked.reserve_exact(1);
            }
            state.asked.push(Request { call, kind });
            for scope in std::iter::successors(self.scope.as_deref(), |scope| scope.outer.as_deref()) {
                scope.calls.lock().unwrap_or_else(PoisonError::into_inner).push(call);
            }
            call
        })
    }

    /// Before the body asks for anything.
    pub fn set_history(&self, past: RunHistory) {
        self.with(|state| {
            state.past = Some(Box::new(past));
            state.pass_withdrawn();
        });
    }

    /// Whether the run began under this version of its saga, or a later one.
    pub fn began_since(&self, version: u32) -> bool {
        self.with(|state| state.past.as_ref().is_none_or(|past| past.version >= version))
    }

    /// Returns the number that the next request will get.
    pub fn next_call(&self) -> CallNumber {
        self.with(|state| CallNumber(state.next))
    }

    /// Removes and returns the answer to a call, if it has arrived.
    pub fn take_answer(&self, call: CallNumber) -> Option<Answer> {
        self.with(|state| state.answers.remove(&call))
    }

    /// Records that the body cannot continue. Only the first fault is kept.
    pub fn fail(&self, fault: BodyFault) {
        self.with(|state| {
            state.fault.get_or_insert_with(|| Box::new(fault));
        });
    }

    /// Stores the answer to a call until the body is polled.
    pub fn answer(&self, call: CallNumber, answer: Answer) {
        self.with(|state| state.answers.insert(call, answer));
    }

    /// What was asked since the last time, in order.
    pub fn take_requests(&self) -> Result<Vec<Request>, BodyFault> {
        self.with(|state| match state.fault.take() {
            Some(fault) => Err(*fault),
            None => Ok(std::mem::take(&mut state.asked)),
        })
    }
}
