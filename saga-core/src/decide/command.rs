//! What arrives for a run from outside: signals, cancels and decisions, and what taking them up writes.

use super::directive::{self, DIRECTIVE, Directive};
use super::{Next, Situation, answers, pauses};
use crate::exchange::StepErrorRecord;
use crate::journal::{Action, By, Cause, ChildReport, Decision, End, Entry, Review, Run, side};
use crate::payload::{Payload, PayloadError};
use crate::run::CallNumber;
use serde::{Deserialize, Serialize};

/// One item of a run's inbox.
#[derive(Debug, Clone, PartialEq)]
pub struct Item {
    /// Its number in the inbox.
    pub number: u64,
    /// What it is.
    pub command: Command,
}

/// What is asked of a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// A signal for the body.
    Signal {
        /// Its name.
        name: String,
        /// The message.
        payload: Payload,
    },
    /// Stop and undo.
    Cancel {
        /// Who asks.
        by: String,
        /// Why.
        reason: String,
    },
    /// From a child: what became of it.
    ChildReported {
        /// The call that it is of.
        call: CallNumber,
        /// What it says.
        report: ChildReport,
    },
    /// From the parent: the run is needed no more, and ends by itself.
    Release,
    /// A decision about a review.
    Decide {
        /// The review's number.
        review: u32,
        /// The decision.
        decision: Decision,
        /// Who decides.
        by: String,
        /// Why; for marks, the evidence.
        note: String,
    },
}

impl Command {
    /// The payload in it.
    pub(crate) fn payload_mut(&mut self) -> Option<&mut Payload> {
        match self {
            Command::Signal { payload, .. } => Some(payload),
            Command::Decide { decision, .. } => decision.payload_mut(),
            Command::ChildReported { report, .. } => report.payload_mut(),
            Command::Cancel { .. } | Command::Release => None,
        }
    }
}

impl Directive {
    pub(crate) fn command(&self) -> Result<Command, PayloadError> {
        Ok(Command::Signal { name: DIRECTIVE.to_owned(), payload: Payload::written(self)? })
    }
}

impl Item {
    pub(crate) fn is_directive(&self) -> bool {
        matches!(&self.command, Command::Signal { name, .. } if name == DIRECTIVE)
    }

    pub(crate) fn directive(&self) -> Option<Directive> {
        match &self.command {
            Command::Signal { payload, .. } if self.is_directive() => serde_json::from_slice(payload.bytes()).ok(),
            _ => None,
        }
    }
}

/// Takes up the first cancel, decision, directive or release that waits. Signals wait for the body, and what a child says for its call.
pub(super) fn take(at: &Situation<'_>) -> Option<Next> {
    at.inbox.iter().find_map(|item| match &item.command {
        Command::Signal { payload, .. } if item.is_directive() => {
            directive::take(at, item.number, payload).map(Next::Write)
        }
        Command::Signal { .. } | Command::ChildReported { .. } => None,
        Command::Release => Some(Next::Write(vec![Entry::Released { request: item.number }])),
        Command::Cancel { by, reason } => Some(Next::Write(pauses::cancel(at.run, item.number, by, reason))),
        Command::Decide { .. } if answers::is_left_to_its_wait(at, item) => None,
        Command::Decide { review, .. } if let Some(call) = side::asked_by(*review) => {
            Some(Next::Write(answers::take(at, call, item)))
        }
        Command::Decide { review, decision, by, note } => {
            Some(Next::Write(decide(at, item.number, *review, decision, by, note)))
        }
    })
}

fn decide(at: &Situation<'_>, request: u64, review: u32, decision: &Decision, by: &str, note: &str) -> Vec<Entry> {
    let refused = |why: &str| vec![Entry::DecisionRefused { review, request, by: by.to_owned(), why: why.to_owned() }];
    if side::is_discrepancy(review) {
        return refused("a discrepancy is settled with `Operator::decide`");
    }
    let Some(open) = at.run.open_review().filter(|open| open.number == review) else {
        return refused("the review is not open");
    };
    if !open.actions.contains(&decision.action()) {
        return refused("that is not among the actions that this review offers");
    }
    let needs_evidence = matches!(
        decision.action(),
        Action::MarkApplied | Action::MarkNotApplied | Action::MarkUndone | Action::Abandon
    );
    if needs_evidence && note.trim().is_empty() {
        return refused("say on what evidence: the note is empty");
    }
    let settled =
        Entry::ReviewSettled { review, request, decision: decision.clone(), by: by.to_owned(), note: note.to_owned() };
    let mut entries = vec![settled];
    entries.extend(consequence(at, open, decision, by));
    entries
}

/// The calls whose effects, certain or possible, are left when the run is given up.
pub(crate) fn left(run: &Run) -> Vec<CallNumber> {
    run.steps().filter(|(_, step)| step.may_have_an_effect()).map(|(call, _)| call).collect()
}

/// What a decision writes besides itself. Attempts that it makes due follow from the fold.
fn consequence(at: &Situation<'_>, review: &Review, decision: &Decision, by: &str) -> Option<Entry> {
    match (decision, review.call) {
        (Decision::Abandon, _) => Some(Entry::Ended { end: End::Abandoned { by: by.to_owned(), left: left(at.run) } }),
        (Decision::Compensate, None) => Some(Entry::UnwindStarted { cause: Cause::Decided { by: by.to_owned() } }),
        (Decision::MarkApplied { output }, Some(call)) => {
            Some(Entry::StepDone { call, output: output.clone(), by: By::Person })
        }
        (Decision::MarkUndone, Some(call)) => Some(Entry::Undone { call, by: By::Person }),
        (Decision::MarkNotApplied, Some(call)) => {
            let step = at.run.step(call).and_then(|step| at.definition.step(&step.step));
            let must_go_on = at.run.past_pivot_besides(call) && step.is_none_or(|step| step.retriable);
            let goes_on = must_go_on && at.run.goes_forward(call);
            (!goes_on).then(|| Entry::StepFailed {
                call,
                error: StepErrorRecord::Unanswered(format!("{by} found that the step was not applied")),
            })
        }
        _ => None,
    }
}
