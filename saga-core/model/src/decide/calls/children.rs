//! Decisions about child runs, and the messages between a parent and its children.
//!
//! A completed child without a pivot is *held*: it stays open, because its parent may still have to undo it. The parent
//! later either *recalls* the child, which then undoes its effects, or *releases* it, which lets it end.
//!
//! Each start and each message is committed together with the entry that causes it. Neither run can therefore observe
//! something that is not durable.

use crate::decide::attempts::failures::last_failure_in;
use crate::decide::calls::deadline;
use crate::decide::inbox::pauses;
use crate::decide::inputs::directive::Directive;
use crate::decide::summary::describe_cause;
use crate::decide::{ChildEffect, Command, Next, Situation};
use crate::journal::{
    ChildReport, ChildState, End, Entry, Parent, Phase, Reason, RecoveryEvent, RetryCause, Run, StepState, StepStatus,
};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId};

// The decisions of a parent.

/// Decides the next action for a child whose result the parent waits for.
pub(crate) fn forward(at: &Situation<'_>, call: CallNumber, step: &StepState) -> Next {
    if let Some(next) = consume_report(at, call, step) {
        return next;
    }
    // An operator has abandoned the child, so its outcome is unknown. A child cannot be sent again, so the review also
    // reopens if an operator marks a child that must not fail as not applied.
    let needs_operator = step.doubt.is_some() || step.forward.urge == RetryCause::Asked;
    if needs_operator && let Some((report, _)) = step.forward.last.as_deref() {
        return at.review(Some(call), Reason::UnknownOutcome, report.clone());
    }
    Next::Suspend { until: deadline::in_force(at.run) }
}

/// Decides the next action for a child that is to be undone, or returns `None` if it needs none. The parent recalls the
/// child, and waits for its report. The child has no pivot, or the unwind could not have started.
pub(crate) fn unwind(at: &Situation<'_>, call: CallNumber, step: &StepState, child: ChildState) -> Option<Next> {
    if !step.is_unsettled() {
        return None;
    }
    let is_open = step.status == StepStatus::Open;
    // Three children have completed, but the parent has not read their reports yet. The unwind starts with the last
    // child, but must record the completions in call order to undo them in reverse order.
    if is_open
        && let Some(earlier) = open_with_report(at).next()
        && earlier < call
        && let Some(earlier_step) = at.run.step(earlier)
        && let Some(next) = consume_report(at, earlier, earlier_step)
    {
        return Some(next);
    }
    if let Some(next) = consume_report(at, call, step) {
        return Some(next);
    }
    // An operator has abandoned the child, so it cannot undo its effects.
    if child.gone {
        let reason = if is_open { Reason::UnknownOutcome } else { Reason::UndoFailed };
        return Some(at.review(Some(call), reason, last_failure_in(step, Phase::Undo)));
    }
    if child.recalled {
        return Some(Next::Suspend { until: None });
    }
    Some(Next::Write(vec![Entry::ChildRecalled { call }]))
}

/// Consumes the child's oldest report that says something new. Any other report is left in the inbox.
fn consume_report(at: &Situation<'_>, call: CallNumber, step: &StepState) -> Option<Next> {
    if step.child?.gone {
        return None;
    }
    let is_open = step.status == StepStatus::Open;
    let is_new = |report: &ChildReport| is_open || !matches!(report, ChildReport::Completed { .. });
    let (item, report) = at.reports.of(call).find(|(_, report)| is_new(report))?;
    Some(Next::Write(vec![Entry::ChildReported { call, item, report: report.clone() }]))
}

/// Returns the open calls whose child has a report that can be consumed, in call order.
pub(crate) fn open_with_report(at: &Situation<'_>) -> impl Iterator<Item = CallNumber> {
    let is_awaited = |step: &StepState| step.status == StepStatus::Open && step.child.is_some_and(|child| !child.gone);
    at.reports.calls().filter(move |call| at.run.step(*call).is_some_and(is_awaited))
}

// The decisions of a child.

/// Returns the entry for a body's output: `Held` if the parent may still undo this run, otherwise `Ended`.
pub(crate) fn output_entry(run: &Run, output: &Payload) -> Entry {
    // A run past its pivot cannot be undone, so holding it would be pointless.
    if may_be_recalled(run) && !run.past_pivot() {
        return Entry::Held { output: output.clone() };
    }
    Entry::Ended { end: End::Completed { output: output.clone() } }
}

/// Returns whether the run is a child whose parent may still ask it to undo its effects.
pub(crate) fn may_be_recalled(run: &Run) -> bool {
    run.parent.is_some_and(|parent| parent.holds) && !run.released
}

/// Decides the next action for a held child, which is suspended until it is recalled or released.
pub(crate) fn held(run: &Run, output: &Payload) -> Next {
    if run.released {
        Next::Write(vec![Entry::Ended { end: End::Completed { output: output.clone() } }])
    } else {
        Next::Suspend { until: None }
    }
}

// The writes to other runs.

/// Returns the writes to other runs that must be committed with `entry`, which was just folded into `run`.
pub fn child_effects(run: &Run, entry: &Entry) -> Vec<ChildEffect> {
    let mut effects = pauses::spread(run, entry);
    effects.extend(starts_and_messages(run, entry));
    effects
}

fn starts_and_messages(run: &Run, entry: &Entry) -> Vec<ChildEffect> {
    match entry {
        Entry::StepIntended { call, step, inputs, pivot, child: Some(child), .. } => vec![ChildEffect::Begin {
            child: *child,
            saga: step.clone(),
            inputs: inputs.clone(),
            key: format!("{}:{call}:{step}", run.id),
            parent: Some(Parent { run: run.id, call: *call, holds: !pivot }),
        }],
        Entry::Detached { call, saga, run: detached, inputs } => {
            let origin = match call {
                Some(call) => call.to_string(),
                None => "after_undo".to_owned(),
            };
            vec![ChildEffect::Begin {
                child: *detached,
                saga: saga.clone(),
                inputs: inputs.clone(),
                key: format!("{}:{origin}:{saga}", run.id),
                parent: None,
            }]
        }
        Entry::ChildRecalled { call } => Vec::from_iter(recall(run, *call)),
        Entry::Held { output } => {
            Vec::from_iter(report_to_parent(run, ChildReport::Completed { output: output.clone() }))
        }
        Entry::Recovery(event) => Vec::from_iter(report_recovery(run, *event)),
        Entry::BeganAgain { .. } => release_children(run),
        Entry::Ended { end } => {
            let mut effects = release_children(run);
            // A held child has reported its completion when it was held.
            let is_reported = run.held.is_some() && matches!(end, End::Completed { .. });
            if !is_reported {
                effects.extend(report_to_parent(run, report_of_end(run, end)));
            }
            effects
        }
        _ => Vec::new(),
    }
}

/// Returns the cancel with which a parent recalls the child of this call.
fn recall(run: &Run, call: CallNumber) -> Option<ChildEffect> {
    let child = run.step(call)?.child?;
    let reason = match run.cause.as_deref() {
        Some(cause) => describe_cause(cause),
        None if run.is_rewound(call) => "it is rewinding to an earlier step".to_owned(),
        None if run.has_lost(call) => "another branch was first, or its block failed".to_owned(),
        None => "an operator chose to undo it".to_owned(),
    };
    Some(ChildEffect::SendToChild(child.run, Command::Cancel { by: recaller(run.id), reason }))
}

/// Returns the name under which a parent cancels its child.
pub fn recaller(parent: RunId) -> String {
    format!("its parent (run {parent})")
}

/// Returns the messages that release the children of a run that ends. This includes children that are still running.
fn release_children(run: &Run) -> Vec<ChildEffect> {
    let mut releases = Vec::new();
    for (_, step) in run.steps() {
        let Some(child) = step.child else { continue };
        // A child with a pivot is never held, and one that is undone or gone has ended.
        let needs_release = !step.pivot && step.undone.is_none() && !child.gone;
        if needs_release {
            releases.push(ChildEffect::SendToChild(child.run, Command::Release));
        }
    }
    releases
}

fn report_to_parent(run: &Run, report: ChildReport) -> Option<ChildEffect> {
    let parent = run.parent?;
    Some(ChildEffect::SendToParent(parent.run, Command::ChildReported { call: parent.call, report }))
}

/// Returns the message that tells the parent of this stage in the run's recovery, if it has to know.
fn report_recovery(run: &Run, event: RecoveryEvent) -> Option<ChildEffect> {
    let parent = run.parent?;
    let until = run.latest_recovery()?.lost.until;
    let call = parent.call;
    let directive = match event {
        RecoveryEvent::CaughtUp => Directive::ChildCaughtUp { call, until, was_idle: run.has_only_waited() },
        RecoveryEvent::SameOutcome { completes } => Directive::ChildHasSameOutcome { call, until, completes },
        _ => return None,
    };
    Some(ChildEffect::SendToParent(parent.run, directive.to_command().ok()?))
}

fn report_of_end(run: &Run, end: &End) -> ChildReport {
    match end {
        End::Completed { output } => ChildReport::Completed { output: output.clone() },
        End::Refused { error } => ChildReport::Refused { error: error.clone() },
        End::Cancelled => ChildReport::Cancelled { why: run.cause.as_deref().map(describe_cause).unwrap_or_default() },
        End::Abandoned { by, .. } => ChildReport::Abandoned { by: by.clone() },
    }
}
