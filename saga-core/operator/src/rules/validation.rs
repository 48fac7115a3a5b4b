//! Validation of the values that operators enter, before anything is stored. Messages say what is expected, and never
//! quote the value.

use crate::refusal::Checked;
use crate::role::visible;
use crate::{OperatorClient, Refusal};
use saga_engine::{ClientError, storage::codec};
use saga_model::journal::{Decision, Reason, Violation};
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_model::shape::JsonShape;
use saga_store::{DefinitionRow, ListedReview, StoredEntry, limits};
use serde::de::IgnoredAny;
use std::collections::BTreeMap;

/// The maximum length of an example in a message, in bytes.
const MAX_EXAMPLE_LENGTH: usize = 500;

impl OperatorClient {
    /// Checks that a run can be built from a definition's description alone. Returns the input to store.
    pub(crate) async fn check_described(&self, definition: &DefinitionRow, input: &str) -> Checked<String> {
        let Some(values) = self.values(definition).await?.filter(|values| values.started.is_object()) else {
            return Ok(Err(Refusal::InvalidState(
                "a worker with an older version of the library has registered the saga: update that worker".to_owned(),
            )));
        };
        if values.is_coded && !self.client.encoding().has_codec() {
            return Ok(Err(Refusal::CodecRequired));
        }
        self.check_input(definition, input).await
    }

    /// Checks the input of a saga, and returns the JSON to store.
    pub(crate) async fn check_input(&self, definition: &DefinitionRow, input: &str) -> Checked<String> {
        let shape = self.values(definition).await?.map(|values| values.input).unwrap_or_default();
        let normalized = shape.with_plain_integers(input, self.integers);
        let mut message = if let Err(error) = serde_json::from_str::<BTreeMap<String, IgnoredAny>>(input) {
            format!("found no JSON object of saga parameters: {}", saga_model::payload::unreadable(&error))
        } else if let Err(misfit) = shape.misfit(normalized.as_bytes()) {
            misfit.words("the input")
        } else if let Some(mistake) = shape.mistake(normalized.as_bytes(), "the input") {
            mistake
        } else if let Some(rounded) = shape.rounded_integer(input, self.integers, "the input") {
            rounded
        } else {
            return Ok(Ok(shape.with_exact_decimals(normalized.trim())));
        };
        let example = shape.example().to_string();
        if shape != JsonShape::Any && example.len() <= MAX_EXAMPLE_LENGTH {
            message = format!("{message}. An input of this saga looks like {example}");
        }
        Ok(Err(Refusal::InvalidInput(message)))
    }

    /// Checks the output that a decision supplies, if it has one. Returns the decision to store.
    pub(crate) async fn check_output(&self, row: &ListedReview, decision: &Decision) -> Checked<Decision> {
        let unchanged = || Ok(Ok(decision.clone()));
        let Decision::MarkApplied { output } = decision else { return unchanged() };
        let Some((name, shape)) = self.output_shape(row).await? else { return unchanged() };
        // A payload that cannot be decoded here is left for the worker to check.
        let mut output = output.clone();
        drop(self.client.encoding().decode(&mut output));
        let Ok(text) = output.plain() else { return unchanged() };
        match self.check_value(&shape, text, &name) {
            Ok(exact) if exact.as_bytes() == text => unchanged(),
            Ok(exact) => Ok(Ok(Decision::MarkApplied { output: Payload::from_bytes(exact.as_bytes()) })),
            Err(refusal) => Ok(Err(refusal)),
        }
    }

    /// Returns the name and the shape of the value that a review accepts.
    pub(crate) async fn output_shape(&self, row: &ListedReview) -> Result<Option<(String, JsonShape)>, ClientError> {
        let Some(step) = &row.review.step else { return Ok(None) };
        // The step of a leftover has its result already, so marking it as applied needs none.
        if Violation::of(&row.review.last) == Some(Violation::Leftover) {
            return Ok(None);
        }
        let mut values = self.values(&row.definition).await?.unwrap_or_default();
        if row.review.reason == Reason::AnswerWanted {
            let shape = values.signals.unwrap_or_default().remove(step).unwrap_or_default();
            return Ok(Some(("the answer".to_owned(), shape)));
        }
        Ok(Some((format!("the result of `{step}`"), values.outputs.remove(step).unwrap_or_default())))
    }

    /// Checks that `text` is JSON of this shape, and returns the JSON to store. Messages call the value `name`.
    pub(crate) fn check_value(&self, shape: &JsonShape, text: &[u8], name: &str) -> Result<String, Refusal> {
        let plain = std::str::from_utf8(text).map(|text| shape.with_plain_integers(text, self.integers));
        let normalized = plain.as_deref().map_or(text, str::as_bytes);
        let is_json = serde_json::from_slice::<IgnoredAny>(normalized).is_ok();
        let message = if !is_json && *shape == JsonShape::Any {
            format!("{name} is not JSON: a string needs quotes, such as `\"...\"`")
        } else if !is_json {
            format!("{name} is not JSON: it must be {shape}")
        } else if let Some(refusal) = shape.refusal(normalized, name) {
            refusal
        } else if let Some(mistake) = shape.mistake(normalized, name) {
            mistake
        } else if let Some(rounded) = shape.rounded_integer(&String::from_utf8_lossy(text), self.integers, name) {
            rounded
        } else {
            return Ok(shape.with_exact_decimals(&String::from_utf8_lossy(normalized)));
        };
        Err(Refusal::InvalidInput(message))
    }

    /// Returns a client that checks stored values, to which the caller's notation of integers does not apply.
    pub(crate) fn for_stored_values(&self) -> OperatorClient {
        self.clone().with_integers(crate::json::Integers::Plain)
    }

    /// Returns whether a run's payloads are encoded but this client has no codec. The client would then store a new
    /// value as plain text next to the encoded ones.
    pub(crate) async fn lacks_codec(&self, run: RunId) -> Result<bool, ClientError> {
        if self.client.encoding().has_codec() {
            return Ok(false);
        }
        let Some(row) = self.store.run(run).await? else { return Ok(false) };
        // Check the definition first: the input may be in the blob store, or be plain in a run started from SQL.
        let workers_encode = self.values(&row.definition).await?.map(|values| values.is_coded);
        if workers_encode == Some(true) {
            return Ok(true);
        }
        let payload = |stored: &StoredEntry| codec::decode(stored, self.client.encoding()).ok()?.payload_mut().cloned();
        let Some(input) = self.store.journal(run, 0, 1).await?.first().and_then(payload) else { return Ok(false) };
        if input.coded().is_some() {
            return Ok(true);
        }
        if input.plain().is_ok() {
            return Ok(false);
        }
        // The input is in the blob store, and does not show whether it is encoded. Later entries may. If the definition
        // does not say either, assume that it is.
        let entries = self.store.journal(run, 1, limits::LONGEST_BATCH).await?;
        Ok(workers_encode.is_none() || entries.iter().filter_map(payload).any(|value| value.coded().is_some()))
    }
}

/// Refuses an escalation that would leave a review without an owner.
pub(crate) fn check_owner(decision: &Decision) -> Result<(), Refusal> {
    match decision {
        Decision::Escalate { owner } if visible(owner).trim().is_empty() => {
            Err(Refusal::InvalidInput("an owner is required: name the new owner of the review".to_owned()))
        }
        _ => Ok(()),
    }
}
