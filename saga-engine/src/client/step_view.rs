//! The steps of a run as a person may see them: inputs and outputs as text, with what was declared `redact` masked.

use saga_model::definition::{Promise, StoredDefinition};
use saga_model::exchange::FailureReport;
use saga_model::journal::{By, Run, StepState, StepStatus};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId};
use serde::Serialize;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// What stands where something is masked.
pub const MASK: &str = "[redacted]";

/// One step of a run, for people. Numbers in the texts are the digits that were written: nothing passes through a float.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct StepView {
    /// The call.
    pub call: CallNumber,
    /// The step.
    pub step: String,
    /// Where it is a child: its run.
    pub child: Option<RunId>,
    /// What is known of its effect, in a word or two.
    pub state: &'static str,
    /// Its inputs by name, as JSON text.
    pub inputs: Vec<(String, String)>,
    /// Its output, as JSON text.
    pub output: Option<String>,
    /// How often it was attempted, looked up, and undone.
    pub attempts: (u32, u32, u32),
    /// The last failure of any of them.
    pub last: Option<FailureReport>,
}

/// The steps of a run. A step whose promise is not known shows nothing of its payloads.
pub fn steps(run: &Run, blueprint: Option<&StoredDefinition>) -> Vec<StepView> {
    run.steps().map(|(call, step)| view(call, step, blueprint.and_then(|known| known.step(&step.step)))).collect()
}

fn view(call: CallNumber, step: &StepState, promise: Option<&Promise>) -> StepView {
    let shows = |name: &str| promise.is_some_and(|promise| promise.shows(name));
    let last = [&step.undo, &step.check, &step.forward].into_iter().find_map(|attempts| attempts.last.as_deref());
    StepView {
        call,
        step: step.step.clone(),
        child: step.child.map(|child| child.run),
        state: state(step),
        inputs: inputs(&step.inputs, shows),
        output: step.output().map(|output| if shows("output") { output.text() } else { MASK.to_owned() }),
        attempts: (step.forward.started, step.check.started, step.undo.started),
        last: last.map(|(report, _)| report.clone()),
    }
}

/// Inputs by name; those that `shows` does not allow are masked.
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

fn state(step: &StepState) -> &'static str {
    match &step.status {
        _ if step.undone == Some(By::Person) => "undone by hand",
        _ if step.undone.is_some() => "undone",
        StepStatus::Failed { .. } => "not applied",
        StepStatus::Done { .. } if step.consumed_by.is_some() => "applied, consumed",
        StepStatus::Done { .. } if step.kept => "applied, kept",
        StepStatus::Done { .. } => "applied",
        StepStatus::Open if step.doubt.is_some() => "unknown",
        StepStatus::Open if step.child.is_some() => "running as a child",
        StepStatus::Open => "attempting",
    }
}
