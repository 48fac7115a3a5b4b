//! The history of a run in words, entry by entry, and the attempts of each step.
//!
//! The JSON of the `saga` command has these words, so programs may know them. An entry that cannot be read does not hide the others.

use crate::definition::Blueprint;
use crate::engine::codec;
use crate::engine::seal::Seal;
use crate::engine::view::{MASK, inputs};
use crate::journal::{
    Cause, ChildReport, Decision, Delay, End, Entry, Look, NEVER_BEGAN, PauseCause, Phase, WaitKind, side, undone_by,
};
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};
use crate::saga::{FailureReport, StepErrorRecord};
use crate::store::StoredEntry;
use serde::Serialize;
use std::collections::BTreeMap;

/// One entry of a journal, for people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct HistoryEntry {
    /// Its number.
    pub sequence: u64,
    /// When it was written.
    #[serde(serialize_with = "crate::run::as_text")]
    pub at: Timestamp,
    /// Its kind.
    pub kind: String,
    /// The call it is about.
    pub call: Option<CallNumber>,
    /// The step it is about.
    pub step: Option<String>,
    /// What happened, in words.
    pub words: String,
    /// The value in it, as JSON text, as far as it may be shown.
    pub payload: Option<String>,
}

impl HistoryEntry {
    /// The review whose decision a worker could not carry out, if the entry is about that.
    pub fn refused_review(&self) -> Option<u32> {
        let words = self.words.strip_prefix("what ").filter(|_| self.kind == "decision_refused")?;
        let (_, behind) = words.split_once(DECIDED_ABOUT)?;
        behind.split_once(' ')?.0.parse().ok()
    }
}

/// What stands between a person and the number of a review.
const DECIDED_ABOUT: &str = " decided about question ";

/// One attempt of a step, of its check, or of its undo.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct AttemptView {
    /// Whether it was the step, its check or its undo.
    pub phase: Phase,
    /// Its number in its phase: 1 for the first.
    pub attempt: u32,
    /// The worker that made it. Not known for adopted runs, and for attempts by old versions of this library.
    pub worker: Option<String>,
    /// When the worker was about to send it.
    #[serde(serialize_with = "crate::run::as_text")]
    pub began: Timestamp,
    /// When the journal recorded its end.
    #[serde(serialize_with = "crate::run::maybe_as_text")]
    pub ended: Option<Timestamp>,
    /// How it ended, in a word or two.
    pub outcome: String,
    /// What went wrong.
    pub failure: Option<FailureReport>,
    /// When the engine tries again.
    #[serde(serialize_with = "crate::run::maybe_as_text")]
    pub again: Option<Timestamp>,
}

/// The most that is shown of one value, unless all of it is asked for.
pub(super) const MOST_SHOWN: usize = 4 * 1_024;

/// What may be shown of payloads.
#[derive(Debug, Clone, Copy)]
pub(super) struct Shown<'a> {
    pub(super) blueprint: Option<&'a Blueprint>,
    pub(super) payloads: bool,
    /// At most this many bytes of each.
    pub(super) most: usize,
}

/// What stands in place of a payload that somebody may not see.
const NOT_SHOWN: &str = "[not shown]";

impl Shown<'_> {
    /// A text, as far as it may be shown.
    pub(super) fn text(&self, text: String) -> String {
        match text.char_indices().find(|(place, letter)| place + letter.len_utf8() > self.most) {
            _ if !self.payloads => NOT_SHOWN.to_owned(),
            Some((end, _)) => format!("{}\u{2026} ({} bytes)", &text[..end], text.len()),
            None => text,
        }
    }

    fn of(&self, entry: &mut Entry) -> Option<String> {
        let promise = |step: &str| self.blueprint.and_then(|known| known.step(step));
        let text = match entry {
            Entry::StepIntended { step, inputs: given, .. } => {
                let promise = promise(step);
                let shown = inputs(given, |name| promise.is_some_and(|promise| promise.shows(name)));
                shown.into_iter().map(|(name, text)| format!("{name}: {text}")).collect::<Vec<_>>().join(", ")
            }
            Entry::TurnBegan { .. } => return None,
            other => {
                let whole = self.blueprint.is_some_and(|known| !known.redacts);
                let payload: &Payload = other.payload_mut()?;
                if whole { readable(payload) } else { MASK.to_owned() }
            }
        };
        Some(self.text(text))
    }
}

/// The text of a payload, or that there is none here.
pub(super) fn readable(payload: &Payload) -> String {
    match (payload.plain(), payload.coded()) {
        (Ok(_), _) => payload.text(),
        (Err(_), Some(_)) => "[encoded, and the codec is not set here]".to_owned(),
        (Err(_), None) => "[large, and kept in the blob store]".to_owned(),
    }
}

/// The entries in words.
pub(super) fn history(page: &[StoredEntry], seal: &Seal, shown: Shown<'_>) -> Vec<HistoryEntry> {
    let describe = |stored: &StoredEntry| {
        let (words, payload) = match codec::decode(stored, seal) {
            Ok(mut entry) => (words(&entry), shown.of(&mut entry)),
            Err(broken) => (format!("cannot be read: {broken}"), None),
        };
        let StoredEntry { sequence, at, kind, call, step, .. } = stored.clone();
        // There it is the term for the index.
        let step = step.filter(|_| kind != "labelled");
        HistoryEntry { sequence, at, kind, call, step, words, payload }
    };
    page.iter().map(describe).collect()
}

/// The attempts of each call, in their order.
pub(super) fn attempts(page: &[StoredEntry], seal: &Seal) -> BTreeMap<CallNumber, Vec<AttemptView>> {
    let mut all: BTreeMap<CallNumber, Vec<AttemptView>> = BTreeMap::new();
    let mut made_by = None;
    for stored in page {
        let Ok(entry) = codec::decode(stored, seal) else { continue };
        made_by = entry.worker().map(str::to_owned).or(made_by);
        let Some(call) = entry.call() else { continue };
        let of = all.entry(call).or_default();
        let at = stored.at;
        let begins = |phase, attempt| AttemptView {
            phase,
            attempt,
            worker: made_by.clone(),
            began: at,
            ended: None,
            outcome: "under way".to_owned(),
            failure: None,
            again: None,
        };
        let mut ends = |outcome: &str, failure: Option<FailureReport>, again: Option<Timestamp>| {
            if let Some(last) = of.last_mut().filter(|last| last.ended.is_none()) {
                (last.ended, last.failure, last.again) = (Some(at), failure, again);
                outcome.clone_into(&mut last.outcome);
            }
        };
        match entry {
            Entry::StepIntended { child: None, .. } => of.push(begins(Phase::Forward, 1)),
            Entry::StepQueued { .. } => of.clear(),
            Entry::AttemptStarted { phase, attempt, .. } => of.push(begins(phase, attempt)),
            Entry::AttemptFailed { report, again_in, .. } => {
                ends("failed", Some(report), again_in.map(|span| at.plus(span)));
            }
            Entry::AttemptDeferred { report, again_in, .. } => ends("put off", Some(report), Some(at.plus(again_in))),
            Entry::AttemptLost { .. } => ends("lost with its worker", None, None),
            Entry::AttemptInterrupted { .. } => ends("given up when its worker stopped", None, None),
            Entry::Looked { found, again_in, .. } => ends(look(found), None, again_in.map(|span| at.plus(span))),
            Entry::StepDone { .. } => ends("done", None, None),
            Entry::Undone { .. } => ends("undone", None, None),
            Entry::StepFailed { .. } => ends("not applied", None, None),
            _ => {}
        }
    }
    all.retain(|_, attempts| !attempts.is_empty());
    all
}

fn look(found: Look) -> &'static str {
    match found {
        Look::NotApplied => "found that it was not applied",
        Look::NotYet => "not found yet",
        Look::Pending => "the other side is working on it",
        Look::CannotTell => "the other side cannot tell",
    }
}

fn phase_words(phase: Phase) -> &'static str {
    match phase {
        Phase::Forward => "the step",
        Phase::Check => "the check",
        Phase::Undo => "the undo",
    }
}

fn failed(report: &FailureReport) -> String {
    let mut words = report.message.clone();
    if let Some(code) = &report.code {
        words.push_str(&format!(" [{code}]"));
    }
    if let Some(reference) = &report.reference {
        words.push_str(&format!(" (reference {reference})"));
    }
    words
}

fn words(entry: &Entry) -> String {
    match entry {
        Entry::Started { saga, version, .. } => format!("{saga} v{version} begins"),
        Entry::StartDelayed { delay: Delay::After(span) } => format!("the start is delayed by {span:?}"),
        Entry::StartDelayed { delay: Delay::Until(until) } => format!("the start is delayed until {until}"),
        Entry::StepIntended { child: Some(child), .. } => format!("a child begins: run {child}"),
        Entry::StepIntended { .. } => format!("is sent for the first time{}", by_worker(entry)),
        Entry::StepQueued { .. } => "is not sent yet: it waits at its limit".to_owned(),
        Entry::AttemptStarted { phase, attempt, .. } => {
            format!("{}, attempt {attempt}{}", phase_words(*phase), by_worker(entry))
        }
        Entry::AttemptFailed { phase, report, again_in, .. } => {
            let again = again_in.map_or_else(String::new, |span| format!("; again in {span:?}"));
            format!("{} failed: {}{again}", phase_words(*phase), failed(report))
        }
        Entry::AttemptDeferred { phase, report, again_in, .. } => {
            let (phase, why) = (phase_words(*phase), failed(report));
            format!("{phase} was put off by the other side: {why}; again in {again_in:?}")
        }
        Entry::AttemptLost { phase, .. } => {
            format!("{} was lost with its worker: its outcome is unknown", phase_words(*phase))
        }
        Entry::AttemptInterrupted { phase, .. } => {
            format!("{} was given up when its worker stopped", phase_words(*phase))
        }
        Entry::Looked { found, .. } => look(*found).to_owned(),
        Entry::StepDone { by, .. } => format!("is applied, says {}", by_whom(*by)),
        Entry::StepFailed { error: StepErrorRecord::Unanswered(words), .. } => format!("is not applied: {words}"),
        Entry::StepFailed { .. } => "is not applied".to_owned(),
        Entry::Undone { by, .. } => format!("is undone, says {}", by_whom(*by)),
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
        Entry::Released { .. } => "its parent needs it no more".to_owned(),
        Entry::WaitStarted { wait, .. } => match wait {
            WaitKind::Signal { name, within: Some(within) } => format!("waits for {name}, at most {within:?}"),
            WaitKind::Signal { name, within: None } => format!("waits for {name}"),
            WaitKind::Sleep { length } => format!("sleeps for {length:?}"),
        },
        Entry::WaitStartedUntil { signal: Some(name), until, .. } => format!("waits for {name}, until {until}"),
        Entry::WaitStartedUntil { until, .. } => format!("sleeps until {until}"),
        Entry::Labelled { name, value } => format!("{name} = {value}"),
        Entry::Traced { context } => format!("is part of trace {}", context.trace_id()),
        Entry::Valued { amount, .. } => format!("is worth {amount}"),
        Entry::EffectReported { applied, by, contradicts, .. } => {
            let but = if contradicts.is_some() { ", which contradicts the journal" } else { "" };
            format!("{by} reports that the effect is {}{but}", if *applied { "there" } else { "not there" })
        }
        Entry::Paused { by, why, .. } => format!("{by} pauses the run: {why}"),
        Entry::Resumed { by, .. } => format!("{by} resumes the run"),
        Entry::PausedWithFamily { cause: PauseCause::Operator { run, .. }, by, why, .. } => {
            format!("{by} pauses run {run} and its descendants: {why}")
        }
        Entry::PausedWithFamily { by, why, .. } => format!("{by} pauses the family: {why}"),
        Entry::PauseEnded { by, .. } => format!("{by} ends a pause"),
        Entry::FailureIdentified { at, evidence, .. } => {
            let time = at.map(|at| format!("time {at}"));
            let evidence = (!evidence.is_empty()).then(|| format!("evidence {evidence}"));
            format!("the reported failure has {}", Vec::from_iter(time.into_iter().chain(evidence)).join(" and "))
        }
        Entry::DeadlineSet { until } => format!("newer code sets the deadline to {until}"),
        Entry::WentBack { to, by, why, .. } => format!("{by} takes the run back to call {to}: {why}"),
        Entry::Dismissed { why, .. } => why.clone(),
        Entry::StateShown { .. } => "shows its state".to_owned(),
        Entry::FirstTurn { run } => format!("the first turn was run {run}"),
        Entry::StateCarriedOver { .. } => "shows the state of the previous turn".to_owned(),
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
        Entry::ValueDrawn { kind, .. } if kind == NEVER_BEGAN => "its branch lost before it began".to_owned(),
        Entry::SignalReceived { .. } => "the signal was received".to_owned(),
        Entry::WaitElapsed { .. } => "the time was over".to_owned(),
        Entry::ValueDrawn { kind, .. } => match undone_by(kind) {
            Some(call) => format!("the saga undoes call {call} and goes on"),
            None => format!("{kind} was drawn"),
        },
        Entry::CancelTaken { by, reason, .. } => format!("{by} cancels: {reason}"),
        Entry::UnwindStarted { cause } => format!("effects are undone from here on: {}", cause_words(cause)),
        Entry::ReviewOpened { review, reason, owner, last, .. } => {
            format!("question {review} to {owner}: {}: {}", reason.name(), failed(last))
        }
        Entry::ReviewSettled { review, decision: Decision::MarkApplied { .. }, by, note, .. }
            if side::is_side(*review) =>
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

/// The journal names a worker where another made the attempt before.
fn by_worker(entry: &Entry) -> String {
    entry.worker().map_or_else(String::new, |worker| format!(", by {worker}"))
}

fn by_whom(by: crate::journal::By) -> &'static str {
    match by {
        crate::journal::By::Reply => "its reply",
        crate::journal::By::Check => "its check",
        crate::journal::By::Person => "a person",
    }
}

fn cause_words(cause: &Cause) -> String {
    match cause {
        Cause::Refused { message, .. } => message.clone(),
        Cause::Cancelled { by, reason } => format!("cancelled by {by}: {reason}"),
        Cause::DeadlineExceeded => "the deadline passed".to_owned(),
        Cause::Decided { by } => format!("{by} decided it"),
    }
}

/// The former name of [`HistoryEntry`].
#[deprecated(since = "0.1.1", note = "renamed to `HistoryEntry`")]
pub type Moment = HistoryEntry;
