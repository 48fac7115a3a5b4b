//! The steps of a run as a table: what each declares, what is known of its effect, and every attempt. Decides nothing else.

use super::review::{failure, phase};
use crate::components;
use crate::context::RequestContext;
use crate::words;
use maud::{Markup, html};
use saga_core::Timestamp;
use saga_core::operator::{AttemptView, RunPage, StepPage};

pub(crate) fn table(context: &RequestContext, page: &RunPage, now: Timestamp) -> Markup {
    html! {
        @if page.steps.is_empty() { p.empty { "The run has called no step yet." } }
        @else {
            table.lines.steps {
                thead { tr { th { "Step" } th { "Effect" } th { "Attempts" } th { "Values" } } }
                tbody { @for step in &page.steps { (line(context, step, now)) } }
            }
        }
    }
}

/// The colour of an effect. Its word stands beside it.
pub(crate) fn colour(state: &str) -> &'static str {
    match state {
        "unknown" => "review",
        "attempting" | "running as a child" => "running",
        "undone" | "undone by hand" => "cancelled",
        "not applied" => "refused",
        _ => "completed",
    }
}

fn line(context: &RequestContext, step: &StepPage, now: Timestamp) -> Markup {
    let view = &step.view;
    html! {
        tr {
            td.name {
                b { (view.step) }
                @if let Some(promise) = &step.promise { small { (words::class(promise)) } }
                @if let Some(child) = view.child { a href=(context.to(format_args!("/runs/{child}"))) { "its child run"
    } }
            }
            td { span class={ "state " (colour(view.state)) } { (view.state) } }
            td.attempts {
                @if step.tries.len() > 3 {
                    details { summary { (step.tries.len()) " attempts" } @for attempt in &step.tries { (tried(attempt, now)) } }
                } @else { @for attempt in &step.tries { (tried(attempt, now)) } }
            }
            td.values {
                @for (name, text) in &view.inputs { div { span { (name) } (components::value(text)) } }
                @if let Some(output) = &view.output { div { span { "\u{2192}" } (components::value(output)) } }
                div { span { "key" } code.value { (step.key) } }
            }
        }
    }
}

fn tried(attempt: &AttemptView, now: Timestamp) -> Markup {
    html! {
        div {
            time datetime=(attempt.began) title=(attempt.began) { (words::instant(attempt.began).get(5..19).unwrap_or_default()) }
            " " (phase(attempt.phase)) (attempt.attempt) ": " (attempt.outcome)
            small { " after " (words::span(attempt.ended.unwrap_or(now).since(attempt.began))) }
            @if let Some(worker) = &attempt.worker { (words::by_worker(worker)) }
            @if let Some(report) = &attempt.failure { div.failure { (failure(report)) } }
            @if let Some(again) = attempt.again.filter(|again| *again > now) { small { " again in " (words::span(again.since(now))) } }
        }
    }
}
