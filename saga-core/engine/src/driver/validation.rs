//! Validates entries before they are journaled, so that this worker can read each of them back after a crash.

use super::RunDriver;
use super::entered_values::EnteredValueCheck;
use crate::authoring::InputReader;
use crate::authoring::step_table::AttemptInput;
use crate::runtime::registry::RegisteredSaga;
use crate::runtime::shared::Shared;
use saga_model::decide::unread_call;
use saga_model::exchange::{catch_panic, cut};
use saga_model::journal::{Amount, Decision, Entry, StepState};
use saga_model::run::CallNumber;

/// The length in bytes to which a currency name is truncated.
const MAX_CURRENCY_LEN: usize = 32;

impl RunDriver {
    /// Encodes the entry's payload, and returns an error message if it is too large or could not be read back.
    pub(super) fn journaling_error(&self, shared: &Shared, entry: &mut Entry) -> Option<String> {
        match entry {
            Entry::BeganAgain { inputs, .. } | Entry::Detached { inputs, .. } => {
                let error = shared.encoding.encode("all inputs together", inputs).err()?;
                Some(format!("the inputs of the run that is to start cannot be journaled: {error}"))
            }
            Entry::StateShown { state: payload, .. } | Entry::RequestAnswered { answer: payload, .. } => {
                let error = shared.encoding.encode("a state or an answer", payload).err()?;
                Some(error.to_string())
            }
            _ => self.intent_error(shared, entry),
        }
    }

    /// Like [`RunDriver::journaling_error`], for the intent of a call. Returns `None` for any other entry.
    fn intent_error(&self, shared: &Shared, entry: &mut Entry) -> Option<String> {
        let Entry::StepIntended { step, inputs, needs, consumes, .. } = entry else { return None };
        if needs.iter().chain(&*consumes).any(|call| self.run.has_lost(*call)) {
            return Some(format!("`{step}` takes evidence from a branch that lost a race and was undone"));
        }
        if let Err(error) = shared.encoding.encode("all inputs together", inputs) {
            return Some(format!("the inputs of `{step}` cannot be journaled: {error}"));
        }
        let error = match self.child(shared, step) {
            Some(child) => (child.can_begin)(self.id(), inputs).err()?,
            None => {
                let evidence = self.run.outputs(needs.iter().chain(&*consumes));
                let input = AttemptInput { inputs: inputs.clone(), evidence, made: None };
                self.registered.steps.get(step)?.can_read(self.id(), &input).err()?
            }
        };
        Some(format!("the inputs of `{step}` cannot be deserialized from the journal: {error}"))
    }

    /// Returns whether a cancel would make this code undo the run's effects.
    pub(super) fn can_be_cancelled(&self) -> bool {
        let is_too_late = self.run.past_pivot() || self.run.cancel.is_some() || self.run.cause.is_some();
        let has_undo =
            |state: &StepState| self.registered.definition.step(&state.step).is_some_and(|step| step.is_compensable());
        let is_unreadable =
            |call, state| unread_call(&self.run, self.registered.definition, &self.step_types(), call, state).is_some();
        !is_too_late && !self.run.unsettled_steps().any(|(call, state)| has_undo(state) && is_unreadable(call, state))
    }

    pub(super) fn attempt_input(&self, state: &StepState) -> AttemptInput {
        AttemptInput {
            inputs: state.inputs.clone(),
            evidence: self.run.outputs(state.needs.iter().chain(&state.consumes)),
            made: state.output().cloned(),
        }
    }

    /// Replaces a `MarkApplied` decision with a refusal if its value is not a valid output. The review then stays open.
    pub(super) fn validate_decision(&self, shared: &Shared, mut entries: Vec<Entry>) -> Vec<Entry> {
        let Some(Entry::ReviewSettled { review, request, decision: Decision::MarkApplied { output }, by, .. }) =
            entries.first_mut()
        else {
            return entries;
        };
        let check = EnteredValueCheck { run: &self.run, registered: &self.registered, shared };
        let Some(why) = check.encode_and_check(*review, output) else { return entries };
        vec![Entry::DecisionRefused { review: *review, request: *request, by: by.clone(), why: cut(&why) }]
    }

    /// Returns the entry that records the amount of a call, if its step declares `amount`.
    pub(super) fn amount_entry(&self, call: CallNumber) -> Option<Entry> {
        let step = self.run.step(call)?;
        let expression = self.registered.steps.extras.get(step.step.as_str())?.amount?;
        let evidence = self.run.outputs(step.needs.iter().chain(&step.consumes));
        let computed = catch_panic(|| expression(&InputReader::new(self.id(), &step.inputs, &evidence)?));
        let Some(Ok(Amount { units, currency, .. })) = computed else {
            warn!(run = %self.id(), step = step.step, "an expression in `amount(..)` panicked: the call has no amount");
            return None;
        };
        let currency = currency[..currency.floor_char_boundary(MAX_CURRENCY_LEN)].trim();
        let currency = if currency.len() == 3 { currency.to_ascii_uppercase() } else { currency.to_owned() };
        Some(Entry::Valued { call, amount: Amount::new(units, currency) })
    }

    /// Returns the child saga that a call with this name starts, if any.
    fn child<'a>(&self, shared: &'a Shared, name: &str) -> Option<&'a RegisteredSaga> {
        shared.registry.serving(self.registered.definition.child(name)?)
    }
}
