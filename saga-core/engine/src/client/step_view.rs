//! A displayable view of a run's steps, in which values declared `redact` are masked.

use saga_model::contract::Class;
use saga_model::definition::{Promise, StoredDefinition};
use saga_model::exchange::{Code, FailureReport};
use saga_model::journal::{By, Run, StepState, StepStatus};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId};
use serde::Serialize;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// The placeholder for a masked value.
pub const MASK: &str = "[redacted]";

/// A displayable view of one step of a run.
///
/// Numbers in the JSON text keep their exact digits, because they are never converted to floats.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct StepView {
    /// The number of the call within the run.
    pub call: CallNumber,
    /// The name of the step.
    pub step: String,
    /// The child's run, if the call started a child.
    pub child: Option<RunId>,
    /// A short description of the effect's state, such as `applied` or `undone`.
    pub state: &'static str,
    /// The inputs by name, as JSON text. Empty in a run's progress, which has no step payloads.
    pub inputs: Vec<(String, String)>,
    /// The output as JSON text, if there is one. `None` in a run's progress.
    pub output: Option<String>,
    /// The numbers of attempts of the step, its check and its undo.
    pub attempts: (u32, u32, u32),
    /// The latest failure of the undo, the check or the step.
    pub last: Option<FailureReport>,
}

/// Returns a view of each step of a run. If a step's contract is unknown, all of its payloads are masked.
pub fn steps(run: &Run, definition: Option<&StoredDefinition>) -> Vec<StepView> {
    run.steps()
        .map(|(call, step)| view(run, call, step, definition.and_then(|definition| definition.step(&step.step))))
        .collect()
}

fn view(run: &Run, call: CallNumber, step: &StepState, promise: Option<&Promise>) -> StepView {
    let shows = |name: &str| promise.is_some_and(|promise| promise.shows(name));
    StepView {
        inputs: inputs(&step.inputs, shows),
        output: step.output().map(|output| if shows("output") { output.text() } else { MASK.to_owned() }),
        ..without_payloads(run, call, step)
    }
}

/// Returns the view of a step without its inputs and output.
pub(crate) fn without_payloads(run: &Run, call: CallNumber, step: &StepState) -> StepView {
    let last = [&step.undo, &step.check, &step.forward].into_iter().find_map(|attempts| attempts.last.as_deref());
    StepView {
        call,
        step: step.step.clone(),
        child: step.child.map(|child| child.run),
        state: state(run, call, step),
        inputs: Vec::new(),
        output: None,
        attempts: (step.forward.started, step.check.started, step.undo.started),
        last: last.map(|(report, _)| report.clone()),
    }
}

/// Returns the inputs by name, masking those for which `shows` returns `false`.
pub fn inputs(payload: &Payload, shows: impl Fn(&str) -> bool) -> Vec<(String, String)> {
    let Ok(members) = serde_json::from_slice::<BTreeMap<String, &RawValue>>(payload.bytes()) else {
        return vec![("?".to_owned(), MASK.to_owned())];
    };
    let shown = |name: String, value: &RawValue| {
        let text = if shows(&name) { value.get().to_owned() } else { MASK.to_owned() };
        (name, text)
    };
    members.into_iter().map(|(name, value)| shown(name, value)).collect()
}

fn state(run: &Run, call: CallNumber, step: &StepState) -> &'static str {
    match &step.status {
        _ if step.undone == Some(By::Person) => "undone by hand",
        _ if step.undone.is_some() => "undone",
        StepStatus::Failed { .. } if run.is_skipped(call) => "not applied, skipped",
        StepStatus::Failed { .. } if run.duplicate_of(call).is_some() => "not applied, duplicate",
        StepStatus::Failed { .. } => "not applied",
        StepStatus::Done { .. } if step.consumed_by.is_some() => "applied, consumed",
        StepStatus::Done { .. } if step.kept => "applied, kept",
        StepStatus::Done { .. } => "applied",
        StepStatus::Open if step.doubt.is_some() => "unknown",
        StepStatus::Open if step.child.is_some() => "running as a child",
        StepStatus::Open if step.forward.started == 0 => "not sent",
        StepStatus::Open => state_in_review(run, call, step).unwrap_or("attempting"),
    }
}

/// Returns the state of a step whose attempts have all failed, if it now waits for a person instead of a retry.
fn state_in_review(run: &Run, call: CallNumber, step: &StepState) -> Option<&'static str> {
    if run.open_review()?.call != Some(call) {
        return None;
    }
    let (failure, _) = step.forward.last.as_deref()?;
    // A transactional step is never in doubt, but one that has ended its own transaction may have left writes.
    let may_have_left_a_part = run.is_partly_done(call) || Code::of(failure) == Some(Code::TransactionEnded);
    Some(match failure.class {
        _ if may_have_left_a_part => "unknown",
        Class::Refused => "not applied, refused",
        Class::Transient | Class::Unknown => "not applied, failed",
    })
}
