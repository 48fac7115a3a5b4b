//! Decides what needs a second person: what cannot be taken back about a step that asks for two, unless the amount is known to be small.

use super::OperatorClient;
use super::role::is_sensitive;
use crate::definition::{Blueprint, Values};
use crate::engine::ClientError;
use crate::journal::{Action, Discrepancy, Reason, Run};
use crate::run::CallNumber;
use crate::store::QuestionRow;

/// Whether taking back, or leaving, the effects of these calls needs two. The amounts of one step are added up.
pub(super) fn is_grave(run: &Run, calls: &[CallNumber], blueprint: &Blueprint, values: &Values) -> bool {
    blueprint.steps.iter().filter(|promise| promise.two_people).any(|promise| {
        let of_step = calls.iter().filter(|call| run.step(**call).is_some_and(|step| step.step == promise.step));
        let amounts: Vec<Option<u64>> = of_step.map(|call| run.amount(*call).map(|amount| amount.units)).collect();
        let sum = amounts.iter().try_fold(0_u64, |sum, units| Some(sum.saturating_add((*units)?)));
        let above = values.step_notes.get(&promise.step).and_then(|notes| notes.two_people_above);
        !amounts.is_empty() && sum.zip(above).is_none_or(|(sum, above)| sum > above)
    })
}

impl OperatorClient {
    /// Whether a decision needs a second person: its step or its signal asks for one; or, where it is about the whole run, one of the saga's steps does.
    pub(super) async fn needs_two(&self, question: &QuestionRow, action: Action) -> Result<bool, ClientError> {
        let review = &question.review;
        let Some(blueprint) = self.blueprint(&question.definition).await?.filter(|_| is_sensitive(action)) else {
            return Ok(false);
        };
        let step = review.step.as_ref().filter(|_| action != Action::Abandon);
        let asking = blueprint
            .steps
            .iter()
            .filter(|promise| promise.two_people && step.is_none_or(|step| *step == promise.step));
        let asking: Vec<&String> = asking.map(|promise| &promise.step).collect();
        if asking.is_empty() && review.reason != Reason::AnswerWanted {
            return Ok(false);
        }
        let values = self.values(&question.definition).await?.unwrap_or_default();
        if review.reason == Reason::AnswerWanted {
            return Ok(step.and_then(|signal| values.signal_notes.get(signal)).is_some_and(|notes| notes.two_people));
        }
        let has_a_threshold =
            |step: &&String| values.step_notes.get(*step).is_some_and(|notes| notes.two_people_above.is_some());
        // The other side's amount may be the large one.
        let is_disputed = review.last.code.as_deref() == Some(Discrepancy::AmountDiffers.name());
        if is_disputed || !asking.iter().all(has_a_threshold) {
            return Ok(true);
        }
        Ok(match self.client.inspect(review.run).await {
            Ok(run) => {
                let calls =
                    review.call.filter(|_| step.is_some()).map_or_else(|| crate::decide::left(&run), |call| vec![call]);
                is_grave(&run, &calls, &blueprint, &values)
            }
            Err(error @ ClientError::Store(_)) => return Err(error),
            Err(_) => true,
        })
    }
}
