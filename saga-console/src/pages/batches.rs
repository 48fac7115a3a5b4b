//! Batch pages: the list, the preview, and the progress page, on which a user can stop or resume a batch.
//!
//! A batch contains exactly the runs of its preview. The operator API ensures that each run is handled once.

use super::filter;
use crate::batch_state::BatchPreview;
use crate::components::{self, FormError, is_confirmed};
use crate::context::RequestContext;
use crate::error::{PageError, PageResult};
use crate::extractors::BatchPath;
use crate::fields::Fields;
use crate::query::{InvalidFilter, Query, pagination_only};
use crate::{display, layout};
use maud::{Markup, html};
use saga_core::decide::State;
use saga_core::operator::{ActionOutcome, BatchAction, OperatorAction, Refusal};
use saga_core::store::audit::AuditFilter;
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{BatchRow, ListedState, RunQuery};
use saga_core::{RunId, Status, Timestamp};
use std::time::Duration;
use uuid::Uuid;

/// The number of runs that a preview shows at first.
const SAMPLE: usize = 10;
/// The number of runs that a preview shows when expanded.
const MAX_SHOWN: usize = 200;

pub(crate) async fn list(context: RequestContext) -> PageResult<Markup> {
    let (operator, pagination) = (&context.operator, pagination_only(&context.query, |batch| batch.parse().ok())?);
    let by_cursor = |batch, limit| operator.batches_after(batch, limit);
    let mut batches = pagination.fetch(by_cursor, |page| operator.batches(page)).await?;
    let page_links = components::paginate(&context, &mut batches, |batch| batch.frozen.batch.to_string());
    let now = context.operator.client().now().await?;
    let content = html! {
        div.title {
            h1 { "Batches" }
            p { "A batch applies one action to many runs. To start one, filter the " a href=(context.url("/runs")) { "list of runs" } ", or select runs in it." }
        }
        section #batches data-live {
            @if batches.is_empty() { p.empty { "There are no batches." } }
            @else {
                table.lines {
                    thead { tr {
                        th { "Started" } th { "Action" } th { "By" } th { "Reason" } th { "Accepted" } th { "Refused" } th { "Remaining" } th { "State" }
                    } }
                    tbody { @for batch in &batches {
                        tr data-row {
                            td.age data-label="Started" { (display::age(batch.at, now)) }
                            td.what { a href=(context.url(format_args!("/batches/{}", batch.frozen.batch))) { (title(batch)) } }
                            td data-label="By" { (batch.by) }
                            td.long title=(batch.why) { (batch.why) }
                            td.number data-label="Accepted" { (batch.done) }
                            td.number data-label="Refused" { (batch.refused) }
                            td.number data-label="Remaining" { (batch.left()) }
                            td { (status_badge(&context, batch)) }
                        }
                    } }
                }
            }
            (page_links)
        }
    };
    Ok(layout::page(&context, "Batches", &content))
}

fn title(batch: &BatchRow) -> String {
    let name = BatchAction::of(batch).map_or("unknown action (from a newer version) on", |action| action.name());
    let runs = batch.frozen.items.len();
    format!("{name} {runs} run{}", if runs == 1 { "" } else { "s" })
}

fn is_running_here(context: &RequestContext, batch: &BatchRow) -> bool {
    context.state.running.batches().contains(&batch.frozen.batch)
}

/// Renders the status badge. The tooltips keep the wording of 0.1.0, which programs may match on.
fn status_badge(context: &RequestContext, batch: &BatchRow) -> Markup {
    html! {
        @if batch.stopped.is_some() { span.state.cancelled { "stopped" } }
        @else if batch.left() == 0 { span.state.completed title="all worked off" { "finished" } }
        @else if is_running_here(context, batch) { span.state.running { "in progress" } }
        @else { span.state.review title="left lying" { "interrupted" } }
    }
}

/// Shows what a batch would do, with the number of runs and a sample of them.
pub(crate) async fn preview(context: RequestContext) -> PageResult {
    preview_page(&context, None).await
}

const CHOICES: [(&str, &str); 6] = [
    ("cancel", "Cancel: stop the runs and undo their effects"),
    ("retry", "Retry: attempt the operation under review again"),
    ("verify", "Look up: check the effect with the remote service"),
    ("compensate", "Undo: reverse the effect under review"),
    ("escalate", "Escalate: pass their reviews to another owner"),
    ("abandon", "Abandon: end the runs and leave their effects"),
];

/// The runs that a batch applies to.
enum Selection {
    Matching(Box<RunQuery>),
    Explicit(Vec<RunId>),
}

fn has_explicit_runs(fields: &Fields) -> bool {
    fields.has("chosen") || fields.has("run")
}

/// Parses the selection of runs and the action, which is `None` until the user has chosen one.
fn parse_request(fields: &Fields, now: Timestamp) -> Result<(Selection, Option<BatchAction>), InvalidFilter> {
    let fields = fields.first_page();
    let mut query = Query::new(&fields);
    let selection = if has_explicit_runs(&fields) {
        query = query.allow(&["chosen"]);
        if fields.get("run").is_none() {
            return Err(InvalidFilter("No runs are selected. Select at least one in the list of runs.".to_owned()));
        }
        Selection::Explicit(query.values("run", "a full run ID", |run| run.parse().ok()))
    } else {
        Selection::Matching(Box::new(filter::runs(&mut query, now)))
    };
    let owner = query.text("to");
    let chosen = query.value("do", &format!("one of {}", CHOICES.map(|(name, _)| name).join(", ")), |name| {
        Some(match name {
            "cancel" => BatchAction::Cancel,
            "retry" => BatchAction::Retry,
            "verify" => BatchAction::Verify,
            "compensate" => BatchAction::Compensate,
            "escalate" => BatchAction::Escalate { owner: owner.clone().unwrap_or_default() },
            "abandon" => BatchAction::Abandon,
            _ => return None,
        })
    });
    match &chosen {
        Some(BatchAction::Escalate { owner }) if owner.is_empty() => {
            Err(InvalidFilter("To escalate, enter the new owner.".to_owned()))
        }
        _ => query.finish((selection, chosen)),
    }
}

/// Renders the form for choosing an action. Hidden fields carry the filter.
fn action_form(query: &Fields) -> Markup {
    html! {
        form.filter {
            @for (name, text) in query.filled().filter(|(name, _)| !matches!(*name, "do" | "to")) {
                input type="hidden" name=(name) value=(text);
            }
            (components::select(query, "do", "Action", "choose", CHOICES))
            (components::text_field(query, "to", "New owner (to escalate)"))
            button type="submit" { "Preview" }
        }
    }
}

async fn preview_page(context: &RequestContext, form_error: Option<FormError>) -> PageResult {
    let query = &context.query.first_page();
    let now = context.operator.client().now().await?;
    let filter = ["do", "to", "chosen", "run"].iter().fold(query.clone(), |filter, name| filter.with(name, None));
    let list_url = context.url(format_args!("/runs{}", filter.query_string()));
    let (selection, chosen) = match parse_request(query, now) {
        Ok(parsed) => parsed,
        Err(invalid) => {
            let form = html! { (action_form(query)) p { a href=(list_url) { "Change the filter" } } };
            return Ok(invalid.page(context, "New batch", &form));
        }
    };
    let conditions: Vec<String> = filter.filled().map(|(name, text)| format!("{name} {text}")).collect();
    let preview = match chosen {
        Some(action) => Some(preview_section(context, selection, action, now, form_error.as_ref()).await?),
        None => None,
    };
    let content = html! {
        p.crumbs { a href=(list_url) { "Runs" } " / New batch" }
        div.title {
            h1 { "New batch" }
            p {
                @if has_explicit_runs(query) { "Selected runs: " b { (query.all("run").count()) } }
                @else if conditions.is_empty() { "For " b { "all open runs" } "." }
                @else { "For open runs with: " b { (conditions.join(", ")) } }
            }
        }
        (components::form_error(form_error.as_ref()))
        (action_form(query))
        @if let Some(preview) = preview { (preview) }
    };
    Ok(components::form_page(context, "New batch", &content, form_error))
}

async fn preview_section(
    context: &RequestContext,
    selection: Selection,
    action: BatchAction,
    now: Timestamp,
    form_error: Option<&FormError>,
) -> PageResult<Markup> {
    let (name, user_id) = (action.name(), &context.operator.principal().actor.id);
    let forbidden = context.forbidden(&OperatorAction::CreateBatch { action: action.clone(), items: Vec::new() });
    let submitted = |name: &str| form_error.and_then(|form_error| form_error.submitted.get(name));
    // After a rejected submission, show the same runs again.
    let previous = form_error.and_then(|form_error| submitted_preview(context, &form_error.submitted));
    let list = match previous.filter(|list| list.action == action) {
        Some(list) => list,
        None => {
            let items = match selection {
                Selection::Matching(filter) => context.operator.query_matching(*filter, &action).await?,
                Selection::Explicit(runs) => context.operator.chosen(&runs, &action).await?,
            };
            let list = BatchPreview { id: Uuid::new_v4(), by: user_id.clone(), action, items };
            if !list.items.is_empty() && forbidden.is_none() {
                context.state.previews.insert(list.clone());
            }
            list
        }
    };
    let (count, store) = (list.items.len(), context.operator.client().store());
    let mut shown = Vec::new();
    for (run, _) in list.items.iter().take(MAX_SHOWN) {
        if let Some(row) = store.run(*run).await? {
            shown.push(Status::of(&**store, row).await?);
        }
    }
    let mut proposals = 0;
    // Only a decision can need a second person.
    let decisions = list.items.iter().take(MAX_SHOWN).filter(|(_, review)| review.is_some() && forbidden.is_none());
    for decision in Vec::from_iter(decisions.filter_map(|(run, review)| list.action.for_item(*run, *review))) {
        proposals += usize::from(context.operator.plan(decision).await?.details.proposes);
    }
    let (first, others) = shown.split_at(shown.len().min(SAMPLE));
    Ok(html! {
        section #preview {
            h2 { "Preview: " (name) " is possible for " (count) " run" @if count != 1 { "s" } }
            @if !first.is_empty() { (super::runs::table(context, first, now).await?) }
            @if !others.is_empty() {
                details.offer { summary { b { "Show " (others.len()) " more" } } (super::runs::table(context, others, now).await?) }
            }
            @if count > shown.len() { p.hint { "Another " (count - shown.len()) " runs are included but not shown." } }
            @if proposals > 0 { p.notice.warn { "For " (proposals) " of the runs shown, this only makes a proposal, which a second person must approve." } }
            @if let Some(reason) = &forbidden { (components::disabled_action("Start the batch", reason)) }
            @if count > 0 && forbidden.is_none() {
                form.sheet method="post" action={ (context.url("/batches")) (context.query.query_string()) } {
                    (components::form_key())
                    input type="hidden" name="list" value=(list.id);
                    p { "The batch applies to exactly these " (count) " runs. Runs that start later are not included." }
                    (components::reason_field("Reason (recorded for each run)", true, submitted("why")))
                    label { span { "Rate limit" } select name="rate" {
                        option value="1" { "1 per second" } option value="10" selected { "10 per second" } option value="100" { "100 per second" }
                    } }
                    (components::confirmation_field(&format!("{name} {count}")))
                    button.danger type="submit" { (name) " " (count) " run" @if count != 1 { "s" } }
                }
            }
        }
    })
}

fn submitted_preview(context: &RequestContext, form: &Fields) -> Option<BatchPreview> {
    context.state.previews.get(form.get("list")?.parse().ok()?, &context.operator)
}

pub(crate) async fn create(context: RequestContext, form: Fields) -> PageResult {
    let Some(list) = submitted_preview(&context, &form) else {
        // Audit a forbidden attempt even if its preview has expired.
        let empty = OperatorAction::CreateBatch { action: BatchAction::Cancel, items: Vec::new() };
        context.operator.admit(&empty, &form.text("why")).await?.map_err(|refusal| refused(&context, &refusal))?;
        let expired = FormError::invalid("Nothing was done: the preview has expired. Check the new one below.", form);
        return preview_page(&context, Some(expired)).await;
    };
    let confirmation = format!("{} {}", list.action.name(), list.items.len());
    if !is_confirmed(&form, &confirmation) {
        let form_error = FormError::unconfirmed(&confirmation, form);
        return preview_page(&context, Some(form_error)).await;
    }
    if !context.state.previews.remove(list.id) {
        let form_error = FormError::invalid("Nothing was done: this preview was already submitted.", form);
        return preview_page(&context, Some(form_error)).await;
    }
    let action = OperatorAction::CreateBatch { action: list.action.clone(), items: list.items.clone() };
    let outcome = components::submit(&context, &action, None, &form).await;
    if !matches!(outcome, Ok(Ok(_))) {
        context.state.previews.insert(list);
    }
    match outcome? {
        Ok(ActionOutcome::BatchCreated { batch, .. }) => {
            spawn_batch(&context, batch, form.number("rate"));
            Ok(components::redirect(&context.url(format_args!("/batches/{batch}"))))
        }
        other => preview_page(&context, other.err()).await,
    }
}

/// Runs a batch in the background, unless this server is already running it. `rate` is in runs per second.
fn spawn_batch(context: &RequestContext, batch: Uuid, rate: Option<u64>) {
    if !context.state.running.batches().insert(batch) {
        return;
    }
    let (operator, running) = (context.operator.clone(), context.state.running.clone());
    let pause = Duration::from_micros(1_000_000 / rate.unwrap_or(10).clamp(1, 1_000));
    tokio::spawn(async move {
        if let Err(error) = operator.run_batch(batch, pause, |_| {}).await {
            tracing::warn!(%batch, %error, "a batch was interrupted: resume it in the console or with `saga batch resume`");
        }
        running.batches().remove(&batch);
    });
}

pub(crate) async fn show(context: RequestContext, BatchPath(batch): BatchPath) -> PageResult {
    batch_page(&context, batch, None).await
}

async fn batch_page(context: &RequestContext, batch: Uuid, form_error: Option<FormError>) -> PageResult {
    let row = context.operator.batch(batch).await?.ok_or_else(|| PageError::not_found("batch"))?;
    let now = context.operator.client().now().await?;
    let (all, left) = (row.frozen.items.len(), row.left());
    let to = |path: &str| context.url(format_args!("/batches/{batch}/{path}"));
    let (results, states) = (latest_results(context, batch).await?, summarize_states(context, &row).await?);
    let proposed = AuditFilter { batch: Some(batch), action: Some("propose".to_owned()), ..AuditFilter::default() };
    let proposed = context.operator.client().store().audit(proposed, 0, LONGEST_BATCH).await?;
    let proposed = proposed.iter().filter(|entry| entry.recorded.refused.is_none()).count();
    let content = html! {
        p.crumbs { a href=(context.url("/batches")) { "Batches" } }
        div.title { h1 { (title(&row)) } div #status data-live { (status_badge(context, &row)) } }
        (components::form_error(form_error.as_ref()))
        section #progress data-live data-soon[left > 0 && is_running_here(context, &row)] {
            @if let Some(states) = &states { p { "Current states: " (states) "." } }
            @if proposed > 0 { p.notice.warn {
                (proposed) @if proposed >= LONGEST_BATCH as usize { " or more" } " of the accepted runs got only a proposal, which a second person must approve. "
                a href=(context.url("/reviews?agreement=yes")) { "See the proposals of others" }
            } }
            progress max=(all) value=(row.done + row.refused) aria-label="Progress" {}
            dl.facts.across {
                div { dt { "Accepted" } dd { (row.done) } }
                div { dt { "Refused" } dd { (row.refused) } }
                div { dt { "Remaining" } dd { (left) } }
                div { dt { "By" } dd { (row.by) ", " (display::age(row.at, now)) " ago" } }
                div { dt { "Reason" } dd { (row.why) } }
                @if let Some((by, at)) = &row.stopped { div { dt { "Stopped" } dd { "by " (by) ", " (display::age(*at, now)) " ago" } } }
            }
            @if left > 0 {
                div.buttons {
                    form method="post" action=(to("stop")) { (components::form_key()) button type="submit" { "Stop the batch" } }
                    @if !is_running_here(context, &row) {
                        form method="post" action=(to("resume")) { (components::form_key()) button.danger type="submit" { "Resume with the remaining " (left) " runs" } }
                    }
                }
                @if !is_running_here(context, &row) { p.hint { "The batch is unfinished. This server does not work on it. If no other server does, resume it: no run is handled twice." } }
            }
        }
        section #refused data-live { @if let Some(results) = results { (results) } }
    };
    Ok(components::form_page(context, "Batch", &content, form_error))
}

/// Summarizes the current states of the batch's runs, since an accepted request may not have taken effect yet.
async fn summarize_states(context: &RequestContext, batch: &BatchRow) -> PageResult<Option<String>> {
    let states = context.operator.batch_listed_states(batch).await?;
    let describe = |(state, count): &(ListedState, usize)| match state {
        ListedState::Stored(State::Review) => format!("{count} waiting for a decision"),
        state => format!("{count} {}", state.name()),
    };
    Ok((!states.is_empty()).then(|| states.iter().map(describe).collect::<Vec<_>>().join(", ")))
}

/// Renders the results of the batch's most recently handled runs, or `None` if the user may not read audit records.
async fn latest_results(context: &RequestContext, batch: Uuid) -> PageResult<Option<Markup>> {
    if context.operator.may_not(saga_core::operator::Right::Audit).is_some() {
        return Ok(None);
    }
    let filter = AuditFilter { batch: Some(batch), newest_first: true, ..AuditFilter::default() };
    let entries = context.operator.audit(filter, 0, components::PAGE_SIZE).await?.unwrap_or_default();
    Ok(Some(html! {
        h2 { "Latest runs" }
        p.hint { "Accepted means that the request was delivered to the run. Open the run to see the outcome." }
        ul.batch-items { @for recorded in entries.iter().map(|entry| &entry.recorded) {
            @if let Some(run) = recorded.deed.run {
                li {
                    a href=(context.run_url(run)) { code { (run) } } " "
                    @match &recorded.refused { Some(reason) => { span.state.review { "refused" } " " (reason) } None if recorded.deed.action == "propose" => span.state.waiting { "proposed" }, None => span.state.completed { "accepted" } }
                }
            }
        } }
    }))
}

pub(crate) async fn stop(context: RequestContext, BatchPath(batch): BatchPath, form: Fields) -> PageResult {
    match components::submit(&context, &OperatorAction::StopBatch { batch }, None, &form).await? {
        Ok(_) => Ok(components::redirect(&context.url(format_args!("/batches/{batch}")))),
        Err(refused) => batch_page(&context, batch, Some(refused)).await,
    }
}

pub(crate) async fn resume(context: RequestContext, BatchPath(batch): BatchPath) -> PageResult {
    let row = context.operator.batch(batch).await?.ok_or_else(|| PageError::not_found("batch"))?;
    context.operator.admit_batch(&row).await?.map_err(|refusal| refused(&context, &refusal))?;
    spawn_batch(&context, batch, None);
    Ok(components::redirect(&context.url(format_args!("/batches/{batch}"))))
}

/// Converts a refusal to an error page, for a request that has no form to show again.
fn refused(context: &RequestContext, refusal: &Refusal) -> PageError {
    let FormError { status, message, .. } = FormError::refused(context, refusal, Fields::default());
    PageError::new(status, message)
}
