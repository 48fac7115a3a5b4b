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

/// The maximum length of an example in a message, in bytes.
const MAX_EXAMPLE_LENGTH: usize = 500;

impl OperatorClient {
    /// Returns the name and the shape of the value that a review accepts.
    pub(crate) async fn output_shape(&self, row: &ListedReview) -> Result<Option<(String, JsonShape)>, ClientError> {
        // A leftover has its result already.
        let needs_value = Violation::of(&row.review.last) != Some(Violation::Leftover);
        let Some(step) = row.review.step.clone().filter(|_| needs_value) else { return Ok(None) };
        let values = self.values(&row.definition).await?.unwrap_or_default();
        let (mut shapes, name) = match row.review.reason {
            Reason::AnswerWanted => (values.signals.unwrap_or_default(), "the answer".to_owned()),
            _ => (values.outputs, format!("the result of `{step}`")),
        };
        Ok(Some((name, shapes.remove(&step).unwrap_or_default())))
    }

    /// Returns a client that checks stored values, to which the caller's notation of integers does not apply.
    pub(crate) fn for_stored_values(&self) -> OperatorClient {
        self.clone().with_integers(crate::json::Integers::Plain)
    }

    /// Checks the input of a saga, and returns the JSON to store.
    pub(crate) async fn check_input(&self, definition: &DefinitionRow, input: &str) -> Checked<String> {
        let parsed = serde_json::from_str::<std::collections::BTreeMap<String, serde::de::IgnoredAny>>(input);
        let syntax_error = parsed.err().map(|error| {
            format!("found no JSON object of saga parameters: {}", saga_model::payload::unreadable(&error))
        });
        let shape = self.values(definition).await?.map(|values| values.input).unwrap_or_default();
        let rounded = shape.rounded_integer(input, self.integers, "the input");
        let input = &shape.with_plain_integers(input, self.integers);
        let mismatch = || Some(shape.misfit(input.as_bytes()).err()?.words("the input"));
        let Some(mut message) =
            syntax_error.or_else(mismatch).or_else(|| shape.mistake(input.as_bytes(), "the input")).or(rounded)
        else {
            return Ok(Ok(shape.with_exact_decimals(input.trim())));
        };
        let example = shape.example().to_string();
        if shape != JsonShape::Any && example.len() <= MAX_EXAMPLE_LENGTH {
            message = format!("{message}. An input of this saga looks like {example}");
        }
        Ok(Err(Refusal::InvalidInput(message)))
    }

    /// Checks that a run can be built from a definition's description alone. Returns the input to store.
    pub(crate) async fn check_described(&self, definition: &DefinitionRow, input: &str) -> Checked<String> {
        Ok(match self.values(definition).await?.filter(|values| values.started.is_object()) {
            None => Err(Refusal::InvalidState(
                "a worker with an older version of the library has registered the saga: update that worker".to_owned(),
            )),
            Some(values) if values.is_coded && !self.client.encoding().has_codec() => Err(Refusal::CodecRequired),
            Some(_) => self.check_input(definition, input).await?,
        })
    }

    /// Checks the output that a decision supplies, if it has one. Returns the decision to store.
    pub(crate) async fn check_output(&self, row: &ListedReview, decision: &Decision) -> Checked<Decision> {
        let Decision::MarkApplied { output } = decision else { return Ok(Ok(decision.clone())) };
        let mut output = output.clone();
        // A payload that cannot be decoded here is left for the worker to check.
        drop(self.client.encoding().decode(&mut output));
        let (Ok(text), Some((name, shape))) = (output.plain(), self.output_shape(row).await?) else {
            return Ok(Ok(decision.clone()));
        };
        Ok(self.check_value(&shape, text, &name).map(|exact| {
            if exact.as_bytes() == text {
                decision.clone()
            } else {
                Decision::MarkApplied { output: Payload::from_bytes(exact.as_bytes()) }
            }
        }))
    }

    /// Checks that `text` is JSON of this shape, and returns the JSON to store. Messages call the value `name`.
    pub(crate) fn check_value(&self, shape: &JsonShape, text: &[u8], name: &str) -> Result<String, Refusal> {
        let rounded = shape.rounded_integer(&String::from_utf8_lossy(text), self.integers, name);
        let normalized = std::str::from_utf8(text).map(|text| shape.with_plain_integers(text, self.integers));
        let text = normalized.as_deref().map_or(text, str::as_bytes);
        let message = match (serde_json::from_slice::<serde::de::IgnoredAny>(text), shape) {
            (Err(_), JsonShape::Any) => Some(format!("{name} is not JSON: a string needs quotes, such as `\"...\"`")),
            (Err(_), shape) => Some(format!("{name} is not JSON: it must be {shape}")),
            (Ok(_), shape) => shape.refusal(text, name).or_else(|| shape.mistake(text, name)).or(rounded),
        };
        match message {
            Some(message) => Err(Refusal::InvalidInput(message)),
            None => Ok(shape.with_exact_decimals(&String::from_utf8_lossy(text))),
        }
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
        match self.store.journal(run, 0, 1).await?.first().and_then(payload) {
            Some(input) if input.coded().is_some() => Ok(true),
            Some(input) if input.plain().is_err() => {
                let entries = self.store.journal(run, 1, limits::LONGEST_BATCH).await?;
                Ok(workers_encode.is_none() || entries.iter().filter_map(payload).any(|value| value.coded().is_some()))
            }
            _ => Ok(false),
        }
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
