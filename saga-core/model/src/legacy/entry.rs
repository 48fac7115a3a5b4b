//! The stored JSON of an entry. It differs from the serialized [`Entry`] in four cases:
//!
//! - `started` has the extra field `rules`, because adding it to the released variant would be a breaking change.
//! - A deferred attempt is stored as `attempt_failed` with `"deferred":true`, so that older workers can read it.
//! - The end of a backoff is stored as `dismissed` with `backoff_ended`. Older workers read it, and keep waiting.
//! - The inputs of `step_intended` can be stored as `{"pieces":<payload>}`. Older workers refuse to read that, so they
//!   cannot send wrong inputs.

use crate::definition::{Definition, Fingerprint};
use crate::exchange::FailureReport;
use crate::journal::{Entry, Parent, Phase, RulesVersion};
use crate::micros;
use crate::payload::{PIECES, Payload};
use crate::run::CallNumber;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The entries that have an extra field. The other fields mirror those of [`Entry`].
#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum Extended<'a> {
    Started {
        saga: &'a str,
        version: u32,
        fingerprint: Fingerprint,
        #[serde(skip_serializing_if = "str::is_empty")]
        tenant: &'a str,
        inputs: &'a Payload,
        #[serde(skip_serializing_if = "Option::is_none", with = "micros::option")]
        deadline: Option<Duration>,
        #[serde(skip_serializing_if = "Option::is_none")]
        parent: Option<Parent>,
        rules: RulesVersion,
    },
    AttemptFailed {
        call: CallNumber,
        phase: Phase,
        report: &'a FailureReport,
        #[serde(skip_serializing_if = "Option::is_none")]
        error: &'a Option<Payload>,
        #[serde(with = "micros")]
        again_in: Duration,
        deferred: bool,
    },
    Dismissed {
        item: u64,
        why: String,
        backoff_ended: EndedBackoff,
    },
}

#[derive(Serialize, Deserialize)]
struct EndedBackoff {
    call: CallNumber,
    phase: Phase,
    by: String,
}

/// The extra field alone. Deserializing fails if it is absent.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum ExtraField {
    Started { rules: RulesVersion },
    AttemptFailed { deferred: bool },
    Dismissed { backoff_ended: EndedBackoff },
}

/// The inputs alone, if they are stored in pieces.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum InPieces {
    StepIntended { inputs: SplitInputs },
}

#[derive(Deserialize)]
struct SplitInputs {
    pieces: Payload,
}

impl Entry {
    /// Serializes the entry as stores keep it.
    #[doc(hidden)]
    pub fn to_stored(&self) -> Result<Vec<u8>, serde_json::Error> {
        // Enough for most entries, and little to keep in memory during a slow step.
        let mut body = Vec::with_capacity(256);
        match *self {
            Entry::Started { ref saga, version, fingerprint, ref tenant, ref inputs, deadline, parent } => {
                let rules = RulesVersion::CURRENT;
                let entry = Extended::Started { saga, version, fingerprint, tenant, inputs, deadline, parent, rules };
                serde_json::to_writer(&mut body, &entry)
            }
            Entry::AttemptDeferred { call, phase, ref report, ref error, again_in } => {
                let entry = Extended::AttemptFailed { call, phase, report, error, again_in, deferred: true };
                serde_json::to_writer(&mut body, &entry)
            }
            Entry::BackoffEnded { call, phase, item, ref by } => {
                let why = format!("{by} asks to retry now");
                let backoff_ended = EndedBackoff { call, phase, by: by.clone() };
                let entry = Extended::Dismissed { item, why, backoff_ended };
                serde_json::to_writer(&mut body, &entry)
            }
            _ => serde_json::to_writer(&mut body, self),
        }?;
        Ok(body)
    }

    /// Deserializes a stored entry.
    #[doc(hidden)]
    pub fn from_stored(body: &[u8]) -> Result<Entry, serde_json::Error> {
        let is_deferred = || matches!(serde_json::from_slice(body), Ok(ExtraField::AttemptFailed { deferred: true }));
        Ok(match serde_json::from_slice(body)? {
            Entry::AttemptFailed { call, phase, report, error, again_in: Some(again_in) } if is_deferred() => {
                Entry::AttemptDeferred { call, phase, report, error, again_in }
            }
            Entry::Dismissed { item, .. }
                if let Ok(ExtraField::Dismissed { backoff_ended }) = serde_json::from_slice(body) =>
            {
                let EndedBackoff { call, phase, by } = backoff_ended;
                Entry::BackoffEnded { call, phase, item, by }
            }
            entry => entry,
        })
    }

    /// Serializes an intent as stores keep it, with `pieces` instead of its inputs.
    #[doc(hidden)]
    pub fn to_stored_in_pieces(&self, pieces: &Payload) -> Result<Vec<u8>, serde_json::Error> {
        let mut entry = self.clone();
        if let Some(inputs) = entry.payload_mut() {
            *inputs = Payload::from_bytes([]);
        }
        let mut stored = serde_json::to_value(entry)?;
        stored[self.kind()]["inputs"] = serde_json::json!({ PIECES: serde_json::to_value(pieces)? });
        serde_json::to_vec(&stored)
    }

    /// Returns the pieces of the inputs if this entry, which was deserialized from `body`, is stored with them.
    #[doc(hidden)]
    pub fn stored_pieces(&self, body: &[u8]) -> Option<Payload> {
        let Entry::StepIntended { inputs, .. } = self else { return None };
        // Inputs in pieces deserialize to a payload that has neither JSON nor encoded bytes.
        let has_whole_inputs = !inputs.bytes().is_empty() || inputs.coded().is_some();
        if has_whole_inputs {
            return None;
        }
        let InPieces::StepIntended { inputs } = serde_json::from_slice::<InPieces>(body).ok()?;
        Some(inputs.pieces)
    }

    /// Returns the fields of `started` that all runs of a definition share. A start in SQL builds the entry from them.
    #[doc(hidden)]
    pub fn started_template(definition: &Definition, version: u32, fingerprint: Fingerprint) -> serde_json::Value {
        serde_json::json!({
            "saga": definition.name,
            "version": version,
            "fingerprint": fingerprint,
            "deadline": definition.deadline.and_then(|deadline| u64::try_from(deadline.as_micros()).ok()),
            "rules": RulesVersion::CURRENT,
        })
    }
}

impl RulesVersion {
    /// Reads the version from a stored `started` entry.
    pub fn from_stored(started: &[u8]) -> RulesVersion {
        match serde_json::from_slice(started) {
            Ok(ExtraField::Started { rules }) => rules,
            _ => RulesVersion::ORIGINAL,
        }
    }
}
