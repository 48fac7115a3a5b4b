//! What the current types of the steps make of the values that other code has recorded.
//!
//! A deploy can change a step's types while a run is open, and the next attempt reads the journal with the new ones.
//! This file compares the two, but decides nothing. It answers two questions about a call:
//!
//! - [`unread_call`]: would the attempt fail to read a part of a value, such as a field that a newer release wrote?
//! - [`StepTypes::conversion`]: would it receive other values than the journal has, such as a new field's default?
//!
//! Neither can happen to the values that this worker has written itself.

use crate::decide::values::handover::Unreadable;
use crate::definition::Definition;
use crate::exchange::{CallReaders, FullReader, Reread, ValueReader};
use crate::journal::{By, ConvertedValues, Phase, Run, StepState, StepStatus};
use crate::payload::{Payload, hex};
use crate::run::CallNumber;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::{Arc, Mutex, PoisonError};

/// Reads the recorded values of one step.
#[derive(Debug, Clone, Copy)]
pub struct StepReader {
    /// The name of the step.
    pub name: &'static str,
    /// Reads its inputs and evidence.
    pub inputs: ValueReader,
    /// Reads its output.
    pub output: fn(&Payload) -> Option<Reread>,
    /// Finds the parts of its values that its types do not read.
    pub in_full: CallReaders,
    /// Finds the part of its checkpoint that the declared type does not read.
    pub checkpoint: FullReader,
}

/// The current types of a saga's steps. The default converts nothing.
#[derive(Debug, Clone, Copy, Default)]
pub struct StepTypes<'a> {
    /// One reader for each step.
    pub readers: &'a [StepReader],
    /// The steps whose output the saga never uses.
    pub unused_outputs: &'a [&'static str],
    /// Reads the run's input. `None` if this worker has started the run.
    pub saga_inputs: Option<&'a CallReaders>,
    /// A signal in the inbox that the saga cannot deserialize, and for which no other worker has been tried yet.
    pub unreadable_signal: Option<&'a Unreadable>,
    /// Reads the run's input and error, if the saga has an `after_undo` closure.
    pub after_undo: Option<&'a CallReaders>,
    /// Checks the values that people enter in reviews.
    pub entered_values: Option<&'a dyn EnteredValues>,
    /// Whether a search for another worker has just ended. The run then goes on without the value, if it can.
    pub has_searched: bool,
    /// The number of calls that the journal had when it was loaded. The current types wrote all later ones.
    pub inherited_calls: usize,
    /// Without a cache, each decision reads the values of every step that waits for a retry.
    pub cache: Option<&'a ConversionCache>,
}

/// Checks a value that a person has entered against the current types.
pub trait EnteredValues: Debug + Send + Sync {
    /// Returns the reason that the value does not fit its review, if any.
    fn mismatch(&self, review: u32, value: &Payload) -> Option<String>;
}

/// Describes what the next attempt of a call would not read of its inputs, its evidence, its output or its checkpoint.
pub fn unread_call(
    run: &Run,
    definition: &Definition,
    types: &StepTypes<'_>,
    call: CallNumber,
    step: &StepState,
) -> Option<String> {
    if !types.may_convert(run, CallValues::of(call, step)) {
        return None;
    }
    let reader = types.reader(&step.step)?;
    // Each attempt can save another checkpoint, so this result is not cached.
    if let Some(checkpoint) = run.checkpoint(call)
        && let Some(unread) = reader.checkpoint.0(checkpoint, &[])
    {
        let problem = unread.describe(definition.redacts());
        return Some(format!("this code cannot read the checkpoint of `{}`: {problem}", step.step));
    }
    let read = || unread_inputs_or_output(run, definition, &reader.in_full, step);
    match types.cache {
        Some(cache) => cache.unread(call, step, read),
        None => read(),
    }
}

fn unread_inputs_or_output(
    run: &Run,
    definition: &Definition,
    readers: &CallReaders,
    step: &StepState,
) -> Option<String> {
    let evidence = run.outputs(step.needs.iter().chain(&step.consumes));
    let problem = if let Some(unread) = readers.inputs.0(&step.inputs, &evidence) {
        unread.describe(definition.redacts())
    } else if let Some(output) = step.output()
        && let Some(unread) = readers.output.0(output, &[])
    {
        format!("its output: {}", unread.describe(definition.redacts()))
    } else {
        return None;
    };
    Some(format!("this code cannot read the recorded call of `{}`: {problem}", step.step))
}

impl StepTypes<'_> {
    /// Returns the conversion for the next attempt of a phase. It is empty for unreadable values, with which no attempt
    /// starts.
    pub(crate) fn conversion(&self, run: &Run, values: CallValues<'_>, phase: Phase) -> Arc<Conversion> {
        let convert = || Arc::new(self.convert(run, values, phase).unwrap_or_default());
        let Some(cache) = self.cache else { return convert() };
        let Some(step) = run.step(values.call) else { return convert() };
        // A default can be random, such as a new UUID, so a conversion holds for only one attempt.
        let attempt = (values.call, phase.name(), step.attempts(phase).started, step.output().is_some());
        let mut conversions = cache.conversions.lock().unwrap_or_else(PoisonError::into_inner);
        conversions.entry(attempt).or_insert_with(convert).clone()
    }

    fn convert(&self, run: &Run, values: CallValues<'_>, phase: Phase) -> Option<Conversion> {
        let reader = self.reader(values.step)?;
        let read_inputs = || reader.inputs.0(values.inputs, &run.outputs(values.evidence.into_iter().flatten()));
        let inputs = read_inputs()?;
        let mut conversion =
            Conversion { has_random_order: inputs.current.has_random_order(), ..Conversion::default() };
        if !self.may_convert(run, values) {
            return Some(conversion);
        }
        conversion.add(&inputs);
        // A charge was sent before a deploy added the field `account`. Its check or its undo now gets a default for
        // that field, and may look for the charge in the wrong place.
        if !conversion.repeats_step(run, values.call) {
            conversion.may_miss_effect = match phase {
                // A constant default is what the old value means, so only a random one stops an undo. Reading the
                // inputs a second time reveals it.
                Phase::Undo => read_inputs()?.current != inputs.current,
                // A wrong `NotApplied` doubles the effect, so a check is not trusted with any default.
                Phase::Forward | Phase::Check => {
                    !inputs.keeps_exact_values() || run.converted(values.call, Phase::Forward).is_lossy
                }
            };
        }
        // An undo also receives the step's output.
        if phase == Phase::Undo
            && let Some(output) = run.step(values.call).and_then(StepState::output)
        {
            conversion.add(&Reread::named([("output".to_owned(), (reader.output)(output)?)]));
        }
        Some(conversion)
    }

    /// Returns whether anything but the current types may have written one of the values.
    pub(crate) fn may_convert(&self, run: &Run, values: CallValues<'_>) -> bool {
        let mut calls = values.evidence.into_iter().flatten().chain([&values.call]);
        calls.any(|call| self.is_inherited(*call) || run.step(*call).is_some_and(has_foreign_output))
    }

    /// Returns whether the call was already in the journal when this worker loaded the run.
    pub(crate) fn is_inherited(&self, call: CallNumber) -> bool {
        (call.0 as usize) < self.inherited_calls
    }

    /// Returns whether two outputs of a step are the same value of its current type.
    pub(crate) fn is_same_output(&self, step: &StepState, left: &Payload, right: &Payload) -> bool {
        Reread::is_same(left, right, |output| (self.reader(&step.step)?.output)(output))
    }

    fn reader(&self, step: &str) -> Option<&StepReader> {
        self.readers.iter().find(|reader| reader.name == step)
    }
}

/// Returns whether other code may have written the output: a person, or a program whose report counts as a check.
fn has_foreign_output(step: &StepState) -> bool {
    matches!(step.status, StepStatus::Done { by, .. } if by != By::Reply)
}

/// Returns whether the result of a call was serialized by the worker that made its last attempt.
pub(crate) fn is_own_result(step: &StepState) -> bool {
    step.child.is_none() && !has_foreign_output(step)
}

/// The recorded values of a call, which need not be in the journal yet.
#[derive(Clone, Copy)]
pub(crate) struct CallValues<'a> {
    pub(crate) call: CallNumber,
    pub(crate) step: &'a str,
    pub(crate) inputs: &'a Payload,
    /// The calls whose evidence it needs, and those whose evidence it consumes.
    pub(crate) evidence: [&'a [CallNumber]; 2],
}

impl<'a> CallValues<'a> {
    pub(crate) fn of(call: CallNumber, step: &'a StepState) -> CallValues<'a> {
        CallValues { call, step: &step.step, inputs: &step.inputs, evidence: [&step.needs, &step.consumes] }
    }
}

/// The difference between the recorded values of a call and those that an attempt would receive now.
#[derive(Debug, Default)]
pub(crate) struct Conversion {
    /// The path of the first field that differs.
    pub(crate) changed: Option<String>,
    /// Whether the attempt would receive a value that the step did not, and that may identify another effect.
    pub(crate) may_miss_effect: bool,
    /// Whether more differs than names and empty fields.
    pub(crate) changes_values: bool,
    /// Whether the inputs contain a collection, such as a `HashSet`, that each attempt may list in another order.
    pub(crate) has_random_order: bool,
    /// The digests of the inputs and of the output, for those that differ.
    digests: Vec<String>,
}

impl Conversion {
    /// Identifies the converted values. Returns `None` if they are the recorded ones.
    fn digest(&self) -> Option<Payload> {
        if self.changed.is_some() { Payload::written(&self.digests).ok() } else { None }
    }

    /// Returns the part that the journal records.
    pub(crate) fn record(&self, phase: Phase) -> ConvertedValues {
        let is_lossy = if phase == Phase::Check { self.may_miss_effect } else { self.changes_values };
        ConvertedValues { digest: self.digest(), is_lossy }
    }

    /// Returns whether each attempt of the step that may have taken effect received the same values.
    fn repeats_step(&self, run: &Run, call: CallNumber) -> bool {
        run.converted(call, Phase::Forward).digest == self.digest() && !run.was_converted_in_doubt(call)
    }

    fn add(&mut self, values: &Reread) {
        let Some(field) = values.changed_field() else { return };
        self.changed.get_or_insert(field);
        self.changes_values |= !values.keeps_values();
        self.digests.push(hex(&values.current.digest()));
    }
}

/// What the current types make of the values for the next attempts of one run.
#[derive(Debug, Default)]
pub struct ConversionCache {
    conversions: Mutex<BTreeMap<NextAttempt, Arc<Conversion>>>,
    /// What they do not read of each call, before and after it has an output.
    unread: Mutex<BTreeMap<(CallNumber, bool), Option<String>>>,
}

impl ConversionCache {
    fn unread(&self, call: CallNumber, step: &StepState, read: impl FnOnce() -> Option<String>) -> Option<String> {
        let mut unread = self.unread.lock().unwrap_or_else(PoisonError::into_inner);
        unread.entry((call, step.output().is_some())).or_insert_with(read).clone()
    }
}

/// A call, the name of a phase, the number of its attempts so far, and whether the call has an output.
type NextAttempt = (CallNumber, &'static str, u32, bool);
