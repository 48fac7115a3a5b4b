//! Responses about reviews.

use super::review_facts::ReviewFacts;
use super::runs::{Money, Payload};
use super::scalars::{Cursor, Id, ReviewReason, Time};
use saga_core::journal::{Action, Amount};
use saga_core::operator::{Answer, DecisionPreviews, ReviewView};
use saga_operator::{SKIP, text};
use schemars::JsonSchema;
use serde::Serialize;

/// A request for a person's decision or answer.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Review {
    run: Id,
    /// The number of the review within its run.
    review: u32,
    tenant: String,
    key: String,
    saga: String,
    /// The step under review or, for `answer_wanted`, the signal that the review asks for.
    step: Option<String>,
    reason: ReviewReason,
    /// The most recent failure, or the question.
    message: String,
    /// The code of the most recent failure.
    code: Option<String>,
    /// The remote service's reference for the call.
    reference: Option<String>,
    /// The value of the effect under review.
    amount: Option<Money>,
    owner: String,
    assignee: Option<String>,
    opened: Time,
    settled: bool,
    /// The accepted decision, even if no worker has carried it out yet.
    decided: Option<Decided>,
    /// The decision that waits for a second person.
    proposal: Option<Proposal>,
    /// The possible decisions. A list of reviews leaves out `skip`.
    offers: Vec<Offer>,
}

/// A decision that was accepted.
#[derive(Serialize, JsonSchema)]
struct Decided {
    decision: String,
    by: String,
    at: Time,
}

/// A decision that waits for a second person.
#[derive(Serialize, JsonSchema)]
struct Proposal {
    decision: &'static str,
    by: String,
    /// Identifies the proposal. Pass it as `proposed_at` to approve or withdraw it.
    at: Time,
    reason: String,
    /// The proposed output or answer.
    output: Option<Payload>,
}

/// A decision that a review offers.
#[derive(Clone, Serialize, JsonSchema)]
struct Offer {
    /// The last segment of the path that makes this decision.
    decision: &'static str,
    /// What the decision would do to this run, in words. `null` in a list of reviews.
    description: Option<String>,
    /// Whether a second person must approve.
    two_people: bool,
    /// The reason why the caller cannot make this decision now.
    refused: Option<String>,
}

impl Review {
    /// `proposal_name` is the result of `Operator::proposal_name`.
    pub(crate) fn of(view: ReviewView, amount: Option<&Amount>, proposal_name: Option<&str>) -> Review {
        let decided = match view.decided {
            Some(Answer::Already { by, at, what }) => Some(Decided { decision: what, by, at: Time(at) }),
            _ => None,
        };
        let proposal = view.proposed.map(|proposed| Proposal {
            // The API names a decision as its path does. An `answer`, for example, is `mark_applied` here.
            decision: if proposal_name == Some(SKIP) { SKIP } else { proposed.action.name() },
            by: proposed.by,
            at: Time(proposed.at),
            reason: proposed.why,
            output: proposed.output.map(Payload::of),
        });
        let mut offers = Vec::new();
        for saga_core::operator::Offer { action, two_people, refused, .. } in view.offers {
            offers.push(Offer { decision: action.name(), description: None, two_people, refused });
        }
        Review {
            run: view.run.into(),
            review: view.review,
            tenant: view.tenant,
            key: view.key,
            saga: view.saga,
            step: view.step,
            reason: ReviewReason(view.reason),
            code: view.last.code,
            message: view.last.message,
            reference: view.last.reference,
            amount: amount.map(Money::from),
            owner: view.owner,
            assignee: view.assignee,
            opened: Time(view.opened),
            settled: offers.is_empty(),
            decided,
            proposal,
            offers,
        }
    }

    /// Adds the offer of a skip after that of `mark_not_applied`, whose conditions it shares.
    pub(crate) fn offer_skip(&mut self) {
        if let Some(index) = self.offers.iter().position(|offer| offer.decision == Action::MarkNotApplied.name()) {
            let skip = Offer { decision: SKIP, ..self.offers[index].clone() };
            self.offers.insert(index + 1, skip);
        }
    }

    /// Adds to each offer what it would do to the run.
    pub(crate) fn describe_offers(&mut self, view: &ReviewView, previews: &DecisionPreviews) {
        for offer in &mut self.offers {
            let wording = match Action::named(offer.decision) {
                Some(action) => text::decision(view, action, &previews.of(action)),
                None => text::skip(view, &previews.of_skip()),
            };
            offer.description = Some(wording.description);
        }
    }
}

/// A review, with its facts and the result of earlier decisions.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ReviewDetails {
    #[serde(flatten)]
    pub(crate) review: Review,
    /// The question to answer. `null` if the review is settled, or if its `message` is the question.
    pub(crate) guidance: Option<Guidance>,
    pub(crate) facts: ReviewFacts,
    /// The latest decision that a worker could not carry out, and why.
    pub(crate) failed_decision: Option<String>,
    /// Set while a request may still be in progress, so that it is too early to look for its effect.
    pub(crate) warning: Option<String>,
    /// The run that holds the step's `once` claim. If set, `mark_undone` releases that claim and sends the step.
    pub(crate) claim_holder: Option<Id>,
}

/// The short runbook of a review.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Guidance {
    question: &'static str,
    /// The facts to find before deciding.
    look_up: &'static str,
    /// The decisions that are safe, and when.
    decide: &'static str,
    /// The title of the book's page with the details.
    runbook: &'static str,
}

impl From<text::Guidance> for Guidance {
    fn from(text::Guidance { question, look_up, decide, runbook, .. }: text::Guidance) -> Guidance {
        Guidance { question, look_up, decide, runbook }
    }
}

/// A page of reviews, oldest first.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ReviewList {
    pub(crate) reviews: Vec<Review>,
    /// The cursor of the next page, or `null` on the last page.
    pub(crate) next: Option<Cursor>,
}
