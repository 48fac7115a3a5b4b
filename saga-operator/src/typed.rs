//! What people type: the input of a new run, and what a step returned. A value that the saga cannot read is refused before anything is stored.
//!
//! Decides the words for that. They say what to type, and never quote what was typed.

use super::{Operator, OperatorClient};
use saga_engine::ClientError;
use saga_model::definition::Values;
use saga_model::journal::{Decision, Reason};
use saga_model::run::RunId;
use saga_model::shape::JsonShape;
use saga_store::{DefinitionRow, ListedReview, Refused};
use serde::Serialize;

/// Longer examples explain nothing.
const LONGEST_EXAMPLE: usize = 500;

/// What to type for a value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Expected {
    /// In words, such as ``a text in quotes, such as `"..."` ``.
    pub words: String,
    /// An example, as JSON.
    pub example: String,
}

impl Expected {
    fn of(shape: &JsonShape) -> Option<Expected> {
        let is_known = *shape != JsonShape::Any;
        is_known.then(|| Expected { words: shape.to_string(), example: shape.example().to_string() })
    }
}

impl Operator {
    /// Returns what to type as the input of a run's saga, or `None` if that is not known.
    ///
    /// # Errors
    /// When there is no such run, or the store does not answer.
    pub async fn expected_input(&self, run: RunId) -> Result<Option<Expected>, ClientError> {
        let values = self.desk.values(&self.desk.definition_of(run).await?).await?;
        Ok(values.and_then(|values| Expected::of(&values.input)))
    }

    /// Returns what to type as the output of the step that a review is about, or `None` if that is not known.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn expected_output(&self, run: RunId, review: u32) -> Result<Option<Expected>, ClientError> {
        let Some(question) = self.desk.question(run, review).await? else { return Ok(None) };
        Ok(self.desk.output(&question).await?.and_then(|(_, shape)| Expected::of(&shape)))
    }

    /// Returns why a text cannot be the input of a run's saga, if it cannot. [`Operator::start_again`] refuses it for the same reason.
    ///
    /// # Errors
    /// When there is no such run, or the store does not answer.
    pub async fn input_refused(&self, run: RunId, input: &str) -> Result<Option<String>, ClientError> {
        self.desk.input_refused(&self.desk.definition_of(run).await?, input).await
    }

    /// Returns why a decision cannot be carried out because of the output in it, if so. [`Operator::decide`] refuses it for the same reason.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn output_refused(
        &self,
        run: RunId,
        review: u32,
        decision: &Decision,
    ) -> Result<Option<String>, ClientError> {
        match self.desk.question(run, review).await? {
            Some(question) => self.desk.output_refused(&question, decision).await,
            None => Ok(None),
        }
    }
}

impl OperatorClient {
    pub(crate) async fn definition_of(&self, run: RunId) -> Result<DefinitionRow, ClientError> {
        Ok(self.store.run(run).await?.ok_or(Refused::NoSuchRun(run))?.definition)
    }

    /// Read each time: a worker may have registered other types under the same fingerprint.
    pub(crate) async fn values(&self, definition: &DefinitionRow) -> Result<Option<Values>, ClientError> {
        Ok(self.described(definition).await?.and_then(|text| Values::read(&text)))
    }

    /// The value that a review takes, in words, and its shape.
    async fn output(&self, question: &ListedReview) -> Result<Option<(String, JsonShape)>, ClientError> {
        let Some(step) = question.review.step.clone() else { return Ok(None) };
        let values = self.values(&question.definition).await?.unwrap_or_default();
        let (mut shapes, whole) = match question.review.reason {
            Reason::AnswerWanted => (values.signals.unwrap_or_default(), "the answer".to_owned()),
            _ => (values.outputs, format!("the result of `{step}`")),
        };
        Ok(Some((whole, shapes.remove(&step).unwrap_or_default())))
    }

    pub(crate) async fn input_refused(
        &self,
        definition: &DefinitionRow,
        input: &str,
    ) -> Result<Option<String>, ClientError> {
        let read = serde_json::from_str::<std::collections::BTreeMap<String, serde::de::IgnoredAny>>(input);
        let broken = read.err().map(|error| {
            format!("the input is no JSON object of parameters: {}", saga_model::payload::unreadable(&error))
        });
        let shape = self.values(definition).await?.map(|values| values.input).unwrap_or_default();
        let misfit = || Some(shape.misfit(input.as_bytes()).err()?.words("the input"));
        let why = broken.or_else(misfit).or_else(|| shape.mistake(input.as_bytes(), "the input"));
        Ok(why.map(|why| match shape.example().to_string() {
            example if shape != JsonShape::Any && example.len() <= LONGEST_EXAMPLE => {
                format!("{why}. An input of this saga looks like {example}")
            }
            _ => why,
        }))
    }

    pub(crate) async fn output_refused(
        &self,
        question: &ListedReview,
        decision: &Decision,
    ) -> Result<Option<String>, ClientError> {
        let Decision::MarkApplied { output } = decision else { return Ok(None) };
        let mut output = output.clone();
        // What cannot be opened here is for a worker to judge.
        drop(self.client.encoding().decode(&mut output));
        let (Ok(text), Some((whole, shape))) = (output.plain(), self.output(question).await?) else { return Ok(None) };
        Ok(refusal(&shape, text, &whole))
    }
}

/// Why a text that somebody typed is no value of this shape. `whole` names the value.
pub(crate) fn refusal(shape: &JsonShape, text: &[u8], whole: &str) -> Option<String> {
    if serde_json::from_slice::<serde::de::IgnoredAny>(text).is_err() {
        return Some(match shape {
            JsonShape::Any => format!("{whole} is no JSON: a text needs quotes, such as `\"...\"`"),
            shape => format!("{whole} is no JSON: it has to be {shape}"),
        });
    }
    shape.refusal(text, whole).or_else(|| shape.mistake(text, whole))
}
