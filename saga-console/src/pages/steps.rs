//! The table of a run's steps: each step's contract, the state of its effect, and its attempts.

use crate::context::RequestContext;
use crate::{components, display};
use maud::{Markup, html};
use saga_core::definition::Promise;
use saga_core::operator::{AttemptView, RunPage, StepFacts, StepPage};
use saga_core::{CallNumber, FailureReport, KeyForm, RunId, Timestamp};
use saga_operator::text::{duration, step_contract};
use std::collections::BTreeMap;

pub(crate) fn table(
    context: &RequestContext,
    page: &RunPage,
    facts: &BTreeMap<CallNumber, StepFacts>,
    now: Timestamp,
) -> Markup {
    html! {
        @if page.steps.is_empty() { p.empty { "The run has not called any step yet." } }
        @else {
            table.lines.steps {
                thead { tr { th { "Step" } th { "Effect" } th { "Attempts" } th { "Values" } } }
                tbody { @for step in &page.steps { (row(context, page.status.run, step, facts.get(&step.view.call), now)) } }
            }
        }
    }
}

/// Returns the CSS class for the state of an effect.
fn colour(state: &str) -> &'static str {
    match state {
        "unknown" => "review",
        "attempting" | "running as a child" => "running",
        "undone" | "undone by hand" => "cancelled",
        "not applied" => "refused",
        _ => "completed",
    }
}

/// Renders a step's contract, including the amount above which decisions need two people.
pub(crate) fn contract_text(declared: &Promise, facts: Option<&StepFacts>) -> Markup {
    html! { (step_contract(declared)) @if let Some(above) = facts.and_then(|facts| facts.two_people_above.as_ref()) { " above " (above) } }
}

/// Renders the link to an effect in the remote service. The operator API returns only `http` and `https` URLs.
pub(crate) fn remote_link(link: &str) -> Markup {
    html! { a href=(link) target="_blank" rel="noopener noreferrer" title=(link) { "Open in the remote service \u{2197}" } }
}

fn row(context: &RequestContext, run: RunId, step: &StepPage, facts: Option<&StepFacts>, now: Timestamp) -> Markup {
    let view = &step.view;
    html! {
        tr {
            td.name {
                b { (view.step) }
                @if let Some(declared) = &step.promise { small { (contract_text(declared, facts)) } }
                @if let Some(child) = view.child { a href=(context.run_url(child)) { "child run" } }
                @if let Some(link) = facts.and_then(|facts| facts.link.as_ref()) { (remote_link(link)) }
            }
            td {
                span class={ "state " (colour(view.state)) } { (view.state) }
                @if let Some(amount) = facts.and_then(|facts| facts.amount.as_ref()) { " " span.amount { (amount) } }
            }
            td.attempts {
                @if step.tries.len() > 3 {
                    details { summary { (step.tries.len()) " attempts" } @for attempt in &step.tries { (attempt_details(attempt, now)) } }
                } @else { @for attempt in &step.tries { (attempt_details(attempt, now)) } }
            }
            td.values {
                dl.fields {
                    @for (name, text) in &view.inputs { div { dt { (name) } dd { (components::value(context, text)) } } }
                    @if let Some(output) = &view.output { div { dt { "\u{2192} result" } dd { (components::value(context, output)) } } }
                    div { dt { "step key" } dd { code.value { (step.key) } } }
                }
                (other_key_forms(run, step))
            }
        }
    }
}

/// Renders the short and UUID forms of a step's key. The remote service knows only the form that the step sent.
pub(crate) fn other_key_forms(run: RunId, step: &StepPage) -> Markup {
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

fn attempt_details(attempt: &AttemptView, now: Timestamp) -> Markup {
    html! {
        div {
            small { (display::time(attempt.began)) } br;
            (phase(attempt.phase)) (attempt.attempt) ": " (attempt.outcome)
            small { " after " (duration(attempt.ended.unwrap_or(now).since(attempt.began))) }
            @if let Some(worker) = &attempt.worker { (display::worker_label(worker)) }
            @if let Some(report) = &attempt.failure { div.failure { (failure(report)) } }
            @if let Some(retry_at) = attempt.again.filter(|retry_at| *retry_at > now) { small { " next attempt in " (duration(retry_at.since(now))) } }
        }
    }
}

pub(crate) fn failure(report: &FailureReport) -> Markup {
    html! {
        span.value { (report.message) }
        @if let Some(code) = &report.code { small { " code " code { (code) } } }
        @if let Some(reference) = &report.reference { small { " reference " code { (reference) } } }
    }
}

pub(crate) fn phase(phase: saga_core::journal::Phase) -> &'static str {
    use saga_core::journal::Phase;
    match phase {
        Phase::Forward => "",
        Phase::Check => "check ",
        Phase::Undo => "undo ",
    }
}
