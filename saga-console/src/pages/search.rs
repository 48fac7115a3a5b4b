//! The search page. It also tells the user if older runs were excluded from the text search.

use super::runs;
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::fields::Fields;
use crate::query::Query;
use crate::{display, layout};
use maud::{Html, html};

pub(crate) async fn show(context: RequestContext) -> PageResult<Html> {
    let mut query = Query::new(&context.query);
    let text = query.text("text");
    let text = query.finish(text)?.unwrap_or_default();
    let found = context.operator.search(&text).await?;
    let now = context.operator.client().now().await?;
    let full_search_url = |filter: &str| {
        let link = Fields::default().with("state", Some("all")).with(filter, Some(&text)).query_string();
        context.url(format_args!("/runs{link}"))
    };
    let content = html! {
        div.title { h1 { "Search" } p { "Search by label value, run ID, run key, step key, remote reference, or text in the key or the last error." } }
        section #found {
            @if found.runs.is_empty() { p.empty { "Nothing found for \u{201c}" bdi { (text) } "\u{201d}. A label must match as a whole. Archived and purged runs are not searched." } }
            @else { (runs::table(&context, &found.runs, now).await?) }
        }
        @if let Some(since) = found.since {
            p.hint {
                @if found.many_open { "Runs" } @else { "Ended runs" }
                " that started before " (display::time(since)) " were searched only by ID, key and label. Search all of them by "
                a href=(full_search_url("text")) { "text" } " or by " a href=(full_search_url("reference")) { "reference" } ": this takes longer."
            }
        }
    };
    Ok(layout::page(&context, "Search", &content))
}
