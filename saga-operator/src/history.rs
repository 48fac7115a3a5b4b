//! The history of a run in words, entry by entry, and the attempts of each step.
//!
//! The JSON of the `saga` command has these words, so programs may know them. An entry that cannot be read does not hide the others.

use saga_engine::client::step_view::{MASK, inputs};
use saga_engine::storage::codec;
use saga_engine::storage::encoding::Encoding;
use saga_model::definition::StoredDefinition;
use saga_model::exchange::FailureReport;
use saga_model::journal::{Entry, Phase, describe};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, Timestamp};
use saga_store::StoredEntry;
use serde::Serialize;
use std::collections::BTreeMap;

/// One entry of a journal, for people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct HistoryEntry {
    /// Its number.
    pub sequence: u64,
    /// When it was written.
    #[serde(serialize_with = "saga_model::run::as_text")]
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
        let (_, behind) = words.split_once(describe::DECIDED_ABOUT)?;
        behind.split_once(' ')?.0.parse().ok()
    }
}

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
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub began: Timestamp,
    /// When the journal recorded its end.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub ended: Option<Timestamp>,
    /// How it ended, in a word or two.
    pub outcome: String,
    /// What went wrong.
    pub failure: Option<FailureReport>,
    /// When the engine tries again.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub again: Option<Timestamp>,
}

/// The most that is shown of one value, unless all of it is asked for.
pub(crate) const MOST_SHOWN: usize = 4 * 1_024;

/// What may be shown of payloads.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Shown<'a> {
    pub(crate) blueprint: Option<&'a StoredDefinition>,
    pub(crate) payloads: bool,
    /// At most this many bytes of each.
    pub(crate) most: usize,
}

/// What stands in place of a payload that somebody may not see.
const NOT_SHOWN: &str = "[not shown]";

impl Shown<'_> {
    /// A text, as far as it may be shown.
    pub(crate) fn text(&self, text: String) -> String {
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
pub(crate) fn readable(payload: &Payload) -> String {
    match (payload.plain(), payload.coded()) {
        (Ok(_), _) => payload.text(),
        (Err(_), Some(_)) => "[encoded, and the codec is not set here]".to_owned(),
        (Err(_), None) => "[large, and kept in the blob store]".to_owned(),
    }
}

/// The entries in words.
pub(crate) fn history(page: &[StoredEntry], encoding: &Encoding, shown: Shown<'_>) -> Vec<HistoryEntry> {
    let describe = |stored: &StoredEntry| {
        let (words, payload) = match codec::decode(stored, encoding) {
            Ok(mut entry) => (describe::entry(&entry), shown.of(&mut entry)),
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
pub(crate) fn attempts(page: &[StoredEntry], encoding: &Encoding) -> BTreeMap<CallNumber, Vec<AttemptView>> {
    let mut all: BTreeMap<CallNumber, Vec<AttemptView>> = BTreeMap::new();
    let mut made_by = None;
    for stored in page {
        let Ok(entry) = codec::decode(stored, encoding) else { continue };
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
            Entry::Looked { found, again_in, .. } => {
                ends(describe::look(found), None, again_in.map(|span| at.plus(span)))
            }
            Entry::StepDone { .. } => ends("done", None, None),
            Entry::Undone { .. } => ends("undone", None, None),
            Entry::StepFailed { .. } => ends("not applied", None, None),
            _ => {}
        }
    }
    all.retain(|_, attempts| !attempts.is_empty());
    all
}
