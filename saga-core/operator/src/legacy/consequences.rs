//! The consequences of a decision as release 0.1.3 derived them, from the review alone.

use crate::{Consequences, ReviewView};
use saga_model::decide::Planned;
use saga_model::journal::Action;
use saga_model::recovery::Concern;

impl ReviewView {
    /// Returns what a decision usually does to the effects in `plan`. [`Operator::preview_decisions`] reads the journal,
    /// and so also knows when a step is sent again, or the run is cancelled.
    ///
    /// [`Operator::preview_decisions`]: crate::Operator::preview_decisions
    #[doc(hidden)]
    pub fn consequences(&self, action: Action, mut plan: Vec<Planned>) -> Consequences {
        match action {
            Action::Compensate if !self.is_about_a_leftover() => Consequences::Undoes(plan),
            Action::MarkNotApplied if Concern::of(&self.last) != Some(Concern::Step) => {
                plan.retain(|planned| Some(planned.call) != self.call);
                Consequences::MayUndo(plan)
            }
            Action::Abandon => Consequences::Leaves(plan),
            _ => Consequences::None,
        }
    }
}
