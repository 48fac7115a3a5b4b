//! Does the same to many runs: a preview, a fixed list, its progress, and how it continues after a server was lost.
//! Decides that the list is exactly the one that somebody saw. The operator API handles each run once.

use super::filter;
use crate::batch_state::List;
use crate::components::{self, FormError, is_confirmed};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::OfBatch;
use crate::fields::Fields;
use crate::query::{Misread, Query, only_part};
use crate::{display, layout};
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use saga_core::decide::State;
use saga_core::operator::{ActionOutcome, BatchAction, OperatorAction};
use saga_core::store::audit::AuditFilter;
use saga_core::store::{BatchRow, Page, RunFilter};
use saga_core::{RunId, Status, Timestamp};
use std::time::Duration;
use uuid::Uuid;

/// How many runs are shown of a list before it is frozen, and how many more on demand.
const SAMPLE: usize = 10;
const SHOWN: usize = 200;

pub(crate) async fn list(Extension(context): Extension<RequestContext>) -> Result<Markup, PageError> {
    let (operator, part) = (&context.operator, only_part(&context.query, |batch| batch.parse().ok())?);
    let behind = |batch, limit| operator.batches_after(batch, limit);
    let mut batches = part.read(behind, |page| operator.batches(page)).await?;
    let turn = components::turn(&context, &mut batches, |batch| batch.frozen.batch.to_string());
    let now = context.operator.client().now().await?;
    Ok(layout::page(
        &context,
        "Batches",
        &html! {
            div.title {
                h1 { "Batches" }
                p { "A batch does the same to many runs. To start one, filter the " a href=(context.to("/runs")) { "list of runs" } ", or tick some in it." }
            }
            section #batches data-live {
                @if batches.is_empty() { p.empty { "There are no batches." } }
                @else {
                    table.lines {
                        thead { tr {
                            th { "Started" } th { "Action" } th { "By" } th { "Reason" } th { "Accepted" } th { "Refused" } th { "Left" } th { "State" }
                        } }
                        tbody { @for batch in &batches {
                            tr data-row {
                                td.age data-label="Started" { (display::age(batch.at, now)) }
                                td.what { a href=(context.to(format_args!("/batches/{}", batch.frozen.batch))) { (what(batch)) } }
                                td data-label="By" { (batch.by) }
                                td.long title=(batch.why) { (batch.why) }
                                td.number data-label="Accepted" { (batch.done) }
                                td.number data-label="Refused" { (batch.refused) }
                                td.number data-label="Left" { (batch.left()) }
                                td { (stands(&context, batch)) }
                            }
                        } }
                    }
                }
                (turn)
            }
        },
    ))
}

fn action(batch: &BatchRow) -> Option<BatchAction> {
    serde_json::from_str(&batch.frozen.what).ok()
}

fn what(batch: &BatchRow) -> String {
    let name = action(batch).map_or("an action that is newer than this console, on", |action| action.name());
    let runs = batch.frozen.items.len();
    format!("{name} {runs} run{}", if runs == 1 { "" } else { "s" })
}

fn is_in_hand(context: &RequestContext, batch: &BatchRow) -> bool {
    context.state.in_hand.batches().contains(&batch.frozen.batch)
}

/// The titles are the words of 0.1.0, whose programs look for them.
fn stands(context: &RequestContext, batch: &BatchRow) -> Markup {
    html! {
        @if batch.stopped.is_some() { span.state.cancelled { "stopped" } }
        @else if batch.left() == 0 { span.state.completed title="all worked off" { "finished" } }
        @else if is_in_hand(context, batch) { span.state.running { "in progress" } }
        @else { span.state.review title="left lying" { "interrupted" } }
    }
}

/// A dry run: what the batch would do, to how many runs, with some of them.
pub(crate) async fn prepare(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    prepare_page(&context, None).await
}

const CHOICES: [(&str, &str); 6] = [
    ("cancel", "Cancel: stop, and undo their effects"),
    ("retry", "Retry: try again what their reviews are about"),
    ("verify", "Look up: ask the other side about their effects"),
    ("compensate", "Undo what their reviews are about"),
    ("escalate", "Escalate: pass their reviews to another owner"),
    ("abandon", "Abandon: end them, and leave their effects"),
];

/// The runs that a batch is for.
enum Wanted {
    Matching(Box<RunFilter>),
    Ticked(Vec<RunId>),
}

fn is_ticked(fields: &Fields) -> bool {
    fields.has("chosen") || fields.has("run")
}

/// What is asked for, and for which runs. Nothing is asked for before somebody has chosen an action.
fn asked(fields: &Fields, now: Timestamp) -> Result<(Wanted, Option<BatchAction>), Misread> {
    let fields = fields.first_page();
    let mut query = Query::of(&fields);
    let filter = if is_ticked(&fields) {
        query = query.beside(&["chosen"]);
        if fields.get("run").is_none() {
            return Err(Misread("No run is ticked: tick at least one in the list of runs.".to_owned()));
        }
        Wanted::Ticked(query.values("run", "the whole ID of a run", |run| run.parse().ok()))
    } else {
        Wanted::Matching(Box::new(filter::runs(&mut query, now)))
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
            Err(Misread("To escalate, enter the new owner.".to_owned()))
        }
        _ => query.done((filter, chosen)),
    }
}

/// The form that chooses an action. It carries the filter on.
fn chooser(query: &Fields) -> Markup {
    html! {
        form.filter {
            @for (name, text) in query.filled().filter(|(name, _)| !matches!(*name, "do" | "to")) {
                input type="hidden" name=(name) value=(text);
            }
            (components::choice(query, "do", "Action", "choose", CHOICES))
            (components::field(query, "to", "New owner (to escalate)"))
            button type="submit" { "Preview" }
        }
    }
}

async fn prepare_page(context: &RequestContext, form_error: Option<FormError>) -> Result<Response, PageError> {
    let query = &context.query.first_page();
    let now = context.operator.client().now().await?;
    let filter = ["do", "to", "chosen", "run"].iter().fold(query.clone(), |filter, name| filter.with(name, None));
    let filtered = context.to(format_args!("/runs{}", filter.link()));
    let (wanted, chosen) = match asked(query, now) {
        Ok(read) => read,
        Err(misread) => {
            let again = html! { (chooser(query)) p { a href=(filtered) { "Change the filter" } } };
            return Ok(misread.page(context, "New batch", &again));
        }
    };
    let narrowed: Vec<String> = filter.filled().map(|(name, text)| format!("{name} {text}")).collect();
    let dry_run = match chosen {
        Some(action) => Some(dry_run(context, wanted, action, now, form_error.as_ref()).await?),
        None => None,
    };
    let content = html! {
        p.crumbs { a href=(filtered) { "Runs" } " / New batch" }
        div.title {
            h1 { "New batch" }
            p {
                @if is_ticked(query) { "For the runs that you ticked: " b { (query.all("run").count()) } }
                @else if narrowed.is_empty() { "For " b { "all open runs" } "." }
                @else { "For open runs with: " b { (narrowed.join(", ")) } }
            }
        }
        (components::form_error(form_error.as_ref()))
        (chooser(query))
        @if let Some(dry_run) = dry_run { (dry_run) }
    };
    let status = form_error.map(|form_error| form_error.status).unwrap_or_default();
    Ok((status, layout::page(context, "New batch", &content)).into_response())
}

async fn dry_run(
    context: &RequestContext,
    wanted: Wanted,
    action: BatchAction,
    now: Timestamp,
    form_error: Option<&FormError>,
) -> Result<Markup, PageError> {
    let (name, me) = (action.name(), &context.operator.principal().actor.id);
    let may_not = context.forbidden(&OperatorAction::CreateBatch { action: action.clone(), items: Vec::new() });
    let typed = |name: &str| form_error.and_then(|form_error| form_error.typed.get(name));
    // Whoever is shown the page again sees the list that they sent.
    let sent =
        typed("list").and_then(|id| id.parse().ok()).and_then(|id| context.state.prepared.seen(id, &context.operator));
    let list = match sent.filter(|list| list.action == action) {
        Some(list) => list,
        None => {
            let items = match wanted {
                Wanted::Matching(filter) => context.operator.matching(*filter, &action).await?,
                Wanted::Ticked(runs) => context.operator.chosen(&runs, &action).await?,
            };
            let list = List { id: Uuid::new_v4(), by: me.clone(), action, items };
            if !list.items.is_empty() && may_not.is_none() {
                context.state.prepared.keep(list.clone());
            }
            list
        }
    };
    let (count, store) = (list.items.len(), context.operator.client().store());
    let mut shown = Vec::new();
    for (run, _) in list.items.iter().take(SHOWN) {
        if let Some(row) = store.run(*run).await? {
            shown.push(Status::of(&**store, row).await?);
        }
    }
    let (first, others) = shown.split_at(shown.len().min(SAMPLE));
    Ok(html! {
        section #dry {
            h2 { "Preview: " (name) " is possible for " (count) " run" @if count != 1 { "s" } }
            @if !first.is_empty() { (super::runs::table(context, first, now).await?) }
            @if !others.is_empty() {
                details.offer { summary { b { "Show " (others.len()) " more" } } (super::runs::table(context, others, now).await?) }
            }
            @if count > shown.len() { p.hint { "Another " (count - shown.len()) " runs are in the list and not shown here." } }
            @if let Some(why) = &may_not { div.offer.off aria-disabled="true" { b { "Start the batch" } small { (why) } } }
            @if count > 0 && may_not.is_none() {
                form.sheet method="post" action={ (context.to("/batches")) (context.query.link()) } {
                    (components::once())
                    input type="hidden" name="list" value=(list.id);
                    p { "The batch is for exactly these " (count) " runs, and not for runs that start later." }
                    (components::why("Reason, for the audit records of each run", true, typed("why")))
                    label { span { "Speed limit" } select name="rate" {
                        option value="1" { "1 a second" } option value="10" selected { "10 a second" } option value="100" { "100 a second" }
                    } }
                    (components::confirm(&format!("{name} {count}")))
                    button.grave type="submit" { (name) " " (count) " run" @if count != 1 { "s" } }
                }
            }
        }
    })
}

pub(crate) async fn freeze(Extension(context): Extension<RequestContext>, form: Fields) -> Result<Response, PageError> {
    let list = form
        .get("list")
        .and_then(|id| id.parse().ok())
        .and_then(|id| context.state.prepared.seen(id, &context.operator));
    let Some(list) = list else {
        // A forbidden attempt is audited, even without a list.
        let empty = OperatorAction::CreateBatch { action: BatchAction::Cancel, items: Vec::new() };
        if context.forbidden(&empty).is_some()
            && let Err(refused) = components::submit(&context, &empty, None, &form).await?
        {
            return Err(PageError::new(refused.status, refused.words));
        }
        let late = FormError::unready("Nothing was done: that preview is gone. Here is a new one.", form);
        return prepare_page(&context, Some(late)).await;
    };
    let word = format!("{} {}", list.action.name(), list.items.len());
    if !is_confirmed(&form, &word) {
        let form_error = FormError::unconfirmed(&word, form);
        return prepare_page(&context, Some(form_error)).await;
    }
    if !context.state.prepared.take(list.id) {
        return prepare_page(&context, Some(FormError::unready("Nothing was done: this list was sent already.", form)))
            .await;
    }
    let action = OperatorAction::CreateBatch { action: list.action.clone(), items: list.items.clone() };
    let frozen = components::submit(&context, &action, None, &form).await;
    if !matches!(frozen, Ok(Ok(_))) {
        context.state.prepared.keep(list);
    }
    match frozen? {
        Ok(ActionOutcome::BatchCreated { batch, .. }) => {
            work_off(&context, batch, form.number("rate"));
            Ok(Redirect::to(&context.to(format_args!("/batches/{batch}"))).into_response())
        }
        other => prepare_page(&context, other.err()).await,
    }
}

/// Works a batch off behind the scenes, unless this server does already.
fn work_off(context: &RequestContext, batch: Uuid, rate: Option<u64>) {
    if !context.state.in_hand.batches().insert(batch) {
        return;
    }
    let (operator, in_hand) = (context.operator.clone(), context.state.in_hand.clone());
    let pause = Duration::from_micros(1_000_000 / rate.unwrap_or(10).clamp(1, 1_000));
    tokio::spawn(async move {
        if let Err(error) = operator.run_batch(batch, pause, |_| {}).await {
            tracing::warn!(%batch, %error, "a batch was interrupted: resume it in the console or with `saga batch resume`");
        }
        in_hand.batches().remove(&batch);
    });
}

pub(crate) async fn show(
    Extension(context): Extension<RequestContext>,
    OfBatch(batch): OfBatch,
) -> Result<Response, PageError> {
    batch_page(&context, batch, None).await
}

async fn batch_page(
    context: &RequestContext,
    batch: Uuid,
    form_error: Option<FormError>,
) -> Result<Response, PageError> {
    let row = context.operator.batch(batch).await?.ok_or_else(|| PageError::missing("batch"))?;
    let now = context.operator.client().now().await?;
    let (all, left) = (row.frozen.items.len(), row.left());
    let to = |what: &str| context.to(format_args!("/batches/{batch}/{what}"));
    let (refused, became) = (refused(context, batch).await?, became(context, &row).await?);
    let content = html! {
        p.crumbs { a href=(context.to("/batches")) { "Batches" } }
        div.title { h1 { (what(&row)) } div #stands data-live { (stands(context, &row)) } }
        (components::form_error(form_error.as_ref()))
        section #progress data-live data-soon[left > 0 && is_in_hand(context, &row)] {
            @if let Some(became) = &became { p { "Now " (became) "." } }
            progress max=(all) value=(row.done + row.refused) aria-label="Progress" {}
            dl.facts.across {
                div { dt { "Accepted" } dd { (row.done) } }
                div { dt { "Refused" } dd { (row.refused) } }
                div { dt { "Left" } dd { (left) } }
                div { dt { "By" } dd { (row.by) ", " (display::age(row.at, now)) " ago" } }
                div { dt { "Reason" } dd { (row.why) } }
                @if let Some((by, at)) = &row.stopped { div { dt { "Stopped" } dd { "by " (by) ", " (display::age(*at, now)) " ago" } } }
            }
            @if left > 0 {
                div.buttons {
                    form method="post" action=(to("stop")) { (components::once()) button type="submit" { "Stop the batch" } }
                    @if !is_in_hand(context, &row) {
                        form method="post" action=(to("resume")) { (components::once()) button.grave type="submit" { "Continue with the " (left) " runs that are left" } }
                    }
                }
                @if !is_in_hand(context, &row) { p.hint { "This server does not work on it. If no other server does, continue the batch: no run is handled twice." } }
            }
        }
        section #refused data-live { @if let Some(refused) = refused { (refused) } }
    };
    let status = form_error.map(|form_error| form_error.status).unwrap_or_default();
    Ok((status, layout::page(context, "Batch", &content)).into_response())
}

/// What became of the runs of a batch: accepted is not done.
async fn became(context: &RequestContext, batch: &BatchRow) -> Result<Option<String>, PageError> {
    let states = context.operator.batch_states(batch).await?.unwrap_or_default();
    let said = |(state, count): &(State, usize)| match state {
        State::Review => format!("{count} waiting for a decision"),
        state => format!("{count} {}", state.name()),
    };
    Ok((!states.is_empty()).then(|| states.iter().map(said).collect::<Vec<_>>().join(", ")))
}

/// The last runs of a batch, with the answer for each. Only people who may read the audit records see them.
async fn refused(context: &RequestContext, batch: Uuid) -> Result<Option<Markup>, PageError> {
    if context.operator.may_not(saga_core::operator::Right::Audit).is_some() {
        return Ok(None);
    }
    let filter = AuditFilter { batch: Some(batch), newest_first: true, ..AuditFilter::default() };
    let entries = context.operator.audit(filter, 0, Page::first(components::LINES).limit).await?.unwrap_or_default();
    let entries = entries.into_iter().map(|entry| entry.recorded).filter(|recorded| recorded.deed.run.is_some());
    Ok(Some(html! {
        h2 { "Latest runs" }
        p.hint { "Accepted means that the run has the request. Open the run to see what became of it." }
        ul.worked { @for recorded in entries {
            @if let Some(run) = recorded.deed.run {
                li {
                    a href=(context.to(format_args!("/runs/{run}"))) { code { (run) } } " "
                    @match &recorded.refused { Some(why) => { span.state.review { "refused" } " " (why) } None => span.state.completed { "accepted" } }
                }
            }
        } }
    }))
}

pub(crate) async fn stop(
    Extension(context): Extension<RequestContext>,
    OfBatch(batch): OfBatch,
    form: Fields,
) -> Result<Response, PageError> {
    match components::submit(&context, &OperatorAction::StopBatch { batch }, None, &form).await? {
        Ok(_) => Ok(Redirect::to(&context.to(format_args!("/batches/{batch}"))).into_response()),
        Err(refused) => batch_page(&context, batch, Some(refused)).await,
    }
}

pub(crate) async fn resume(
    Extension(context): Extension<RequestContext>,
    OfBatch(batch): OfBatch,
) -> Result<Response, PageError> {
    let row = context.operator.batch(batch).await?.ok_or_else(|| PageError::missing("batch"))?;
    if let Err(refusal) = context.operator.authorize_batch(&row) {
        // This audits the refusal.
        let _ = context.operator.run_batch(batch, Duration::ZERO, |_| {}).await;
        let refused = FormError::refused(&context, &refusal, Fields::default());
        return Err(PageError::new(refused.status, refused.words));
    }
    work_off(&context, batch, None);
    Ok(Redirect::to(&context.to(format_args!("/batches/{batch}"))).into_response())
}
