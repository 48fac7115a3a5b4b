//! The `once` keys of a review, and what a run under review has received and done.

use super::steps::{input, remote_link};
use crate::context::RequestContext;
use crate::{components, display};
use maud::{Html, html};
use saga_core::CallNumber;
use saga_core::operator::RunDetails;
use saga_operator::{ReviewFacts, ReviewedStep};

/// Renders a row of a list of facts for each `once` key.
pub(super) fn once_keys(context: &RequestContext, facts: &ReviewFacts) -> Html {
    html! {
        @for key in &facts.once {
            dt { code { "once" } " key" }
            dd {
                code { (key.name) } " = "
                @match &key.value {
                    Some(value) => (components::value(context, value)),
                    None => code { (key.expression) },
                }
                div { small {
                    @if key.value.is_none() { "from the inputs of " } @else { "of " }
                    (key.step)
                } }
            }
        }
    }
}

/// Renders the signals and the steps for a review of the whole run.
pub(super) fn signals_and_steps(context: &RequestContext, details: &RunDetails, facts: &ReviewFacts) -> Html {
    html! {
        @if !facts.signals.is_empty() {
            h2 { "Signals received" }
            dl.facts { @for signal in &facts.signals {
                dt { (signal.signal) }
                dd { @if let Some(value) = &signal.value { (components::value(context, value)) } div { small { (display::time(signal.at)) } } }
            } }
        }
        h2 { "Steps so far" }
        @if facts.steps.is_empty() && details.page.broken.is_none() { p.hint { "The run has not called any step yet." } }
        @if facts.has_more { p.hint { "These are the latest. " a href=(context.run_url(details.page.status.run)) { "The run's page" } " has all steps and signals." } }
        @for step in &facts.steps { (step_facts(context, details, step)) }
    }
}

/// Renders the steps that have followed the call under review, if the facts have any.
pub(super) fn later_steps(
    context: &RequestContext,
    details: &RunDetails,
    facts: &ReviewFacts,
    call: CallNumber,
) -> Html {
    let later = Vec::from_iter(facts.steps.iter().filter(|step| step.call > call));
    html! {
        @if !later.is_empty() { h2 { "Later steps" } }
        @for step in later { (step_facts(context, details, step)) }
    }
}

fn step_facts(context: &RequestContext, details: &RunDetails, step: &ReviewedStep) -> Html {
    html! {
        dl.facts {
            dt { "Step" } dd { b { (step.step) } ": " (step.state) }
            @if let Some(check) = &step.check { dt { "Last check" } dd { (check) } }
            @if let Some(amount) = &step.amount { dt { "Amount" } dd { b.amount { (amount) } } }
            dt { "Step key" } dd { code.break { (step.key) } @if let Some(link) = &step.link { div { (remote_link(link)) } } }
            @for (name, text) in &step.inputs { dt { (name) } dd { (input(context, details, step.call, name, text)) } }
            @if let Some(output) = &step.output { dt { "Result" } dd { (components::value(context, output)) } }
        }
    }
}
