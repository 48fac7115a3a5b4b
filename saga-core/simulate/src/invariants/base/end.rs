//! The runs at the end of a schedule, as the invariants and the user's checks see them.

use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, effect_key};
use crate::world::World;
use saga_engine::authoring::SagaType;
use saga_engine::{Completion, RunOutcome};
use saga_model::decide::State;
use saga_model::journal::{Phase, Run};
use saga_model::run::CallNumber;
use saga_store::ReviewRow;

/// A run at the end of a schedule, as passed to [`Explore::check`](crate::Explore::check).
#[derive(Debug)]
pub struct End {
    /// The run's final state, which need not be terminal.
    pub state: State,
    /// The run, folded from its journal.
    pub run: Run,
    /// The effects that exist in the simulated services.
    pub world: World,
    /// Whether a cancel was accepted.
    pub cancelled: bool,
    /// The open review, if any. If there are several, this is the one with the lowest number.
    pub review: Option<ReviewRow>,
    /// The run's descendants, detached runs and later turns, in start order. They share the same world.
    pub children: Vec<End>,
}

impl End {
    /// Returns whether a review of this run or of one of its `children` is open. Effects may then be left for a person.
    pub fn needs_person(&self) -> bool {
        self.review.is_some() || self.children.iter().any(End::needs_person)
    }

    /// Returns the output or the error of a run of the saga `S`, without the reason of a cancel.
    ///
    /// Returns `None` if the run has not ended, belongs to another saga, or was refused without a value of `S::Error`.
    pub fn outcome<S: SagaType>(&self) -> Option<RunOutcome<S::Output, S::Error>> {
        if *self.run.saga != *S::DEFINITION.name {
            return None;
        }
        let end = self.run.ended()?;
        Completion::of(end.clone()).read().ok()
    }

    /// Returns the end of one run, without `children`.
    pub(super) fn of(context: &Context, stored: &RunSnapshot, reviews: &[ReviewRow]) -> End {
        let row = &stored.row;
        // The blocking review has the lowest number.
        let review = reviews.iter().filter(|review| review.run == row.run).min_by_key(|review| review.review).cloned();
        End {
            state: row.state,
            cancelled: row.cancel_requested,
            run: Run::clone(stored),
            world: context.world.clone(),
            review,
            children: Vec::new(),
        }
    }

    pub(crate) fn duplicate(&self) -> End {
        End {
            run: self.run.clone(),
            world: self.world.clone(),
            review: self.review.clone(),
            children: self.children.iter().map(End::duplicate).collect(),
            ..*self
        }
    }

    /// Iterates over this run and its `children`.
    pub(crate) fn all(&self) -> impl Iterator<Item = &End> {
        std::iter::once(self).chain(&self.children)
    }

    /// Returns whether the effect of one of this run's calls exists in the world.
    pub(crate) fn has_effect(&self, call: CallNumber) -> bool {
        self.world.has_effect(&self.world.sent_as(&effect_key(&self.run, call)))
    }

    /// Whether the run has asked a child to undo its effects, and that child has not ended yet.
    pub(super) fn waits_for_a_recall(&self) -> bool {
        self.run.steps().filter_map(|(_, step)| step.child).any(|child| child.recalled && !child.gone)
    }

    /// Whether the run has ended with an unwind.
    pub(super) fn is_unwound(&self) -> bool {
        matches!(self.state, State::Refused | State::Cancelled)
    }
}

/// Builds the [`End`] of the first run, with all other runs in `children`. Returns an error if an invariant is
/// violated.
pub(crate) fn build_end(context: &Context, runs: &Runs, reviews: &[ReviewRow]) -> Result<End, String> {
    let Some((first, others)) = runs.split_first() else {
        return Err("the run is not in the store".to_owned());
    };
    let mut end = end_of_run(context, runs, first, reviews)?;
    for other in others {
        end.children.push(end_of_run(context, runs, other, reviews)?);
    }
    Ok(end)
}

fn end_of_run(context: &Context, runs: &Runs, stored: &RunSnapshot, reviews: &[ReviewRow]) -> Result<End, String> {
    if let Some(violation) = check_not_quarantined(stored).or_else(|| check_next_turn(runs, stored)) {
        return Err(violation);
    }
    Ok(End::of(context, stored, reviews))
}

/// No run is still quarantined at the end.
fn check_not_quarantined(run: &RunSnapshot) -> Option<String> {
    let cause = run.row.quarantined.as_ref()?;
    Some(format!("the run was quarantined: {cause}"))
}

/// When a turn ends, the next one starts and takes over its unread signals.
fn check_next_turn(runs: &Runs, run: &RunSnapshot) -> Option<String> {
    let next = run.next_turn?;
    if run.row.unconsumed_signals > 0 || runs.by_id(next).is_none() {
        return Some("a turn ended, and the next one did not begin with its unread signals".to_owned());
    }
    None
}

/// Removes the competing runs and their effects, which the user's checks do not expect.
pub(crate) fn without_competitors(context: &Context, mut end: End) -> End {
    let competitors = context.record().competitors.clone();
    let mut keys = Vec::new();
    for competitor in end.children.extract_if(.., |child| competitors.contains(&child.run.id)) {
        keys.extend(keys_of(&context.world, &competitor.run));
    }
    if !keys.is_empty() {
        end.world = context.world.without(&keys);
        for child in &mut end.children {
            child.world = end.world.clone();
        }
    }
    end
}

/// Returns the keys of a run's steps and undos, as the world records them.
pub(crate) fn keys_of(world: &World, run: &Run) -> impl Iterator<Item = String> {
    let keys = run.steps().flat_map(|(call, _)| [effect_key(run, call), run.key(call, Phase::Undo)]);
    keys.map(|key| world.sent_as(&key))
}
