//! Review decisions. The simulated operator marks a step only with its true outcome, but tries all other decisions.
//!
//! To *mark* a step is to state its outcome: applied, not applied or undone. A *holder* is the call that has the `once`
//! claim which the reviewed call conflicts with.

use super::{pauses, reports};
use crate::choice::Choice;
use crate::choice::event::Kind;
use crate::context::Context;
use crate::invariants::{approvals, violations};
use crate::record::Topic;
use crate::runs::{RunSnapshot, Runs};
use saga_engine::ClientError;
use saga_model::decide::skip;
use saga_model::exchange::Code;
use saga_model::journal::{Action, Decision, QUARANTINE_REVIEW, Reason};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId};
use saga_operator::Answer;
use saga_store::ReviewRow;

/// Returns the first review without a response, and the possible responses.
pub(super) fn prompt(context: &Context, runs: &Runs, reviews: &[ReviewRow]) -> Option<(RunId, String, Vec<Choice>)> {
    let (run, review) = runs.iter().find_map(|run| {
        let is_ready = |review: &&ReviewRow| {
            // No truthful decision is possible while a request is in flight.
            let is_in_flight =
                review.call.is_some_and(|call| context.world.is_in_flight(&context.world_key(run, call)));
            // The `messages` module answers the reviews that ask for a signal.
            let takes_a_decision = review.reason != Reason::AnswerWanted && review.review != QUARANTINE_REVIEW;
            if review.run != run.id || !takes_a_decision {
                return false;
            }
            if review.requested.is_some() || is_in_flight {
                return false;
            }
            !context.record().handled.contains(&(run.id, Topic::Review(review.review)))
        };
        Some((run, reviews.iter().filter(is_ready).min_by_key(|review| review.review)?))
    })?;
    context.record().handled.insert((run.id, Topic::Review(review.review)));
    let mut events = Vec::new();
    if review.reason == Reason::Discrepancy {
        events.extend(review.call.map(|call| run.event(Kind::Correct).at(call)));
        events.extend(runs.lineage(run.id).last().filter(|root| root.is_open()).map(|root| root.event(Kind::Cancel)));
    } else {
        let kinds =
            [Kind::Mark, Kind::Retry, Kind::Verify, Kind::Compensate, Kind::Abandon, Kind::Keep, Kind::ReleaseClaim];
        let is_possible = |kind: &Kind| decision(context, runs, run, review, *kind).is_some();
        events.extend(kinds.into_iter().filter(is_possible).map(|kind| run.event(kind)));
        if let Some(call) = review.call.filter(|call| run.key_target(*call).is_some()) {
            events.extend(reports::truthful(context, run, call, Kind::SettleApplied, Kind::SettleFailed));
        }
        if may_skip(context, run) {
            events.push(run.event(Kind::Skip));
        }
    }
    let mut options: Vec<Choice> = [Choice::Nothing].into_iter().chain(events.into_iter().map(Choice::Event)).collect();
    // Always decide this non-blocking review in the search. Leaving it open would only double the later states.
    if Code::of(&review.last) == Some(Code::AmountDiffers) {
        // Move `Nothing` to the end, so that the first decision becomes the default.
        options.rotate_left(1);
        if context.chooser.is_searching() {
            options.truncate(1);
        }
    }
    let about = review.step.as_ref().map(|step| format!(" of {step}")).unwrap_or_default();
    Some((run.id, format!("a review is open: {}{about}", review.reason.name()), options))
}

/// Returns the decision that an event of this `kind` stands for, or `None` if it is not possible in this review.
fn decision(context: &Context, runs: &Runs, run: &RunSnapshot, review: &ReviewRow, kind: Kind) -> Option<Decision> {
    let holder = violations::holder(run).map(|(holder, _)| holder);
    let decision = match kind {
        Kind::Retry => Decision::Retry,
        Kind::Verify => Decision::Verify,
        Kind::Compensate => Decision::Compensate,
        Kind::Abandon => Decision::Abandon,
        Kind::Keep if run.reviews_a_leftover() => Decision::MarkApplied { output: Payload::from_bytes(*b"null") },
        Kind::Keep => {
            let other = runs.by_id(holder?.run)?;
            let call = holder?.call;
            let exists = context.has_effect(other, call) && !context.record().uncounted.contains(&(other.id, call));
            if !exists {
                return None;
            }
            Decision::MarkApplied { output: other.step(call)?.output()?.clone() }
        }
        // The operator cannot reverse an effect in a mock.
        Kind::ReleaseClaim if holder.is_none() || context.has_mocks => return None,
        Kind::ReleaseClaim => Decision::MarkUndone,
        _ => {
            // Marks are tried only for steps, because no single mark describes an abandoned child correctly.
            let call = review.call.filter(|call| context.contract(run, *call).is_some())?;
            if review.actions.contains(&Action::MarkUndone) && holder.is_none() {
                Decision::MarkUndone
            } else if context.has_effect(run, call) {
                let (_, output) = context.record().provider.get(&(run.id, call))?.applied.clone()?;
                Decision::MarkApplied { output }
            } else {
                Decision::MarkNotApplied
            }
        }
    };
    if review.actions.contains(&decision.action()) { Some(decision) } else { None }
}

pub(super) async fn decide(context: &Context, runs: &Runs, run: &RunSnapshot, kind: Kind) -> Result<(), ClientError> {
    let number = run.open_review().map(|review| review.number);
    let reviews = context.open_reviews().await;
    let Some(review) = reviews.iter().find(|review| review.run == run.id && Some(review.review) == number) else {
        return Ok(());
    };
    let Some(decision) = decision(context, runs, run, review, kind) else { return Ok(()) };
    if kind == Kind::Keep && run.reviews_a_leftover() {
        context.record().kept.extend(review.call.map(|call| (run.id, call)));
    }
    if kind == Kind::ReleaseClaim {
        context.record().uncounted.extend(violations::holder(run).map(|(holder, _)| (holder.run, holder.call)));
    } else if let (Decision::MarkUndone, Some(call)) = (&decision, review.call) {
        context.world.revert_any_form(&context.world_key(run, call));
    }
    if let (Decision::MarkNotApplied, Some(call)) = (&decision, review.call) {
        let stored = &mut context.record().faults.stored;
        stored.iter_mut().for_each(|stored| stored.is_marked |= stored.call == (run.id, call));
    }
    let answer = context.person().decide(run.id, review.review, decision, "simulated", None).await?;
    if kind == Kind::Abandon && matches!(answer, Answer::Done { .. }) {
        approvals::check_single_actor(context, runs, run, &|_| true, "abandoned");
    }
    approve(context, review, answer).await
}

/// Returns whether the step under the run's open review can be skipped.
fn may_skip(context: &Context, run: &RunSnapshot) -> bool {
    let (Some(review), Some(declared)) = (run.open_review(), context.declarations(run)) else { return false };
    let is_skippable =
        |step: &str| skip::is_skippable(declared.definition, declared.keeps, &declared.unused_outputs, step);
    skip::check(run, review, is_skippable).is_ok()
}

pub(super) async fn skip(context: &Context, run: &RunSnapshot) -> Result<(), ClientError> {
    let Some(review) = run.open_review().map(|review| review.number) else { return Ok(()) };
    if let Answer::Proposed { at } = context.person().skip(run.id, review, "simulated", None).await? {
        context.second_person().approve(run.id, review, at, "simulated", None).await?;
    }
    Ok(())
}

pub(super) async fn approve(context: &Context, review: &ReviewRow, answer: Answer) -> Result<(), ClientError> {
    if let Answer::Proposed { at } = answer {
        context.second_person().approve(review.run, review.review, at, "simulated", None).await?;
    }
    Ok(())
}

/// Restores a missing effect, settles the call's discrepancies, and resumes the runs that they paused.
pub(super) async fn correct(
    context: &Context,
    runs: &Runs,
    run: &RunSnapshot,
    call: CallNumber,
) -> Result<(), ClientError> {
    if context.record().missing.remove(&(run.id, call)) {
        context.world.restore(&context.world_key(run, call));
    }
    for review in context.open_reviews().await {
        if (review.run, review.call, review.reason) == (run.id, Some(call), Reason::Discrepancy) {
            let answer =
                context.person().decide(run.id, review.review, Decision::MarkUndone, "simulated", None).await?;
            approve(context, &review, answer).await?;
        }
    }
    context.record().allow_delays_until(context.now());
    pauses::resume_all(context, runs).await.map(drop)
}
