//! The audit records: what people did, and what the store refused. Shows them newest first, and exports them as JSON
//! lines. Does not decide who may read them.

use crate::components;
use crate::context::RequestContext;
use crate::error::PageError;
use crate::fields::Fields;
use crate::query::{Misread, Query};
use crate::{display, layout};
use axum::Extension;
use axum::body::Body;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures_util::stream;
use maud::{Markup, html};
use saga_core::operator::Operator;
use saga_core::store::audit::{AuditEntry, AuditFilter, Recorded};
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::{ClientError, Timestamp};

/// Reads the filter, and the number of the record from which the list goes on.
async fn filter(
    context: &RequestContext,
    newest_first: bool,
) -> Result<Result<(AuditFilter, u64), Misread>, PageError> {
    let mut query = Query::of(&context.query);
    let run = query.text("run");
    let filter = AuditFilter {
        run: None,
        batch: query.value("batch", "the whole ID of a batch", |batch| batch.parse().ok()),
        actor: query.text("actor"),
        action: query.text("action").map(|action| action.replace(' ', "_")),
        newest_first,
    };
    let before = query.value("before", "the number of a record", |number| number.parse().ok()).unwrap_or_default();
    let filter = match (query.done(filter), run) {
        (Ok(filter), Some(run)) => match context.operator.resolve_run(&run).await? {
            Some(run) => AuditFilter { run: Some(run), ..filter },
            None => return Ok(Err(Misread(format!("No run has the ID or the key \u{201c}{run}\u{201d}.")))),
        },
        (Ok(filter), _) => filter,
        (Err(misread), _) => return Ok(Err(misread)),
    };
    Ok(Ok((filter, before)))
}

fn form(query: &Fields) -> Markup {
    html! {
        form.filter data-filter {
            (components::field(query, "actor", "Who"))
            (components::field(query, "action", "Action"))
            (components::field(query, "run", "Run"))
            (components::field(query, "batch", "Batch"))
            button type="submit" { "Show" }
        }
    }
}

pub(crate) async fn list(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    let query = &context.query;
    let (filter, before) = match filter(&context, true).await? {
        Ok(read) => read,
        Err(misread) => return Ok(misread.page(&context, "Audit records", &form(query))),
    };
    let mut entries = match context.operator.audit(filter, before, components::LINES + 1).await? {
        Ok(entries) => entries,
        Err(refused) => return Err(PageError::new(StatusCode::FORBIDDEN, refused.to_string())),
    };
    let now = context.operator.client().now().await?;
    let has_older = entries.len() > components::LINES as usize;
    entries.truncate(components::LINES as usize);
    let older = entries.last().map(|last| last.recorded.number).filter(|_| has_older);
    let here = context.to("/record");
    Ok(layout::page(&context, "Audit records", &html! {
        div.title {
            h1 { "Audit records" }
            p { "What people did, and what the store refused. Records are never removed. "
                a href={ (context.to("/record.jsonl")) (query.with("before", None).link()) } download="record.jsonl" { "Download as JSON lines" } }
        }
        (components::folded(query, &form(query)))
        section #record data-live {
            @if entries.is_empty() { p.empty { "No audit records match this filter." } }
            @else { table.lines {
                thead { tr { th { "When" } th { "Who" } th { "Action" } th { "Reason" } th { "Run" } th { "From" } th { "Answer" } } }
                tbody { @for entry in &entries { (line(&context, &entry.recorded, now)) } }
            } }
            nav.turn aria-label="Further pages" {
                @if before > 0 { a href={ (here) (query.with("before", None).link()) } { "Newest" } }
                @if let Some(older) = older { a href={ (here) (query.with("before", Some(&older.to_string())).link()) } { "Older" } }
            }
        }
    }).into_response())
}

fn line(context: &RequestContext, recorded: &Recorded, now: Timestamp) -> Markup {
    let deed = &recorded.deed;
    html! {
        tr data-row {
            td.age { (display::age(recorded.at, now)) }
            td title=(deed.actor.id) { (deed.actor.name) small { " " (deed.role) } }
            td.what {
                b { (display::plain(&deed.action)) }
                @if let Some(saga) = &deed.saga { " " (saga) }
                @if !deed.detail.is_empty() { small { " " (deed.detail) } }
            }
            td.long title=(deed.why) { (deed.why) }
            td { @if let Some(run) = deed.run {
                a href=(context.to(format_args!("/runs/{run}"))) { code { (run.to_string().get(..13).unwrap_or_default()) "\u{2026}" } }
            } }
            td data-label="From" { (deed.origin) }
            td.long title=[recorded.refused.as_ref()] { (answer(recorded)) }
        }
    }
}

fn answer(recorded: &Recorded) -> Markup {
    html! { @match &recorded.refused { Some(why) => { span.state.review { "refused" } " " (why) } None => span.state.completed { "done" } } }
}

/// Audit records as a list, beside what they are about.
pub(crate) fn deeds(deeds: &[&Recorded], now: Timestamp) -> Markup {
    html! {
        ol.deeds { @for recorded in deeds {
            @let deed = &recorded.deed;
            li {
                b title=(deed.actor.id) { (deed.actor.name) } ": " (deed.in_words()) " "
                @if !deed.why.is_empty() { (components::said(&deed.why)) " " }
                @if let Some(why) = &recorded.refused { span.state.review { "refused" } " " small { (why) " " } }
                small { (display::age(recorded.at, now)) " ago" }
            }
        } }
    }
}

/// All audit records: one line each, with the exact stored text and the hash that chains it to the one before.
pub(crate) async fn export(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    let (filter, _) = filter(&context, false).await??;
    // The first page is read before anything is answered: who may not read it must not get a file.
    let first = match context.operator.audit(filter.clone(), 0, LONGEST_BATCH).await? {
        Ok(first) => first,
        Err(refused) => return Err(PageError::new(StatusCode::FORBIDDEN, refused.to_string())),
    };
    let pages =
        stream::try_unfold((context.operator.clone(), filter, Some(first)), |(operator, filter, page)| async move {
            let Some(page) = page.filter(|page| !page.is_empty()) else { return Ok::<_, ClientError>(None) };
            let text: String = page
                .iter()
                .map(|entry| format!("{{\"hash\":\"{}\",\"entry\":{}}}\n", entry.hash, entry.text))
                .collect();
            let next = following(&operator, &filter, &page).await?;
            Ok(Some((text, (operator, filter, next))))
        });
    let headers = [
        (header::CONTENT_TYPE, "application/jsonl; charset=utf-8"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"record.jsonl\""),
    ];
    Ok((headers, Body::from_stream(pages)).into_response())
}

async fn following(
    operator: &Operator,
    filter: &AuditFilter,
    page: &[AuditEntry],
) -> Result<Option<Vec<AuditEntry>>, ClientError> {
    match page.last() {
        Some(last) if page.len() == LONGEST_BATCH as usize => {
            Ok(operator.audit(filter.clone(), last.recorded.number, LONGEST_BATCH).await?.ok())
        }
        _ => Ok(None),
    }
}
