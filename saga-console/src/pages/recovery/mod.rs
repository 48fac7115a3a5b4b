//! The recovery of a store that has lost commits: its notice on the overview, its checklist, and its finish.

pub(crate) mod checklist;
pub(crate) mod finish;

use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::display;
use crate::error::PageResult;
use crate::fields::Fields;
use maud::{Html, html};
use saga_core::operator::{OperatorAction, RecoveryView};
use saga_operator::text::{concern, counted, run_count};

/// Renders the overview's notices about recoveries, and about changes of the store's server.
pub(crate) async fn notices(context: &RequestContext) -> PageResult<Html> {
    let recoveries = context.operator.recoveries().await?;
    let changes = context.operator.server_changes().await?;
    Ok(html! {
        @for change in &changes { p.notice.warn { (display::message(change)) } }
        @for recovery in recoveries.iter().filter(|recovery| recovery.needs_attention()) {
            div.notice.bad.recovery {
                (summary(context, recovery))
                div.buttons { a.button href=(context.url("/recovery")) { "Follow the recovery" } }
            }
        }
    })
}

fn summary(context: &RequestContext, recovery: &RecoveryView) -> Html {
    let runs_url = |filter: &Fields| context.url(format_args!("/runs{}", filter.query_string()));
    let open = Fields::default().with("until", Some(&recovery.created_before().to_string()));
    html! {
        h2 {
            @match &recovery.shard { Some(name) => { "The shard " (name) } None => "The store" }
            " has lost commits"
        }
        dl.facts {
            dt { "Lost period" } dd { (display::time(recovery.since)) " to " (display::time(recovery.until)) }
            dt { "Recorded by" } dd { (recovery.by) @if let Some(reason) = &recovery.reason { ": " (reason) } }
            @if let Some(at) = recovery.finished { dt { "Finished" } dd { (display::time(at)) } }
            dt { "Still open" }
            dd {
                a href=(runs_url(&open)) { (run_count(recovery.open_runs)) } ", with "
                a href=(runs_url(&open.with("state", Some("waiting")))) { (recovery.waiting_runs) " waiting" }
                " for a signal, a time or another run"
            }
            @for (code, count) in &recovery.reviews { @if let Some(problem) = concern(code) {
                @let filter = Fields::default().with("code", Some(code));
                dt { code { (code) } }
                dd { a href={ (context.reviews_url()) (filter.query_string()) } { (counted(count, "review")) } ": " (problem) }
            } }
        }
    }
}

/// Renders the hidden fields of a form about this recovery.
fn form_fields(recovery: &RecoveryView) -> Html {
    html! { (components::form_key()) input type="hidden" name="until" value=(recovery.until); }
}

/// Performs the action of a form, unless the store has lost commits again since the form was shown. A person cannot
/// confirm anything about a loss that they have not seen.
async fn submit(context: &RequestContext, action: &OperatorAction, form: &Fields) -> PageResult<Result<(), FormError>> {
    let recoveries = context.operator.recoveries().await?;
    let has_changed = recoveries.iter().any(|recovery| recovery.until.to_string() != form.text("until"));
    // A forbidden action is refused and audited in any case.
    if has_changed && context.forbidden(action).is_none() {
        let message = "Nothing was done: the lost period has changed. Check the new one, and confirm again.";
        return Ok(Err(FormError::invalid(message, Fields::default())));
    }
    Ok(components::submit(context, action, None, form).await?.map(drop))
}
