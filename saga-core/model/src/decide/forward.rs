//! The next action of a run that goes forward. The first rule that applies decides:
//!
//! 1. A cancel, the deadline, a waiting command, a delayed start, a held result or a rewind stops forward work.
//! 2. Each open step (see `open_step`), requested undo and open wait is decided on its own, because concurrent branches
//!    can have several. A review of any of them comes first, and otherwise the first that can make progress.
//! 3. If none can, the body is polled, or its request is served, or its result is recorded.
//!
//! An unwind or a review affects the whole run, so neither starts while an attempt is in flight. In a saga with races,
//! the body also gets a turn before the steps and before their retries: see `races`.

use crate::decide::attempts::start::starts_in_order;
use crate::decide::calls::{children, declarations, new_calls, races, requests, waits};
use crate::decide::inputs::permits;
use crate::decide::steps::open_step::open_step;
use crate::decide::{Blocker, BodyState, LimitedCall, Next, PendingRequests, Situation, unwind};
use crate::journal::{Cause, Entry, Reason, StepState, Violation};
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};

/// Suspends the run until an attempt in flight ends, or an inbox item arrives.
const SUSPEND: Next = Next::Suspend { until: None };

/// Decides the next action of a run that goes forward.
pub(super) fn next(at: &Situation<'_>) -> Next {
    if let Some(next) = instead_of_forward_work(at) {
        return next;
    }

    let has_races = at.definition.has_races();
    let replays_first = has_races || has_unexpected_branches(at);
    if replays_first && let Some(next) = races::before_steps(at) {
        return if is_premature_review(at, &next) { SUSPEND } else { next };
    }
    if let Some(diverged) = check_early_return(at) {
        return diverged;
    }

    let mut branches = match decide_steps_and_undos(at) {
        Ok(branches) => branches,
        Err(diverged) => return diverged,
    };
    // One branch needs a review while another still has an attempt in flight. Nothing new starts, and the review opens
    // when that attempt has ended.
    if let Some(review) = branches.review {
        return if at.run.is_attempting() { races::while_attempts_end(at) } else { review };
    }
    if has_races && let Some(next) = races::before_retries(at) {
        return if is_premature_review(at, &next) { SUSPEND } else { next };
    }
    for (call, wait) in at.run.open_waits() {
        branches.add(waits::open(at, call, wait));
    }
    if let Some(progress) = branches.progress {
        return progress;
    }
    // A signal has arrived, and the body is stuck.
    if let Some(review) = branches.review {
        return review;
    }

    follow_body(at, branches)
}

/// Decides the next action if the run as a whole may do no forward work now.
fn instead_of_forward_work(at: &Situation<'_>) -> Option<Next> {
    let run = at.run;
    // The run was cancelled, or its deadline has passed. It unwinds once the attempts in flight have ended.
    if let Some(cause) = at.stop_cause() {
        return Some(if run.is_attempting() { SUSPEND } else { Next::Write(vec![Entry::UnwindStarted { cause }]) });
    }
    // A cancel arrives during an attempt, and stays in the inbox until no attempt is in flight. If other branches kept
    // starting attempts, that time might never come.
    if run.is_attempting() && at.has_pending_command() {
        return Some(races::while_attempts_end(at));
    }
    let is_start_delayed = run.calls.is_empty() && run.delayed_until.is_some_and(|until| until > at.now);
    if is_start_delayed {
        return Some(Next::Suspend { until: run.delayed_until });
    }
    if let Some(output) = &run.held {
        return Some(children::held(run, output));
    }
    if run.is_rewinding() {
        return Some(continue_rewind(at));
    }
    None
}

/// Undoes the rewound steps, one at a time. The body is not polled until all of them are undone.
fn continue_rewind(at: &Situation<'_>) -> Next {
    if at.run.is_attempting() {
        return SUSPEND;
    }
    let Some((call, step)) = at.run.open_undos().next() else { return SUSPEND };
    match requested_undo(at, call, step) {
        Ok(next) => next,
        Err(diverged) => diverged,
    }
}

/// Returns whether the journal has concurrent calls, although this version of the saga has no branches.
///
/// A later version has added a `join!`, and an older worker takes the run. That worker replays the body first, so that
/// it finds the divergence before it retries a step.
fn has_unexpected_branches(at: &Situation<'_>) -> bool {
    at.run.has_branched() && !at.definition.has_branches()
}

/// Returns whether `next` opens a review while an attempt is in flight. Such a review must wait.
fn is_premature_review(at: &Situation<'_>, next: &Next) -> bool {
    at.run.is_attempting() && next.opens_review()
}

/// Returns a divergence if the body has returned without making all the calls that the journal has.
///
/// A later version has added a last step and started it, and an older worker takes the run. That worker must neither
/// end the run nor open a review.
fn check_early_return(at: &Situation<'_>) -> Option<Next> {
    let BodyState::Returned(_, next_call) = at.body else { return None };
    let journal_has_more_calls = (next_call.0 as usize) < at.run.calls.len();
    if journal_has_more_calls && !at.run.is_attempting() {
        let problem = format!("the journal has call {next_call}, but the body returns before making that call");
        return Some(Next::Diverged(problem));
    }
    None
}

/// Decides each open step and each requested undo that has no attempt in flight. Fails with `Next::Diverged` if the
/// definition lacks one of these steps.
fn decide_steps_and_undos(at: &Situation<'_>) -> Result<Branches, Next> {
    let mut branches = Branches::default();
    for (call, step) in steps_to_decide(at) {
        let contract = at.contract(step)?;
        branches.add(open_step(at, call, step, contract));
    }
    for (call, step) in at.run.open_undos() {
        if step.running().is_none() {
            branches.add(requested_undo(at, call, step)?);
        }
    }
    Ok(branches)
}

/// Returns the open steps that can affect the decision, in call order. That omits the steps that are withdrawn or have
/// an attempt in flight.
///
/// A run may wait for 10,000 children, and deciding each of them every time would be slow. Only the first that has
/// reported is needed, and the first of each saga: the others would be decided in the same way, and come later. The
/// same holds for the queued calls of a step, if they start in order.
pub(super) fn steps_to_decide<'a>(at: &Situation<'a>) -> impl Iterator<Item = (CallNumber, &'a StepState)> {
    let run = at.run;
    let mut calls = run.unqueued_idle_steps().to_vec();
    for (name, queued) in run.queued_steps() {
        let needed = if starts_in_order(at, name) { 1 } else { queued.len() };
        calls.extend(queued.iter().take(needed));
    }
    let waits_for_children = run.first_awaited_children().next().is_some();
    if waits_for_children {
        calls.extend(run.first_awaited_children());
        calls.extend(children::open_with_report(at).find(|call| !run.has_lost(*call)));
    }
    calls.sort_unstable();
    calls.dedup();
    calls.into_iter().filter_map(move |call| Some((call, run.step(call)?)))
}

/// Decides the next action for a step that is undone while the run goes forward: after `undo` in the body, a lost race,
/// a rewind, or an operator's decision about a leftover. The rules are those of an unwind.
fn requested_undo(at: &Situation<'_>, call: CallNumber, step: &StepState) -> Result<Next, Next> {
    let contract = at.contract(step)?;
    match unwind::next_for_step(at, call, step, contract) {
        Some(next) => Ok(next),
        // The body undoes a booking that has consumed a read-only quote, so the quote is undone next. A read-only step
        // has no undo, and `Kept` records that it needs none.
        None => Ok(Next::Write(vec![Entry::Kept { call }])),
    }
}

/// Decides the next action from the state of the body, when no open call can make progress.
fn follow_body(at: &Situation<'_>, branches: Branches) -> Next {
    let has_open_calls = at.run.is_attempting() || branches.has_suspended_call;
    let suspend = permits::wait(at, branches.blocked, branches.wake_at);
    match at.body {
        // A worker loads a run that sleeps for a week. Without branches, the body can only be waiting for that call, so
        // it need not be built.
        BodyState::Unknown if has_open_calls && !at.definition.has_branches() => suspend,
        BodyState::Unknown => Next::Poll,
        BodyState::Pending(pending) => match serve_request(at, pending) {
            Some(next) if !is_premature_review(at, &next) => next,
            _ => suspend,
        },
        // One branch panics while another has an open call. The end of the body counts only once that call has ended.
        _ if has_open_calls => suspend,
        BodyState::Incompatible(reason) => Next::Diverged(reason.clone()),
        BodyState::Returned(Ok(output), _) => after_success(at, output),
        BodyState::Returned(Err((error, message)), _) => after_error(at, error, message),
        BodyState::Stuck(reason) => at.review_stuck_body(reason),
    }
}

/// Answers a request from the journal, or else starts a new call. Returns `None` if all requests have to wait.
fn serve_request(at: &Situation<'_>, pending: &PendingRequests) -> Option<Next> {
    if let Some(answer) = requests::recorded_answer(at.run, pending) {
        return Some(answer);
    }
    new_calls::start_first(at, pending)
}

/// Records the body's output, unless an effect exists that must not remain.
fn after_success(at: &Situation<'_>, output: &Payload) -> Next {
    if let Some(review) = declarations::check_success(at) {
        return review;
    }
    Next::Write(vec![children::output_entry(at.run, output)])
}

/// Starts the unwind after the body has returned an error. Past the pivot, the run cannot unwind, and a person decides.
fn after_error(at: &Situation<'_>, error: &Payload, message: &str) -> Next {
    if at.run.past_pivot() {
        let message = format!("the body returned an error after its pivot: {message}");
        return at.review(None, Reason::ForwardExhausted, Violation::ErrorAfterPivot.report(message));
    }
    let cause = Cause::Refused { error: error.clone(), message: message.to_owned() };
    Next::Write(vec![Entry::UnwindStarted { cause }])
}

/// The combined decisions for all open calls.
#[derive(Default)]
struct Branches {
    /// The first decision that opens a review.
    review: Option<Next>,
    /// The first decision that neither waits nor opens a review.
    progress: Option<Next>,
    /// Whether any call waits for a time, an event or a permit.
    has_suspended_call: bool,
    /// The earliest time that any call waits for.
    wake_at: Option<Timestamp>,
    /// The attempts that wait for permits.
    blocked: Vec<LimitedCall>,
}

impl Branches {
    fn add(&mut self, next: Next) {
        match next {
            Next::Suspend { until } => self.add_suspended(until),
            Next::Blocked { on: Blocker::Limits(attempts), until } => {
                self.blocked.extend(attempts);
                self.add_suspended(until);
            }
            review if review.opens_review() => {
                self.review.get_or_insert(review);
            }
            progress => {
                self.progress.get_or_insert(progress);
            }
        }
    }

    fn add_suspended(&mut self, until: Option<Timestamp>) {
        self.has_suspended_call = true;
        if let Some(until) = until
            && self.wake_at.is_none_or(|wake_at| until < wake_at)
        {
            self.wake_at = Some(until);
        }
    }
}
