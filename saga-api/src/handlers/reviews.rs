//! Reading and deciding reviews.

use super::perform::{add_effects, perform, performed, replay, wait_or_default};
use crate::bodies::actions::{
    ActionResult, Answer, Approve, Common, Decide, Escalate, MarkApplied, Progress, Withdraw,
};
use crate::bodies::queries::{NoParameters, ReviewParameters};
use crate::bodies::reviews::{Review, ReviewDetails, ReviewList};
use crate::bodies::scalars::{Cursor, PageSize, PlainDecision};
use crate::call::Call;
use crate::problem::{Kind, Problem};
use saga_core::decide::Planned;
use saga_core::journal::{Action, Decision, Reason};
use saga_core::operator::{
    CarriedOut, Consequences, DecisionPreview, OperatorAction, PlannedEffect, ReviewView, StepFate,
};
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{Page, Refused, ReviewFilter, ReviewQuery};
use saga_core::{Payload, RunId, Timestamp};
use saga_operator::{SKIP, text};
use std::time::Duration;

pub(super) async fn list(call: Call, parameters: ReviewParameters) -> Result<ReviewList, Problem> {
    let ReviewParameters { settled, saga, tenant, owner, assignee, reason, step, code, limit, cursor } = parameters;
    let settled = settled.unwrap_or_default();
    let reason = reason.map(|reason| reason.0);
    let filter = ReviewFilter { settled, run: None, saga, owner, reason, assignee };
    let mut query = ReviewQuery::from(filter);
    if let Some(tenant) = tenant {
        query = query.tenant(tenant);
    }
    query.step = step;
    query.code = code;
    query.after = cursor.map(|cursor| cursor.0);
    let limit = PageSize::or_default(limit);
    let mut views = call.operator.query_reviews(query, Page::first(limit + 1)).await?;
    let has_more = views.len() > limit as usize;
    views.truncate(limit as usize);
    let next = if has_more { views.last().map(|last| Cursor((last.opened, last.run, last.review))) } else { None };
    let amounts = call.operator.amounts_in_review(&views).await?;
    let mut reviews = Vec::new();
    for view in views {
        let amount = amounts.get(&(view.run, view.review));
        let proposal = call.operator.proposal_name(&view).await?;
        reviews.push(Review::of(view, amount, proposal));
    }
    Ok(ReviewList { reviews, next })
}

pub(super) async fn show(call: Call, _: NoParameters) -> Result<ReviewDetails, Problem> {
    let details = call.operator.run_details(call.run()?, true).await?;
    let page = &details.page;
    let number = call.number("review")?;
    let view = page.questions.iter().find(|view| view.review == number).ok_or_else(no_such_review)?;
    let amount = call.operator.amounts_in_review(std::slice::from_ref(view)).await?.into_values().next();
    let failed = call.operator.describe_failed_decision(page, number).await?;
    let mut review = Review::of(view.clone(), amount.as_ref(), call.operator.proposal_name(view).await?);
    if call.operator.offers_skip(view).await? {
        review.offer_skip();
    }
    review.describe_offers(view, &call.operator.preview_decisions(view).await?);
    Ok(ReviewDetails {
        review,
        guidance: text::guidance(view).map(Into::into),
        facts: call.operator.review_facts(&details, view).await?.into(),
        failed_decision: failed.map(|entry| entry.words),
        warning: call.operator.review_warning(view).await?,
        claim_holder: call.operator.claim_holder(view).await?.map(Into::into),
    })
}

pub(super) async fn answer(call: Call, body: Answer) -> Result<ActionResult, Problem> {
    let run = if body.review.is_some() { call.run()? } else { call.latest_turn().await? };
    let mut asking = reviews_of(&call, run).await?;
    // After the first request, the review may be settled, or another one may ask for the same signal.
    if let Some(result) = replay_decision(&call, run, &body.common(), wait_or_default(body.wait.as_ref())).await? {
        return Ok(result);
    }
    asking.retain(|view| view.reason == Reason::AnswerWanted && view.step.as_deref() == Some(call.text("signal")));
    match &body.review {
        Some(number) => asking.retain(|view| view.review == number.0),
        None => asking.retain(|view| !view.offers.is_empty()),
    }
    if asking.len() > 1 {
        return Err(Problem::new(Kind::REFUSED, "several reviews ask for this signal: set `review`"));
    }
    let Some(view) = asking.pop() else {
        let detail = "the run has no open review that asks for this signal, at least not yet";
        return Err(Problem::new(Kind::REFUSED, detail));
    };
    let action = OperatorAction::Answer { run, review: view.review, value: body.value.0.get().to_owned() };
    settle(&call, &view, action, Some(Action::MarkApplied), body.common(), wait_or_default(body.wait.as_ref())).await
}

pub(super) async fn decide(call: Call, body: Decide) -> Result<ActionResult, Problem> {
    if call.text("decision") == SKIP {
        let view = find(&call).await?;
        let action = OperatorAction::Skip { run: view.run, review: view.review, seen: None };
        return settle(&call, &view, action, None, body.common(), wait_or_default(body.wait.as_ref())).await;
    }
    let unknown = || Problem::new(Kind::NOT_FOUND, "there is no such decision: see the review's `offers`");
    let PlainDecision(decision) = PlainDecision::named(call.text("decision")).ok_or_else(unknown)?;
    make_decision(&call, decision, body.common(), wait_or_default(body.wait.as_ref())).await
}

pub(super) async fn mark_applied(call: Call, body: MarkApplied) -> Result<ActionResult, Problem> {
    let decision = Decision::MarkApplied { output: Payload::from_bytes(body.output.0.get().as_bytes()) };
    make_decision(&call, decision, body.common(), wait_or_default(body.wait.as_ref()))
        .await
        .map_err(Problem::about_output)
}

/// Unlike the other decisions, this does not wait for a worker, because the review may leave the caller's access.
pub(super) async fn escalate(call: Call, body: Escalate) -> Result<ActionResult, Problem> {
    let run = call.run()?;
    let decision = Decision::Escalate { owner: body.owner.0.clone() };
    let action = OperatorAction::Decide { run, review: call.number("review")?, decision, seen: None };
    Ok(perform(&call, Some(run), action, body.common()).await?.0)
}

pub(super) async fn approve(call: Call, body: Approve) -> Result<ActionResult, Problem> {
    let view = find(&call).await?;
    let output = body.output.as_ref().map(|output| output.0.get().to_owned());
    let action = OperatorAction::Approve {
        run: view.run,
        review: view.review,
        proposed_at: proposal_time(&view, body.proposed_at.0),
        seen: None,
        output,
    };
    // A proposal shows a skip as a mark.
    let skips = call.operator.proposal_name(&view).await? == Some(SKIP);
    let proposed = if skips { None } else { view.proposed.as_ref().map(|proposed| proposed.action) };
    settle(&call, &view, action, proposed, body.common(), wait_or_default(body.wait.as_ref()))
        .await
        .map_err(Problem::about_output)
}

pub(super) async fn withdraw(call: Call, body: Withdraw) -> Result<ActionResult, Problem> {
    let view = find(&call).await?;
    let run = view.run;
    let review = view.review;
    let action =
        OperatorAction::Withdraw { run, review, seen_proposal: Some(proposal_time(&view, body.proposed_at.0)) };
    Ok(perform(&call, Some(run), action, body.common()).await?.0)
}

/// Restores the microseconds of the open proposal's time, which a JavaScript `Date` drops.
fn proposal_time(view: &ReviewView, given: Timestamp) -> Timestamp {
    let open = view.proposed.as_ref().map(|proposed| proposed.at);
    open.filter(|at| at.0 - at.0 % 1_000 == given.0).unwrap_or(given)
}

async fn make_decision(
    call: &Call,
    decision: Decision,
    common: Common,
    wait: Duration,
) -> Result<ActionResult, Problem> {
    let view = find(call).await?;
    let kind = decision.action();
    let action = OperatorAction::Decide { run: view.run, review: view.review, decision, seen: None };
    settle(call, &view, action, Some(kind), common, wait).await
}

/// Performs an action that would settle a review with the decision `kind`, and waits for a worker to carry it out. A
/// skip has no `kind`.
async fn settle(
    call: &Call,
    view: &ReviewView,
    action: OperatorAction,
    kind: Option<Action>,
    common: Common,
    wait: Duration,
) -> Result<ActionResult, Problem> {
    if let Some(result) = replay_decision(call, view.run, &common, wait).await? {
        return Ok(result);
    }
    let (mut result, _) = perform(call, Some(view.run), action, common).await?;
    if result.plan.is_some() {
        add_preview(call, view, kind, &mut result).await?;
    }
    if result.result == Progress::Accepted {
        result.result = wait_for_worker(call, (view.run, view.review, view.length), wait).await?;
    }
    Ok(result)
}

/// Adds what the decision would do to the plan of a dry run.
async fn add_preview(
    call: &Call,
    view: &ReviewView,
    kind: Option<Action>,
    result: &mut ActionResult,
) -> Result<(), Problem> {
    let previews = call.operator.preview_decisions(view).await?;
    let preview = kind.map_or_else(|| previews.of_skip(), |action| previews.of(action));
    add_effects(call, view.run, result, |effect| fate(view, &preview, effect)).await?;
    if let Some(plan) = &mut result.plan {
        let wording = match kind {
            Some(action) => text::decision(view, action, &preview),
            None => text::skip(view, &preview),
        };
        plan.description = Some(wording.description);
        plan.warnings.extend(call.operator.review_warning(view).await?);
    }
    Ok(())
}

/// Describes what a decision does to an effect that the run or one of its descendants has now, if anything.
fn fate(view: &ReviewView, preview: &DecisionPreview, effect: &PlannedEffect) -> Option<String> {
    let undo_in = |plan: &[Planned]| {
        let of_call = plan.iter().find(|planned| planned.call == effect.under)?;
        Some(text::undo(if effect.is_in_child { effect.planned.plan } else { of_call.plan }))
    };
    let sends_undo = preview.forecast.as_ref().is_some_and(|forecast| forecast.step == Some(StepFate::UndoSent));
    match &preview.consequences {
        Consequences::Leaves(_) => Some("remains".to_owned()),
        Consequences::Undoes(plan) => undo_in(plan),
        _ if sends_undo && Some(effect.under) == view.call => Some(text::undo(effect.planned.plan)),
        Consequences::MayUndo(plan) => Some(format!("{} if the saga gives up", undo_in(plan)?)),
        _ => None,
    }
}

/// Repeats the response to the first request with this call's key, including a worker's rejection.
async fn replay_decision(
    call: &Call,
    run: RunId,
    common: &Common,
    wait: Duration,
) -> Result<Option<ActionResult>, Problem> {
    let Some(first) = replay(call, common).await? else { return Ok(None) };
    // The first request may have gone to an earlier turn of an endless saga.
    let run = first.decision.map_or(run, |(decided_run, ..)| decided_run);
    let (mut result, _) = performed(Some(run), first.outcome, true);
    if let Some(decision) = first.decision {
        result.result = wait_for_worker(call, decision, wait).await?;
    }
    Ok(Some(result))
}

async fn wait_for_worker(
    call: &Call,
    (run, review, seen): (RunId, u32, u64),
    wait: Duration,
) -> Result<Progress, Problem> {
    match call.operator.wait_until_carried_out(run, review, seen, wait).await? {
        CarriedOut::Yes { .. } => Ok(Progress::CarriedOut),
        CarriedOut::No { why } => Err(Problem::new(Kind::NOT_CARRIED_OUT, format!("a worker rejected it: {why}"))),
        CarriedOut::NotYet => Ok(Progress::Accepted),
    }
}

async fn reviews_of(call: &Call, run: RunId) -> Result<Vec<ReviewView>, Problem> {
    call.operator.client().store().run(run).await?.ok_or(Refused::NoSuchRun(run))?;
    let filter = ReviewFilter { settled: true, run: Some(run), ..ReviewFilter::default() };
    Ok(call.operator.reviews(filter, Page::first(LONGEST_BATCH)).await?)
}

async fn find(call: &Call) -> Result<ReviewView, Problem> {
    let number = call.number("review")?;
    reviews_of(call, call.run()?).await?.into_iter().find(|view| view.review == number).ok_or_else(no_such_review)
}

fn no_such_review() -> Problem {
    Problem::new(Kind::NOT_FOUND, "the run has no review with this number")
}
