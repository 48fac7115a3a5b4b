//! Rewinds of a run to one of its steps, with a second person's approval if required.

use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::invariants::approvals;
use crate::runs::{RunSnapshot, Runs};
use saga_engine::ClientError;
use saga_model::run::CallNumber;
use saga_operator::Answer;

/// Offers a rewind to every step that is not withdrawn. Some of these are invalid, and the engine must refuse them.
pub(super) fn options(run: &RunSnapshot) -> impl Iterator<Item = Event> {
    let steps = run.steps().filter(|(call, _)| run.is_forward() && !run.has_lost(*call));
    steps.map(|(call, _)| run.event(Kind::Rewind).at(call))
}

pub(super) async fn perform(
    context: &Context,
    runs: &Runs,
    run: &RunSnapshot,
    to: CallNumber,
) -> Result<(), ClientError> {
    let person = context.person();
    let preview = person.preview_rewind(run.id, to).await?;
    if preview.refused.is_some() {
        return Ok(());
    }
    let mut answer = person.rewind(&preview, "simulated").await?;
    if matches!(answer, Answer::Proposed { .. }) {
        answer = context.second_person().rewind(&preview, "simulated").await?;
    } else if answer.is_accepted() {
        approvals::check_single_actor(context, runs, run, &|call| call >= to, "rewound");
    }
    if answer.is_accepted() {
        context.record().rewinds.push(preview);
    }
    Ok(())
}
