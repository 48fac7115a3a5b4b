//! Decisions about child runs, and the messages between a parent and its children.
//!
//! A completed child without a pivot is *held*: it stays open, because its parent may still have to undo it. The parent
//! later either *recalls* the child, which then undoes its effects, or *releases* it, which lets it end.
//!
//! Each start and each message is committed together with the entry that causes it. Neither run can therefore observe
//! something that is not durable.

use super::directive::Directive;
use super::{ChildEffect, Command, Next, Situation};
use crate::journal::{
    ChildReport, ChildState, End, Entry, Parent, Reason, RecoveryEvent, RetryCause, Run, StepState, StepStatus,
};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId};

/// Decides the next action for a child that has not reported yet, while its parent goes forward.
pub(super) fn forward(at: &Situation<'_>, call: CallNumber, step: &StepState) -> Next {
    if let Some(next) = consume_report(at, call, step) {
        return next;
    }
    match step.forward.last.as_deref() {
        Some((report, _)) if step.doubt.is_some() || step.forward.urge == RetryCause::Asked => {
            at.review(Some(call), Reason::UnknownOutcome, report.clone())
        }
        _ => Next::Suspend { until: at.run.deadline.filter(|_| !at.run.past_pivot()) },
    }
}

/// Decides the next action for a child during an unwind. The child has no pivot, or the unwind could not have started.
pub(super) fn unwind(at: &Situation<'_>, call: CallNumber, step: &StepState, child: ChildState) -> Option<Next> {
    if matches!(step.status, StepStatus::Failed { .. }) || !step.is_unsettled() {
        return None;
    }
    // Consume the reports of completed children in call order, so that they are undone in reverse order.
    let earlier = open_with_report(at).next().filter(|other| *other < call && step.status == StepStatus::Open);
    let (first, first_step) = earlier.and_then(|other| Some((other, at.run.step(other)?))).unwrap_or((call, step));
    if let Some(next) = consume_report(at, first, first_step) {
        return Some(next);
    }
    let open = step.status == StepStatus::Open;
    Some(if child.gone {
        let last = step.undo.last.as_deref().or(step.forward.last.as_deref());
        let report = last.map_or_else(crate::journal::lost, |(report, _)| report.clone());
        at.review(Some(call), if open { Reason::UnknownOutcome } else { Reason::UndoFailed }, report)
    } else if child.recalled {
        Next::Suspend { until: None }
    } else {
        Next::Write(vec![Entry::ChildRecalled { call }])
    })
}

/// Consumes the child's report from the inbox. A report that adds nothing new is left in the inbox.
fn consume_report(at: &Situation<'_>, call: CallNumber, step: &StepState) -> Option<Next> {
    let gone = step.child.is_none_or(|child| child.gone);
    let open = step.status == StepStatus::Open;
    let is_new = |report: &ChildReport| !gone && (open || !matches!(report, ChildReport::Completed { .. }));
    let (item, report) = at.reports.of(call).find(|(_, report)| is_new(report))?;
    Some(Next::Write(vec![Entry::ChildReported { call, item, report: report.clone() }]))
}

/// Returns the open calls whose child has a report that can be consumed, in call order.
pub(super) fn open_with_report(at: &Situation<'_>) -> impl Iterator<Item = CallNumber> {
    let is_awaited = |step: &StepState| step.status == StepStatus::Open && step.child.is_some_and(|child| !child.gone);
    at.reports.calls().filter(move |call| at.run.step(*call).is_some_and(is_awaited))
}

/// Returns the writes to other runs that must be committed with `entry`, which was just folded into `run`.
pub fn child_effects(run: &Run, entry: &Entry) -> Vec<ChildEffect> {
    let mut effects = super::pauses::spread(run, entry);
    effects.extend(starts_and_ends(run, entry));
    effects
}

fn starts_and_ends(run: &Run, entry: &Entry) -> Vec<ChildEffect> {
    match entry {
        Entry::StepIntended { call, step, inputs, pivot, child: Some(child), .. } => vec![ChildEffect::Begin {
            child: *child,
            saga: step.clone(),
            inputs: inputs.clone(),
            key: format!("{}:{call}:{step}", run.id),
            parent: Some(Parent { run: run.id, call: *call, holds: !pivot }),
        }],
        Entry::Detached { call, saga, run: child, inputs } => {
            let origin = call.map_or_else(|| "after_undo".to_owned(), |call| call.to_string());
            let key = format!("{}:{origin}:{saga}", run.id);
            vec![ChildEffect::Begin { child: *child, key, saga: saga.clone(), inputs: inputs.clone(), parent: None }]
        }
        Entry::ChildRecalled { call } => {
            let fallback = if run.is_rewound(*call) {
                "it is rewinding to an earlier step"
            } else if run.has_lost(*call) {
                "another branch was first, or its block failed"
            } else {
                "an operator chose to undo it"
            };
            let reason = run.cause.as_deref().map_or_else(|| fallback.to_owned(), super::summary::describe_cause);
            let recall = Command::Cancel { by: recaller(run.id), reason };
            let child = run.step(*call).and_then(|step| step.child);
            child.map(|child| ChildEffect::SendToChild(child.run, recall)).into_iter().collect()
        }
        Entry::Held { output } => report_to_parent(run, ChildReport::Completed { output: output.clone() }),
        Entry::Recovery(RecoveryEvent::CaughtUp) if let Some((parent, state)) = run.parent.zip(run.last_catch_up()) => {
            let (call, until, was_idle) = (parent.call, state.lost.until, run.has_only_waited());
            let directive = Directive::ChildCaughtUp { call, until, was_idle };
            Vec::from_iter(directive.to_command().map(|command| ChildEffect::SendToParent(parent.run, command)))
        }
        Entry::BeganAgain { .. } => release_children(run),
        Entry::Ended { end } => {
            let mut effects = release_children(run);
            // A held child has already reported its completion.
            if run.held.is_none() || !matches!(end, End::Completed { .. }) {
                effects.extend(report_to_parent(run, report(run, end)));
            }
            effects
        }
        _ => Vec::new(),
    }
}

/// Returns the messages that release the children of a run that ends. This includes children that are still running.
fn release_children(run: &Run) -> Vec<ChildEffect> {
    let needed = |step: &&StepState| !step.pivot && step.undone.is_none();
    let children = run.steps().map(|(_, step)| step).filter(needed).filter_map(|step| step.child);
    children.filter(|child| !child.gone).map(|child| ChildEffect::SendToChild(child.run, Command::Release)).collect()
}

fn report_to_parent(run: &Run, report: ChildReport) -> Vec<ChildEffect> {
    let send =
        |parent: Parent| ChildEffect::SendToParent(parent.run, Command::ChildReported { call: parent.call, report });
    run.parent.map(send).into_iter().collect()
}

fn report(run: &Run, end: &End) -> ChildReport {
    match end {
        End::Completed { output } => ChildReport::Completed { output: output.clone() },
        End::Refused { error } => ChildReport::Refused { error: error.clone() },
        End::Cancelled => ChildReport::Cancelled {
            why: run.cause.as_deref().map_or_else(String::new, super::summary::describe_cause),
        },
        End::Abandoned { by, .. } => ChildReport::Abandoned { by: by.clone() },
    }
}

/// Returns the entry for a body's output: `Held` if the parent may still undo this run, otherwise `Ended`.
pub(super) fn output_entry(run: &Run, output: &Payload) -> Entry {
    match run.parent {
        // A run past its pivot cannot be undone, so holding it would be pointless.
        Some(parent) if parent.holds && !run.released && !run.past_pivot() => Entry::Held { output: output.clone() },
        _ => Entry::Ended { end: End::Completed { output: output.clone() } },
    }
}

/// Decides the next action for a held child, which is suspended until it is recalled or released.
pub(super) fn held(run: &Run, output: &Payload) -> Next {
    if run.released {
        Next::Write(vec![Entry::Ended { end: End::Completed { output: output.clone() } }])
    } else {
        Next::Suspend { until: None }
    }
}

/// Returns the name under which a parent cancels its child.
pub fn recaller(parent: RunId) -> String {
    format!("its parent (run {parent})")
}
