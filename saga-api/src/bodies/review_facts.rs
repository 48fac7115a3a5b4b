//! The facts of a review.

use super::runs::{Money, Payload};
use super::scalars::Time;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;

/// The facts to decide on. A review of a call has that step, and a discrepancy also the later ones. A review of the
/// whole run has the run's input, and its latest steps and signals.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ReviewFacts {
    input: Option<Payload>,
    once: Vec<OnceKey>,
    steps: Vec<ReviewedStep>,
    signals: Vec<ReceivedSignal>,
    /// Whether the run has earlier steps or signals than those that are listed.
    has_more: bool,
}

/// A step, with what identifies its effect at the service.
#[derive(Serialize, JsonSchema)]
struct ReviewedStep {
    call: u32,
    step: String,
    /// The state of the effect, such as `applied`.
    state: &'static str,
    /// The idempotency key.
    key: String,
    amount: Option<Money>,
    /// The URL of the effect at the service.
    link: Option<String>,
    inputs: BTreeMap<String, Payload>,
    output: Option<Payload>,
    /// The finding of the step's latest check.
    check: Option<String>,
}

/// The `once` key of a step.
#[derive(Serialize, JsonSchema)]
struct OnceKey {
    step: String,
    call: u32,
    name: String,
    /// The source text that computes the value from the step's inputs.
    expression: String,
    /// The value, if the expression is an input of the call or a field of one.
    value: Option<Payload>,
}

/// A signal that the run has received.
#[derive(Serialize, JsonSchema)]
struct ReceivedSignal {
    signal: String,
    at: Time,
    value: Option<Payload>,
}

impl From<saga_operator::ReviewFacts> for ReviewFacts {
    fn from(facts: saga_operator::ReviewFacts) -> ReviewFacts {
        let once = facts.once.into_iter().map(|key| OnceKey {
            step: key.step,
            call: key.call.0,
            name: key.name,
            expression: key.expression,
            value: key.value.map(Payload::of),
        });
        let steps = facts.steps.into_iter().map(|step| ReviewedStep {
            call: step.call.0,
            step: step.step,
            state: step.state,
            key: step.key,
            amount: step.amount.as_ref().map(Money::from),
            link: step.link,
            inputs: step.inputs.into_iter().map(|(name, value)| (name, Payload::of(value))).collect(),
            output: step.output.map(Payload::of),
            check: step.check,
        });
        let signals = facts.signals.into_iter().map(|signal| ReceivedSignal {
            signal: signal.signal,
            at: Time(signal.at),
            value: signal.value.map(Payload::of),
        });
        ReviewFacts {
            input: facts.input.map(Payload::of),
            once: once.collect(),
            steps: steps.collect(),
            signals: signals.collect(),
            has_more: facts.has_more,
        }
    }
}
