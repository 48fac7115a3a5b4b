//! Finds a run by what somebody has in hand. Decides what the page says about where it looked; the operator API looks.

use super::runs;
use crate::context::RequestContext;
use crate::error::PageError;
use crate::fields::Fields;
use crate::query::Query;
use crate::{display, layout};
use axum::Extension;
use maud::{Markup, html};

pub(crate) async fn show(Extension(context): Extension<RequestContext>) -> Result<Markup, PageError> {
    let mut query = Query::of(&context.query);
    let text = query.text("text");
    let text = query.done(text)?.unwrap_or_default();
    let found = context.operator.search(&text).await?;
    let now = context.operator.client().now().await?;
    let all = |filter: &str| {
        let link = Fields::default().with("state", Some("all")).with(filter, Some(&text)).link();
        context.to(format_args!("/runs{link}"))
    };
    Ok(layout::page(
        &context,
        "Search",
        &html! {
            div.title { h1 { "Search" } p { "By a label such as the customer, the ID or the key of a run, the key of a step, the other side's reference, or a text in the key or the last error." } }
            section #found {
                @if found.runs.is_empty() { p.empty { "Nothing found for \u{201c}" bdi { (text) } "\u{201d}. A label has to match exactly, and only sagas that declare it have it." } }
                @else { (runs::table(&context, &found.runs, now).await?) }
            }
            @if let Some(since) = found.since {
                p.hint {
                    @if found.many_open { "Runs" } @else { "Ended runs" }
                    " that started before " (display::time(since)) " were searched by their ID and their keys alone. Search all of them by "
                    a href=(all("text")) { "text" } " or by " a href=(all("reference")) { "reference" } ": this takes longer."
                }
            }
        },
    ))
}
