//! The plans of the forms on a review's page.
//!
//! A *plan* tells what an action would do now, or why it would be refused. A form submits the plan's *token*, so that
//! the action is refused if the plan has changed since the page was rendered.

use crate::context::RequestContext;
use crate::error::PageResult;
use saga_core::journal::{Action, Decision};
use saga_core::operator::{ActionPlan, OperatorAction, Refusal};
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{Page, ReviewFilter};
use saga_core::{Payload, RunId};
use saga_operator::SKIP;

#[derive(Default)]
pub(crate) struct ReviewPlans {
    /// The token of each offered decision.
    tokens: Vec<(Action, String)>,
    /// Whether the open proposal is a skip.
    pub(crate) proposes_skip: bool,
    /// The token of the skip, if that is offered.
    pub(crate) skip_token: Option<String>,
    /// The plan of approving the open proposal.
    pub(crate) approval: Option<ActionPlan>,
    /// The reason why this user cannot withdraw or reject the open proposal, if they cannot.
    pub(crate) withdrawal: Option<Refusal>,
}

impl ReviewPlans {
    pub(crate) async fn of(context: &RequestContext, run: RunId, review: u32) -> PageResult<ReviewPlans> {
        let operator = &context.operator;
        let mut plans = ReviewPlans::default();
        let open = ReviewFilter { run: Some(run), ..ReviewFilter::default() };
        let reviews = operator.reviews(open, Page::first(LONGEST_BATCH)).await?;
        let Some(view) = reviews.iter().find(|view| view.review == review) else { return Ok(plans) };
        // A token does not depend on the values that the user will enter, so the result and the owner are placeholders.
        for decision in view.offers.iter().filter_map(|offer| decision(offer.action, Some("null"), Some(""))) {
            let action = decision.action();
            let plan = context.plan(OperatorAction::Decide { run, review, decision, seen: None }).await?;
            plans.tokens.push((action, plan.token));
        }
        if operator.offers_skip(view).await? {
            plans.skip_token = Some(context.plan(OperatorAction::Skip { run, review, seen: None }).await?.token);
        }
        if let Some(proposed) = &view.proposed {
            plans.proposes_skip = operator.proposal_name(view).await? == Some(SKIP);
            let approve = OperatorAction::Approve { run, review, proposed_at: proposed.at, seen: None, output: None };
            plans.approval = Some(operator.plan(approve).await?);
            plans.withdrawal =
                operator.plan(OperatorAction::Withdraw { run, review, seen_proposal: None }).await?.refusal;
        }
        Ok(plans)
    }

    /// Returns the token of a decision. One that was not offered when the plans were made matches no plan.
    pub(crate) fn token(&self, action: Action) -> &str {
        self.tokens.iter().find(|(offered, _)| *offered == action).map_or("none", |(_, token)| token)
    }
}

/// Builds a decision. Returns `None` if the value that it needs is missing.
pub(crate) fn decision(action: Action, output: Option<&str>, owner: Option<&str>) -> Option<Decision> {
    Some(match action {
        Action::Retry => Decision::Retry,
        Action::Verify => Decision::Verify,
        Action::Compensate => Decision::Compensate,
        Action::MarkApplied => Decision::MarkApplied { output: Payload::from_bytes(output?.as_bytes()) },
        Action::MarkNotApplied => Decision::MarkNotApplied,
        Action::MarkUndone => Decision::MarkUndone,
        Action::Escalate => Decision::Escalate { owner: owner?.to_owned() },
        Action::Abandon => Decision::Abandon,
    })
}
