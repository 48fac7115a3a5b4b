//! Invariants of every decision, for any journal. Walks and the fuzzer call [`ask`] instead of `next`.

use crate::contract::{Idempotency, Needs, Reversibility, StepContract};
use crate::decide::RunSummary;
use crate::decide::calls::children;
use crate::decide::{Next, Situation, forward, next, start};
use crate::journal::{
    Action, CallState, ClaimStatus, End, Entry, Phase, RetryCause, Run, RunPhase, StepState, StepStatus,
};
use crate::run::CallNumber;

/// Calls `next` and asserts the invariants of its decision.
pub fn ask(at: &Situation<'_>) -> Next {
    let decided = next(at);
    assert_eq!(decided, next(at), "the decision is not deterministic");
    let run = at.run;
    check_omitted_steps(at);
    match &decided {
        Next::Write(entries) => check_write(at, entries),
        Next::Poll | Next::Answer(..) => {
            assert_eq!(run.phase, RunPhase::Forward, "the body is polled after forward work has stopped");
            assert!(run.open_review().is_none(), "the body is polled while a review is open");
        }
        Next::Suspend { until } | Next::Blocked { until, .. } => {
            assert!(until.is_none_or(|until| until > at.now), "suspending until a past time is a busy loop");
        }
        Next::Ended => assert!(run.ended().is_some(), "`Next::Ended` for an open run"),
        Next::Unreadable(unreadable) => assert!(!unreadable.problem.is_empty()),
        Next::Diverged(reason) => assert!(!reason.is_empty()),
    }
    assert_eq!(run.ended().is_some(), decided == Next::Ended, "an ended run must stay ended");
    decided
}

/// Asserts that deciding every open step would give the same result as deciding those that the indexes select.
fn check_omitted_steps(at: &Situation<'_>) {
    let selected: Vec<_> = forward::steps_to_decide(at).collect();
    assert!(selected.is_sorted_by_key(|(call, _)| *call));
    let is_wanted = |call: CallNumber, step: &StepState| {
        step.status == StepStatus::Open && step.running().is_none() && !at.run.has_lost(call)
    };
    assert!(selected.iter().all(|(call, step)| is_wanted(*call, step)));
    let is_omitted = |call: CallNumber| selected.iter().all(|(other, _)| *other != call);
    for (call, step) in at.run.steps().filter(|(call, step)| is_wanted(*call, step) && is_omitted(*call)) {
        if step.child.is_none() {
            let (first, earlier) = *selected
                .iter()
                .find(|(_, other)| other.step == step.step && other.is_queued() && !other.is_being_neutralised())
                .unwrap_or_else(|| panic!("step {call} is never decided"));
            assert!(first < call && step.is_queued(), "step {call} is never decided");
            let decided = start(at, first, Phase::Forward, earlier);
            let is_progress = matches!(decided, Next::Write(_) | Next::Unreadable(_)) && !decided.opens_review();
            assert!(is_progress || decided == start(at, call, Phase::Forward, step), "step {call} is overlooked");
            continue;
        }
        let earlier = || selected.iter().filter(|(other, state)| *other < call && state.child.is_some());
        assert!(earlier().any(|(_, other)| other.step == step.step), "the contract of child {call} is not checked");
        let mut earlier = earlier().map(|(other, state)| children::forward(at, *other, state));
        match children::forward(at, call, step) {
            Next::Write(entries) => {
                assert!(matches!(entries[..], [Entry::ChildReported { .. }]), "{entries:?} is never written");
                assert!(earlier.any(|next| matches!(next, Next::Write(_))), "the report of {call} is overlooked");
            }
            waits => assert!(earlier.any(|next| next == waits || matches!(next, Next::Write(_)))),
        }
    }
}

/// Asserts that each entry is allowed at its position, and that the fold accepts it.
fn check_write(at: &Situation<'_>, entries: &[Entry]) {
    assert!(!entries.is_empty(), "an empty write is a busy loop");
    let mut run = at.run.clone();
    for entry in entries {
        check_entry(at, &run, entry);
        let applied = run.apply(entry, at.now.max(run.updated));
        applied.unwrap_or_else(|broken| panic!("the entry does not fold: {broken}: {entry:?} after {run:#?}"));
        consistent(&run);
    }
}

/// Asserts that the entry is allowed in the state `run`, which includes the earlier entries of the same write.
fn check_entry(at: &Situation<'_>, run: &Run, entry: &Entry) {
    let forward = run.phase == RunPhase::Forward;
    let known = |call: CallNumber| -> (&StepState, &'static StepContract) {
        let step = run.step(call).unwrap_or_else(|| panic!("{entry:?} is about a step that was never intended"));
        let contract = at.definition.step(&step.step);
        (step, contract.unwrap_or_else(|| panic!("{entry:?} is about a step that the definition does not have")))
    };
    match entry {
        Entry::StepIntended { .. } | Entry::WaitStarted { .. } | Entry::ValueDrawn { .. } => {
            assert!(forward, "{entry:?} after forward work has stopped");
        }
        Entry::AttemptStarted { call, phase, .. } => {
            let (step, contract) = known(*call);
            assert!(step.running().is_none(), "two attempts of one call");
            assert!(step.child.is_none(), "a child is attempted");
            match phase {
                Phase::Forward => {
                    check_retry(forward, step, contract);
                    let key_expired = crate::decide::attempts::key_expiry::has_key_expired(at, *call, step, contract);
                    assert!(!key_expired, "`{}` is retried although its key may have expired", step.step);
                }
                Phase::Check => assert!(contract.verification.is_some(), "`{}` cannot be looked up", step.step),
                Phase::Undo => check_undo(step, contract),
            }
        }
        Entry::StepFailed { call, .. } => {
            let (step, contract) = known(*call);
            let known_absent = step.doubt.is_none() || step.undone.is_some() || contract.is_read_only();
            assert!(known_absent, "`{}` is marked failed, but its effect may exist", step.step);
        }
        Entry::ChildRecalled { call } => {
            assert!(!forward && known(*call).0.child.is_some(), "only an unwind recalls a child");
        }
        Entry::ChildReported { call, .. } => assert!(known(*call).0.child.is_some(), "only a child reports"),
        Entry::Held { .. } => {
            assert!(forward && !run.past_pivot(), "an irreversible run is held to be undone: {run:#?}");
            assert!(run.open_steps().next().is_none(), "held with an open step");
        }
        Entry::Kept { call } => {
            let class = known(*call).1.reversibility;
            assert!(matches!(class, Reversibility::Kept | Reversibility::ReadOnly), "{class:?} must be undone");
        }
        Entry::UnwindStarted { .. } => assert!(forward && !run.past_pivot(), "an unwind past the pivot: {run:#?}"),
        Entry::ReviewOpened { call, actions, owner, .. } => {
            assert!(actions.contains(&Action::Escalate) && actions.contains(&Action::Abandon) && !owner.is_empty());
            if let Some(call) = call {
                let (step, contract) = known(*call);
                check_actions(forward, step, contract, actions);
            }
        }
        Entry::Ended { end } => check_end(at, run, end),
        _ => {}
    }
}

/// A step is sent again only while it is open, and after an unknown outcome only if that is safe or an operator asks.
fn check_retry(forward: bool, step: &StepState, contract: &StepContract) {
    assert!(forward, "`{}` is sent during an unwind", step.step);
    assert_eq!(step.status, StepStatus::Open, "a settled step is retried");
    assert!(step.undone.is_none() && !step.neutralise, "`{}` is retried after its undo was called", step.step);
    let must_not_repeat = contract.idempotency == Idempotency::NotIdempotent && !contract.is_read_only();
    let may_double = must_not_repeat && step.doubt.is_some() && step.forward.urge != RetryCause::Asked;
    assert!(!may_double, "`{}` is not idempotent, but is retried after an unknown outcome: {step:?}", step.step);
}

/// An undo is sent only for an outstanding effect of a compensable step, and with the output that it needs.
fn check_undo(step: &StepState, contract: &StepContract) {
    assert!(step.undone.is_none() && step.consumed_by.is_none() && !step.kept, "nothing is left to undo: {step:?}");
    assert!(!matches!(step.status, StepStatus::Failed { .. }), "a failed step is undone: {step:?}");
    let Reversibility::Compensable { needs } = contract.reversibility else {
        panic!("`{}` has no undo", step.step);
    };
    assert!(needs == Needs::Nothing || step.output().is_some(), "the undo of `{}` lacks its output", step.step);
}

/// A review offers only the actions that the step's contract supports, and no retry that could double its effect.
fn check_actions(forward: bool, step: &StepState, contract: &StepContract, actions: &[Action]) {
    // In an unwind, or once the step's undo is due, a retry repeats the undo instead.
    let retry_sends_step = forward && step.undo.started == 0 && !step.neutralise;
    let is_in_doubt = step.status == StepStatus::Open && step.doubt.is_some();
    if retry_sends_step && is_in_doubt && contract.idempotency == Idempotency::NotIdempotent {
        assert!(!actions.contains(&Action::Retry), "`{}` is in doubt but offers a retry", step.step);
    }
    assert!(
        !actions.contains(&Action::Verify) || contract.verification.is_some(),
        "`{}` cannot be verified",
        step.step
    );
    let can_undo = matches!(contract.reversibility, Reversibility::Compensable { .. });
    assert!(!actions.contains(&Action::Compensate) || can_undo, "`{}` cannot be compensated", step.step);
}

/// A run completes without an open step, and otherwise ends only when each possible effect is accounted for or named.
fn check_end(at: &Situation<'_>, run: &Run, end: &End) {
    for (call, step) in run.steps() {
        let is_read_only = at.definition.step(&step.step).is_some_and(StepContract::is_read_only);
        let accounted = step.undone.is_some() || step.consumed_by.is_some() || step.kept || is_read_only;
        let is_done = matches!(step.status, StepStatus::Done { .. });
        let is_open_child = step.status == StepStatus::Open && step.child.is_some();
        let possible = is_done || is_open_child || step.doubt.is_some() || step.forward.running;
        match end {
            End::Completed { .. } => assert_ne!(step.status, StepStatus::Open, "completed with an open step"),
            End::Refused { .. } | End::Cancelled => {
                assert!(accounted || !possible, "undone, but the effect of call {call} is left: {step:?}");
            }
            End::Abandoned { left, .. } => {
                assert!(accounted || !possible || left.contains(&call), "`left` omits call {call}");
            }
        }
    }
}

/// Asserts that the fold's indexes match a full scan of the run, and that the summary matches the run.
pub fn consistent(run: &Run) {
    check_indexes(run);
    let summary = RunSummary::of(run);
    assert_eq!(summary.past_pivot, run.past_pivot() || run.waits_for_parent().is_some());
    assert_eq!(summary.state.is_terminal(), run.ended().is_some());
    check_failing_calls(run, &summary);
}

fn check_indexes(run: &Run) {
    let open = run.steps().filter(|(_, step)| step.status == StepStatus::Open).map(|(call, _)| call);
    assert!(run.open_steps().map(|(call, _)| call).eq(open));
    let running = run.steps().filter(|(_, step)| step.running().is_some()).map(|(call, _)| call);
    assert!(run.running().map(|(call, _)| call).eq(running));
    for (_, step) in run.steps() {
        let running = run.steps().filter(|(_, other)| other.step == step.step && other.running().is_some());
        assert_eq!(run.running_count_of(&step.step), running.count());
    }
    let waits = run.calls.iter().enumerate();
    let waits = waits.filter(|(_, call)| matches!(call, CallState::Wait(wait) if wait.ended.is_none()));
    assert!(run.open_waits().map(|(call, _)| call.0 as usize).eq(waits.map(|(call, _)| call)));
    let mut unsettled: Vec<_> = run.steps().filter(|(_, step)| step.is_unsettled()).collect();
    unsettled.sort_by_key(|(_, step)| step.settled.unwrap_or(u64::MAX));
    assert!(run.unsettled_steps().map(|(call, _)| call).eq(unsettled.into_iter().map(|(call, _)| call)));
    let is_recalled = |step: &StepState| step.child.is_some_and(|child| child.recalled && !child.gone);
    let recalled = run.steps().filter(|(_, step)| is_recalled(step) && step.is_unsettled()).map(|(call, _)| call);
    assert!(run.recalled_children().map(|(call, _)| call).eq(recalled));
    let is_pending = |call: &CallNumber| match run.claim(*call).map(|claim| claim.status) {
        Some(ClaimStatus::Requested { .. }) => true,
        Some(ClaimStatus::Taken) => run.is_void(*call),
        _ => false,
    };
    assert!(run.pending_claims().eq(run.steps().map(|(call, _)| call).filter(is_pending)));
    let mut settled = (0..).zip(&run.calls).filter(|(_, call)| call.settled().is_some());
    assert!(settled.all(|(call, _)| run.settled_calls().contains(&CallNumber(call))));
    assert!(run.inbox_taken.iter().all(|item| run.has_taken(*item)));
    assert_eq!(run.size(), run.inputs.bytes().len() + run.calls.iter().map(CallState::size).sum::<usize>());
    let pivot = |(_, step): (CallNumber, &StepState)| step.pivot && step.may_have_an_effect();
    assert!(run.past_pivot() || !run.steps().any(pivot), "an irreversible effect is overlooked");
}

/// The failing calls are unsettled, and include each unsettled call whose step or undo has failed.
fn check_failing_calls(run: &Run, summary: &RunSummary) {
    let failing = run.failing_calls();
    assert!(failing.is_empty() || summary.error.is_some(), "a store would not find this failing run");
    // A run that has ended, is paused or waits for a review makes no attempts.
    if run.ended().is_some() || run.open_review().is_some() || run.paused().is_some() {
        return;
    }
    for (call, step) in run.steps() {
        let is_pending = step.is_unsettled() && step.undone.is_none();
        let failed = if step.output().is_some() { step.undo.failed } else { step.forward.failed };
        if failing.iter().any(|failing| failing.call == Some(call)) {
            assert!(is_pending, "a settled call counts as failing");
        } else {
            assert!(!is_pending || failed == 0, "a failing call is overlooked");
        }
    }
}
