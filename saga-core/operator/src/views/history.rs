//! The readable history of a run, and the attempts of each step.
//!
//! These texts appear in the JSON output of the `saga` command, so programs may depend on them. An unreadable entry
//! does not hide the others.

use saga_engine::client::step_view::{MASK, inputs};
use saga_engine::encoding::Encoding;
use saga_engine::storage::codec;
use saga_model::definition::StoredDefinition;
use saga_model::exchange::FailureReport;
use saga_model::journal::{Entry, Phase, RecoveryEvent, describe};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, Timestamp};
use saga_store::StoredEntry;
use serde::Serialize;
use std::collections::BTreeMap;

/// A readable form of one journal entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct HistoryEntry {
    /// The position of the entry in the journal, starting at 1.
    pub sequence: u64,
    /// The time when the entry was written.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub at: Timestamp,
    /// The stored name of the entry's kind, such as `step_done`.
    pub kind: String,
    /// The call that the entry is about, if any.
    pub call: Option<CallNumber>,
    /// The name of the step that the entry is about, if any.
    pub step: Option<String>,
    /// A description of what happened.
    pub words: String,
    /// The payload of the entry as JSON text, masked and truncated as needed.
    pub payload: Option<String>,
}

/// One attempt of a step, of its check, or of its undo.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct AttemptView {
    /// Whether it was the step, its check or its undo.
    pub phase: Phase,
    /// The number of the attempt within its phase, starting at 1.
    pub attempt: u32,
    /// The worker that made the attempt. `None` for adopted runs, and in journals that older releases wrote.
    pub worker: Option<String>,
    /// The time just before the worker sent the request.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub began: Timestamp,
    /// The time when the journal recorded the outcome; `None` while the attempt is in flight.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub ended: Option<Timestamp>,
    /// A short name of the outcome, such as `done` or `failed`.
    pub outcome: String,
    /// The error, if the attempt failed or was deferred.
    pub failure: Option<FailureReport>,
    /// The time of the next attempt, if one is scheduled.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub again: Option<Timestamp>,
}

// The two values of `AttemptView::outcome` that stand for success.
pub(super) const DONE: &str = "done";
const UNDONE: &str = "undone";

impl AttemptView {
    /// Returns whether the attempt has ended without confirming the effect or its undo.
    pub(super) fn has_failed(&self) -> bool {
        self.ended.is_some() && self.outcome != DONE && self.outcome != UNDONE
    }
}

/// The number of bytes after which a value is truncated, unless the caller asks for whole values.
pub(crate) const PREVIEW_BYTES: usize = 4 * 1_024;

/// The rules by which payloads are masked and truncated for one reader.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PayloadFilter<'a> {
    pub(crate) definition: Option<&'a StoredDefinition>,
    /// Whether the reader may see payloads at all.
    pub(crate) payloads: bool,
    pub(crate) max_bytes: usize,
}

const NOT_SHOWN: &str = "[not shown]";

impl PayloadFilter<'_> {
    /// Hides or truncates the text of a payload.
    pub(crate) fn text(&self, text: String) -> String {
        if !self.payloads {
            return NOT_SHOWN.to_owned();
        }
        match text.char_indices().find(|(index, character)| index + character.len_utf8() > self.max_bytes) {
            Some((end, _)) => format!("{}\u{2026} ({} bytes)", &text[..end], text.len()),
            None => text,
        }
    }

    fn payload_of(&self, entry: &mut Entry) -> Option<String> {
        let promise = |step: &str| self.definition.and_then(|known| known.step(step));
        let text = match entry {
            Entry::StepIntended { step, inputs: given, .. } => {
                let promise = promise(step);
                let shown = inputs(given, |name| promise.is_some_and(|promise| promise.shows(name)));
                shown.into_iter().map(|(name, text)| format!("{name}: {text}")).collect::<Vec<_>>().join(", ")
            }
            Entry::TurnBegan { .. } => return None,
            other => {
                let redacts_nothing = self.definition.is_some_and(|known| !known.redacts);
                let payload: &Payload = other.payload_mut()?;
                if redacts_nothing { readable(payload) } else { MASK.to_owned() }
            }
        };
        Some(self.text(text))
    }
}

/// Returns the text of a payload, or a placeholder if it is encoded or kept in the blob store.
pub(crate) fn readable(payload: &Payload) -> String {
    match (payload.plain(), payload.coded()) {
        (Ok(_), _) => payload.text(),
        (Err(_), Some(_)) => "[encoded, and the codec is not set here]".to_owned(),
        (Err(_), None) => "[large, and kept in the blob store]".to_owned(),
    }
}

pub(crate) fn history(page: &[StoredEntry], encoding: &Encoding, filter: PayloadFilter<'_>) -> Vec<HistoryEntry> {
    let describe = |((index, stored), decoded): ((usize, &StoredEntry), Result<Entry, _>)| {
        // A step that is queued was not sent when it was called. Its `step_queued` is one of the next two entries,
        // because an amount can come in between.
        let is_queued =
            || page[index..].iter().take(3).any(|next| next.kind == "step_queued" && next.call == stored.call);
        let (words, payload) = match decoded {
            Ok(mut entry @ Entry::StepIntended { .. }) if is_queued() => {
                ("is called".to_owned(), filter.payload_of(&mut entry))
            }
            Ok(mut entry) => (describe::entry(&entry), filter.payload_of(&mut entry)),
            Err(broken) => (format!("cannot be read: {broken}"), None),
        };
        let StoredEntry { sequence, at, kind, call, step, .. } = stored.clone();
        // For a label entry, the `step` column holds the label's index term, not the name of a step.
        let step = if kind == "labelled" { None } else { step };
        HistoryEntry { sequence, at, kind, call, step, words, payload }
    };
    page.iter().enumerate().zip(codec::decode_all(page, encoding)).map(describe).collect()
}

/// Returns the attempts of each call, in order.
pub(crate) fn attempts(page: &[StoredEntry], encoding: &Encoding) -> BTreeMap<CallNumber, Vec<AttemptView>> {
    let mut all: BTreeMap<CallNumber, Vec<AttemptView>> = BTreeMap::new();
    let mut worker = None;
    for stored in page {
        let Ok(entry) = codec::decode(stored, encoding) else { continue };
        // An entry that names no worker belongs to the last one named.
        worker = entry.worker().map(str::to_owned).or(worker);
        let Some(call) = entry.call() else { continue };
        let attempts = all.entry(call).or_default();
        let at = stored.at;
        let started = |phase, attempt| AttemptView {
            phase,
            attempt,
            worker: worker.clone(),
            began: at,
            ended: None,
            outcome: "under way".to_owned(),
            failure: None,
            again: None,
        };
        let mut finish = |outcome: &str, failure: Option<FailureReport>, again: Option<Timestamp>| {
            if let Some(last) = attempts.last_mut().filter(|last| last.ended.is_none()) {
                last.ended = Some(at);
                last.failure = failure;
                last.again = again;
                outcome.clone_into(&mut last.outcome);
            }
        };
        match entry {
            Entry::StepIntended { child: None, .. } => attempts.push(started(Phase::Forward, 1)),
            Entry::BackoffEnded { phase, .. } => {
                if let Some(failed) = attempts.iter_mut().rfind(|attempt| attempt.phase == phase) {
                    failed.again = Some(at);
                }
            }
            // `StepIntended` was taken for the first attempt, but a queued step has not been sent yet.
            Entry::StepQueued { .. } => attempts.clear(),
            Entry::AttemptStarted { phase, attempt, .. } => attempts.push(started(phase, attempt)),
            Entry::AttemptFailed { report, again_in, .. } => {
                finish("failed", Some(report), again_in.map(|delay| at.plus(delay)));
            }
            Entry::AttemptDeferred { report, again_in, .. } => finish("put off", Some(report), Some(at.plus(again_in))),
            Entry::AttemptLost { .. } => finish("lost with its worker", None, None),
            Entry::AttemptInterrupted { .. } => finish("given up when its worker stopped", None, None),
            Entry::Looked { found, again_in, .. } => {
                finish(describe::look(found), None, again_in.map(|delay| at.plus(delay)))
            }
            // After a restore, a check has found the effect of a completed step.
            Entry::Recovery(RecoveryEvent::Confirmed(_)) => finish(DONE, None, None),
            Entry::StepDone { .. } => finish(DONE, None, None),
            Entry::Undone { .. } => finish(UNDONE, None, None),
            Entry::StepFailed { .. } => finish("not applied", None, None),
            _ => {}
        }
    }
    all.retain(|_, attempts| !attempts.is_empty());
    all
}
