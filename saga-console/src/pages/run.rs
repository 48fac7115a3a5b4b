//! One run: its state, its steps, its journal, and what people did about it. Decides the order on the page.

use super::decision_forms::undos;
use super::reviews;
use super::{amounts, diagram, rewind, steps, timeline};
use crate::components::{self, FormError, off};
use crate::context::RequestContext;
use crate::display;
use crate::error::PageError;
use crate::extractors::OfRun;
use crate::layout;
use axum::Extension;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};
use saga_core::decide::Planned;
use saga_core::operator::{Amounts, HistoryEntry, OperatorAction, RunDetails, RunPage};
use saga_core::store::ReviewFilter;
use saga_core::{CallNumber, RunId, Timestamp};
use saga_operator::text::{duration, stall_reason};
use std::collections::BTreeMap;
use std::time::Duration;

/// A silence that is worth a line of its own.
const SILENCE: Duration = Duration::from_secs(60);

/// The most entries of a journal that are shown without being asked for.
const SHOWN_ENTRIES: usize = 200;

pub(crate) async fn show(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
) -> Result<Response, PageError> {
    page(&context, run, None).await
}

pub(crate) async fn page(
    context: &RequestContext,
    run: RunId,
    form_error: Option<FormError>,
) -> Result<Response, PageError> {
    let whole = context.query.get("whole").is_some();
    let RunDetails { page, amounts, step_facts: facts, .. } = context.operator.run_details(run, whole).await?;
    let now = context.operator.client().now().await?;
    let status = &page.status;
    let cannot_cancel = context.refusal(OperatorAction::Cancel { run }).await?;
    let plan =
        if cannot_cancel.is_none() { context.operator.preview(run).await.unwrap_or_default() } else { Vec::new() };
    let title = format!("{} {}", status.saga, status.key);
    // What has ended does not change: nobody needs to look again.
    let is_alive = !status.state.is_terminal();
    let operator = &context.operator;
    let has_signals = is_alive && !operator.signal_forms(run).await?.is_empty();
    // A journal that cannot be read does not say; the page says why.
    let is_paused = is_alive && operator.is_paused(run).await.unwrap_or_default();
    let switch = if is_paused { OperatorAction::ResumeRun { run } } else { OperatorAction::PauseRun { run } };
    let cannot_switch = if is_alive { context.refusal(switch).await? } else { None };
    let worth = Some(amounts).filter(|amounts| !amounts.is_empty());
    let of_run = ReviewFilter { run: Some(run), ..ReviewFilter::default() };
    let ways = if is_alive { operator.rewinds_awaiting_approval(&of_run).await? } else { Vec::new() };
    let content = html! {
        p.crumbs {
            a href=(context.to("/runs")) { "Runs" } " / "
            a href=(super::runs::of_saga(context, &status.saga, status.version)) { (status.saga) " v" (status.version) }
        }
        div.title {
            h1 { (status.key) }
            div #state data-live[is_alive] { (display::state_of(status)) @if is_paused { " " span.state.unwinding { "paused" } } }
        }
        (components::form_error(form_error.as_ref()))
        div #stands data-live[is_alive] {
            @for (_, way) in &ways { (rewind::notice(context, way, "this run")) }
            (stands(context, &page, worth.as_ref(), now))
        }
        section #questions data-live[is_alive] { (asked(context, &page, now)) }
        section #steps data-live[is_alive] {
            h2 { "Steps" }
            (steps::table(context, &page, &facts, now))
            @if !whole && is_cut(&page) {
                p { a href={ (context.to(format_args!("/runs/{run}"))) "?whole=yes" } { "Show long values in full" } }
            }
        }
        div.two.wide {
            div {
                section #time data-live[is_alive] { h2 { "Timeline" } (timeline::draw(&page, now)) }
                section #doings data-live[is_alive] {
                    h2 { "Actions" }
                    @if is_alive { (steering(context, &page, has_signals, is_paused, cannot_switch, form_error.as_ref())) }
                    (doings(context, &page, &plan, cannot_cancel, form_error.as_ref()))
                }
                @if !page.deeds.is_empty() {
                    section #deeds data-live[is_alive] {
                        h2 { "Notes and actions" }
                        (super::audit::deeds(&page.deeds.iter().collect::<Vec<_>>(), now))
                    }
                }
            }
            section #machine data-live[is_alive] {
                h2 { "Definition" }
                @match &page.blueprint {
                    Some(blueprint) => (diagram::draw(blueprint, Some(&page))),
                    None => p.empty { "No worker has registered the definition of this saga." }
                }
            }
        }
        section #journal data-live[is_alive] { (journal(context, &page, run)) }
    };
    let status = form_error.map(|form_error| form_error.status).unwrap_or_default();
    Ok((status, layout::page(context, &title, &content)).into_response())
}

fn stands(context: &RequestContext, page: &RunPage, worth: Option<&Amounts>, now: Timestamp) -> Markup {
    let status = &page.status;
    html! {
        @if let Some(why) = stall_reason(status) {
            p.why { b { "Why it is not moving: " } (why) @if let Some(until) = status.until { small { " until " (display::time(until)) } } }
        }
        @if let Some(broken) = &page.broken { p.notice.bad { "The journal is damaged, or does not fit the code. This page shows what can be read. " (broken) } }
        dl.facts.across {
            div { dt { "Started" } dd { (display::time(status.created)) ", " (display::age(status.created, now)) " ago" } }
            div { dt { "Updated" } dd { (display::age(status.updated, now)) " ago" } }
            @if let Some(worth) = worth { div { dt { "Amounts" } dd { (amounts::brief(worth)) } } }
            @if let Some(step) = &status.step { div { dt { "At step" } dd { (step) } } }
            @if let Some(error) = &status.error { div { dt { "Last error" } dd.value { (error) } } }
            @if let Some(deadline) = page.deadline.filter(|_| !status.state.is_terminal()) { div { dt { "Deadline" } dd { (display::time(deadline)) } } }
            @if !status.tenant.is_empty() { div { dt { "Tenant" } dd { (status.tenant) } } }
            div { dt { "Owner" } dd { (page.owner) } }
            @if let Some(parent) = page.parent { div { dt { "Child of" } dd { a href=(context.to(format_args!("/runs/{parent}"))) { (parent) } } } }
            @if status.cancel_requested && !status.state.is_terminal() { div { dt { "Cancel" } dd { "requested" } } }
        }
        dl.facts {
            dt { "Run" } dd { code.break { (status.run) } }
            @for (what, run) in page.related() { dt { "Related" } dd { a href=(context.to(format_args!("/runs/{run}"))) { (what) } } }
            @if let Some(inputs) = &page.inputs { dt { "Input" } dd { (components::value(inputs)) } }
            @for label in page.labels() { dt { "Label" } dd { code.break { (label) } } }
            @if let Some(trace) = page.trace_id() { dt { "Trace" } dd { code.break { (trace) } } }
            @if let Some(state) = page.shown_state() { dt { "Shows" } dd { (components::value(state)) } }
            @if let Some(result) = &page.result { dt { "Result" } dd { (components::value(result)) } }
        }
    }
}

fn asked(context: &RequestContext, page: &RunPage, now: Timestamp) -> Markup {
    html! { @if !page.questions.is_empty() { h2 { "Reviews" } (reviews::table(context, &page.questions, &BTreeMap::new(), now)) } }
}

/// Whether a value was cut: such a text ends with its size.
fn is_cut(page: &RunPage) -> bool {
    let is_cut = |text: &String| text.ends_with(" bytes)") && text.contains("\u{2026} (");
    let of_steps =
        page.steps.iter().flat_map(|step| step.view.inputs.iter().map(|(_, text)| text).chain(&step.view.output));
    of_steps.chain(&page.inputs).chain(&page.result).any(is_cut)
}

/// How an open run may be steered.
fn steering(
    context: &RequestContext,
    page: &RunPage,
    has_signals: bool,
    is_paused: bool,
    cannot_switch: Option<String>,
    form_error: Option<&FormError>,
) -> Markup {
    let run = page.status.run;
    let to = |what: &str| context.to(format_args!("/runs/{run}/{what}"));
    let leads = |action: OperatorAction, what: &str, name: &str, does: &str| match context.forbidden(&action) {
        Some(why) => off(name, &why),
        None => html! { a.offer href=(to(what)) { b { (name) } small { (does) } } },
    };
    let (what, name, does) = if is_paused {
        ("resume", "Resume the run", "It goes on where it stopped")
    } else {
        ("pause", "Pause the run", "Attempts under way end, and no other begins")
    };
    let typed = form_error.map(|form_error| &form_error.typed).filter(|typed| typed.get("what") == Some(what));
    html! {
        @if has_signals { (leads(super::signal::blank(run), "signal", "Send a signal", "Any that the saga can wait for")) }
        @match cannot_switch {
            Some(why) => (off(name, &why)),
            None => details.offer name="doing" id=(what) open[typed.is_some()] {
                summary { b { (name) } small { (does) } }
                form method="post" action=(to(what)) {
                    (components::once())
                    input type="hidden" name="what" value=(what);
                    @if !is_paused { p.hint { "A cancel, or the deadline of the run, ends the pause." } }
                    (components::why("Reason", !is_paused, typed.and_then(|typed| typed.get("why"))))
                    button type="submit" { (name) }
                }
            }
        }
        @if !page.steps.is_empty() { (leads(OperatorAction::Rewind { run, to: CallNumber(0), seen_calls: None }, "back", rewind::TITLE, "Undo from there on, and do it again")) }
    }
}

/// What may be done to the run as a whole.
fn doings(
    context: &RequestContext,
    page: &RunPage,
    plan: &[Planned],
    cannot_cancel: Option<String>,
    form_error: Option<&FormError>,
) -> Markup {
    let status = &page.status;
    let to = |what: &str| context.to(format_args!("/runs/{}/{what}", status.run));
    let typed =
        |what: &str| form_error.map(|form_error| &form_error.typed).filter(|typed| typed.get("what") == Some(what));
    let (cancel, note) = (typed("cancel"), typed("note").and_then(|typed| typed.get("why")).unwrap_or_default());
    html! {
        div.offers {
            @match cannot_cancel {
                Some(why) => (off("Cancel the run", &why)),
                None => details.offer name="doing" id="cancel" open[cancel.is_some()] {
                    summary { b { "Cancel the run" } small { "It stops, and undoes its effects" } }
                    form method="post" action=(to("cancel")) {
                        (components::once())
                        (undos(plan))
                        input type="hidden" name="what" value="cancel";
                        (components::why("Reason", true, cancel.and_then(|typed| typed.get("why"))))
                        (components::confirm("cancel"))
                        button.grave type="submit" { "Cancel the run" }
                    }
                }
            }
            @match context.forbidden(&super::restart::blank(status.run)) {
                Some(why) => (off("Start a new run with another input", &why)),
                None => a.offer href=(to("again")) { b { "Start a new run with another input" } small { "This run stays as it is" } }
            }
            @match context.forbidden(&OperatorAction::Note { run: status.run, review: None }) {
                Some(why) => (off("Add a note", &why)),
                None => form.note method="post" action=(to("note")) {
                    (components::once())
                    input type="hidden" name="what" value="note";
                    textarea name="why" rows="1" required placeholder="A note, kept for good" aria-label="A note, kept for good" { (note) }
                    button type="submit" { "Add note" }
                }
            }
        }
    }
}

fn journal(context: &RequestContext, page: &RunPage, run: RunId) -> Markup {
    let every = context.query.get("journal").is_some();
    let hidden = if every { 0 } else { page.moments.len().saturating_sub(SHOWN_ENTRIES) };
    let shown = page.moments.get(hidden..).unwrap_or_default();
    let before = |index: usize| index.checked_sub(1).and_then(|before| shown.get(before)).map(|before| before.at);
    html! {
        details #entries open[every] {
            summary { h2 { "Journal" } small { (page.moments.len()) " entries" } }
            @if hidden > 0 {
                p { a href={ (context.to(format_args!("/runs/{run}"))) "?journal=all#entries" } { "Show the " (hidden) " entries before these" }
    }
            }
            ol.journal {
                @for (index, entry) in shown.iter().enumerate() {
                    @if let Some(silence) = before(index).map(|before| entry.at.since(before)).filter(|silence| *silence >= SILENCE) {
                        li.silence { (duration(silence)) " later, " time datetime=(entry.at) data-local="day" { (entry.at.to_string().get(..10).unwrap_or_default()) } }
                    }
                    (journal_line(entry))
                }
            }
        }
    }
}

fn journal_line(entry: &HistoryEntry) -> Markup {
    html! {
        li {
            time datetime=(entry.at) title=(entry.at) data-local="clock" { (entry.at.to_string().get(11..23).unwrap_or_default()) }
            div {
                @if let Some(step) = &entry.step { b { (step) } " " }
                (entry.words)
                @if let Some(payload) = &entry.payload { " " (components::value(payload)) }
            }
        }
    }
}
