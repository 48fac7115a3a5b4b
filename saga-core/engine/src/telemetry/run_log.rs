//! Logs the failures, undos and unwinds of a run.
//!
//! Events are derived from journal entries when they are committed. Each is therefore logged once: not on a replay, and
//! not when a refused commit is repeated. Text from users is logged only as a field, on one line.

use saga_model::contract::Class;
use saga_model::decide::recaller;
use saga_model::definition::Definition;
use saga_model::exchange::{Code, FailureReport};
use saga_model::journal::{By, Cause, End, Entry, Look, Phase, Run};
use saga_model::run::{CallNumber, RunId};
use std::time::Duration;
use tracing::field::display;

/// Replaces a message that may quote a redacted value.
const REDACTED: &str = "[redacted]";

/// Logs the entries of one commit. `run` already includes them.
pub(crate) fn log_committed(run: &Run, definition: &Definition, entries: &[Entry]) {
    for (index, entry) in entries.iter().enumerate() {
        let attempt = |call, phase| Attempt { run, definition, call, phase, later: &entries[index + 1..] };
        match entry {
            Entry::AttemptFailed { call, phase, report, again_in, .. } => {
                attempt(*call, *phase).log_failure(report, *again_in, Source::Attempt);
            }
            Entry::AttemptDeferred { call, phase, report, again_in, .. } => {
                attempt(*call, *phase).log_failure(report, Some(*again_in), Source::Attempt);
            }
            Entry::AttemptLost { call, phase } => {
                let report = Code::WorkerLost.report(Class::Unknown, "the worker was lost during the attempt");
                attempt(*call, *phase).log_failure(&report, None, Source::Engine);
            }
            Entry::AttemptInterrupted { call, phase } => {
                let report = Code::Interrupted.report(Class::Unknown, "the worker interrupted the attempt");
                attempt(*call, *phase).log_failure(&report, None, Source::Engine);
            }
            Entry::Looked { call, found, again_in } => attempt(*call, Phase::Check).log_check(found, *again_in),
            Entry::Undone { call, by } => attempt(*call, Phase::Undo).log_undo(*by),
            Entry::UnwindStarted { .. } => {
                let Explanation { cause, reason } = Explanation::of(run, definition);
                let parent = run.parent.as_ref().map(|parent| display(parent.run));
                info!(run = %run.id, saga = run.saga, parent, cause, reason, "run is unwinding");
            }
            _ => {}
        }
    }
}

/// Logs the end of a quarantined run that a person has abandoned. No worker drives such a run, so no worker logs it.
pub fn log_abandoned(run: RunId, saga: &str, by: &str) {
    let reason = one_line(&format!("abandoned by {by} while quarantined"));
    info!(%run, saga, state = "abandoned", cause = "abandoned", reason, "run ended");
}

/// The log fields that explain why a run does not complete.
pub(crate) struct Explanation {
    pub(crate) cause: Option<&'static str>,
    pub(crate) reason: Option<String>,
}

impl Explanation {
    pub(crate) fn of(run: &Run, definition: &Definition) -> Explanation {
        // Every undo is logged with this explanation, so scan the steps only if one of them can redact.
        let has_redacting_step =
            || definition.redacts() && run.steps().any(|(_, step)| redacts(definition, &step.step));
        let (cause, reason) = match (run.ended(), run.cause.as_deref()) {
            (Some(End::Abandoned { by, left }), _) => {
                ("abandoned", format!("abandoned by {by}; effects left: {}", left.len()))
            }
            (Some(End::Completed { .. }), _) | (_, None) => return Explanation { cause: None, reason: None },
            // The body's error often wraps the error of a step or a child.
            (_, Some(Cause::Refused { .. })) if has_redacting_step() => ("refused", REDACTED.to_owned()),
            (_, Some(Cause::Refused { message, .. })) => ("refused", message.clone()),
            // The reason quotes the parent's error, which only the parent knows whether to redact.
            (_, Some(Cause::Cancelled { by, .. }))
                if run.parent.as_ref().is_some_and(|parent| *by == recaller(parent.run)) =>
            {
                ("cancelled", format!("cancelled by {by}"))
            }
            (_, Some(Cause::Cancelled { by, reason })) => ("cancelled", format!("cancelled by {by}: {reason}")),
            (_, Some(Cause::DeadlineExceeded)) => ("deadline", "the saga's deadline passed".to_owned()),
            (_, Some(Cause::Decided { by })) => ("decided", format!("{by} decided to unwind")),
        };
        Explanation { cause: Some(cause), reason: Some(one_line(&reason)) }
    }
}

/// Returns whether the step declares `redact` or, if the call is a child, whether one of the child's steps does.
fn redacts(definition: &Definition, step: &str) -> bool {
    definition.step(step).is_some_and(|step| !step.redacted.is_empty())
        || definition.child(step).is_some_and(Definition::redacts)
}

/// Replaces line breaks and other control characters, because not every subscriber escapes them.
fn one_line(text: &str) -> String {
    text.replace(|character: char| character.is_control() || matches!(character, '\u{2028}' | '\u{2029}'), " ")
}

/// The origin of a failure's message.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// The attempt has ended with it, so it may quote a redacted value.
    Attempt,
    /// The engine reports a lost or interrupted attempt with a fixed text, which quotes no value.
    Engine,
}

/// An attempt that has ended.
struct Attempt<'a> {
    run: &'a Run,
    definition: &'a Definition,
    call: CallNumber,
    phase: Phase,
    /// The entries that follow its outcome in the same commit.
    later: &'a [Entry],
}

impl Attempt<'_> {
    fn step(&self) -> &str {
        self.run.step(self.call).map_or("", |step| &step.step)
    }

    /// Returns the number of this attempt. If the same commit starts the next one, `run` already counts that one, so
    /// the number is taken from its entry instead.
    fn number(&self) -> u32 {
        let next = self.later.iter().find_map(|entry| match entry {
            Entry::AttemptStarted { call, phase, attempt, .. } if (*call, *phase) == (self.call, self.phase) => {
                Some(attempt.saturating_sub(1))
            }
            _ => None,
        });
        next.or_else(|| Some(self.run.step(self.call)?.attempts(self.phase).started)).unwrap_or(0)
    }

    /// Returns the next action if it is known, and the delay of a retry in milliseconds.
    fn next(&self, again_in: Option<Duration>) -> (Option<&'static str>, Option<u64>) {
        let decided = self.later.iter().find_map(|entry| match entry {
            Entry::AttemptStarted { call, phase, .. } if *call == self.call => {
                let is_retry = *phase == self.phase || *phase == Phase::Forward;
                Some(if is_retry { "retry" } else { phase.name() })
            }
            Entry::StepFailed { call, .. } if *call == self.call => Some("fail"),
            Entry::ReviewOpened { call, .. } if *call == Some(self.call) => Some("review"),
            _ => None,
        });
        match (decided, again_in) {
            (None, Some(delay)) => (Some("retry"), Some(u64::try_from(delay.as_millis()).unwrap_or(u64::MAX))),
            (decided, _) => (decided, None),
        }
    }

    /// Returns whether the attempt is repeated when its delay has passed. A step is not if the run has stopped going
    /// forward, or if it may have had its effect and is not idempotent.
    fn may_be_retried(&self) -> bool {
        let is_in_doubt = self.run.is_in_doubt(self.call);
        let is_idempotent = self.definition.step(self.step()).is_some_and(|step| step.may_be_sent_again());
        if self.phase != Phase::Forward {
            return true;
        }
        let is_safe_to_repeat = is_idempotent || !is_in_doubt;
        self.run.cause.is_none() && is_safe_to_repeat
    }

    fn log_failure(&self, report: &FailureReport, again_in: Option<Duration>, source: Source) {
        let run = self.run.id;
        let saga = &self.run.saga;
        let step = self.step();
        let call = self.call.0;
        let phase = self.phase.name();
        let attempt = self.number();
        let code = report.code.as_deref().map(one_line);
        let again_in = if again_in.is_some() && self.may_be_retried() { again_in } else { None };
        let (next, retry_in_ms) = self.next(again_in);
        let is_hidden = source == Source::Attempt && redacts(self.definition, step);
        let reason = if is_hidden { REDACTED.to_owned() } else { one_line(&report.message) };
        let class = match report.class {
            Class::Transient => "transient",
            Class::Refused => "refused",
            Class::Unknown => "unknown",
        };
        // A refused step is a normal business outcome, and `run_due` interrupts a healthy import in every invocation.
        let is_interrupted = source == Source::Engine && code.as_deref() == Some(Code::Interrupted.name());
        let resumes = is_interrupted && self.run.checkpoint(self.call).is_some();
        let is_expected = report.class == Class::Refused || resumes;
        if self.phase == Phase::Forward && is_expected {
            info!(%run, saga, step, call, phase, attempt, class, code, reason, next, retry_in_ms, "attempt failed");
        } else {
            warn!(%run, saga, step, call, phase, attempt, class, code, reason, next, retry_in_ms, "attempt failed");
        }
    }

    fn log_check(&self, found: &Look, again_in: Option<Duration>) {
        let run = self.run.id;
        let saga = &self.run.saga;
        let step = self.step();
        let call = self.call.0;
        let attempt = self.number();
        let (next, retry_in_ms) = self.next(again_in);
        let found = match found {
            Look::NotApplied => "not_applied",
            Look::NotYet => "not_yet",
            Look::Pending => "pending",
            Look::CannotTell => "cannot_tell",
        };
        info!(%run, saga, step, call, attempt, found, next, retry_in_ms, "check did not find the effect");
    }

    fn log_undo(&self, by: By) {
        let run = self.run.id;
        let saga = &self.run.saga;
        let step = self.step();
        let call = self.call.0;
        let attempt = if by == By::Person { None } else { Some(self.number()) };
        let Explanation { cause, reason } = Explanation::of(self.run, self.definition);
        info!(%run, saga, step, call, attempt, cause, reason, "undo completed");
    }
}
