//! The overview's section about lost commits: the progress of a recovery, and changes of the store's server.

use super::runbooks;
use crate::context::RequestContext;
use crate::display;
use crate::error::PageResult;
use crate::fields::Fields;
use maud::{Markup, html};
use saga_core::operator::RecoveryView;
use saga_operator::text::{concern, counted, recovery_steps, run_count};

pub(crate) async fn notices(context: &RequestContext) -> PageResult<Markup> {
    let recoveries = context.operator.recoveries().await?;
    let changes = context.operator.server_changes().await?;
    Ok(html! {
        @for change in &changes { p.notice.warn { (display::message(change)) } }
        @for recovery in recoveries.iter().filter(|recovery| recovery.needs_attention()) { (progress(context, recovery)) }
    })
}

fn progress(context: &RequestContext, recovery: &RecoveryView) -> Markup {
    let url = |path: &str, filter: &Fields| context.url(format_args!("{path}{}", filter.query_string()));
    let open = Fields::default().with("until", Some(&recovery.created_before().to_string()));
    html! {
        div.notice.bad.recovery {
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
                    a href=(url("/runs", &open)) { (run_count(recovery.open_runs)) } ", with "
                    a href=(url("/runs", &open.with("state", Some("waiting")))) { (recovery.waiting_runs) " waiting" }
                    " for a signal, a time or another run"
                }
                @for (code, count) in &recovery.reviews { @if let Some(problem) = concern(code) {
                    @let runs = Fields::default().with("state", Some("review")).with("code", Some(code));
                    dt { code { (code) } }
                    dd { a href=(url("/runs", &runs)) { (counted(count, "review")) } ": " (problem) }
                } }
            }
            ol { @for step in recovery_steps(recovery) { li { (display::message(step)) } } }
            p { (runbooks::RESTORE.link(context)) }
        }
    }
}
