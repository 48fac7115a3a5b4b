//! The form that ends the backoffs of a run.

use crate::components;
use crate::context::RequestContext;
use crate::error::PageResult;
use maud::{Html, html};
use saga_core::RunId;
use saga_core::operator::OperatorAction;

/// Renders the form if the run or one of its descendants is in backoff, and the user may end it.
pub(super) async fn form(context: &RequestContext, run: RunId) -> PageResult<Html> {
    let plan = context.plan(OperatorAction::RetryNow { run }).await?;
    Ok(html! {
        @if plan.refusal.is_none() {
            form #retry method="post" action=(context.url(format_args!("/runs/{run}/retry"))) {
                (components::form_key())
                button.primary type="submit" { "Retry now" }
                p.hint { "Makes the next attempt without waiting for its backoff. Limits still apply." }
            }
        }
    })
}
