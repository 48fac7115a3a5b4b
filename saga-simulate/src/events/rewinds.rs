//! An operator rewinds a run to one of its steps, together with a second person if the preview asks for one.

use crate::event::{Event, Kind};
use crate::invariants::approvals;
use crate::runs::{Runs, Stored};
use crate::stage::Stage;
use saga_engine::ClientError;
use saga_model::run::CallNumber;
use saga_operator::Answer;

/// Every step that still counts: the engine has to refuse those that it cannot go back to.
pub(super) fn options(position: usize, run: &Stored) -> impl Iterator<Item = Event> {
    let steps = run.steps().filter(|(call, _)| run.is_forward() && !run.has_lost(*call));
    steps.map(move |(call, _)| Kind::Rewind.of(position).at(call))
}

pub(super) async fn perform(stage: &Stage, runs: &Runs, run: &Stored, to: CallNumber) -> Result<(), ClientError> {
    let person = stage.person();
    let preview = person.way_back(run.id, to).await?;
    if preview.refused.is_some() {
        return Ok(());
    }
    let answer = match person.go_back(&preview, "simulated").await? {
        Answer::Proposed { .. } => stage.second_person().go_back(&preview, "simulated").await?,
        answer => {
            if answer.is_accepted() {
                approvals::done_by_one_person(stage, runs, run, &|call| call >= to, "rewound");
            }
            answer
        }
    };
    if answer.is_accepted() {
        stage.record().rewinds.push(preview);
    }
    Ok(())
}
