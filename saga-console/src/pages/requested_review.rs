//! The form that takes over a retrying run.

use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::PageResult;
use maud::{Html, html};
use saga_core::RunId;
use saga_core::operator::OperatorAction;
use saga_operator::Stopped;
use saga_operator::text::{NOT_STOPPED_YET, TAKE_OVER};
use std::time::Duration;

/// Renders the form if the run is retrying, and the user may take it over.
pub(super) async fn form(context: &RequestContext, run: RunId, form_error: Option<&FormError>) -> PageResult<Html> {
    if context.plan(OperatorAction::TakeOver { run }).await?.refusal.is_some() {
        return Ok(Html::default());
    }
    if context.operator.wait_until_stopped(run, Duration::ZERO).await? == Stopped::NotYet {
        return Ok(html! { p.hint #take-over-pending { "An operator is taking the run over. " (NOT_STOPPED_YET) } });
    }
    let submitted = form_error.map(|error| &error.submitted).filter(|fields| fields.get("what") == Some("take-over"));
    Ok(html! {
        details.offer name="action-form" id="take-over" open[submitted.is_some()] {
            summary { b { "Take over" } small { "The run stops retrying and opens a review" } }
            form method="post" action=(context.url(format_args!("/runs/{run}/take-over"))) {
                (components::form_key())
                input type="hidden" name="what" value="take-over";
                p.hint { (TAKE_OVER) }
                (components::reason_field("Reason", true, submitted.and_then(|fields| fields.get("why"))))
                button type="submit" { "Take over" }
            }
        }
    })
}
