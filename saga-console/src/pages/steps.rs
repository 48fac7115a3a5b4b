//! The table of a run's steps: each step's contract, the state of its effect, and its attempts.

use crate::context::RequestContext;
use crate::{components, display};
use maud::{Html, html};
use saga_core::definition::Promise;
use saga_core::operator::{AttemptView, RunDetails, StepFacts, StepPage};
use saga_core::{CallNumber, FailureReport, KeyForm, RunId, Timestamp};
use saga_operator::call_name;
use saga_operator::text::{duration, status_first, step_contract};

/// `name` is the name of the run.
pub(crate) fn table(context: &RequestContext, details: &RunDetails, name: &str, now: Timestamp) -> Html {
    let page = &details.page;
    html! {
        @if page.steps.is_empty() { p.empty { "The run has not called any step yet." } }
        @else {
            table.lines.steps {
                thead { tr { th { "Step" } th { "Effect" } th { "Attempts" } th { "Values" } } }
                tbody { @for step in &page.steps { (row(context, details, name, step, now)) } }
            }
        }
    }
}

/// Returns the CSS class for the state of an effect.
fn colour(state: &str) -> &'static str {
    // A detail may follow a comma, as in "not applied, skipped".
    let effect = state.split_once(',').map_or(state, |(effect, _)| effect);
    match effect {
        "unknown" => "review",
        "attempting" | "running as a child" => "running",
        "undone" | "undone by hand" => "cancelled",
        "not applied" | "not sent" => "refused",
        _ => "completed",
    }
}

/// Renders a step's contract, including the amount above which decisions need two people.
pub(crate) fn contract_text(declared: &Promise, facts: Option<&StepFacts>) -> Html {
    html! { (step_contract(declared)) @if let Some(above) = facts.and_then(|facts| facts.two_people_above.as_ref()) { " above " (above) } }
}

/// Renders the link to an effect in the remote service. The operator API returns only `http` and `https` URLs.
pub(crate) fn remote_link(link: &str) -> Html {
    html! { a href=(link) target="_blank" rel="noopener noreferrer" title=(link) { "Open in the remote service \u{2197}" } }
}

/// Renders an input of a step. Evidence is a link to the step that it refers to.
pub(crate) fn input(context: &RequestContext, details: &RunDetails, call: CallNumber, name: &str, text: &str) -> Html {
    match details.evidence(call, name) {
        Some(evidence) => {
            html! { a href={ (context.run_url(details.page.status.run)) "#call-" (evidence.call) } { (evidence) } }
        }
        None => components::value(context, text),
    }
}

fn row(context: &RequestContext, details: &RunDetails, run_name: &str, step: &StepPage, now: Timestamp) -> Html {
    let run = details.page.status.run;
    let view = &step.view;
    let facts = details.step_facts.get(&view.call);
    let previous = std::iter::once(None).chain(step.tries.iter().map(|attempt| attempt.failure.as_ref()));
    let attempts = html! { @for (attempt, previous) in step.tries.iter().zip(previous) { (attempt_details(attempt, previous, now)) } };
    html! {
        tr id={ "call-" (view.call) } {
            td.name {
                div { b { (view.step) } span.call { "#" (view.call) } }
                @if let Some(declared) = &step.promise { small { (contract_text(declared, facts)) } }
                @if let Some(child) = view.child { a.value href=(context.run_url(child)) { (run_name) "/" (call_name(&view.step, view.call)) } }
                @if let Some(link) = facts.and_then(|facts| facts.link.as_ref()) { (remote_link(link)) }
            }
            td {
                span class={ "state " (colour(view.state)) } { (view.state) }
                @if let Some(amount) = facts.and_then(|facts| facts.amount.as_ref()) { " " span.amount { (amount) } }
            }
            td.attempts {
                @if step.tries.len() > 3 {
                    details { summary { (step.tries.len()) " attempts" } (attempts) }
                } @else { (attempts) }
                @if let Some(progress) = details.progress.get(&view.call) {
                    div { "Progress: " span.value { (progress.text) } small { " " (display::ago(progress.at, now)) } }
                }
            }
            td.values {
                dl.fields {
                    @for (name, text) in &view.inputs { div { dt { (name) } dd { (input(context, details, view.call, name, text)) } } }
                    @if let Some(output) = &view.output { div { dt { "\u{2192} result" } dd { (components::value(context, output)) } } }
                    div { dt { "step key" } dd { code.value { (step.key) } } }
                }
                (other_key_forms(run, step))
            }
        }
    }
}

/// Renders the short and UUID forms of a step's key. The remote service knows only the form that the step sent.
pub(crate) fn other_key_forms(run: RunId, step: &StepPage) -> Html {
    let [short, uuid] = [KeyForm::Short, KeyForm::Uuid].map(|form| step.key_in(run, form));
    html! {
        @if short != step.key {
            details {
                summary { small { "other key formats" } }
                div { span { "short " } code.break { (short) } }
                div { span { "UUID " } code.break { (uuid) } }
            }
        }
    }
}

fn attempt_details(attempt: &AttemptView, previous: Option<&FailureReport>, now: Timestamp) -> Html {
    html! {
        div {
            small { (display::time(attempt.began)) } br;
            (phase(attempt.phase)) (attempt.attempt) ": " (attempt.outcome)
            small { " after " (duration(attempt.ended.unwrap_or(now).since(attempt.began))) }
            @if let Some(worker) = &attempt.worker { (display::worker_label(worker)) }
            @if let Some(report) = &attempt.failure {
                @if previous.is_some_and(|previous| (&previous.message, &previous.code) == (&report.message, &report.code)) {
                    small { ", with the same error" } (reference(report))
                } @else { div.failure { (failure(report)) } }
            }
            @if let Some(retry_at) = attempt.again.filter(|retry_at| *retry_at > now) { small { " next attempt in " (duration(retry_at.since(now))) } }
        }
    }
}

pub(crate) fn failure(report: &FailureReport) -> Html {
    html! {
        span.value { (display::message(status_first(&report.message))) }
        @if let Some(code) = &report.code { small { " code " code { (code) } } }
        (reference(report))
    }
}

fn reference(report: &FailureReport) -> Html {
    html! { @if let Some(reference) = &report.reference { small { " reference " code { (reference) } } } }
}

pub(crate) fn phase(phase: saga_core::journal::Phase) -> &'static str {
    use saga_core::journal::Phase;
    match phase {
        Phase::Forward => "",
        Phase::Check => "check ",
        Phase::Undo => "undo ",
    }
}
