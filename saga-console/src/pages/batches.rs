//! Batch pages: the list, the preview, and the progress page, on which a user can stop or resume a batch.
//!
//! A batch contains exactly the runs of its preview. The operator API ensures that each run is handled once.

use super::{batch_outcomes, filter, runbooks};
use crate::batch_state::SavedPreview;
use crate::components::{self, FormError, is_confirmed};
use crate::context::RequestContext;
use crate::error::{PageError, PageResult};
use crate::extractors::BatchPath;
use crate::fields::Fields;
use crate::query::{InvalidFilter, Query, pagination_only};
use crate::{display, layout};
use maud::{Html, html};
use saga_core::operator::{
    ActionOutcome, BatchAction, BatchOperation, BatchPreview, BatchSelection, ItemOutcome, OperatorAction, Refusal,
    RunGroup,
};
use saga_core::store::BatchRow;
use saga_core::{RunId, Timestamp};
use saga_operator::text::{batch_caveat, batch_total, run_count};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use uuid::Uuid;

/// The number of runs that a preview shows at first.
const SAMPLE: usize = 10;
/// The number of runs that a preview shows when expanded.
const MAX_SHOWN: usize = 200;
/// The number of runs that a preview names for each group.
const EXAMPLES: usize = 3;
/// The page of a larger batch is not polled at the fast rate, because it reads every run.
const MAX_POLLED_FAST: usize = 2_000;

pub(crate) async fn list(context: RequestContext) -> PageResult<Html> {
    let operator = &context.operator;
    let pagination = pagination_only(&context.query, |batch| batch.parse().ok())?;
    let by_cursor = |batch, limit| operator.batches_after(batch, limit);
    let mut batches = pagination.fetch(by_cursor, |page| operator.batches(page)).await?;
    let page_links = components::paginate(&context, &mut batches, |batch| batch.frozen.batch.to_string());
    let now = context.operator.client().now().await?;
    let mut badges = Vec::new();
    for batch in &batches {
        badges.push(status_badge(&context, batch, operator.missing_restarts(batch).await?));
    }
    let content = html! {
        div.title {
            h1 { "Batches" }
            p { "A batch applies one action to many runs. To start one, filter the " a href=(context.url("/runs")) { "list of runs" } ", or select runs in it." }
            (runbooks::BATCH.link(&context))
        }
        section #batches data-live {
            @if batches.is_empty() { p.empty { "There are no batches." } }
            @else {
                table.lines {
                    thead { tr {
                        th { "Started" } th { "Action" } th { "By" } th { "Reason" } th { "Accepted" } th { "Refused" } th { "Remaining" } th { "State" }
                    } }
                    tbody { @for (batch, badge) in batches.iter().zip(badges) {
                        tr data-row {
                            td.age data-label="Started" { (display::ago(batch.at, now)) }
                            td.what { a href=(context.url(format_args!("/batches/{}", batch.frozen.batch))) { (title(batch)) } }
                            td data-label="By" { (batch.by) }
                            td.long title=(batch.why) { (batch.why) }
                            td.number data-label="Accepted" { (batch.done) }
                            td.number data-label="Refused" { (batch.refused) }
                            td.number data-label="Remaining" { (batch.left()) }
                            td { (badge) }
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
    let name = BatchOperation::of(batch).map_or("unknown action (from a newer version) on", |action| action.name());
    format!("{name} {}", run_count(batch.frozen.items.len()))
}

fn is_running_here(context: &RequestContext, batch: &BatchRow) -> bool {
    context.state.running.batches().contains(&batch.frozen.batch)
}

/// Renders the status badge. The tooltips keep the wording of 0.1.0, which programs may match on.
fn status_badge(context: &RequestContext, batch: &BatchRow, missing_restarts: usize) -> Html {
    html! {
        @if batch.stopped.is_some() { span.state.cancelled { "stopped" } }
        @else if is_running_here(context, batch) { span.state.running { "in progress" } }
        @else if batch.left() == 0 && missing_restarts > 0 { span.state.review { (missing_restarts) " not restarted" } }
        @else if batch.left() == 0 { span.state.completed title="all worked off" { "finished" } }
        @else { span.state.review title="left lying" { "interrupted" } }
    }
}

/// Shows what a batch would do, with the number of runs and a sample of them.
pub(crate) async fn preview(context: RequestContext) -> PageResult {
    preview_page(&context, None).await
}

const CHOICES: [(&str, &str); 12] = [
    ("cancel", "Cancel: stop the runs and undo their effects"),
    ("retry", "Retry now: runs in review or in backoff"),
    ("verify", "Look up: check the effect with the remote service"),
    ("compensate", "Undo: reverse the effect under review"),
    ("mark-not-applied", "Mark as not applied: the effects do not exist"),
    ("mark-and-restart", "Mark as not applied, and restart the runs"),
    ("mark-applied", "Mark as applied: the effects exist"),
    ("mark-undone", "Mark as undone: the effects are removed"),
    ("approve", "Approve: carry out the proposals of others"),
    ("restart", "Restart: repeat failed runs with their inputs"),
    ("escalate", "Escalate: pass their reviews to another owner"),
    ("abandon", "Abandon: end the runs and leave their effects"),
];

/// The runs that a batch applies to.
enum Selection {
    Runs(BatchSelection),
    EarlierBatch(Uuid),
}

fn has_explicit_runs(fields: &Fields) -> bool {
    fields.has("chosen") || fields.has("run")
}

/// Parses the selection of runs and the action, which is `None` until the user has chosen one.
fn parse_request(fields: &Fields, now: Timestamp) -> Result<(Selection, Option<BatchOperation>), InvalidFilter> {
    let fields = fields.first_page();
    let mut query = Query::new(&fields);
    let selection = if has_explicit_runs(&fields) {
        query = query.allow(&["chosen"]);
        if fields.get("run").is_none() {
            return Err(InvalidFilter("No runs are selected. Select at least one in the list of runs.".to_owned()));
        }
        Selection::Runs(BatchSelection::Runs(query.values("run", "a full run ID", |run| run.parse().ok())))
    } else if fields.has("batch") {
        Selection::EarlierBatch(
            query.value("batch", "the ID of a batch", |batch| batch.parse().ok()).unwrap_or_default(),
        )
    } else {
        Selection::Runs(BatchSelection::Matching(Box::new(filter::runs(&mut query, now))))
    };
    let owner = query.text("to");
    let chosen = query.value("do", &format!("one of {}", CHOICES.map(|(name, _)| name).join(", ")), |name| {
        Some(match name {
            "cancel" => BatchOperation::Cancel,
            "retry" => BatchOperation::Retry,
            "verify" => BatchOperation::Verify,
            "compensate" => BatchOperation::Compensate,
            "escalate" => BatchOperation::Escalate { owner: owner.clone().unwrap_or_default() },
            "abandon" => BatchOperation::Abandon,
            "mark-not-applied" => BatchOperation::MarkNotApplied,
            "mark-and-restart" => BatchOperation::MarkAndRestart,
            "mark-applied" => BatchOperation::MarkApplied,
            "mark-undone" => BatchOperation::MarkUndone,
            "approve" => BatchOperation::Approve { proposed_until: now },
            "restart" => BatchOperation::Restart,
            _ => return None,
        })
    });
    match &chosen {
        Some(BatchOperation::Escalate { owner }) if owner.is_empty() => {
            Err(InvalidFilter("To escalate, enter the new owner.".to_owned()))
        }
        _ => query.finish((selection, chosen)),
    }
}

/// Renders the form for choosing an action. Hidden fields carry the filter.
fn action_form(query: &Fields) -> Html {
    html! {
        form.filter {
            @for (name, text) in query.filled().filter(|(name, _)| !matches!(*name, "do" | "to")) {
                input type="hidden" name=(name) value=(text);
            }
            (components::select(query, "do", "Action", "choose", CHOICES))
            // The stylesheet shows this field only while the action is to escalate.
            div.new-owner { (components::text_field(query, "to", "New owner")) }
            button type="submit" { "Preview" }
        }
    }
}

async fn preview_page(context: &RequestContext, form_error: Option<FormError>) -> PageResult {
    let query = &context.query.first_page();
    let now = context.operator.client().now().await?;
    // Without the batch's own parameters, the query is a filter of the run list.
    let mut filter = query.clone();
    for name in ["do", "to", "chosen", "run", "batch"] {
        filter = filter.with(name, None);
    }
    let list_url = context.url(format_args!("/runs{}", filter.query_string()));
    let (selection, chosen) = match parse_request(query, now) {
        Ok(parsed) => parsed,
        Err(invalid) => {
            let form = html! { (action_form(query)) p { a href=(list_url) { "Change the filter" } } };
            return Ok(invalid.page(context, "New batch", &form));
        }
    };
    let conditions: Vec<String> = filter.filled().map(|(name, text)| format!("{name} {text}")).collect();
    let which = match chosen {
        _ if query.get("state").is_some() => "runs",
        Some(BatchOperation::Restart) => "refused runs",
        _ => "open runs",
    };
    let preview = match chosen {
        Some(action) => Some(preview_section(context, selection, action, now, form_error.as_ref()).await?),
        None => None,
    };
    let (counts, preview) = preview.unzip();
    let content = html! {
        p.crumbs { a href=(list_url) { "Runs" } " / New batch" }
        div.title {
            h1 { "New batch" }
            p {
                @if has_explicit_runs(query) { "Selected runs: " b { (query.all("run").count()) } }
                @else if query.has("batch") { "For the runs of an earlier batch." }
                @else if conditions.is_empty() { "For " b { "all " (which) } "." }
                @else { "For " (which) " with: " b { (conditions.join(", ")) } }
            }
            (runbooks::BATCH.link(context))
        }
        (components::form_error(form_error.as_ref()))
        @if let Some((included, skipped @ 1..)) = counts { p.notice { "Of " (run_count(included + skipped)) ", the batch includes " (included) " and " a href="#skipped" { "skips " (skipped) } "." } }
        (action_form(query))
        @if let Some(preview) = preview { (preview) }
    };
    Ok(components::form_page(context, "New batch", &content, form_error))
}

/// Returns the numbers of included and of skipped runs, and the preview.
async fn preview_section(
    context: &RequestContext,
    selection: Selection,
    action: BatchOperation,
    now: Timestamp,
    form_error: Option<&FormError>,
) -> PageResult<((usize, usize), Html)> {
    let name = action.name();
    let user_id = &context.operator.principal().actor.id;
    let forbidden = context.forbidden(&OperatorAction::StartBatch {
        operation: action.clone(),
        items: Vec::new(),
        seen_note: None,
    });
    let submitted = |name: &str| form_error.and_then(|form_error| form_error.submitted.get(name));
    // After a rejected submission, show the same runs again.
    let previous = form_error.and_then(|form_error| submitted_preview(context, &form_error.submitted));
    let list = match previous.filter(|list| list.preview.operation.name() == name) {
        Some(list) => list,
        None => {
            let selection = match selection {
                Selection::Runs(runs) => runs,
                Selection::EarlierBatch(batch) => BatchSelection::Batch(Box::new(find(context, batch).await?)),
            };
            let preview = Arc::new(context.operator.preview_batch(selection, action).await?);
            let list = SavedPreview { id: Uuid::new_v4(), by: user_id.clone(), preview };
            if !list.preview.items.is_empty() && forbidden.is_none() {
                context.state.previews.insert(list.clone());
            }
            list
        }
    };
    let preview = &*list.preview;
    let count = list.preview.items.len();
    let ids = Vec::from_iter(preview.items.iter().take(MAX_SHOWN).map(|(run, _)| *run));
    let shown = context.operator.statuses_by_id(ids).await?;
    let (first, others) = shown.split_at(shown.len().min(SAMPLE));
    let markup = html! {
        section #preview {
            h2 { "Preview: " (name) " is possible for " (run_count(count)) }
            (accounting(context, preview).await?)
            @if let Some(reason) = &forbidden { (components::disabled_action("Start the batch", reason)) }
            @if count > 0 && forbidden.is_none() {
                form.sheet method="post" action={ (context.url("/batches")) (context.query.query_string()) } {
                    (components::form_key())
                    input type="hidden" name="list" value=(list.id);
                    @if let Some(caveat) = batch_caveat(preview) { p { (caveat) } }
                    p { "The batch applies to exactly the " (run_count(count)) " below. Runs that start later are not included." }
                    (components::reason_field("Reason (recorded for each run)", true, submitted("why")))
                    @if count > 1 {
                        label { span { "Rate limit" } select name="rate" {
                            option value="1" { "1 per second" } option value="10" selected { "10 per second" } option value="100" { "100 per second" }
                        } }
                    }
                    @if let Some(confirmation) = confirmation(preview) { (components::confirmation_field(&confirmation)) }
                    button.danger type="submit" { (name) " " (run_count(count)) }
                }
            }
        }
        @if !first.is_empty() {
            section #included {
                h2 { "Included runs" }
                (super::runs::table(context, first, now).await?)
                @if !others.is_empty() {
                    details.offer { summary { b { "Show " (others.len()) " more" } } (super::runs::table(context, others, now).await?) }
                }
                @if count > shown.len() { p.hint { "Included but not shown: " (run_count(count - shown.len())) "." } }
            }
        }
    };
    Ok(((count, preview.skipped_runs()), markup))
}

/// Returns the text that the user must type, such as `retry 40`. Retrying, looking up or escalating one run needs none,
/// as on the run's own pages.
fn confirmation(preview: &BatchPreview) -> Option<String> {
    let name = preview.operation.name();
    match (&preview.operation, preview.items.len()) {
        (BatchOperation::Retry | BatchOperation::Verify | BatchOperation::Escalate { .. }, 1) => None,
        (_, count) => Some(format!("{name} {count}")),
    }
}

/// Renders the total, and the included and the skipped runs by group.
async fn accounting(context: &RequestContext, preview: &BatchPreview) -> PageResult<Html> {
    let mut examples = Vec::new();
    for group in preview.included.iter().chain(&preview.skipped) {
        examples.extend(group.runs.iter().take(EXAMPLES));
    }
    let examples = context.operator.statuses_by_id(examples).await?;
    let names = context.operator.run_names(examples.iter().map(|run| run.key.as_str()).collect()).await?;
    let examples = BTreeMap::from_iter(examples.iter().map(|run| (run.run, names.of(&run.tenant, &run.key))));
    let and_restart = context.query.first_page().with("do", Some("mark-and-restart")).query_string();
    Ok(html! {
        @if let Some(total) = batch_total(preview) { p #total { b { (total) } } }
        @if !preview.included.is_empty() { ul #groups { (groups(context, &preview.included, &examples)) } }
        @if !preview.skipped.is_empty() {
            p { b { "Skipped: " (run_count(preview.skipped_runs())) } }
            ul #skipped { (groups(context, &preview.skipped, &examples)) }
        }
        @if preview.proposals > 0 { p.notice.warn { "For " (run_count(preview.proposals)) ", this only makes a proposal, which a second person must approve." } }
        @if preview.operation == BatchOperation::MarkNotApplied && !preview.items.is_empty() {
            p.notice { "If the work must still be done, " a #and-restart href={ (context.url("/batches/new")) (and_restart) } { "mark these runs and restart them" } " in one batch." }
        }
    })
}

fn groups(context: &RequestContext, groups: &[RunGroup], examples: &BTreeMap<RunId, String>) -> Html {
    html! {
        @for RunGroup { description, runs, .. } in groups {
            li.break {
                b { (runs.len()) } " \u{d7} "
                (display::message(description))
                small {
                    @for (run, name) in runs.iter().take(EXAMPLES).filter_map(|run| examples.get_key_value(run)) {
                        " \u{b7} " a href=(context.run_url(*run)) { (name) }
                    }
                    @if runs.len() > EXAMPLES { " \u{2026}" }
                }
            }
        }
    }
}

async fn find(context: &RequestContext, batch: Uuid) -> PageResult<BatchRow> {
    context.operator.batch(batch).await?.ok_or_else(|| PageError::not_found("batch"))
}

fn submitted_preview(context: &RequestContext, form: &Fields) -> Option<SavedPreview> {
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
    if let Some(confirmation) = confirmation(&list.preview)
        && !is_confirmed(&form, &confirmation)
    {
        let form_error = FormError::unconfirmed(&confirmation, form);
        return preview_page(&context, Some(form_error)).await;
    }
    // Removing the preview claims it, so that two concurrent submissions cannot both start a batch. It is put back
    // below if the submission fails.
    if !context.state.previews.remove(list.id) {
        let form_error = FormError::invalid("Nothing was done: this preview was already submitted.", form);
        return preview_page(&context, Some(form_error)).await;
    }
    let action = list.preview.action();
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
    let operator = context.operator.clone();
    let running = context.state.running.clone();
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
    let row = find(context, batch).await?;
    let now = context.operator.client().now().await?;
    let all = row.frozen.items.len();
    let left = row.left();
    let to = |path: &str| context.url(format_args!("/batches/{batch}/{path}"));
    let is_running = is_running_here(context, &row);
    let outcomes = context.operator.batch_outcomes(&row).await?;
    let content = html! {
        p.crumbs { a href=(context.url("/batches")) { "Batches" } }
        div.title { h1 { (title(&row)) } div #status data-live { (status_badge(context, &row, ItemOutcome::missing_restarts(&row, &outcomes))) } }
        (components::form_error(form_error.as_ref()))
        section #progress data-live data-soon[is_running && all <= MAX_POLLED_FAST] {
            (batch_outcomes::summary(context, &row, &outcomes, is_running))
            progress max=(all) value=(row.done + row.refused) aria-label="Progress" {}
            dl.facts.across {
                div { dt { "Accepted" } dd { (row.done) } }
                div { dt { "Refused actions" } dd { (row.refused) } }
                div { dt { "Remaining" } dd { (left) } }
                div { dt { "By" } dd { (row.by) ", " (display::ago(row.at, now)) } }
                div { dt { "Reason" } dd { (row.why) } }
                @if let Some((by, at)) = &row.stopped { div { dt { "Stopped" } dd { "by " (by) ", " (display::ago(*at, now)) } } }
            }
            @if left > 0 || is_running && row.stopped.is_none() {
                div.buttons {
                    form method="post" action=(to("stop")) { (components::form_key()) button type="submit" { "Stop the batch" } }
                    @if !is_running {
                        form method="post" action=(to("resume")) { (components::form_key()) button.danger type="submit" { "Resume with the remaining " (run_count(left)) } }
                    }
                }
                @if !is_running { p.hint { "The batch is unfinished. This server does not work on it. If no other server does, resume it: no run is handled twice." } }
            }
        }
        section #outcomes data-live { (batch_outcomes::table(context, &row, &outcomes).await?) }
    };
    Ok(components::form_page(context, "Batch", &content, form_error))
}

pub(crate) async fn stop(context: RequestContext, BatchPath(batch): BatchPath, form: Fields) -> PageResult {
    match components::submit(&context, &OperatorAction::StopBatch { batch }, None, &form).await? {
        Ok(_) => Ok(components::redirect(&context.url(format_args!("/batches/{batch}")))),
        Err(refused) => batch_page(&context, batch, Some(refused)).await,
    }
}

pub(crate) async fn resume(context: RequestContext, BatchPath(batch): BatchPath) -> PageResult {
    let row = find(&context, batch).await?;
    context.operator.admit_batch(&row).await?.map_err(|refusal| refused(&context, &refusal))?;
    spawn_batch(&context, batch, None);
    Ok(components::redirect(&context.url(format_args!("/batches/{batch}"))))
}

/// Converts a refusal to an error page, for a request that has no form to show again.
fn refused(context: &RequestContext, refusal: &Refusal) -> PageError {
    let FormError { status, message, .. } = FormError::refused(context, refusal, Fields::default());
    PageError::new(status, message)
}
