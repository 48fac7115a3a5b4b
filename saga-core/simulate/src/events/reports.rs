//! The simulated provider (remote service). It records each request and reports on it later, any number of times and in
//! any order. It can also lose a confirmed effect, which a report or a reconciliation then reveals.

use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::record::{Call, Requests};
use crate::runs::{RunSnapshot, Runs, effect_key};
use saga_engine::ClientError;
use saga_model::contract::StepContract;
use saga_model::decide::Outcome;
use saga_model::journal::{Discrepancy, StepState};
use saga_model::key::KeyTarget;
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, Timestamp};
use saga_operator::{Report, Reported};
use saga_store::audit::ActorKind;
use serde_json::Value;
use std::time::Duration;

/// The round-trip time of a request. It gives each attempt a distinct timestamp.
pub(crate) const LATENCY: Duration = Duration::from_millis(1);

/// How many of a call's latest failed attempts can be reported.
const REPORTED_FAILURES: usize = 2;

/// Records a request that has just arrived or was lost. `outcome` is the provider's response.
pub(crate) fn note_request(context: &Context, call: Call, key: &str, outcome: Option<&Outcome>) {
    let at = context.now().minus(LATENCY / 2);
    let exists = context.world.has_effect(key);
    let is_in_flight = context.world.is_in_flight(key);
    let mut record = context.record();
    let requests = record.provider.entry(call).or_default();
    match outcome {
        // Only the first success is reported, and no failure after it.
        _ if requests.applied.is_some() => {}
        Some(Outcome::Done(output)) if exists => requests.applied = Some((at, output.clone())),
        Some(Outcome::Done(_)) => {}
        // The effect exists or may still arrive, so a report of a failure would not be truthful.
        _ if exists || is_in_flight => {}
        _ => requests.failed.push(at),
    }
}

/// Returns whether a step's effect is outside the store, so that its request can be lost or arrive late.
pub(crate) fn is_remote(contract: &StepContract) -> bool {
    !contract.is_read_only() && !contract.is_transactional()
}

/// Returns the calls that a provider can report on. Excludes adopted calls, because another system chose their keys.
fn calls<'a>(context: &'a Context, run: &'a RunSnapshot) -> impl Iterator<Item = (CallNumber, &'a StepState)> {
    run.steps().filter(move |(call, _)| {
        run.key_target(*call).is_some()
            && !context.is_archived(run.id)
            && context.contract(run, *call).is_some_and(is_remote)
    })
}

/// Returns the truthful reports about a call, as events of the kinds `applied` and `failed`.
pub(super) fn truthful(
    context: &Context,
    run: &RunSnapshot,
    call: CallNumber,
    applied: Kind,
    failed: Kind,
) -> Vec<Event> {
    let record = context.record();
    if record.missing.contains(&(run.id, call)) {
        return Vec::new();
    }
    let Some(requests) = record.provider.get(&(run.id, call)) else { return Vec::new() };
    let mut reports = Vec::new();
    if requests.applied.is_some() {
        reports.push(run.event(applied).at(call));
    }
    for index in (0..requests.failed.len()).rev().take(REPORTED_FAILURES) {
        reports.push(run.event(failed).at(call).with(index));
    }
    reports
}

/// Whether the journal has confirmed the effect, the effect exists, and the run's family still relies on it.
fn can_go_missing(context: &Context, runs: &Runs, run: &RunSnapshot, call: CallNumber, step: &StepState) -> bool {
    step.output().is_some()
        && runs.relies_on(run.id, call)
        && context.has_effect(run, call)
        && !context.world.is_in_flight(&context.world_key(run, call))
}

pub(super) fn options(context: &Context, runs: &Runs, run: &RunSnapshot) -> Vec<Event> {
    let mut events = Vec::new();
    for (call, step) in calls(context, run) {
        let reports = truthful(context, run, call, Kind::ReportApplied, Kind::ReportFailed);
        if reports.iter().any(|report| report.kind == Kind::ReportFailed) {
            events.push(run.event(Kind::ReportFailedUntimed).at(call));
        }
        events.extend(reports);
        if can_go_missing(context, runs, run, call, step) {
            events.push(run.event(Kind::ReportMissing).at(call));
        }
    }
    events
}

/// Returns the disputes, altered outputs and failed undos. They involve no worker, so commits need not offer them.
pub(super) fn discrepancies(context: &Context, runs: &Runs, run: &RunSnapshot) -> Vec<Event> {
    let mut events = Vec::new();
    for (call, step) in calls(context, run).filter(|(call, step)| can_go_missing(context, runs, run, *call, step)) {
        let can_alter_output = step.output().and_then(altered_output).is_some();
        // A second dispute counts as a duplicate of the first, so only a report can reveal a second loss.
        let was_lost = context.record().provider.get(&(run.id, call)).is_some_and(|requests| requests.losses > 0);
        if !was_lost {
            events.push(run.event(Kind::Dispute).at(call));
        }
        events.push(run.event(Kind::DisputeAndReport).at(call));
        if can_alter_output {
            events.push(run.event(Kind::ReportOtherOutput).at(call));
        }
    }
    for (call, _) in calls(context, run).filter(|(_, step)| step.undone.is_some() && step.undo.started > 0) {
        let can_fail = |requests: &Requests| requests.applied.is_some() && !requests.has_failed_undo;
        let can_fail = context.record().provider.get(&(run.id, call)).is_some_and(can_fail);
        if can_fail {
            events.push(run.event(Kind::ReportUndoFailed).at(call));
        }
    }
    events
}

/// Returns an output of the same type with one value changed, as a duplicate effect would produce.
fn altered_output(output: &Payload) -> Option<Payload> {
    fn change(value: &mut Value) -> bool {
        match value {
            Value::Number(number) => {
                let Some(whole) = number.as_u64() else { return false };
                *number = (whole ^ 1).into();
                true
            }
            Value::String(text) => {
                // Change only digits, because other text may be the name of a variant.
                let Some(at) = text.rfind(|character: char| character.is_ascii_digit()) else { return false };
                let other_digit = if &text[at..=at] == "1" { "2" } else { "1" };
                text.replace_range(at..=at, other_digit);
                true
            }
            Value::Array(values) => values.iter_mut().any(change),
            Value::Object(fields) => fields.values_mut().any(change),
            Value::Null | Value::Bool(_) => false,
        }
    }
    let mut value: Value = output.read().ok()?;
    if change(&mut value) { Payload::written(&value).ok() } else { None }
}

/// Sends the report or opens the dispute that `event` stands for.
pub(super) async fn perform(context: &Context, run: &RunSnapshot, event: Event) -> Result<(), ClientError> {
    let call = (run.id, event.call());
    let confirmed = run.step(call.1).and_then(StepState::output);
    match event.kind {
        Kind::ReportApplied | Kind::SettleApplied => {
            let applied = context.record().provider.get(&call).and_then(|requests| requests.applied.clone());
            let Some((at, output)) = applied else { return Ok(()) };
            // The step's code may return a different output each time, but a real provider reports the confirmed one.
            let output = confirmed.cloned().unwrap_or(output);
            report_and_check(context, run, call.1, None, Some(output), at).await
        }
        Kind::ReportFailed | Kind::SettleFailed => {
            let failed =
                context.record().provider.get(&call).and_then(|known| known.failed.get(event.number()).copied());
            let Some(at) = failed else { return Ok(()) };
            report_and_check(context, run, call.1, Some(event.number()), None, at).await
        }
        Kind::ReportFailedUntimed => {
            context.record().ambiguous.insert(call);
            report(context, run, call.1, None, None).await.map(drop)
        }
        Kind::ReportOtherOutput => {
            report(context, run, call.1, confirmed.and_then(altered_output), Some(context.now())).await?;
            let mut record = context.record();
            record.ambiguous.insert(call);
            record.needs_review.push((call, "the provider reported an output that differs from the journal's"));
            Ok(())
        }
        Kind::ReportUndoFailed => fail_undo(context, run, call.1).await,
        _ => lose(context, run, call.1, event.kind).await,
    }
}

/// Reports that an accepted undo has failed, as a refund can, and checks that a person is told. That person then owes
/// the undo, so the effect does not return to the world.
async fn fail_undo(context: &Context, run: &RunSnapshot, call: CallNumber) -> Result<(), ClientError> {
    let applied = context.record().provider.get_mut(&(run.id, call)).and_then(|requests| {
        requests.has_failed_undo = true;
        requests.applied.clone()
    });
    let Some((step, (_, output))) = run.step(call).zip(applied) else { return Ok(()) };
    context.record().ambiguous.insert((run.id, call));
    report(context, run, call, Some(step.output().cloned().unwrap_or(output)), Some(context.now())).await?;
    if context.open_reviews().await.iter().all(|review| (review.run, review.call) != (run.id, Some(call))) {
        let violation = format!("no review asks about `{}` ({call}), although its undo has failed", step.step);
        context.chooser.report_violation(violation);
    }
    Ok(())
}

/// Returns the key in the form that the step sent, the only form that the provider knows.
fn key_as_sent(context: &Context, run: &RunSnapshot, call: CallNumber) -> String {
    let form = context.world.form_of(&context.world_key(run, call));
    run.key_target(call).unwrap_or(KeyTarget::effect(run.id, call)).key_in(&effect_key(run, call), form)
}

/// Removes a confirmed effect from the world, and reveals that by a report, a dispute or both, depending on `kind`.
async fn lose(context: &Context, run: &RunSnapshot, call: CallNumber, kind: Kind) -> Result<(), ClientError> {
    context.world.lose(&context.world_key(run, call));
    let at = {
        let mut record = context.record();
        let losses = &mut record.provider.entry((run.id, call)).or_default().losses;
        *losses += 1;
        // A later loss must be dated after the last review was settled, even if virtual time has not advanced.
        context.now().plus(Duration::from_micros(*losses - 1))
    };
    let person = context.person();
    if kind != Kind::ReportMissing
        && let Some(effect) = person.effect(&key_as_sent(context, run, call)).await?
    {
        person.dispute(&effect, Discrepancy::OnlyHere, "the statement has no such line", "simulated").await?;
    }
    if kind != Kind::Dispute {
        report(context, run, call, None, Some(at)).await?;
    }
    let mut record = context.record();
    record.missing.insert((run.id, call));
    if kind == Kind::Dispute {
        record.only_disputed.insert((run.id, call));
    } else {
        record.only_disputed.remove(&(run.id, call));
    }
    record.needs_review.push(((run.id, call), "the provider does not have its effect"));
    Ok(())
}

/// Sends a truthful report. If the report is new and the engine responds that it settles the call, checks that the
/// report has reached the run's inbox.
async fn report_and_check(
    context: &Context,
    run: &RunSnapshot,
    call: CallNumber,
    failure: Option<usize>,
    output: Option<Payload>,
    at: Timestamp,
) -> Result<(), ClientError> {
    let is_new = context.record().provider.entry((run.id, call)).or_default().reported.insert(failure);
    let is_ambiguous = context.record().ambiguous.contains(&(run.id, call));
    let reported = report(context, run, call, output, Some(at)).await?;
    let is_dropped = context.inbox_last(run.id).await == run.row.inbox_last;
    context.record().provider.entry((run.id, call)).or_default().has_settled |= !is_dropped;
    let must_reach_inbox = is_new && !is_ambiguous && matches!(reported, Reported::Settles { .. });
    if must_reach_inbox && is_dropped {
        let step = run.step(call).map_or("", |step| &step.step);
        let violation = format!("a new report about `{step}` ({call}) was accepted, and dropped as a duplicate");
        context.chooser.report_violation(violation);
    }
    Ok(())
}

async fn report(
    context: &Context,
    run: &RunSnapshot,
    call: CallNumber,
    output: Option<Payload>,
    at: Option<Timestamp>,
) -> Result<Reported, ClientError> {
    let step = context.contract(run, call).map_or("", |contract| contract.name);
    // Each provider event has its own ID, which a redelivery repeats.
    let id = format!("event {}", at.map_or(0, |at| at.0));
    let report = Report::of(step, key_as_sent(context, run, call), output).evidence(id);
    let report = match at {
        Some(at) => report.at(at),
        None => report,
    };
    context.operator("provider", ActorKind::Key).report(report).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_altered_output_keeps_its_type() {
        let other = |json: &str| altered_output(&Payload::from_bytes(json.as_bytes())).map(|output| output.text());
        assert_eq!(other("255").as_deref(), Some("254"));
        assert_eq!(other(r#"{"id":"ch_1","state":"Paid"}"#).as_deref(), Some(r#"{"id":"ch_2","state":"Paid"}"#));
        assert_eq!([other("null"), other(r#""Paid""#)], [None, None]);
    }
}
