//! What a person may do, and which role the rest needs. Shows the roles of the operator API, and decides nothing.

use crate::context::RequestContext;
use crate::layout;
use axum::Extension;
use maud::{Markup, html};
use saga_core::operator::Right;

pub(crate) async fn show(Extension(context): Extension<RequestContext>) -> Markup {
    let who = context.operator.principal();
    layout::page(
        &context,
        "What you may do",
        &html! {
            div.title { h1 { "What you may do" } }
            dl.facts {
                dt { "You are" } dd { (who.actor.name) " (" code { (who.actor.id) } "), " (who.role) }
                dt { "Logged in from" } dd { (who.origin) }
                dt { "Inputs and results" } dd {
                    @if who.payloads { "You can read them, except values that are declared secret." }
                    @else { "You cannot read them: pages say so in their place." }
                }
            }
            table.lines {
                thead { tr { th { "Action" } th { "Allowed" } th { "Needs the role" } } }
                tbody { @for right in Right::ALL { tr {
                    td.name { (right.description()) }
                    td { @if context.operator.may_not(right).is_none() { span.state.completed { "yes" } } @else { span.state.refused { "no" } } }
                    td data-label="Needs the role"
        { (right.least()) }
                } } }
            }
        },
    )
}
