//! What must hold, whatever went wrong: before each attempt, and when a run has come to rest.
//!
//! Decides right and wrong from the ledger and the journal alone; knows nothing of schedules.

use super::invariants::liveness;
use super::runs::{Runs, Stored, detached_by, effect_key};
use super::stage::Stage;
use super::world::World;
use saga_engine::authoring::AttemptCx;
use saga_engine::authoring::step_table::UNRECORDABLE;
use saga_engine::key_of;
use saga_model::contract::{Idempotency, Reversibility, StepContract};
use saga_model::decide::State;
use saga_model::definition::Definition;
use saga_model::journal::{Phase, Reason, Run, RunPhase, StepStatus};
use saga_model::run::CallNumber;
use saga_store::{ReviewRow, RunRow};

/// Where a run came to rest, for the user's own checks.
#[derive(Debug)]
pub struct End {
    /// Its state.
    pub state: State,
    /// The run, folded from its journal.
    pub run: Run,
    /// The world outside.
    pub world: World,
    /// Whether a cancel was accepted.
    pub cancelled: bool,
    /// The question that is open, if one is.
    pub review: Option<ReviewRow>,
    /// Its children and theirs, in the order in which they began. They share the world.
    pub children: Vec<End>,
}

/// What is wrong with an attempt that is about to be made.
pub(crate) async fn before(stage: &Stage, contract: &StepContract, phase: Phase, cx: &AttemptCx) -> Option<String> {
    let row = stage.store.run(cx.run).await.ok().flatten()?;
    let wrong = stage.with_run(cx.run, |run| of_attempt(stage, run, &row, contract, phase, cx)).await;
    wrong.unwrap_or_else(|error| Some(format!("the journal cannot be read: {error}")))
}

fn of_attempt(
    stage: &Stage,
    run: &Run,
    row: &RunRow,
    contract: &StepContract,
    phase: Phase,
    cx: &AttemptCx,
) -> Option<String> {
    if row.fence != cx.fence.epoch {
        return Some(format!(
            "a worker acts that has lost the run (its fence is {}, now {})",
            cx.fence.epoch, row.fence
        ));
    }
    let Some(step) = run.step(cx.call) else { return Some("it is sent before its intent is durable".to_owned()) };
    if !step.attempts(phase).running || step.attempts(phase).started != cx.attempt {
        return Some("it is sent before this attempt is durable".to_owned());
    }
    if run.delayed_until.is_some_and(|until| step.intended < until) {
        return Some("it is sent before the delay of the start is over".to_owned());
    }
    if run.ended().is_some() {
        return Some("the run has ended".to_owned());
    }
    match phase {
        Phase::Forward if run.phase != RunPhase::Forward => Some("forward work after the unwind began".to_owned()),
        Phase::Undo if step.consumed_by.is_some() => Some("its obligation was consumed".to_owned()),
        Phase::Undo if step.undone.is_some() => Some("it is undone already".to_owned()),
        Phase::Undo if contract.is_irreversible() => Some("it is irreversible".to_owned()),
        Phase::Undo if run.past_pivot() && run.phase != RunPhase::Forward => {
            Some("an unwind past the pivot".to_owned())
        }
        Phase::Undo if matches!(run.phase, RunPhase::Unwinding(_)) => {
            let owed = |name: &str| {
                let contract = stage.definitions.get(&*run.saga).and_then(|definition| definition.step(name));
                contract.is_some_and(|contract| matches!(contract.reversibility, Reversibility::Compensable { .. }))
            };
            let mut behind = run.unsettled_steps().skip_while(|(call, _)| *call != cx.call).skip(1);
            let later = behind.find(|(_, step)| owed(&step.step));
            later.map(|(later, _)| format!("call {later} came later and is not undone yet"))
        }
        _ => None,
    }
}

/// The keys under which the world may have the effects of a run and their undos.
fn keys_of(world: &World, run: &Run) -> impl Iterator<Item = String> {
    let keys =
        run.steps().flat_map(|(call, step)| [effect_key(run, call), key_of(run.id, call, &step.step, Phase::Undo)]);
    keys.map(|key| world.sent_as(&key))
}

/// What is wrong with the end of a run.
pub(crate) fn after(stage: &Stage, end: &End, runs: &Runs, reviews: &[ReviewRow]) -> Option<String> {
    let all = || std::iter::once(end).chain(&end.children);
    let known: Vec<String> = all().flat_map(|end| keys_of(&end.world, &end.run)).collect();
    if end.world.has_form() {
        let mut forms: Vec<&String> = known.iter().collect();
        forms.sort_unstable();
        if let Some(twice) = forms.windows(2).find(|two| two[0] == two[1]) {
            return Some(format!(
                "`.keys(..)` gives two calls the same key, `{}`, so the other side would take them for one: send all of `cx.key()`, or `cx.key_in(KeyForm::Short)`",
                twice[0]
            ));
        }
    }
    if let Some(stray) = end.world.keys().into_iter().find(|key| !known.contains(&end.world.name_of(key))) {
        return Some(format!(
            "an effect is there under `{stray}`, which is no call's key: pass `cx.key()` on as it is; if the other side wants it in another form, which must always be the same, tell the test, `.keys(..)`"
        ));
    }
    all().find_map(|run| {
        let definition = stage.definitions.get(&*run.run.saga)?;
        let is_held = |end: &End| {
            runs.by_id(end.run.id).is_some_and(|run| liveness::is_held_by_others(stage, runs, run, reviews))
        };
        of_rest(stage, run, is_held(run))
            .or_else(|| of_run(stage, run, definition))
            .or_else(|| of_children(run, &end.children, &is_held))
            .or_else(|| of_detached(run, &end.children))
    })
}

/// What a person is asked although nothing outside went wrong that could have led to it: the saga's own code did.
pub(crate) fn unprovoked(stage: &Stage, end: &End) -> Option<String> {
    let (definitions, director) = (&stage.definitions, &stage.director);
    std::iter::once(end).chain(&end.children).find_map(|end| {
        let unrecordable = end.run.steps().find_map(|(call, step)| {
            let unknown = step.first_unknown.as_ref().filter(|seen| seen.code.as_deref() == Some(UNRECORDABLE))?;
            Some(format!("{} ({call}) can never complete: {}", step.step, unknown.message))
        });
        if unrecordable.is_some() {
            return unrecordable;
        }
        let review = end.review.as_ref().filter(|review| review.reason != Reason::AnswerWanted)?;
        let (saga, message) = (&review.saga, &review.last.message);
        let code = review.last.code.as_deref().unwrap_or_default();
        if code == "body_stuck" {
            return Some(format!("a person is asked because `{saga}` cannot go on: {message}"));
        }
        let undoing = matches!(review.reason, Reason::UndoFailed | Reason::UndoRefused);
        let phase = if undoing { Phase::Undo } else { Phase::Forward };
        if let Some((call, step)) = review.call.zip(review.step.as_deref())
            && (undoing || review.reason == Reason::ForwardExhausted)
            && !FROM_OUTSIDE.contains(&code)
            && !director.has_disturbed((end.run.id, call, phase))
            // A pause, for one, lets the time limits of steps run out.
            && !director.has_played_an_event()
        {
            let what = if undoing { "the undo of " } else { "" };
            let contract = definitions.get(&*end.run.saga).and_then(|definition| definition.step(step));
            let hint = if !undoing && contract.is_some_and(|contract| contract.retriable) {
                "; it is `retriable`, so a refusal goes to a person and not to the saga"
            } else {
                ""
            };
            return Some(format!(
                "{what}{step} ({call}) fails each time, although nothing disturbs it: {message}{hint}"
            ));
        }
        director.is_good_day().then(|| {
            format!("a person is asked on a good day, on which nothing goes wrong: {}: {message}", review.reason.name())
        })
    })
}

/// The codes of answers that no code of the saga's has given.
const FROM_OUTSIDE: &[&str] = &["simulated", "worker_lost", "undo_too_late"];

/// What is wrong with what a run knows of its children.
fn of_children(end: &End, children: &[End], is_held: &dyn Fn(&End) -> bool) -> Option<String> {
    end.run.steps().filter_map(|(call, step)| Some((call, step, step.child?))).find_map(|(call, step, asked)| {
        let name = format!("the child `{}` ({call})", step.step);
        let Some(child) = children.iter().find(|known| known.run.id == asked.run) else {
            return Some(format!("{name} never began"));
        };
        let undone = matches!(child.state, State::Refused | State::Cancelled);
        let fits = match (&step.status, end.state) {
            _ if child.state == State::Abandoned || end.state == State::Abandoned => true,
            // Asked to undo what it did, it answers, or a person is asked before it does.
            _ if asked.recalled && !asked.gone => {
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
        (!fits).then(|| {
            format!("{name} is {}, and its parent is {} and takes it for {:?}", child.state, end.state, step.status)
        })
    })
}

/// Whether `end` is `ancestor` or one of its descendants.
fn is_descendant(end: &End, ancestor: &End, all: &[End]) -> bool {
    let parent = |end: &&End| all.iter().find(|other| Some(other.run.id) == end.run.parent.map(|parent| parent.run));
    std::iter::successors(Some(end), parent).any(|end| end.run.id == ancestor.run.id)
}

/// What is wrong with the runs that a run has started detached.
fn of_detached(end: &End, others: &[End]) -> Option<String> {
    (0..).map(CallNumber).take(end.run.calls.len()).find_map(|call| {
        let (saga, run) = detached_by(&end.run, call)?;
        let is_missing = others.iter().all(|other| other.run.id != run);
        is_missing.then(|| format!("`start {saga}` is in the journal, and that run never began"))
    })
}

fn of_run(stage: &Stage, end: &End, definition: &Definition) -> Option<String> {
    for (call, step) in end.run.steps().filter(|(_, step)| step.child.is_none()) {
        let Some(contract) = definition.step(&step.step) else { continue };
        let undone = end.world.count(&end.world.sent_as(&key_of(end.run.id, call, &step.step, Phase::Undo)));
        if undone > 1 {
            return Some(format!(
                "the undo of {} ({call}) took effect {undone} times: an undo may be sent again after a lost reply, so let the other side drop \
                 duplicates by `cx.undo_key()`",
                step.step
            ));
        }
        let there = end.world.count(&stage.world_key(&end.run, call));
        // The provider has lost it, and a review has told a person.
        if there == 0 && stage.record().missing.contains(&(end.run.id, call)) {
            continue;
        }
        if let Some(wrong) = of_call(end, contract, call, there) {
            return Some(format!("`{}` ({call}): {wrong}", step.step));
        }
    }
    if end.state == State::Review && end.review.as_ref().is_none_or(|review| review.owner.is_empty()) {
        return Some("it rests for a review that is nobody's".to_owned());
    }
    None
}

/// What is wrong with where a run rests, whatever it did.
fn of_rest(stage: &Stage, end: &End, is_held: bool) -> Option<String> {
    let run = &end.run;
    let mut taken = run.inbox_taken.clone();
    // Several entries of one commit may name the item of an operator or a provider. A signal has only one.
    let is_a_signal = |item: u64| stage.record().messages.iter().any(|sent| (sent.run, sent.item) == (run.id, item));
    taken.dedup_by(|item, before| stage.has_events && item == before && !is_a_signal(*item));
    taken.sort_unstable();
    if taken.windows(2).any(|two| two[0] == two[1]) {
        return Some("one message was taken up twice".to_owned());
    }
    if end.cancelled && end.state == State::Completed {
        return Some("a cancel was accepted, and the run completed".to_owned());
    }
    match end.state {
        _ if is_held => None,
        State::Running => Some("it rests, and nothing will ever move it".to_owned()),
        State::Unwinding if !waits_for_a_recall(end) => {
            Some("its unwind rests, and nothing will ever move it".to_owned())
        }
        _ => None,
    }
}

fn waits_for_a_recall(end: &End) -> bool {
    end.run.steps().filter_map(|(_, step)| step.child).any(|child| child.recalled && !child.gone)
}

fn of_call(end: &End, contract: &StepContract, call: CallNumber, there: u32) -> Option<String> {
    if contract.is_read_only() {
        return (there > 0).then(|| "it is declared `read_only`, and it has an effect".to_owned());
    }
    let step = end.run.step(call)?;
    let asked = end.state == State::Review || end.state == State::Abandoned;
    if there > 1 {
        let class = if contract.idempotency == Idempotency::NotIdempotent {
            "must not be sent twice"
        } else {
            "is declared idempotent"
        };
        let lags = contract.verification.is_some_and(|known| !known.declares_settle());
        let hint = if lags && contract.idempotency == Idempotency::NotIdempotent {
            "; where its check may not see an effect yet, say for how long: `settle = \"..\"`"
        } else {
            ""
        };
        return Some(format!("it took effect {there} times, and it {class}{hint}"));
    }
    if there > 0 && contract.is_irreversible() && end.run.cause.is_some() {
        return Some("it is irreversible and there, and the run was undone behind it".to_owned());
    }
    let is_over = matches!(end.state, State::Completed | State::Waiting);
    if there > 0
        && is_over
        && end.run.has_lost(call)
        && contract.is_compensable()
        && step.is_unsettled()
        && end.run.open_undos().next().is_none()
    {
        return Some("its branch has lost, and it is left".to_owned());
    }
    if step.undone.is_some() {
        let words = "the journal says that it is undone, and it is there: its request arrived after the undo, and the other side accepted it. Let the \
                     other side refuse the key from then on, or declare a check with a `settle` window";
        return (there > 0).then(|| words.to_owned());
    }
    let is_held_up = asked || end.run.paused().is_some() || waits_for_a_recall(end);
    match &step.status {
        // An undo that was sent and never answered for leaves it open whether the effect is still there.
        StepStatus::Done { .. } if is_held_up && step.undo.started > 0 => None,
        // The undo of what had consumed it may have undone it too.
        StepStatus::Done { .. }
            if there == 0
                && end.run.steps().any(|(_, other)| other.undone.is_some() && other.consumes.contains(&call)) =>
        {
            None
        }
        StepStatus::Done { .. } if there == 0 && step.consumed_by.is_none() => {
            Some("the journal says that it is done, and it is not there".to_owned())
        }
        StepStatus::Done { .. } => {
            let undone = matches!(end.state, State::Refused | State::Cancelled);
            // What consumed it stands for it, unless that was undone itself.
            let stands = |by: CallNumber| end.run.step(by).is_some_and(|by| by.undone.is_none());
            let owed = matches!(contract.reversibility, Reversibility::Compensable { .. })
                && !step.consumed_by.is_some_and(stands)
                && !step.kept;
            (undone && owed).then(|| "the run ended undone, and this is left".to_owned())
        }
        // Nobody looks for an effect that may stay and cannot be looked up.
        StepStatus::Failed { .. } if contract.may_be_left_unknown() => None,
        StepStatus::Failed { .. } if there > 0 => Some("the body was told that it is not there, and it is".to_owned()),
        StepStatus::Failed { .. } => None,
        StepStatus::Open if asked => None,
        StepStatus::Open if end.state.is_terminal() && there > 0 && !step.kept => {
            Some("the run ended, and nobody accounts for this effect".to_owned())
        }
        StepStatus::Open => None,
    }
}

/// The end of the first run, with all others as its children.
pub(crate) fn end(stage: &Stage, runs: &Runs, reviews: &[ReviewRow]) -> Result<End, String> {
    let mut ends = runs.iter().map(|run| alone(stage, runs, run, reviews));
    let first = ends.next().ok_or("the run is not in the store")??;
    Ok(End { children: ends.collect::<Result<_, _>>()?, ..first })
}

/// The end as the user's own checks expect it: without the competing runs and their effects.
pub(crate) fn without_competitors(stage: &Stage, mut end: End) -> End {
    let competitors = stage.record().competitors.clone();
    let theirs = end.children.extract_if(.., |child| competitors.contains(&child.run.id));
    let keys: Vec<String> = theirs.flat_map(|child| keys_of(&stage.world, &child.run).collect::<Vec<_>>()).collect();
    if !keys.is_empty() {
        end.world = stage.world.without(&keys);
        end.children.iter_mut().for_each(|child| child.world = end.world.clone());
    }
    end
}

fn alone(stage: &Stage, runs: &Runs, stored: &Stored, reviews: &[ReviewRow]) -> Result<End, String> {
    let row = &stored.row;
    if let Some(cause) = &row.quarantined {
        return Err(format!("the run was set aside: {cause}"));
    }
    if stored.next_turn.is_some_and(|next| row.unconsumed_signals > 0 || runs.by_id(next).is_none()) {
        return Err("a turn ended, and the next one did not begin with its unread signals".to_owned());
    }
    // The review that stops the run has the lowest number.
    let review = reviews.iter().filter(|review| review.run == row.run).min_by_key(|review| review.review).cloned();
    Ok(End {
        state: row.state,
        cancelled: row.cancel_requested,
        run: Run::clone(stored),
        world: stage.world.clone(),
        review,
        children: Vec::new(),
    })
}
