//! What each decision of a review would do to its run. `saga_model::decide` makes the forecasts, and this file adds the
//! effects of children.

use super::reviews::{Consequences, ReviewView};
use crate::Operator;
use crate::client::if_readable;
use crate::rules::family::{Descendants, Member};
use saga_engine::ClientError;
use saga_model::decide::{Forecast, Forecaster, Planned, RunFate};
use saga_model::journal::Action;
use saga_model::run::Timestamp;
use std::fmt;

/// The previews of a review's decisions. See [`Operator::preview_decisions`].
#[non_exhaustive]
pub struct DecisionPreviews {
    review: u32,
    /// `None` if the review is settled or non-blocking, or if the journal cannot be read.
    member: Option<Member>,
    descendants: Descendants,
    is_cancelled: bool,
    now: Timestamp,
}

/// What one decision would do to the run under review.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct DecisionPreview {
    /// What happens to the step and to the run. `None` for a non-blocking review and a quarantine, and if the run's
    /// journal or definition cannot be read.
    pub forecast: Option<Forecast>,
    /// The effects that the run then undoes or leaves.
    pub consequences: Consequences,
}

impl Operator {
    /// Returns what each decision of a review would do to its run now. This loads the run's journal.
    ///
    /// A preview says whether the step is sent, under which idempotency key, and which effects are undone. The
    /// console's buttons, `saga review show`, `saga review resolve --dry-run` and the HTTP API's `description` all show
    /// it.
    ///
    /// The decision is applied to a copy of the journal, so the preview accounts for the pivot, a cancel, the deadline
    /// and a pause. For example, marking a refused refund as not applied reads "Not applied: send it again under a new
    /// key" after the pivot, and "Not applied: fail the step" before it.
    ///
    /// Operator tools do not have the saga's code, which limits a preview in two ways:
    ///
    /// - If the step returns an error, the body decides how to go on. The preview lists what is undone if it gives up.
    /// - A worker can open another review instead of sending a request, for example if a deploy has changed the step's
    ///   types, its undo has expired, or the run is recovering from a restore.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    pub async fn preview_decisions(&self, view: &ReviewView) -> Result<DecisionPreviews, ClientError> {
        let stops_the_run = view.is_blocking() && !view.offers.is_empty();
        let member = if stops_the_run { if_readable(self.client.member(view.run).await)? } else { None };
        let descendants = match &member {
            Some(member) => if_readable(self.descendants_to_undo(member).await)?.unwrap_or_default(),
            None => Descendants::default(),
        };
        let is_cancelled = self.client.store.run(view.run).await?.is_some_and(|row| row.cancel_requested);
        let now = self.client.now().await?;
        Ok(DecisionPreviews { review: view.review, member, descendants, is_cancelled, now })
    }
}

impl DecisionPreviews {
    /// Returns the preview of a decision.
    pub fn of(&self, action: Action) -> DecisionPreview {
        let forecast = self.forecaster().and_then(|forecaster| forecaster.decision(action));
        // A quarantined run has no forecast, but abandoning it leaves its effects like those of any other.
        if action == Action::Abandon {
            let effects = self.member.as_ref().map(Member::plan).unwrap_or_default();
            return DecisionPreview { forecast, consequences: Consequences::Leaves(self.with_kept_effects(effects)) };
        }
        self.preview(forecast)
    }

    /// Returns the preview of a skip. [`Operator::offers_skip`] says whether there can be one.
    pub fn of_skip(&self) -> DecisionPreview {
        self.preview(self.forecaster().and_then(|forecaster| forecaster.skip()))
    }

    fn forecaster(&self) -> Option<Forecaster<'_>> {
        let Member { run, definition, values } = self.member.as_ref()?;
        if run.open_review()?.number != self.review {
            return None;
        }
        let definition = definition.as_deref()?;
        Some(Forecaster { run, definition, values, is_cancelled: self.is_cancelled, now: self.now })
    }

    fn preview(&self, forecast: Option<Forecast>) -> DecisionPreview {
        let consequences = match &forecast {
            Some(Forecast { run: RunFate::Unwinds, effects, .. }) => {
                Consequences::Undoes(self.with_kept_effects(effects.clone()))
            }
            Some(Forecast { run: RunFate::GetsError, effects, .. }) => {
                Consequences::MayUndo(self.with_kept_effects(effects.clone()))
            }
            _ => Consequences::None,
        };
        DecisionPreview { forecast, consequences }
    }

    fn with_kept_effects(&self, mut effects: Vec<Planned>) -> Vec<Planned> {
        self.descendants.add_kept_effects(&mut effects);
        effects
    }
}

/// Leaves out the run, which has payloads that the operator may not be allowed to see.
impl fmt::Debug for DecisionPreviews {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DecisionPreviews").field("review", &self.review).finish_non_exhaustive()
    }
}
