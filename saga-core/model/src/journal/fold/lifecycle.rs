//! Folds the start of a run, the values that it inherits, and its end.

use super::Rejection;
use crate::journal::entries::{Cause, Delay, End, Entry, RulesVersion, RunContext};
use crate::journal::error::Broken;
use crate::journal::state::{Index, Run, RunPhase};
use crate::payload::Payload;
use crate::run::{Priority, RunId, Timestamp};

impl Run {
    /// Creates a run from its first entry. Fails if that entry is not `started`.
    pub fn begin(id: RunId, first: &Entry, at: Timestamp) -> Result<Run, Broken> {
        let Entry::Started { saga, version, fingerprint, tenant, inputs, deadline, parent } = first else {
            return Err(Broken::NoBeginning);
        };
        let mut run = Run {
            id,
            saga: saga.clone(),
            version: *version,
            fingerprint: *fingerprint,
            tenant: tenant.clone(),
            inputs: inputs.clone(),
            started: at,
            delayed_until: None,
            turn: 1,
            next_turn: None,
            previous_turn: None,
            shown: None,
            labels: Vec::new(),
            trace: None,
            first_input: None,
            deadline: deadline.map(|duration| at.plus(duration)),
            parent: *parent,
            held: None,
            released: false,
            length: 1,
            updated: at,
            worker: None,
            calls: Vec::new(),
            phase: RunPhase::Forward,
            cause: None,
            cancel: None,
            reviews: Vec::new(),
            inbox_taken: Vec::new(),
            rules: RulesVersion::CURRENT,
            key_forms: Vec::new(),
            optional: None,
            index: Index::default(),
        };
        run.note_large_payload(1, first);
        Ok(run)
    }

    /// Delays the body. The deadline moves by as much, because the delay does not count against it.
    pub(super) fn delay_start(&mut self, delay: Delay, at: Timestamp) -> Result<(), Rejection> {
        self.require_second_entry()?;
        let until = match delay {
            Delay::After(duration) => at.plus(duration),
            Delay::Until(until) => until.max(at).min(Timestamp::LATEST),
        };
        self.delayed_until = Some(until);
        self.deadline = self.deadline.map(|deadline| deadline.plus(until.since(at)));
        Ok(())
    }

    pub(super) fn begin_turn(&mut self, turn: u64, previous: RunId, first_input: &Payload) -> Result<(), Rejection> {
        self.require_second_entry()?;
        self.turn = turn;
        self.previous_turn = Some(previous);
        self.first_input = Some(Box::new(first_input.clone()));
        Ok(())
    }

    fn require_second_entry(&self) -> Result<(), Rejection> {
        if self.length > 1 { Err("it can only be the second entry") } else { Ok(()) }
    }

    pub(super) fn name_first_turn(&mut self, first: RunId) -> Result<(), Rejection> {
        if self.previous_turn.is_none() || self.length != 2 {
            return Err("it can only be the third entry of a later turn");
        }
        self.optional_mut().inherited.first_turn = Some(first);
        Ok(())
    }

    pub(super) fn carry_state_over(&mut self, state: &Payload) -> Result<(), Rejection> {
        if self.previous_turn.is_none() || !self.calls.is_empty() {
            return Err("only a later turn inherits a state, before its first call");
        }
        self.optional_mut().inherited.carried_state = Some(state.clone());
        Ok(())
    }

    pub(super) fn prioritize(&mut self, priority: Priority) -> Result<(), Rejection> {
        if self.priority().is_some() || !self.calls.is_empty() {
            return Err("a run gets its priority once, before its first call");
        }
        self.optional_mut().inherited.priority = Some(priority);
        Ok(())
    }

    pub(super) fn set_context(&mut self, pairs: &Payload) -> Result<(), Rejection> {
        if !self.context().is_empty() || !self.calls.is_empty() {
            return Err("a run gets its context once, before its first call");
        }
        // An operator's tool may lack the codec, and so be unable to read the context. It still shows the rest of the
        // run.
        if pairs.plain().is_ok() {
            self.optional_mut().inherited.context =
                RunContext::read(pairs).ok_or("expected a JSON object of strings")?;
        }
        Ok(())
    }

    /// Consumes a cancel. If there are several, the run keeps the caller and the reason of the first.
    pub(super) fn take_cancel(&mut self, item: u64, by: &str, reason: &str) {
        self.inbox_taken.push(item);
        if self.cancel.is_none() {
            self.cancel = Some(Box::new((by.to_owned(), reason.to_owned())));
        }
    }

    pub(super) fn start_unwind(&mut self, cause: &Cause) -> Result<(), Rejection> {
        if self.phase != RunPhase::Forward {
            return Err("the unwind has already begun");
        }
        if self.has_unconsumed_pivot() {
            return Err("a run cannot unwind past its pivot");
        }
        self.cause = Some(Box::new(cause.clone()));
        self.phase = RunPhase::Unwinding(cause.clone());
        self.end_pauses(|_| true);
        Ok(())
    }

    /// Completes a turn of an endless saga, whose next turn is the run `next`.
    pub(super) fn end_turn(&mut self, next: RunId) -> Result<(), Rejection> {
        if self.phase != RunPhase::Forward || self.parent.is_some() || self.open_steps().next().is_some() {
            return Err("a turn cannot end here");
        }
        self.next_turn = Some(next);
        self.phase = RunPhase::Ended(End::Completed { output: Payload::from_bytes(*b"null") });
        Ok(())
    }

    pub(super) fn end_run(&mut self, end: &End) -> Result<(), Rejection> {
        let is_forward = self.phase == RunPhase::Forward;
        let fits_the_phase = match end {
            End::Completed { .. } => is_forward,
            End::Refused { .. } | End::Cancelled => !is_forward,
            End::Abandoned { .. } => true,
        };
        if !fits_the_phase {
            return Err("the run cannot end this way in its current phase");
        }
        self.phase = RunPhase::Ended(end.clone());
        Ok(())
    }
}
