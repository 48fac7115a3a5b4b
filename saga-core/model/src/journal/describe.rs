//! Describes journal entries for people. The `saga` command prints these texts in its JSON output, so they are stable.

use super::{
    By, Cause, ChildReport, Decision, Delay, End, Entry, HandoverEvent, Look, PauseCause, Phase, RecoveryEvent,
    ReviewKind, ValueKind, WaitKind,
};
use crate::exchange::{Code, FailureReport, StepErrorRecord};
use crate::payload::PayloadError;
use crate::run::Timestamp;

/// The text between the operator's name and the review number in the description of `DecisionRefused`.
pub const DECIDED_ABOUT: &str = " decided about question ";

/// The reason why a worker rejects a value that an operator entered.
pub const UNREADABLE_VALUE: &str = "the saga cannot read the value that was entered";

/// Describes why a worker rejects an answer or a step's output that an operator entered.
pub fn rejected_value(error: &PayloadError) -> String {
    match error {
        PayloadError::Decode { what, .. } => format!("{UNREADABLE_VALUE}: the type `{what}` rejects it"),
        other => other.to_string(),
    }
}

/// Describes the result of a check.
pub fn look(found: Look) -> &'static str {
    match found {
        Look::NotApplied => "found that it was not applied",
        Look::NotYet => "not found yet",
        Look::Pending => "the remote service is working on it",
        Look::CannotTell => "the remote service cannot tell",
    }
}

/// Describes an entry in one sentence.
pub fn entry(entry: &Entry) -> String {
    match entry {
        Entry::Started { saga, version, .. } => format!("{saga} v{version} begins"),
        Entry::StartDelayed { delay: Delay::After(duration) } => format!("the start is delayed by {duration:?}"),
        Entry::StartDelayed { delay: Delay::Until(until) } => format!("the start is delayed until {until}"),
        Entry::StepIntended { child: Some(child), .. } => format!("a child begins: run {child}"),
        Entry::StepIntended { .. } => format!("is sent for the first time{}", worker_suffix(entry)),
        Entry::StepQueued { .. } => "is not sent yet: it waits at a limit or a breaker, or for its claim".to_owned(),
        Entry::BreakerAwaited(hold) => format!("{} waits: {}", phase_text(hold.phase), hold.report.message),
        Entry::BreakerPassed(_) => "may pass its circuit breaker".to_owned(),
        Entry::BreakerOverdue(_) => "has waited too long at its circuit breaker".to_owned(),
        Entry::AttemptStarted { phase, attempt, .. } => {
            format!("{}, attempt {attempt}{}", phase_text(*phase), worker_suffix(entry))
        }
        Entry::AttemptFailed { phase, report, again_in, .. } => {
            let again = again_in.map_or_else(String::new, |duration| format!("; again in {duration:?}"));
            format!("{} failed: {}{again}", phase_text(*phase), failure_text(report))
        }
        Entry::AttemptDeferred { phase, report, again_in, .. } => {
            let phase = phase_text(*phase);
            let why = failure_text(report);
            let by = if Code::of(report) == Some(Code::BlobStoreFailed) { "" } else { " by the remote service" };
            format!("{phase} was deferred{by}: {why}; again in {again_in:?}")
        }
        Entry::AttemptLost { phase, .. } => {
            format!("{} was lost with its worker: its outcome is unknown", phase_text(*phase))
        }
        Entry::TakenOver { lease_end, .. } => {
            format!("was taken over from a dead worker, whose request may arrive until {lease_end}")
        }
        Entry::AttemptInterrupted { phase, .. } => {
            format!("{} was given up when its worker stopped", phase_text(*phase))
        }
        Entry::Looked { found, .. } => look(*found).to_owned(),
        Entry::StepDone { by, .. } => format!("is applied, says {}", source_text(*by)),
        Entry::StepFailed { error: StepErrorRecord::Unanswered(text), .. } => format!("is not applied: {text}"),
        Entry::StepFailed { .. } => "is not applied".to_owned(),
        Entry::StepSkipped(_) => "is skipped: the saga continues without it".to_owned(),
        Entry::Undone { by, .. } => format!("is undone, says {}", source_text(*by)),
        Entry::Kept { .. } => "stays, as declared".to_owned(),
        Entry::ChildRecalled { .. } => "the child is asked to undo what it did".to_owned(),
        Entry::ChildReported { report, .. } => match report {
            ChildReport::Completed { .. } => "the child completed".to_owned(),
            ChildReport::Refused { .. } => "the child is undone: it was refused".to_owned(),
            ChildReport::Cancelled { why } => format!("the child is undone: {why}"),
            ChildReport::Abandoned { by } => format!("the child was abandoned by {by}"),
        },
        Entry::TurnBegan { turn, previous, .. } => format!("this is turn {turn}, after run {previous}"),
        Entry::BeganAgain { next, .. } => format!("completed, and begins again as run {next}"),
        Entry::Held { .. } => "completed, and waits for its parent to end".to_owned(),
        Entry::Released { .. } => "is released by its parent".to_owned(),
        Entry::WaitStarted { wait, .. } => match wait {
            WaitKind::Signal { name, within: Some(within) } => format!("waits for {name}, at most {within:?}"),
            WaitKind::Signal { name, within: None } => format!("waits for {name}"),
            WaitKind::Sleep { length } => format!("sleeps for {length:?}"),
        },
        Entry::WaitStartedUntil { signal: Some(name), until, .. } => format!("waits for {name}, until {until}"),
        Entry::WaitStartedUntil { until, .. } => format!("sleeps until {until}"),
        Entry::Labelled { name, value } => format!("{name} = {value}"),
        Entry::ContextSet(_) => "has a context".to_owned(),
        Entry::Traced { context } => format!("is part of trace {}", context.trace_id()),
        Entry::Valued { amount, .. } => format!("is worth {amount}"),
        Entry::EffectReported { applied, by, contradicts, .. } => {
            let suffix = if contradicts.is_some() { ", which contradicts the journal" } else { "" };
            format!("{by} reports that the effect is {}{suffix}", if *applied { "there" } else { "not there" })
        }
        Entry::Paused { by, why, .. } => format!("{by} pauses the run: {why}"),
        Entry::Resumed { by, .. } => format!("{by} resumes the run"),
        Entry::PausedWithFamily { cause: PauseCause::Operator { run, .. }, by, why, .. } => {
            format!("{by} pauses run {run} and its descendants: {why}")
        }
        Entry::PausedWithFamily { by, why, .. } => format!("{by} pauses the family: {why}"),
        Entry::PauseEnded { by, .. } => format!("{by} ends a pause"),
        Entry::FailureIdentified { at, evidence, .. } => reported_failure_text(*at, evidence),
        Entry::ValuesConverted { .. } => "reads its recorded values with a changed type".to_owned(),
        Entry::CheckpointSaved(_) => "has saved a checkpoint".to_owned(),
        Entry::OwnCodeUsed { .. } => "chose that error code itself".to_owned(),
        Entry::KeyRenewed { .. } => "gets a new idempotency key".to_owned(),
        Entry::ClaimRequested { name, .. } => format!("requests the claim on its `{name}`"),
        Entry::ClaimTaken { .. } => "holds its claim".to_owned(),
        Entry::ClaimDenied { holder, .. } => {
            format!("finds its claim held by call {} of run {}", holder.call, holder.run)
        }
        Entry::DuplicateFound { holder, .. } => format!("is a duplicate of call {} of run {}", holder.call, holder.run),
        Entry::ClaimReleased { .. } => "releases its claim".to_owned(),
        Entry::Recovery(event) => recovery_text(*event),
        Entry::Handover(event) => handover_text(event),
        Entry::DeadlineSet { until, .. } => format!("newer code sets the deadline to {until}"),
        Entry::BackoffEnded { by, .. } => format!("{by} asks to retry now"),
        Entry::WentBack { to, by, why, .. } => format!("{by} takes the run back to call {to}: {why}"),
        Entry::Dismissed { why, .. } => why.clone(),
        Entry::SignalDiscarded { signal, by, sent, .. } => {
            format!("the signal {signal} that {by} sent at {sent} was discarded: {UNREADABLE_VALUE}")
        }
        Entry::StateShown { .. } => "shows its state".to_owned(),
        Entry::FirstTurn { run, .. } => format!("the first turn was run {run}"),
        Entry::StateCarriedOver { .. } => "shows the state of the previous turn".to_owned(),
        Entry::Prioritized { priority } => format!("has {priority} priority"),
        Entry::UsesBlobs { owners } => match owners.as_slice() {
            [owner] => format!("uses blobs of run {owner}"),
            owners => format!("uses blobs of {} other runs", owners.len()),
        },
        Entry::RequestAnswered { request, .. } => format!("answers the request of call {request}"),
        Entry::BranchesLost { lost, .. } => {
            let calls: Vec<String> = lost.iter().map(ToString::to_string).collect();
            format!(
                "another branch was first, or their block failed: these calls end, and are undone: {}",
                calls.join(", ")
            )
        }
        Entry::Detached { call: Some(_), saga, run, .. } => {
            format!("starts {saga}, which goes on by itself: run {run}")
        }
        Entry::Detached { saga, run, .. } => format!("starts {saga} after the undo: run {run}"),
        Entry::SignalReceived { .. } => "the signal was received".to_owned(),
        Entry::WaitElapsed { .. } => "the wait has elapsed".to_owned(),
        Entry::ValueDrawn { kind, .. } => match ValueKind::parse(kind) {
            ValueKind::NeverBegan => "its branch lost before it began".to_owned(),
            ValueKind::Undo(call) => format!("the saga undoes call {call} and goes on"),
            _ => format!("{kind} was drawn"),
        },
        Entry::CancelTaken { by, reason, .. } => format!("{by} cancels: {reason}"),
        Entry::UnwindStarted { cause } => format!("effects are undone from here on: {}", cause_text(cause)),
        Entry::ReviewOpened { review, reason, owner, last, .. } => {
            format!("question {review} to {owner}: {}: {}", reason.name(), failure_text(last))
        }
        Entry::ReviewSettled { review, decision: Decision::MarkApplied { .. }, by, note, .. }
            if ReviewKind::of(*review).is_non_blocking() =>
        {
            format!("{by} answers: {note}")
        }
        Entry::ReviewSettled { review, decision, by, note, .. } => {
            format!("{by} decides question {review}: {}: {note}", decision.action())
        }
        Entry::DecisionRefused { review, by, why, .. } => {
            format!("what {by}{DECIDED_ABOUT}{review} was not done: {why}")
        }
        Entry::Ended { end } => match end {
            End::Completed { .. } => "completed".to_owned(),
            End::Refused { .. } => "everything is undone: refused".to_owned(),
            End::Cancelled => "everything is undone: cancelled".to_owned(),
            End::Abandoned { by, left } => format!("abandoned by {by}; {} effects are left", left.len()),
        },
    }
}

fn phase_text(phase: Phase) -> &'static str {
    match phase {
        Phase::Forward => "the step",
        Phase::Check => "the check",
        Phase::Undo => "the undo",
    }
}

fn failure_text(report: &FailureReport) -> String {
    let mut text = report.message.clone();
    if let Some(code) = &report.code {
        text.push_str(&format!(" [{code}]"));
    }
    if let Some(reference) = &report.reference {
        text.push_str(&format!(" (reference {reference})"));
    }
    text
}

/// Returns the suffix that names the worker. The journal has a name only if the worker changed.
fn worker_suffix(entry: &Entry) -> String {
    entry.worker().map_or_else(String::new, |worker| format!(", by {worker}"))
}

fn source_text(by: By) -> &'static str {
    match by {
        By::Reply => "its reply",
        By::Check => "its check",
        By::Person => "a person",
    }
}

fn cause_text(cause: &Cause) -> String {
    match cause {
        Cause::Refused { message, .. } => message.clone(),
        Cause::Cancelled { by, reason } => format!("cancelled by {by}: {reason}"),
        Cause::DeadlineExceeded => "the deadline passed".to_owned(),
        Cause::Decided { by } => format!("{by} decided it"),
    }
}

fn reported_failure_text(at: Option<Timestamp>, evidence: &str) -> String {
    let mut parts = Vec::new();
    if let Some(at) = at {
        parts.push(format!("time {at}"));
    }
    if !evidence.is_empty() {
        parts.push(format!("evidence {evidence}"));
    }
    format!("the reported failure has {}", parts.join(" and "))
}

fn recovery_text(event: RecoveryEvent) -> String {
    match event {
        RecoveryEvent::Started(lost) => format!("may have lost progress between {} and {}", lost.since, lost.until),
        RecoveryEvent::StartChecked(until) => {
            format!("was started by a worker that knew of the recovery of {until}")
        }
        RecoveryEvent::Doubted(_) => "may have been sent in the lost period".to_owned(),
        RecoveryEvent::DoubtedByServerChange { .. } => {
            "is looked up first, because the store's server has changed".to_owned()
        }
        RecoveryEvent::Confirmed(_) => "found that it has not been undone".to_owned(),
        RecoveryEvent::SameOutcome { completes } | RecoveryEvent::ChildHasSameOutcome { completes, .. } => {
            format!("cannot have {} in the lost period", if completes { "failed" } else { "completed" })
        }
        RecoveryEvent::CaughtUp | RecoveryEvent::ChildCaughtUp { .. } => {
            "has caught up with the lost period".to_owned()
        }
    }
}

fn handover_text(event: &HandoverEvent) -> String {
    match event {
        HandoverEvent::Left { worker, problem } => format!("{worker} leaves the run to another worker: {problem}"),
        HandoverEvent::Ended => "no longer waits for another worker".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_blob_store_is_not_blamed_on_the_remote_service() {
        let blames_the_remote = |code: &str| {
            let report = FailureReport::internal(crate::contract::Class::Transient, code, "it is down");
            let (call, phase, again_in) = (crate::run::CallNumber(0), Phase::Forward, std::time::Duration::ZERO);
            entry(&Entry::AttemptDeferred { call, phase, report, error: None, again_in }).contains("the remote service")
        };
        assert_eq!(["throttled", Code::BlobStoreFailed.name()].map(blames_the_remote), [true, false]);
    }
}
