//! The channel between a saga's body and its driver: the body queues requests, and the driver supplies answers.
//!
//! Calls are numbered in the order in which the body makes them. That order depends only on the order of the answers,
//! which a replay reproduces. The body never sees a store, a clock or a cancellation; a suspended body is simply not
//! polled.

mod codes;
mod failure;
mod fan_outs;
mod inputs;
mod part_stubs;
mod positions;
mod reread;
mod unread;

pub use codes::{Advice, Author, Code};
pub use failure::{
    Basis, CheckResult, Failure, FailureReport, NO_ERROR, StepError, StepErrorRecord, Unanswered, catch_panic, cut,
    display_safely,
};
pub use fan_outs::FanOuts;
pub use inputs::{Callee, DecodeError, EncodeError, WrittenInputs};
pub use part_stubs::PartStubs;
pub use reread::{Evidence, Reread, ValueReader};
pub(crate) use unread::unreadable_call;
pub use unread::{CallReaders, FullReader, Rewrite, Unread};

use crate::definition::PartVersions;
use crate::identity::Position;
use crate::payload::{Payload, PayloadError};
use crate::run::{CallNumber, RunId, Timestamp};
use crate::sparse::SparseMap;
use positions::Positions;
use std::fmt;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Waker;
use std::time::Duration;

/// The context of a saga's body. Pass it as the first argument to every step, wait and child in the body.
#[derive(Debug)]
pub struct Saga {
    #[doc(hidden)]
    pub exchange: Exchange,
}

/// A numbered request from a body to its driver.
#[derive(Debug, Clone, PartialEq)]
pub struct Request {
    /// The number that the exchange assigned to the request.
    pub call: CallNumber,
    /// The requested operation.
    pub kind: RequestKind,
    /// The position of a call that needs an identity, if its number depends on the order of replies.
    pub position: Option<Position>,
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
    /// Waits on a durable timer.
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
    /// Ends and undoes the calls of branches that have lost a race, or of an `undo_on_error!` block that has failed.
    Withdraw {
        /// The calls to end and undo, in ascending order.
        calls: Vec<CallNumber>,
    },
    /// A placeholder for an unanswered request of a losing branch. It gets no answer, but its number must be journaled.
    Withdrawn,
    /// Reads the store's clock.
    Now,
    /// Generates a random UUID.
    Uuid,
}

/// The timeout of a wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    /// After this duration, counted from the entry that starts the wait.
    After(Duration),
    /// At this time.
    At(Timestamp),
}

/// Reads a signal as the type that a wait expects.
#[derive(Clone, Copy)]
pub struct SignalReader {
    /// Deserializes the signal, and returns the value that waits match on, if any.
    pub matching: fn(&Payload) -> Result<Option<String>, PayloadError>,
    /// Finds a part of the signal that the type does not read.
    pub in_full: FullReader,
}

impl SignalReader {
    /// Accepts every signal.
    pub const ANY: SignalReader = SignalReader { matching: |_| Ok(None), in_full: FullReader::ANY };
}

impl fmt::Debug for SignalReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Reads")
    }
}

/// Readers always compare equal, because the name of the signal determines the reader.
impl PartialEq for SignalReader {
    fn eq(&self, _: &SignalReader) -> bool {
        true
    }
}

/// The driver's answer to a request.
#[derive(Debug, Clone, PartialEq)]
pub enum Answer {
    /// The step completed with this output.
    Done(Payload),
    /// The step failed, and left no effect.
    Failed(StepErrorRecord),
    /// The step was not sent, because its `once` key has an effect already. The ID is that of the holder's run.
    Duplicate(RunId),
    /// The signal's payload, or `None` if the wait timed out.
    Signal(Option<Payload>),
    /// The sleep is over.
    Slept,
    /// The request completed without a value, or an operator skipped the step.
    Nothing,
    /// A time, a UUID, or the ID of a detached run.
    Value(Payload),
}

/// An error in the body or its journal that prevents the body from continuing.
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
    #[error("{}", unreadable_call(*call, source))]
    Recorded {
        /// The call that recorded it.
        call: CallNumber,
        /// The deserialization error.
        source: PayloadError,
    },
    /// An answer does not match the kind of its request.
    #[error("the answer to call {call} does not match the kind of its request")]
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

/// The version under which a run started, and the call numbers that its body must skip because of rewinds.
#[derive(Debug)]
pub struct RunHistory {
    /// The version of the saga that started the run.
    pub version: u32,
    /// The ranges of call numbers that rewinds have withdrawn.
    pub withdrawn: Vec<Range<u32>>,
}

#[derive(Debug, Default)]
struct State {
    /// The number of the next call.
    next: u32,
    history: Option<Box<RunHistory>>,
    /// The versions of the parts with which the run started. `None` for those of this code.
    part_versions: Option<Arc<PartVersions>>,
    requests: Vec<Request>,
    /// The waker of each unanswered call, so that a fork polls only the branch that an answer is for.
    waiting: SparseMap<CallNumber, Waker>,
    answers: SparseMap<CallNumber, Answer>,
    fault: Option<Box<BodyFault>>,
    /// The calls of the parts and branches that have failed, and whose error the body has handled.
    failed: Vec<CallNumber>,
    part_stubs: Option<Box<PartStubs>>,
    fan_outs: FanOuts,
    /// `None` until the first branch.
    positions: Option<Box<Positions>>,
}

impl State {
    /// Advances `next` past the call numbers that rewinds have withdrawn.
    fn skip_withdrawn(&mut self) {
        let withdrawn = self.history.as_ref().map_or(&[][..], |history| &history.withdrawn);
        while let Some(calls) = withdrawn.iter().find(|calls| calls.contains(&self.next)) {
            self.next = calls.end;
        }
    }
}

impl Saga {
    /// Returns the context for one of several concurrent branches. Used by generated code.
    #[doc(hidden)]
    pub fn branch(&mut self) -> Saga {
        let branch =
            self.exchange.with_state(|state| state.positions.get_or_insert_default().fork(self.exchange.branch));
        Saga { exchange: Exchange { branch, ..self.exchange.clone() } }
    }

    /// Returns the context for the body of a part that has its own `version`. Used by generated code.
    #[doc(hidden)]
    pub fn in_versioned_part(&mut self, name: &'static &'static str) -> Saga {
        Saga { exchange: Exchange { part: Some(name), ..self.exchange.clone() } }
    }
}

/// The channel between a body and its driver. Each branch has a clone.
#[derive(Debug, Clone)]
pub struct Exchange {
    run: RunId,
    state: Arc<Mutex<State>>,
    /// The innermost branch.
    branch: Position,
    /// The innermost scope that collects calls.
    scope: Option<Arc<Scope>>,
    /// The name of the innermost part that has its own `version`. The second reference keeps the exchange small.
    part: Option<&'static &'static str>,
}

/// The calls of one branch of a race, or of a part or fork, including those of nested branches.
#[derive(Debug)]
pub struct Scope {
    calls: Mutex<Vec<CallNumber>>,
    outer: Option<Arc<Scope>>,
    is_closed: AtomicBool,
}

impl Scope {
    /// Marks the scope as ended, so that [`Exchange::enter_scope`] can remove it from the exchange.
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
        Exchange { run, state: Arc::default(), branch: Position::default(), scope: None, part: None }
    }

    /// Returns a clone for one branch of a race, and the scope that collects the branch's calls.
    pub fn scoped(&self) -> (Exchange, Arc<Scope>) {
        let scope =
            Arc::new(Scope { calls: Mutex::default(), outer: self.scope.clone(), is_closed: AtomicBool::new(false) });
        (Exchange { scope: Some(scope.clone()), ..self.clone() }, scope)
    }

    /// Opens a scope on this exchange instead of on a clone.
    pub fn enter_scope(&mut self) -> Arc<Scope> {
        while let Some(closed) = self.scope.take_if(|scope| scope.is_closed.load(Ordering::Relaxed)) {
            self.scope.clone_from(&closed.outer);
        }
        let (scoped, scope) = self.scoped();
        *self = scoped;
        scope
    }

    /// Records the calls of a failed part or branch whose error the body handled.
    pub fn note_failed(&self, calls: Vec<CallNumber>) {
        self.with_state(|state| state.failed.extend(calls));
    }

    /// Removes and returns the calls recorded by `note_failed`. The simulator checks them.
    pub fn take_failed(&self) -> Vec<CallNumber> {
        self.with_state(|state| std::mem::take(&mut state.failed))
    }

    /// Replaces parts in a test. Call it before the body's first poll.
    pub fn stub_parts(&self, stubs: PartStubs) {
        self.with_state(|state| state.part_stubs = Some(Box::new(stubs)));
    }

    /// Calls `action`, if a test has replaced parts.
    pub fn with_part_stubs<T>(&self, action: impl FnOnce(&mut PartStubs) -> Option<T>) -> Option<T> {
        self.with_state(|state| action(state.part_stubs.as_mut()?))
    }

    /// Returns the ID of the run.
    pub fn run(&self) -> RunId {
        self.run
    }

    fn with_state<T>(&self, action: impl FnOnce(&mut State) -> T) -> T {
        // No critical section can panic halfway, so the state is consistent even if the mutex is poisoned.
        action(&mut self.state.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Queues a request, and returns the call number assigned to it. Its answer wakes `waker`.
    pub fn ask(&self, kind: RequestKind, waker: &Waker) -> CallNumber {
        self.with_state(|state| {
            let call = CallNumber(state.next);
            state.next += 1;
            state.skip_withdrawn();
            // Most bodies make one request at a time.
            if state.requests.is_empty() {
                state.requests.reserve_exact(1);
            }
            let position = state.positions.as_mut().and_then(|positions| match kind {
                RequestKind::Step { name, .. } => positions.next(self.branch, name),
                RequestKind::Detach { saga, .. } => positions.detach(self.branch, saga),
                RequestKind::Uuid => positions.next(self.branch, "new_uuid"),
                _ => None,
            });
            state.requests.push(Request { call, kind, position });
            state.waiting.insert(call, waker.clone());
            for scope in std::iter::successors(self.scope.as_deref(), |scope| scope.outer.as_deref()) {
                scope.calls.lock().unwrap_or_else(PoisonError::into_inner).push(call);
            }
            call
        })
    }

    /// Records that the next calls belong to a fan-out with this many items. `bound` is its `at most`.
    pub fn note_fan_out(&self, items: usize, bound: Option<usize>) {
        self.with_state(|state| state.fan_outs.add(CallNumber(state.next), items as u64, bound));
    }

    /// Returns the fan-outs that the body has reached.
    pub fn fan_outs(&self) -> FanOuts {
        self.with_state(|state| state.fan_outs.clone())
    }

    /// Sets the run's history. Call it before the body makes its first request.
    pub fn set_history(&self, history: RunHistory) {
        self.with_state(|state| {
            state.history = Some(Box::new(history));
            state.skip_withdrawn();
        });
    }

    /// Returns whether the run started under this version, or a later one, of its saga or of the current part.
    pub fn began_since(&self, version: u32) -> bool {
        self.with_state(|state| match self.part {
            Some(&part) => {
                state.part_versions.as_ref().is_none_or(|parts| parts.get(part).copied().unwrap_or(1) >= version)
            }
            None => state.history.as_ref().is_none_or(|history| history.version >= version),
        })
    }

    /// Sets the versions of the parts, for a run that started with other code. Call it before the body is polled.
    pub fn set_part_versions(&self, versions: PartVersions) {
        self.with_state(|state| state.part_versions = Some(Arc::new(versions)));
    }

    /// Returns the number that the next request will get.
    pub fn next_call(&self) -> CallNumber {
        self.with_state(|state| CallNumber(state.next))
    }

    /// Removes and returns the answer to a call. If it has not arrived, it will wake `waker`.
    pub fn take_answer(&self, call: CallNumber, waker: &Waker) -> Option<Answer> {
        self.with_state(|state| {
            if let Some(waiting) = state.waiting.get_mut(call) {
                waiting.clone_from(waker);
            }
            state.answers.remove(call)
        })
    }

    /// Records that the body cannot continue. Only the first fault is kept.
    pub fn fail(&self, fault: BodyFault) {
        self.with_state(|state| {
            state.fault.get_or_insert_with(|| Box::new(fault));
        });
    }

    /// Stores the answer to a call until the body is polled.
    pub fn answer(&self, call: CallNumber, answer: Answer) {
        let waiting = self.with_state(|state| {
            state.answers.insert(call, answer);
            if state.waiting.len() > 1 {
                state.positions.get_or_insert_default().note_concurrent_answer(state.next);
            }
            state.waiting.remove(call)
        });
        if let Some(waker) = waiting {
            waker.wake();
        }
    }

    /// Passes the queued requests to `take` in order, or returns the body's fault if it has one.
    pub fn take_requests(&self, take: impl FnMut(Request)) -> Result<(), BodyFault> {
        self.with_state(|state| {
            if let Some(fault) = state.fault.take() {
                return Err(*fault);
            }
            state.requests.drain(..).for_each(take);
            Ok(())
        })
    }
}
