//! The basic invariants, which compare the journals with the world before each attempt and at the end of a schedule.

use super::{declarations, liveness, violations};
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, detached_by, effect_key};
use crate::world::World;
use saga_engine::authoring::step_table::UNRECORDABLE;
use saga_engine::authoring::{AttemptCx, SagaType};
use saga_engine::{Completion, RunOutcome};
use saga_model::contract::{Idempotency, Reversibility, StepContract};
use saga_model::decide::State;
use saga_model::definition::Definition;
use saga_model::journal::{Phase, Reason, Run, RunPhase, StepStatus};
use saga_model::run::CallNumber;
use saga_store::{ReviewRow, RunRow};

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
        let end = self.run.ended().filter(|_| *self.run.saga == *S::DEFINITION.name)?;
        Completion::of(end.clone()).read().ok()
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
}

pub(crate) async fn check_attempt(
    context: &Context,
    contract: &StepContract,
    phase: Phase,
    cx: &AttemptCx,
) -> Option<String> {
    let row = context.store.run(cx.run).await.ok().flatten()?;
    let check = |run: &Run| {
        attempt_violation(context, run, &row, contract, phase, cx)
            .or_else(|| declarations::check_attempt(context, run, contract, phase, cx))
    };
    let violation = context.with_run(cx.run, check).await;
    violation.unwrap_or_else(|error| Some(format!("the journal cannot be read: {error}")))
}

fn attempt_violation(
    context: &Context,
    run: &Run,
    row: &RunRow,
    contract: &StepContract,
    phase: Phase,
    cx: &AttemptCx,
) -> Option<String> {
    let (own, current) = (cx.fence.epoch, row.fence);
    if own != current {
        return Some(format!("a worker acts after losing the run (its fence is {own}, the current one is {current})"));
    }
    let killed = context.record().killed_at(context.now());
    if phase != Phase::Forward && killed.iter().any(|killed| killed.call == (run.id, cx.call)) {
        return Some("it could overtake the request of a dead worker whose lease has not ended".to_owned());
    }
    let Some(step) = run.step(cx.call) else {
        return Some("the request is sent before its intent is durable".to_owned());
    };
    if !step.attempts(phase).running || step.attempts(phase).started != cx.attempt {
        return Some("the request is sent before this attempt is durable".to_owned());
    }
    // A recovery dates the intent back to the start of the lost period.
    let intended = if context.restores() > 0 { context.now() } else { step.intended };
    if run.delayed_until.is_some_and(|until| intended < until) {
        return Some("the request is sent before the start delay has passed".to_owned());
    }
    let is_in_progress = step.doubt.is_some() && context.record().faults.is_in_progress((run.id, cx.call));
    if phase == Phase::Undo && is_in_progress {
        return Some("it could overtake the step's request, which is still in progress".to_owned());
    }
    if run.ended().is_some() {
        return Some("the run has ended".to_owned());
    }
    match phase {
        Phase::Forward if run.phase != RunPhase::Forward && !run.is_reported_in_progress(cx.call) => {
            Some("forward work after the unwind began".to_owned())
        }
        Phase::Undo if step.consumed_by.is_some() => Some("its obligation was consumed".to_owned()),
        Phase::Undo if step.undone.is_some() => Some("the effect is already undone".to_owned()),
        Phase::Undo if contract.is_irreversible() => Some("it is irreversible".to_owned()),
        Phase::Undo if run.past_pivot() && run.phase != RunPhase::Forward => {
            Some("an unwind past the pivot".to_owned())
        }
        Phase::Undo if matches!(run.phase, RunPhase::Unwinding(_)) => {
            let owed = |name: &str| context.contract_named(run, name).is_some_and(StepContract::is_compensable);
            let mut later_steps = run.unsettled_steps().skip_while(|(call, _)| *call != cx.call).skip(1);
            let later = later_steps.find(|(_, step)| owed(&step.step));
            later.map(|(later, _)| format!("call {later} came later and is not undone yet"))
        }
        _ => None,
    }
}

/// Returns the keys of a run's steps and undos, as the world records them.
pub(crate) fn keys_of(world: &World, run: &Run) -> impl Iterator<Item = String> {
    let keys = run.steps().flat_map(|(call, _)| [effect_key(run, call), run.key(call, Phase::Undo)]);
    keys.map(|key| world.sent_as(&key))
}

pub(crate) fn check_end(context: &Context, end: &End, runs: &Runs, reviews: &[ReviewRow]) -> Option<String> {
    let all = || std::iter::once(end).chain(&end.children);
    let known: Vec<String> = all().flat_map(|end| keys_of(&end.world, &end.run)).collect();
    if end.world.has_form() {
        let mut forms: Vec<&String> = known.iter().collect();
        forms.sort_unstable();
        if let Some(twice) = forms.windows(2).find(|pair| pair[0] == pair[1]) {
            return Some(format!(
                "`.keys(..)` gives two calls the same key, `{}`, so the remote service would drop one as a duplicate: \
                 send all of `cx.key()`, or `cx.key_in(KeyForm::Short)`",
                twice[0]
            ));
        }
    }
    if let Some(stray) = end.world.effect_keys().into_iter().find(|key| !known.contains(&end.world.name_of(key))) {
        return Some(format!(
            "an effect exists under `{stray}`, which is not the key of any call: pass `cx.key()` on unchanged; if the \
             remote service needs another key format, derive it deterministically and declare it with `.keys(..)`"
        ));
    }
    all().find_map(|run| {
        let definition = context.definitions.get(&*run.run.saga)?;
        let is_held = |end: &End| {
            runs.by_id(end.run.id).is_some_and(|run| liveness::is_held_by_others(context, runs, run, reviews))
        };
        check_final_state(run, is_held(run))
            .or_else(|| check_effects(context, run, definition))
            .or_else(|| check_children(run, &end.children, &is_held))
            .or_else(|| check_detached(run, &end.children))
    })
}

/// Finds a review that was caused by the saga's own code, not by an injected fault.
pub(crate) fn check_unprovoked_reviews(context: &Context, end: &End) -> Option<String> {
    let chooser = &context.chooser;
    std::iter::once(end).chain(&end.children).find_map(|end| {
        let unrecordable = end.run.steps().find_map(|(call, step)| {
            let unknown = step.first_unknown.as_ref().filter(|seen| seen.code.as_deref() == Some(UNRECORDABLE))?;
            Some(format!("{} ({call}) can never complete: {}", step.step, unknown.message))
        });
        if unrecordable.is_some() {
            return unrecordable;
        }
        let review = end.review.as_ref().filter(|review| review.reason != Reason::AnswerWanted)?;
        // `violations::check` has accepted this review when it was opened.
        if violations::under_review(&end.run).is_some() {
            return None;
        }
        let (saga, message) = (&review.saga, &review.last.message);
        let code = review.last.code.as_deref().unwrap_or_default();
        if code == "body_stuck" {
            return Some(format!("a person is asked because `{saga}` cannot go on: {message}"));
        }
        let undoing = matches!(review.reason, Reason::UndoFailed | Reason::UndoRefused);
        let phase = if undoing { Phase::Undo } else { Phase::Forward };
        if let Some((call, step)) = review.call.zip(review.step.as_deref())
            && (undoing || review.reason == Reason::ForwardExhausted)
            && !EXTERNAL_CODES.contains(&code)
            && !chooser.has_disturbed((end.run.id, call, phase))
            // An event such as a pause can make a step's time limit expire.
            && !chooser.has_had_event()
        {
            let prefix = if undoing { "the undo of " } else { "" };
            let contract = context.contract_named(&end.run, step);
            let hint = if !undoing && contract.is_some_and(|contract| contract.retriable) {
                "; it is `retriable`, so a refusal goes to a person and not to the saga"
            } else {
                ""
            };
            return Some(format!(
                "{prefix}{step} ({call}) fails each time, although nothing disturbs it: {message}{hint}"
            ));
        }
        chooser
            .is_happy_path()
            .then(|| format!("a review is opened although no fault was injected: {}: {message}", review.reason.name()))
    })
}

/// The failure codes that come from the simulator or the engine, not from the saga's code.
const EXTERNAL_CODES: &[&str] =
    &["simulated", "worker_lost", "undo_too_late", "key_forgotten", "type_changed", "breaker_open"];

/// Checks that a run and its children agree on the children's outcomes.
fn check_children(end: &End, children: &[End], is_held: &dyn Fn(&End) -> bool) -> Option<String> {
    end.run.steps().filter_map(|(call, step)| Some((call, step, step.child?))).find_map(|(call, step, link)| {
        let name = format!("the child `{}` ({call})", step.step);
        let Some(child) = children.iter().find(|known| known.run.id == link.run) else {
            return Some(format!("{name} never began"));
        };
        let undone = matches!(child.state, State::Refused | State::Cancelled);
        let agrees = match (&step.status, end.state) {
            _ if child.state == State::Abandoned || end.state == State::Abandoned => true,
            // A child that was asked to undo its effects must do so, unless it or one of its descendants is blocked.
            _ if link.recalled && !link.gone => {
                let is_below = |other: &&End| is_descendant(other, child, children);
                children.iter().filter(is_below).any(|other| other.state == State::Review || is_held(other))
            }
            (StepStatus::Failed { .. }, _) => undone,
            _ if step.undone.is_some() => undone,
            (StepStatus::Done { .. }, State::Completed) => child.state == State::Completed || is_held(child),
            (StepStatus::Done { .. }, State::Refused | State::Cancelled) => false,
            (StepStatus::Done { .. }, _) => !undone,
            (StepStatus::Open, state) => !state.is_terminal() || state == State::Abandoned,
        };
        (!agrees).then(|| {
            format!("{name} is {}, but its parent is {} and has recorded {:?}", child.state, end.state, step.status)
        })
    })
}

fn is_descendant(end: &End, ancestor: &End, all: &[End]) -> bool {
    let parent = |end: &&End| all.iter().find(|other| Some(other.run.id) == end.run.parent.map(|parent| parent.run));
    std::iter::successors(Some(end), parent).any(|end| end.run.id == ancestor.run.id)
}

/// Checks that every detached start in the journal has created a run.
fn check_detached(end: &End, others: &[End]) -> Option<String> {
    (0..).map(CallNumber).take(end.run.calls.len()).find_map(|call| {
        let (saga, run) = detached_by(&end.run, call)?;
        let is_missing = others.iter().all(|other| other.run.id != run);
        is_missing.then(|| format!("`start {saga}` is in the journal, but that run never started"))
    })
}

fn check_effects(context: &Context, end: &End, definition: &Definition) -> Option<String> {
    for (call, step) in end.run.steps().filter(|(_, step)| step.child.is_none()) {
        let Some(contract) = definition.step(&step.step) else { continue };
        let undone = end.world.count(&end.world.sent_as(&end.run.key(call, Phase::Undo)));
        if undone > 1 {
            return Some(format!(
                "the undo of {} ({call}) took effect {undone} times: an undo is retried after a lost reply, so let the \
                 remote service deduplicate by `cx.undo_key()`",
                step.step
            ));
        }
        let key = context.world_key(&end.run, call);
        let count = end.world.count(&key);
        // An undo may delete a record that other steps have written, unless a completed run relies on their writes.
        let is_needed = end.state == State::Completed && contract.reversibility != Reversibility::Kept;
        if count == 0 && !is_needed && end.world.resources(|resources| resources.was_removed_by_another(&key)) {
            continue;
        }
        // The provider has lost the effect, and a review has reported that.
        if count == 0 && context.record().missing.contains(&(end.run.id, call)) {
            continue;
        }
        if let Some(violation) = check_call(end, contract, call, count) {
            let hint = if count == 0 && end.world.sent(&key) == 0 && end.world.is_network_user(contract.function()) {
                ": let the fake call `world.apply` with the step's key, or with the ID of the record"
            } else {
                end.world.resources(|resources| resources.hint(&key))
            };
            return Some(format!("`{}` ({call}): {violation}{hint}", step.step));
        }
    }
    if end.state == State::Review && end.review.as_ref().is_none_or(|review| review.owner.is_empty()) {
        return Some("the run waits for a review that has no owner".to_owned());
    }
    None
}

/// Checks that the run honoured an accepted cancel, and is not stuck.
fn check_final_state(end: &End, is_held: bool) -> Option<String> {
    if end.cancelled && end.state == State::Completed {
        return Some("a cancel was accepted, but the run completed".to_owned());
    }
    match end.state {
        _ if is_held => None,
        State::Running => Some("the run is stuck: nothing can advance it".to_owned()),
        State::Unwinding if !waits_for_a_recall(end) => Some("the unwind is stuck: nothing can advance it".to_owned()),
        _ => None,
    }
}

fn waits_for_a_recall(end: &End) -> bool {
    end.run.steps().filter_map(|(_, step)| step.child).any(|child| child.recalled && !child.gone)
}

fn check_call(end: &End, contract: &StepContract, call: CallNumber, count: u32) -> Option<String> {
    if contract.is_read_only() {
        return (count > 0).then(|| "the step is declared `read_only`, but it has an effect".to_owned());
    }
    let step = end.run.step(call)?;
    let needs_person = end.state == State::Review || end.state == State::Abandoned;
    if count > 1 {
        let lags = contract.verification.is_some_and(|known| !known.declares_settle());
        let (class, hint) = match contract.idempotency {
            Idempotency::NotIdempotent if lags => {
                ("must not be sent twice", "; if its check can lag, declare the maximum lag with `settle = \"..\"`")
            }
            Idempotency::NotIdempotent => ("must not be sent twice", ""),
            _ => ("is declared idempotent", ""),
        };
        return Some(format!("it took effect {count} times, but the step {class}{hint}"));
    }
    if count > 0 && contract.is_irreversible() && end.run.cause.is_some() {
        return Some("its irreversible effect exists, but the run was unwound".to_owned());
    }
    let is_over = matches!(end.state, State::Completed | State::Waiting);
    if count > 0
        && is_over
        && end.run.has_lost(call)
        && contract.is_compensable()
        && step.is_unsettled()
        && end.run.open_undos().next().is_none()
    {
        return Some("its branch lost the race, but its effect was not undone".to_owned());
    }
    if step.undone.is_some() {
        let message = "the journal records the effect as undone, but it exists: the step's request arrived after the \
                       undo, and the remote service accepted it. Make the service refuse the key after an undo, or \
                       raise the step's `timeout`: after an unknown outcome, the undo waits for that time plus \
                       `settle`";
        return (count > 0).then(|| message.to_owned());
    }
    let is_blocked = needs_person || end.run.paused().is_some() || waits_for_a_recall(end);
    let is_consumer_undone = end.run.steps().any(|(_, other)| other.undone.is_some() && other.consumes.contains(&call));
    match &step.status {
        // After an undo with an unknown outcome, the effect may or may not exist.
        StepStatus::Done { .. } if is_blocked && step.undo.started > 0 => None,
        // Undoing the step that consumed this evidence may have removed this effect too.
        StepStatus::Done { .. } if count == 0 && is_consumer_undone => None,
        StepStatus::Done { .. } if count == 0 && step.consumed_by.is_none() => {
            Some("the journal records the step as done, but its effect does not exist".to_owned())
        }
        StepStatus::Done { .. } => {
            let undone = matches!(end.state, State::Refused | State::Cancelled);
            // A step that consumes the evidence becomes responsible for the effect, unless that step was itself undone.
            let is_in_effect = |by: CallNumber| end.run.step(by).is_some_and(|by| by.undone.is_none());
            let owed = contract.is_compensable() && !step.consumed_by.is_some_and(is_in_effect) && !step.kept;
            (undone && owed).then(|| "the run was unwound, but this effect was not undone".to_owned())
        }
        // Some contracts allow the body to see a failure while the outcome is still unknown.
        StepStatus::Failed { .. } if count > 0 && !contract.may_be_left_unknown() => {
            Some("the body was told that the step failed, but its effect exists".to_owned())
        }
        StepStatus::Open if !needs_person && end.state.is_terminal() && count > 0 && !step.kept => {
            Some("the run ended with this effect unaccounted for".to_owned())
        }
        StepStatus::Failed { .. } | StepStatus::Open => None,
    }
}

/// Builds the [`End`] of the first run, with all other runs in `children`.
pub(crate) fn build_end(context: &Context, runs: &Runs, reviews: &[ReviewRow]) -> Result<End, String> {
    let mut ends = runs.iter().map(|run| end_of_run(context, runs, run, reviews));
    let first = ends.next().ok_or("the run is not in the store")??;
    Ok(End { children: ends.collect::<Result<_, _>>()?, ..first })
}

/// Removes the competing runs and their effects, which the user's checks do not expect.
pub(crate) fn without_competitors(context: &Context, mut end: End) -> End {
    let competitors = context.record().competitors.clone();
    let theirs = end.children.extract_if(.., |child| competitors.contains(&child.run.id));
    let keys: Vec<String> = theirs.flat_map(|child| keys_of(&context.world, &child.run).collect::<Vec<_>>()).collect();
    if !keys.is_empty() {
        end.world = context.world.without(&keys);
        end.children.iter_mut().for_each(|child| child.world = end.world.clone());
    }
    end
}

fn end_of_run(context: &Context, runs: &Runs, stored: &RunSnapshot, reviews: &[ReviewRow]) -> Result<End, String> {
    let row = &stored.row;
    if let Some(cause) = &row.quarantined {
        return Err(format!("the run was quarantined: {cause}"));
    }
    if stored.next_turn.is_some_and(|next| row.unconsumed_signals > 0 || runs.by_id(next).is_none()) {
        return Err("a turn ended, and the next one did not begin with its unread signals".to_owned());
    }
    // The blocking review has the lowest number.
    let review = reviews.iter().filter(|review| review.run == row.run).min_by_key(|review| review.review).cloned();
    Ok(End {
        state: row.state,
        cancelled: row.cancel_requested,
        run: Run::clone(stored),
        world: context.world.clone(),
        review,
        children: Vec::new(),
    })
}
