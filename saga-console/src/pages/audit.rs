//! The audit log: a list, newest first, and an export as JSON lines.

use crate::context::RequestContext;
use crate::error::{PageError, PageResult};
use crate::fields::Fields;
use crate::query::{InvalidFilter, Query};
use crate::{components, display, layout};
use axum::body::Body;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use futures_util::stream;
use maud::{Html, html};
use saga_core::operator::Answer;
use saga_core::store::audit::{AuditFilter, Recorded};
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::{ClientError, Timestamp};
use saga_operator::text::audit_line;

/// Parses the filter and the pagination cursor, which is a record number.
async fn parse_filter(
    context: &RequestContext,
    newest_first: bool,
) -> PageResult<Result<(AuditFilter, u64), InvalidFilter>> {
    let mut query = Query::new(&context.query);
    let run = query.text("run");
    let filter = AuditFilter {
        run: None,
        batch: query.value("batch", "a full batch ID", |batch| batch.parse().ok()),
        actor: query.text("actor"),
        action: query.text("action").map(|action| action.replace(' ', "_")),
        newest_first,
    };
    let before = query.value("before", "a record number", |number| number.parse().ok()).unwrap_or_default();
    let filter = match (query.finish(filter), run) {
        (Ok(filter), Some(run)) => match context.operator.resolve_run(&run).await? {
            Some(run) => AuditFilter { run: Some(run), ..filter },
            None => {
                let runs = context.operator.runs_with_key(&run).await?;
                let names = Vec::from_iter(runs.iter().map(|run| format!("{}/{}", run.tenant, run.key))).join(" or ");
                let hint = if names.is_empty() { names } else { format!(" Did you mean {names}?") };
                return Ok(Err(InvalidFilter(format!("No run has the ID or key \u{201c}{run}\u{201d}.{hint}"))));
            }
        },
        (Ok(filter), _) => filter,
        (Err(invalid), _) => return Ok(Err(invalid)),
    };
    Ok(Ok((filter, before)))
}

fn filter_form(query: &Fields) -> Html {
    html! {
        form.filter data-filter {
            (components::text_field(query, "actor", "Who"))
            (components::text_field(query, "action", "Action"))
            (components::text_field(query, "run", "Run"))
            (components::text_field(query, "batch", "Batch"))
            button type="submit" { "Show" }
        }
    }
}

pub(crate) async fn list(context: RequestContext) -> PageResult {
    let query = &context.query;
    let (filter, before) = match parse_filter(&context, true).await? {
        Ok(parsed) => parsed,
        Err(invalid) => return Ok(invalid.page(&context, "Audit records", &filter_form(query))),
    };
    let mut entries = context.operator.audit(filter, before, components::PAGE_SIZE + 1).await?.map_err(forbidden)?;
    let now = context.operator.client().now().await?;
    let has_older = entries.len() > components::PAGE_SIZE as usize;
    entries.truncate(components::PAGE_SIZE as usize);
    let older = if has_older { entries.last().map(|last| last.recorded.number) } else { None };
    let mut records = Vec::from_iter(entries.into_iter().map(|entry| entry.recorded));
    context.operator.mark_failed_actions(&mut records).await?;
    let url = context.url("/audit");
    Ok(layout::page(&context, "Audit records", &html! {
        div.title {
            h1 { "Audit records" }
            p { @if context.operator.access().is_limited() { "The actions on your runs, and your own. " }
                @else { "Every operator action, including refused attempts. " }
                "Records are never removed. "
                a href={ (context.url("/audit.jsonl")) (query.with("before", None).query_string()) } download="audit.jsonl" { "Download as JSON lines" } }
        }
        (components::collapsible_filter(query, &filter_form(query)))
        section #record data-live {
            @if records.is_empty() { p.empty { "No audit records match this filter." } }
            @else { table.lines {
                thead { tr { th { "When" } th { "Who" } th { "Action" } th { "Reason" } th { "Run" } th { "From" } th { "Result" } } }
                tbody { @for record in &records { (row(&context, record, now)) } }
            } }
            nav.pagination aria-label="Pagination" {
                @if before > 0 { a href={ (url) (query.with("before", None).query_string()) } { "Newest" } }
                @if let Some(older) = older { a href={ (url) (query.with("before", Some(&older.to_string())).query_string()) } { "Older" } }
            }
        }
    }).into_response())
}

fn row(context: &RequestContext, recorded: &Recorded, now: Timestamp) -> Html {
    let record = &recorded.deed;
    let action = Some(saga_operator::text::audit_action(record)).filter(|text| !text.is_empty());
    let action = action.unwrap_or_else(|| display::plain(&record.action));
    html! {
        tr data-row {
            td.age { (display::ago(recorded.at, now)) }
            td title=(record.actor.id) { (record.actor.name) small { " " (record.role) } }
            td.what title=(action) { (action) @if let Some(saga) = &record.saga { small { " " (saga) } } }
            td.long title=(record.why) { (record.why) }
            td { @if let Some(run) = record.run {
                a href=(context.run_url(run)) { code { (run.to_string().get(..13).unwrap_or_default()) "\u{2026}" } }
            } }
            td data-label="From" { (record.origin) }
            td.long title=[recorded.refused.as_ref()] { (result(recorded)) }
        }
    }
}

fn result(recorded: &Recorded) -> Html {
    html! { @match &recorded.refused { Some(reason) => { span.state.review { "refused" } " " (display::message(reason)) } None => span.state.completed { "accepted" } } }
}

/// Renders audit records as a compact list, for the page of a run or a review.
pub(crate) fn compact_list(records: &[&Recorded], now: Timestamp) -> Html {
    html! {
        ol.audit-records { @for recorded in records {
            @let record = &recorded.deed;
            li {
                b title=(record.actor.id) { (record.actor.name) } ": " (saga_operator::text::audit_action(record)) " "
                @if !record.why.is_empty() { (components::quote(&record.why)) " " }
                @if let Some(reason) = &recorded.refused { span.state.review { "refused" } " " small { (display::message(reason)) " " } }
                small { (display::ago(recorded.at, now)) }
            }
        } }
    }
}

/// Streams the matching records, one per line, each with its exact stored text and its chain hash.
pub(crate) async fn export(context: RequestContext) -> PageResult {
    let (filter, _) = parse_filter(&context, false).await??;
    // Read the first page before responding, so that a user without permission gets an error instead of a file.
    let first = context.operator.audit(filter.clone(), 0, LONGEST_BATCH).await?.map_err(forbidden)?;
    context.operator.record_download(&format!("audit records{}", context.query.query_string())).await?;
    let pages = stream::try_unfold((context.operator, filter, first), |(operator, filter, page)| async move {
        let Some(last) = page.last() else { return Ok::<_, ClientError>(None) };
        let text: String = page.iter().map(|entry| audit_line(entry) + "\n").collect();
        let next = if page.len() == LONGEST_BATCH as usize {
            operator.audit(filter.clone(), last.recorded.number, LONGEST_BATCH).await?.unwrap_or_default()
        } else {
            Vec::new()
        };
        Ok(Some((text, (operator, filter, next))))
    });
    let headers = [
        (header::CONTENT_TYPE, "application/jsonl; charset=utf-8"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"audit.jsonl\""),
    ];
    Ok((headers, Body::from_stream(pages)).into_response())
}

fn forbidden(refusal: Answer) -> PageError {
    PageError::new(StatusCode::FORBIDDEN, refusal.to_string())
}
