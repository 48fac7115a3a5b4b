//! Reviews the choices that a run has made between the start of the lost period and its recovery.
//!
//! Workers may have continued the run on the restored store in that time, without the guards of a recovery. The journal
//! does not show where the restore was, so any entry of the period may be such a choice.

use super::{paths, reviews};
use crate::decide::{Next, Situation};
use crate::definition::NodeSet;
use crate::journal::{CatchUp, RunPhase, StepState};
use crate::recovery::Concern;

/// Opens one review for all those choices, if the lost execution may have made others.
pub(super) fn review(at: &Situation<'_>, state: &CatchUp) -> Option<Next> {
    let run = at.run;
    if state.path_reviews > 0 {
        return None;
    }
    if run.phase != RunPhase::Forward {
        let effects = if state.has_unguarded_unwind { at.definition.effects() } else { NodeSet::NONE };
        return reviews::about_nodes(at, state, Concern::Path, effects);
    }
    if run.held.is_some() {
        return None;
    }
    // The run that started this one has checked the inputs only if it was recovering, and it may have ended since.
    let has_other_inputs = state.lost.since < run.started
        && run.started < state.lost.until
        && run.is_started_by_the_engine()
        && paths::inputs_matter(at.definition, &run.inputs);
    let is_unguarded = |settled: Option<u64>| settled <= Some(state.unguarded_entries);
    let results =
        || run.untrusted_results().iter().take_while(|call| is_unguarded(run.calls[call.0 as usize].settled()));
    // A child that has reported does not recover, so its parent answers for its path.
    let had_a_choice = |step: &&StepState| {
        at.definition
            .child(&step.step)
            .is_some_and(|child| !child.effects().is_empty() && (step.output().is_none() || child.depends_on_inputs()))
    };
    let children = results().filter_map(|call| run.step(*call)).filter(had_a_choice).map(|step| &*step.step);
    reviews::about(at, state, Concern::Path, has_other_inputs.then_some(at.definition.name).into_iter().chain(children))
        .or_else(|| {
            results()
                .next()
                .and_then(|_| reviews::about_nodes(at, state, Concern::Path, paths::on_other_paths(at, state)))
        })
}
