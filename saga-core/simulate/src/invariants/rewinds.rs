//! A rewind repeats only the effects in its preview, and resets the state that `publish_state` published. A branch that
//! loses a race leaves no detached run.

use super::commit::Commit;
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, detached_by};
use saga_model::decide::State;
use saga_model::journal::Entry;
use saga_model::run::CallNumber;
use saga_operator::RewindPreview;

/// Returns the saga of a detached run that one of these calls has started, directly or through a child.
fn detached<'a>(runs: &'a Runs, run: &RunSnapshot, is_chosen: &dyn Fn(CallNumber) -> bool) -> Option<&'a str> {
    runs.calls_below(run.id, is_chosen).into_iter().find_map(|(run, call)| Some(detached_by(run, call)?.0))
}

pub(super) fn check_starts(runs: &Runs, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    let saga = commit.has("went_back").then(|| detached(runs, run, &|call| run.is_rewound(call)))??;
    Some(format!("a rewind passes over the detached start of `{saga}`, which would be started twice"))
}

pub(super) fn check_races(runs: &Runs) -> Option<String> {
    runs.iter().find_map(|run| {
        let saga = detached(runs, run, &|call| run.has_lost(call))?;
        Some(format!("an undone branch or block of `{}` has left behind a detached run of `{saga}`", run.saga))
    })
}

pub(super) async fn check(context: &Context, runs: &Runs) -> Option<String> {
    let has_rewound = |run: &&RunSnapshot| !run.withdrawn().is_empty() && !run.is_rewinding() && run.cause.is_none();
    for run in runs.iter().filter(has_rewound).filter(|run| !context.is_archived(run.id)) {
        for (owner, call) in runs.calls_below(run.id, &|call| run.is_rewound(call)) {
            let Some(contract) = context.contract(owner, call).filter(|_| context.has_effect(owner, call)) else {
                continue;
            };
            let announces = |preview: &RewindPreview| preview.plan.iter().any(|planned| planned.step == contract.name);
            let is_announced = context.record().rewinds.iter().any(announces);
            let is_consumed = owner.step(call).is_some_and(|step| step.consumed_by.is_some());
            // The preview cannot list an effect whose outcome is unknown, or whose request was sent after the preview
            // was made.
            let is_confirmed = owner.step(call).is_some_and(|step| step.output().is_some());
            let is_abandoned = runs.lineage(owner.id).any(|run| run.row.state == State::Abandoned);
            if is_confirmed && !is_announced && !is_consumed && !is_abandoned {
                return Some(format!(
                    "`{}` is not undone and will be repeated by a rewind, but the preview does not list it",
                    contract.name
                ));
            }
        }
        let shown = context.entries(run.id, 0).await.into_iter().rev().find_map(|entry| match entry {
            Entry::StateShown { call, state } if !run.is_rewound(call) => Some(state),
            _ => None,
        });
        // A turn that has not called `publish_state` inherits the previous turn's state.
        let is_inherited = shown.is_none() && run.turn > 1;
        if !is_inherited && run.shown.as_deref().map(|state| state.bytes()) != shown.as_ref().map(|state| state.bytes())
        {
            return Some(format!("`{}` shows a state from the calls that a rewind has undone", run.saga));
        }
    }
    None
}
