//! Forms and hints for the values that operators enter: signals, answers, inputs and step outputs.

use crate::{Form, Operator};
use saga_engine::ClientError;
use saga_model::definition::Values;
use saga_model::journal::{CallState, ReviewKind, WaitKind, WaitName};
use saga_model::run::RunId;
use saga_model::shape::JsonShape;
use saga_store::DefinitionRow;
use serde::{Serialize, de::IgnoredAny};
use std::collections::BTreeMap;

/// A hint about the value that an operator should enter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Expected {
    /// A human-readable description of the type, as printed by `JsonShape`'s `Display`.
    pub words: String,
    /// An example, as JSON.
    pub example: String,
}

impl Expected {
    fn of(shape: &JsonShape) -> Option<Expected> {
        if *shape == JsonShape::Any {
            return None;
        }
        Some(Expected { words: shape.to_string(), example: shape.example().to_string() })
    }
}

fn signal_docs<'a>(values: &'a Values, signal: &str) -> &'a [(String, String)] {
    values.signal_notes.get(signal).map_or(&[], |notes| &notes.docs)
}

fn signal_form(values: &Values, signal: &str) -> Option<Form> {
    Some(Form::new(signal, values.signals.as_ref()?.get(signal)?, signal_docs(values, signal)))
}

impl Operator {
    /// Returns the JSON Schema (draft 2020-12, without `$ref`) of a saga's input. If no worker has registered the
    /// input's type, the schema allows any object.
    #[doc(hidden)]
    pub async fn input_schema(&self, definition: &DefinitionRow) -> Result<serde_json::Value, ClientError> {
        let input = self.client.values(definition).await?.map(|values| values.input);
        Ok(input.unwrap_or_else(|| JsonShape::parameters([])).schema(&[]))
    }

    /// Returns the JSON Schema of each signal that a saga can wait for, by name.
    #[doc(hidden)]
    pub async fn signal_schemas(
        &self,
        definition: &DefinitionRow,
    ) -> Result<BTreeMap<String, serde_json::Value>, ClientError> {
        let values = self.client.values(definition).await?.unwrap_or_default();
        let signals = values.signals.iter().flatten();
        Ok(signals.map(|(name, shape)| (name.clone(), shape.schema(signal_docs(&values, name)))).collect())
    }

    /// Returns the JSON Schemas of a saga's output, error and answers. Each has a name such as `order output`.
    #[doc(hidden)]
    pub async fn result_schemas(
        &self,
        definition: &DefinitionRow,
    ) -> Result<Vec<(String, serde_json::Value)>, ClientError> {
        let Some(shapes) = self.client.values(definition).await?.and_then(|values| values.results) else {
            return Ok(Vec::new());
        };
        let ends = [("output", shapes.output), ("error", shapes.error)];
        let ends = ends.map(|(kind, shape)| (format!("{} {kind}", definition.saga), shape));
        let answers = shapes.answers.into_iter().map(|(request, shape)| (format!("{request} answer"), shape));
        Ok(answers.chain(ends).map(|(name, shape)| (name, shape.schema(&[]))).collect())
    }

    /// Returns a form for each signal that the saga of a run can wait for.
    ///
    /// # Errors
    /// Fails if the run does not exist or the store is unavailable.
    pub async fn signal_forms(&self, run: RunId) -> Result<Vec<Form>, ClientError> {
        let values = self.client.values_of(run).await?;
        Ok(values.signals.iter().flatten().filter_map(|(signal, _)| signal_form(&values, signal)).collect())
    }

    /// Returns the form for the answer to a review, if the review asks for a signal.
    ///
    /// # Errors
    /// Fails if the run does not exist or the store is unavailable.
    pub async fn answer_form(&self, run: RunId, review: u32) -> Result<Option<Form>, ClientError> {
        let signal = self.client.review(run, review).await?.and_then(|row| row.review.step);
        let (Some(call), Some(signal)) = (ReviewKind::of(review).wait(), signal) else { return Ok(None) };
        let values = self.client.values_of(run).await?;
        let Some(form) = signal_form(&values, &signal) else { return Ok(None) };
        let Some(field) = values.signal_notes.get(&signal).and_then(|notes| notes.matching.as_ref()) else {
            return Ok(Some(form));
        };
        // The wait accepts only a signal whose `field` has a certain value, so the form supplies that value.
        let chosen = match self.engine().inspect(run).await?.calls.get(call.0 as usize) {
            Some(CallState::Wait(wait)) if let WaitKind::Signal { name, .. } = &wait.kind => WaitName(name)
                .matching(&signal)
                .filter(|value| serde_json::from_str::<IgnoredAny>(value).is_ok())
                .map(str::to_owned),
            _ => None,
        };
        Ok(Some(match chosen {
            Some(value) => form.with_given(field, &value),
            None => form,
        }))
    }

    /// Describes the input that a restart of this run takes, or returns `None` if its type is unknown.
    ///
    /// # Errors
    /// Fails if the run does not exist or the store is unavailable.
    pub async fn expected_input(&self, run: RunId) -> Result<Option<Expected>, ClientError> {
        let definition = self.definition_to_restart(run).await?;
        Ok(Expected::of(&self.client.values(&definition).await?.unwrap_or_default().input))
    }

    /// Describes the output of the step under review, or returns `None` if its type is unknown.
    pub async fn expected_output(&self, run: RunId, review: u32) -> Result<Option<Expected>, ClientError> {
        let Some(row) = self.client.review(run, review).await? else { return Ok(None) };
        Ok(self.client.output_shape(&row).await?.and_then(|(_, shape)| Expected::of(&shape)))
    }
}
