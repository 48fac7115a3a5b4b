//! A run's journal agrees with the children and the detached runs that it has started.

use super::end::End;
use crate::runs::detached_by;
use saga_model::decide::State;
use saga_model::journal::{StepState, StepStatus};
use saga_model::run::CallNumber;

/// Each child exists, and its state matches the outcome that its parent has recorded.
pub(super) fn check_outcomes(parent: &End, others: &[End], is_held: &dyn Fn(&End) -> bool) -> Option<String> {
    for (call, step) in parent.run.steps() {
        let Some(link) = step.child else { continue };
        let Some(child) = others.iter().find(|other| other.run.id == link.run) else {
            return Some(format!("the child `{}` ({call}) never began", step.step));
        };
        // An operator who abandons either run accepts whatever the other one does.
        if child.state == State::Abandoned || parent.state == State::Abandoned {
            continue;
        }
        let is_being_recalled = link.recalled && !link.gone;
        let agrees = if is_being_recalled {
            is_unwind_blocked(child, others, is_held)
        } else {
            matches_record(parent, step, child, is_held)
        };
        if !agrees {
            return Some(format!(
                "the child `{}` ({call}) is {}, but its parent is {} and has recorded {:?}",
                step.step, child.state, parent.state, step.status
            ));
        }
    }
    None
}

/// Whether a child that was asked to undo its effects has a reason not to be finished: it or one of its descendants
/// waits for a review or for another run.
fn is_unwind_blocked(child: &End, others: &[End], is_held: &dyn Fn(&End) -> bool) -> bool {
    let mut below = others.iter().filter(|other| is_within(other, child, others));
    below.any(|other| other.state == State::Review || is_held(other))
}

/// Whether `end` is `ancestor` or one of its descendants.
fn is_within(end: &End, ancestor: &End, all: &[End]) -> bool {
    let parent = |end: &&End| all.iter().find(|other| Some(other.run.id) == end.run.parent.map(|parent| parent.run));
    std::iter::successors(Some(end), parent).any(|end| end.run.id == ancestor.run.id)
}

/// Whether the child's state fits `step`, which is its call in the parent's journal.
fn matches_record(parent: &End, step: &StepState, child: &End, is_held: &dyn Fn(&End) -> bool) -> bool {
    if step.undone.is_some() {
        return child.is_unwound();
    }
    match step.status {
        StepStatus::Failed { .. } => child.is_unwound(),
        StepStatus::Done { .. } if parent.state == State::Completed => {
            child.state == State::Completed || is_held(child)
        }
        StepStatus::Done { .. } => !parent.is_unwound() && !child.is_unwound(),
        StepStatus::Open => !parent.state.is_terminal(),
    }
}

/// Each detached start in the journal has created a run.
pub(super) fn check_detached_starts(end: &End, others: &[End]) -> Option<String> {
    for call in (0..).map(CallNumber).take(end.run.calls.len()) {
        if let Some((saga, run)) = detached_by(&end.run, call)
            && others.iter().all(|other| other.run.id != run)
        {
            return Some(format!("`start {saga}` is in the journal, but that run never started"));
        }
    }
    None
}
