//! The page that lists the user's permissions, and the role that each action requires.

use crate::context::RequestContext;
use crate::layout;
use maud::{Html, html};
use saga_core::operator::Right;

pub(crate) async fn show(context: RequestContext) -> Html {
    let principal = context.operator.principal();
    let content = html! {
        div.title { h1 { "Your permissions" } }
        dl.facts {
            dt { "You are" } dd { (principal.actor.name) " (" code { (principal.actor.id) } "), " (context.operator.role().name()) }
            @if context.operator.role() == saga_operator::AnyRole::Client {
                dt { "As a client" } dd { "You can also start and cancel runs, and send the signals that no review asks for." }
            }
            dt { "Access" } dd { (context.operator.access()) }
            dt { "Logged in from" } dd { (principal.origin) }
            dt { "Inputs and results" } dd {
                @if principal.payloads { "You can read them, except values that are declared secret." }
                @else { "You cannot read them. Pages show a placeholder instead." }
            }
        }
        table.lines {
            thead { tr { th { "Action" } th { "Allowed" } th { "Required role" } } }
            tbody { @for right in Right::ALL { tr {
                td.name { (right.description()) }
                td { @if context.operator.may_not(right).is_none() { span.state.completed { "yes" } } @else { span.state.refused { "no" } } }
                td data-label="Required role" { (right.least()) }
            } } }
        }
    };
    layout::page(&context, "Your permissions", &content)
}
