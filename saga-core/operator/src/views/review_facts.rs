//! The facts that a person needs to decide a review.
//!
//! All values come from a [`RunDetails`], which has masked them for its reader already.

use super::details::RunDetails;
use super::history::DONE;
use super::reviews::ReviewView;
use super::run::StepPage;
use crate::{Operator, json};
use saga_engine::ClientError;
use saga_model::definition::{OnceNotes, Values};
use saga_model::journal::{Amount, Phase, Reason};
use saga_model::run::{CallNumber, Timestamp};
use serde::Serialize;

/// The most steps, and the most signals, that a review of a whole run shows. The run's page has the earlier ones.
const MAX_LISTED: usize = 20;

/// The facts of one review. A review of a call has that step, and a discrepancy also the steps that have followed it.
/// A review of the whole run, as after a restore, has the run's input and its latest steps and signals.
#[derive(Debug, Clone, Default, Serialize)]
#[non_exhaustive]
pub struct ReviewFacts {
    /// The run's input as JSON text, masked and truncated as needed.
    pub input: Option<String>,
    /// The `once` keys of the listed steps.
    pub once: Vec<OnceKey>,
    /// The steps, in call order.
    pub steps: Vec<ReviewedStep>,
    /// The signals that the run has received, oldest first.
    pub signals: Vec<ReceivedSignal>,
    /// Whether the run has earlier steps or signals than those that are listed.
    pub has_more: bool,
}

/// A step, with what identifies its effect at the service.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct ReviewedStep {
    /// The number of the call.
    pub call: CallNumber,
    /// The name of the step.
    pub step: String,
    /// The state of the effect, such as `applied`.
    pub state: &'static str,
    /// The idempotency key.
    pub key: String,
    /// The value of the effect, if the step declares one.
    pub amount: Option<Amount>,
    /// The URL of the effect at the service.
    pub link: Option<String>,
    /// The inputs by name, as JSON text.
    pub inputs: Vec<(String, String)>,
    /// The output as JSON text.
    pub output: Option<String>,
    /// The finding of the step's latest check, if one has run.
    pub check: Option<String>,
}

/// The `once` key of a step.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct OnceKey {
    /// The name of the step.
    pub step: String,
    /// The number of the call.
    pub call: CallNumber,
    /// The name of the key.
    pub name: String,
    /// The source text that computes the value from the step's inputs.
    pub expression: String,
    /// The value as JSON text, if the expression is an input of the call or a field of one.
    pub value: Option<String>,
}

/// A signal that the run has received.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct ReceivedSignal {
    /// The name of the signal.
    pub signal: String,
    /// The time at which the run received it.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub at: Timestamp,
    /// The value as JSON text.
    pub value: Option<String>,
}

impl Operator {
    /// Returns the facts of a review. `details` are those of its run.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    #[doc(hidden)]
    pub async fn review_facts(&self, details: &RunDetails, view: &ReviewView) -> Result<ReviewFacts, ClientError> {
        let values = self.client.values_of(view.run).await?;
        let mut facts = ReviewFacts::default();
        let all_steps = &details.page.steps;
        let steps: Vec<&StepPage> = match view.call {
            // A payment is missing at the service, for example. The person has to know whether the order was shipped.
            Some(call) if view.reason == Reason::Discrepancy => {
                all_steps.iter().filter(|step| step.view.call >= call).take(MAX_LISTED).collect()
            }
            Some(call) => all_steps.iter().filter(|step| step.view.call == call).collect(),
            None => {
                let signals = received_signals(details);
                facts.input.clone_from(&details.page.inputs);
                facts.has_more = all_steps.len() > MAX_LISTED || signals.len() > MAX_LISTED;
                facts.signals = latest(&signals).to_vec();
                latest(all_steps).iter().collect()
            }
        };
        facts.steps = steps.iter().map(|step| reviewed_step(details, step)).collect();
        facts.once = steps.iter().filter_map(|step| once_key(&values, step)).collect();
        Ok(facts)
    }
}

fn latest<T>(items: &[T]) -> &[T] {
    &items[items.len().saturating_sub(MAX_LISTED)..]
}

fn reviewed_step(details: &RunDetails, step: &StepPage) -> ReviewedStep {
    let facts = details.step_facts.get(&step.view.call).cloned().unwrap_or_default();
    let check = step.tries.iter().rfind(|attempt| attempt.phase == Phase::Check).map(|check| match &check.failure {
        Some(failure) => format!("{}: {}", check.outcome, failure.message),
        None if check.outcome == DONE => "found the effect".to_owned(),
        None => check.outcome.clone(),
    });
    ReviewedStep {
        call: step.view.call,
        step: step.view.step.clone(),
        state: step.view.state,
        key: step.key.clone(),
        amount: facts.amount,
        link: facts.link,
        inputs: step.view.inputs.clone(),
        output: step.view.output.clone(),
        check,
    }
}

fn received_signals(details: &RunDetails) -> Vec<ReceivedSignal> {
    let mut signals = Vec::new();
    for entry in details.page.moments.iter().filter(|entry| entry.kind == "signal_received") {
        if let Some(signal) = entry.call.and_then(|call| details.awaited_signals.get(&call)) {
            signals.push(ReceivedSignal { signal: signal.clone(), at: entry.at, value: entry.payload.clone() });
        }
    }
    signals
}

fn once_key(values: &Values, step: &StepPage) -> Option<OnceKey> {
    let OnceNotes { name, expression } = values.step_notes.get(&step.view.step)?.once.clone()?;
    let value = value_of(&expression, &step.view.inputs).map(str::to_owned);
    Some(OnceKey { step: step.view.step.clone(), call: step.view.call, name, expression, value })
}

/// Evaluates an expression such as `invoice` or `&order.id`. Any other needs the step's code, and gives `None`.
fn value_of<'a>(expression: &str, inputs: &'a [(String, String)]) -> Option<&'a str> {
    let mut path = expression.trim_start_matches('&').split('.').map(str::trim);
    let input = path.next()?;
    let mut value = inputs.iter().find(|(name, _)| name == input)?.1.as_str();
    for field in path {
        value = json::fields(value)?.into_iter().find(|(name, _)| name == field)?.1;
    }
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::value_of;

    #[test]
    fn only_an_input_or_its_field_gives_the_value_of_a_once_key() {
        let inputs = [("order", r#"{"id":"A-7"}"#), ("card", "[redacted]")];
        let inputs = inputs.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let values = ["&order.id", "card", "card.number", "order.id.len()", "(order.id, 1)"];
        let expected = [Some(r#""A-7""#), Some("[redacted]"), None, None, None];
        assert_eq!(values.map(|expression| value_of(expression, &inputs)), expected);
    }
}
