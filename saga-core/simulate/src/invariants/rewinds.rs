//! The invariants of calls that a run takes back while it continues: by a rewind, or because their branch is undone.

use super::commit::AfterCommit;
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, detached_by};
use saga_model::decide::State;
use saga_model::journal::Entry;
use saga_model::run::CallNumber;
use saga_operator::RewindPreview;

/// A rewind does not pass over the start of a detached run.
pub(super) fn check_detached_starts(&AfterCommit { runs, run, commit, .. }: &AfterCommit<'_>) -> Option<String> {
    if !commit.has("went_back") {
        return None;
    }
    let saga = detached_saga(runs, run, &|call| run.is_rewound(call))?;
    Some(format!("a rewind passes over the detached start of `{saga}`, which would be started twice"))
}

/// A branch or a block that is undone leaves no detached run.
pub(super) fn check_undone_branches(runs: &Runs) -> Option<String> {
    runs.iter().find_map(|run| {
        let saga = detached_saga(runs, run, &|call| run.has_lost(call))?;
        Some(format!("an undone branch or block of `{}` has left behind a detached run of `{saga}`", run.saga))
    })
}

/// Returns the saga of a detached run that one of these calls has started, directly or through a child.
fn detached_saga<'a>(runs: &'a Runs, run: &RunSnapshot, is_chosen: &dyn Fn(CallNumber) -> bool) -> Option<&'a str> {
    runs.calls_below(run.id, is_chosen).into_iter().find_map(|(run, call)| Some(detached_by(run, call)?.0))
}

/// Checks each run that has finished a rewind, and has not begun to unwind.
pub(super) async fn check_finished_rewinds(context: &Context, runs: &Runs) -> Option<String> {
    for run in runs.iter() {
        let has_rewound = !run.withdrawn().is_empty() && !run.is_rewinding();
        if !has_rewound || run.cause.is_some() || context.is_archived(run.id) {
            continue;
        }
        if let Some(violation) = check_preview(context, runs, run) {
            return Some(violation);
        }
        if let Some(violation) = check_published_state(context, run).await {
            return Some(violation);
        }
    }
    None
}

/// A rewind repeats an effect without undoing it only if the preview has listed its step.
fn check_preview(context: &Context, runs: &Runs, run: &RunSnapshot) -> Option<String> {
    for (owner, call) in runs.calls_below(run.id, &|call| run.is_rewound(call)) {
        let Some(contract) = context.contract(owner, call) else { continue };
        if !context.has_effect(owner, call) || may_be_omitted_from_preview(runs, owner, call) {
            continue;
        }
        let lists_step = |preview: &RewindPreview| preview.plan.iter().any(|planned| planned.step == contract.name);
        if !context.record().rewinds.iter().any(lists_step) {
            return Some(format!(
                "`{}` is not undone and will be repeated by a rewind, but the preview does not list it",
                contract.name
            ));
        }
    }
    None
}

fn may_be_omitted_from_preview(runs: &Runs, run: &RunSnapshot, call: CallNumber) -> bool {
    let Some(step) = run.step(call) else { return true };
    // The preview cannot list an effect whose outcome is unknown, or whose request was sent after it was made.
    let is_unconfirmed = step.output().is_none();
    // The step that has consumed the effect is responsible for it.
    let is_consumed = step.consumed_by.is_some();
    // An operator who abandons a child accepts its effects.
    is_unconfirmed || is_consumed || runs.lineage(run.id).any(|run| run.row.state == State::Abandoned)
}

/// After a rewind, a run shows the state of its last `publish_state` that was not rewound.
async fn check_published_state(context: &Context, run: &RunSnapshot) -> Option<String> {
    let expected = context.entries(run.id, 0).await.into_iter().rev().find_map(|entry| match entry {
        Entry::StateShown { call, state } if !run.is_rewound(call) => Some(state),
        _ => None,
    });
    // A turn that has not called `publish_state` inherits the previous turn's state.
    if expected.is_none() && run.turn > 1 {
        return None;
    }
    if run.shown.as_deref().map(|state| state.bytes()) != expected.as_ref().map(|state| state.bytes()) {
        return Some(format!("`{}` shows a state from the calls that a rewind has undone", run.saga));
    }
    None
}
