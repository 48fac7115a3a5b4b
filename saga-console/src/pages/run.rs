//! The page of one run: its state, steps, actions, audit records and journal.

use super::undo_preview::UndoPreview;
use super::{diagram, rewind, run_summary, runbooks, steps, timeline};
use crate::components::{self, FormError, action_link, disabled_action};
use crate::context::{FormPlan, RequestContext};
use crate::display;
use crate::error::PageResult;
use crate::extractors::RunPath;
use maud::{Html, html};
use saga_core::RunId;
use saga_core::operator::{Amounts, HistoryEntry, OperatorAction, RunPage};
use saga_core::store::{ListedState, ReviewFilter};
use saga_operator::RunView;
use saga_operator::text::{duration, status_first};
use std::time::Duration;

/// The minimum time between two journal entries for which the page inserts a row that shows the gap.
const MIN_GAP: Duration = Duration::from_secs(60);

/// The number of most recent journal entries shown by default.
const SHOWN_ENTRIES: usize = 200;

pub(crate) async fn show(context: RequestContext, RunPath(run): RunPath) -> PageResult {
    page(&context, run, None).await
}

pub(crate) async fn page(context: &RequestContext, run: RunId, form_error: Option<FormError>) -> PageResult {
    let full_values = context.query.get("whole").is_some();
    // Plan before reading the run. If the run changes in between, the forms then carry outdated tokens and are refused,
    // instead of confirming a plan that the page did not show.
    let cancel = context.plan(OperatorAction::Cancel { run }).await?;
    let resume = context.plan(OperatorAction::ResumeRun { run }).await?;
    let RunView { details, diagram, timeline, now, .. } = context.operator.run_view(run, full_values).await?;
    let page = &details.page;
    let status = &page.status;
    let plan = if cancel.refusal.is_none() { UndoPreview::of(context, run).await? } else { UndoPreview::default() };
    let name = context.operator.run_name(run).await?;
    let title = format!("{} {name}", status.saga);
    // An ended run does not change, so its page is not polled.
    let is_open = !status.state.is_terminal();
    let operator = &context.operator;
    let has_signals = is_open && !operator.signal_forms(run).await?.is_empty();
    // An unreadable journal counts as not paused. The page reports the damage.
    let is_paused = is_open && operator.is_paused(run).await.unwrap_or_default();
    let pause_or_resume = if is_paused { resume } else { context.plan(OperatorAction::PauseRun { run }).await? };
    let review_filter = ReviewFilter { run: Some(run), ..ReviewFilter::default() };
    let rewinds = if is_open { operator.rewinds_awaiting_approval(&review_filter).await? } else { Vec::new() };
    let has_children = is_open && timeline.iter().any(|row| row.child.is_some());
    let in_children = if has_children { operator.amounts_of_children(run).await? } else { Amounts::default() };
    let can_resume = is_paused && pause_or_resume.refusal.is_none();
    let button = run_summary::primary_button(context, page, &timeline, can_resume);
    let overview = run_summary::overview(context, &details, &in_children, button.as_ref(), now).await?;
    let rewind = if is_open && !page.steps.is_empty() { rewind::offer(context, run).await? } else { Html::default() };
    let content = html! {
        p.crumbs {
            a href=(context.url("/runs")) { "Runs" } " / "
            a href=(super::runs::saga_url(context, &status.saga, status.version)) { (status.saga) " v" (status.version) }
        }
        div.title {
            h1 { (name) }
            div #state data-live[is_open] { (display::run_state(status))
                @if is_paused && status.listed_state() != ListedState::Paused { " " (display::state(ListedState::Paused)) } }
            @if is_open { (runbooks::STALLED_RUN.link(context)) }
        }
        (components::form_error(form_error.as_ref()))
        div #status data-live[is_open] {
            @for (_, preview) in &rewinds { (rewind::notice(context, preview, "this run")) }
            (overview)
        }
        section #reviews data-live[is_open] {
            @if !page.questions.is_empty() { h2 { "Reviews" } (run_summary::review_table(context, page, now)) }
        }
        div.run-layout {
            section #time data-live[is_open] { h2 { "Timeline" } (timeline::draw(context, &timeline, now)) }
            section #definition data-live[is_open] {
                h2 { "Position" }
                @match &diagram {
                    Some(diagram) => (diagram::draw_run(context, diagram)),
                    None => p.empty { "No worker has registered the definition of this saga." }
                }
            }
            div.run-actions {
                section #actions data-live[is_open] data-length=(cancel.token) {
                    h2 { "Actions" }
                    (super::retry_now::form(context, run).await?)
                    (super::requested_review::form(context, run, form_error.as_ref()).await?)
                    @if is_open { (open_run_actions(context, page, has_signals, is_paused, &pause_or_resume, form_error.as_ref())) }
                    (rewind)
                    (general_actions(context, page, &plan, &cancel, form_error.as_ref()))
                }
                @if !page.deeds.is_empty() {
                    section #audit-records data-live[is_open] {
                        h2 { "Notes and actions" }
                        (super::audit::compact_list(&page.deeds.iter().collect::<Vec<_>>(), now))
                    }
                }
            }
        }
        section #steps data-live[is_open] {
            h2 { "Steps" }
            (steps::table(context, &details, &name, now))
            @if details.is_truncated {
                p { a href={ (context.run_url(run)) "?whole=yes" } { "Show long values in full" } }
            }
        }
        section #journal data-live[is_open] { (journal(context, page, run)) }
    };
    Ok(components::form_page(context, &title, &content, form_error))
}

/// Renders the actions that only an open run has: signal, and pause or resume.
fn open_run_actions(
    context: &RequestContext,
    page: &RunPage,
    has_signals: bool,
    is_paused: bool,
    plan: &FormPlan,
    form_error: Option<&FormError>,
) -> Html {
    let run = page.status.run;
    let url = |path: &str| context.url(format_args!("/runs/{run}/{path}"));
    let (path, name, description) = if is_paused {
        ("resume", "Resume the run", "The run continues where it stopped")
    } else {
        ("pause", "Pause the run", "Work in progress finishes, and nothing new starts")
    };
    let submitted =
        form_error.map(|form_error| &form_error.submitted).filter(|submitted| submitted.get("what") == Some(path));
    html! {
        @if has_signals { (action_link(context, &super::signal::empty_action(run), &url("signal"), "Send a signal", "Any signal that the saga can wait for")) }
        @match &plan.refusal {
            Some(reason) => (disabled_action(name, reason)),
            None => details.offer name="action-form" id=(path) open[submitted.is_some()] {
                summary { b { (name) } small { (description) } }
                form id={ (path) "-form" } method="post" action=(url(path)) {
                    (components::form_key())
                    (components::plan_field(&plan.token))
                    input type="hidden" name="what" value=(path);
                    @if !is_paused { p.hint { "The pause also ends if the run is cancelled or reaches its deadline." } }
                    (components::reason_field("Reason", !is_paused, submitted.and_then(|submitted| submitted.get("why"))))
                    button type="submit" { (name) }
                }
            }
        }
    }
}

/// Renders the cancel, restart and note actions.
fn general_actions(
    context: &RequestContext,
    page: &RunPage,
    plan: &UndoPreview,
    cancel_plan: &FormPlan,
    form_error: Option<&FormError>,
) -> Html {
    let status = &page.status;
    let url = |path: &str| context.url(format_args!("/runs/{}/{path}", status.run));
    let submitted = |path: &str| {
        form_error.map(|form_error| &form_error.submitted).filter(|submitted| submitted.get("what") == Some(path))
    };
    let cancel = submitted("cancel");
    // If a cancel was submitted for a plan that has changed since, offer to skip that check.
    let offers_anyway = cancel.is_some_and(|form| form.has("anyway") || form.get("plan") != Some(&cancel_plan.token));
    let note = submitted("note").and_then(|submitted| submitted.get("why")).unwrap_or_default();
    html! {
        div.offers {
            @match &cancel_plan.refusal {
                Some(reason) => (disabled_action("Cancel the run", reason)),
                None => details.offer name="action-form" id="cancel" open[cancel.is_some()] {
                    summary { b { "Cancel the run" } small { "The run stops and undoes its effects" } }
                    form method="post" action=(url("cancel")) {
                        (components::form_key())
                        (components::plan_field(&cancel_plan.token))
                        (plan.in_order())
                        @if let Some(caveat) = saga_operator::text::cancel_caveat(status, &plan.effects) { p.hint { (caveat) } }
                        @if offers_anyway {
                            label.tick { input type="checkbox" name="anyway" value="yes"; span { "Cancel even if this list changes again" } }
                        }
                        p.hint { (saga_operator::text::LATER_EFFECTS) }
                        input type="hidden" name="what" value="cancel";
                        (components::reason_field("Reason", true, cancel.and_then(|submitted| submitted.get("why"))))
                        (components::confirmation_field("cancel"))
                        button.danger type="submit" { "Cancel the run" }
                    }
                }
            }
            @if status.state.is_terminal() {
                (action_link(context, &super::restart::empty_action(status.run), &url("restart"), "Restart", "Start a new run with the stored input, or with another"))
            }
            @match context.forbidden(&OperatorAction::Note { run: status.run, review: None }) {
                Some(reason) => (disabled_action("Add a note", &reason)),
                None => form.note method="post" action=(url("note")) {
                    (components::form_key())
                    input type="hidden" name="what" value="note";
                    textarea name="why" rows="1" required placeholder="A note (cannot be deleted)" aria-label="A note (cannot be deleted)" { (note) }
                    button type="submit" { "Add note" }
                }
            }
        }
    }
}

fn journal(context: &RequestContext, page: &RunPage, run: RunId) -> Html {
    let show_all = context.query.get("journal").is_some();
    let hidden = if show_all { 0 } else { page.moments.len().saturating_sub(SHOWN_ENTRIES) };
    let shown = page.moments.get(hidden..).unwrap_or_default();
    let gap_before = |index: usize| {
        let previous = shown.get(index.checked_sub(1)?)?;
        Some(shown[index].at.since(previous.at))
    };
    html! {
        details #entries open[show_all] {
            summary { h2 { "Journal" } small { (page.moments.len()) " entries" } }
            @if hidden > 0 {
                p { a href={ (context.run_url(run)) "?journal=all#entries" } { "Show the " (hidden) " earlier entries" } }
            }
            ol.journal {
                @for (index, entry) in shown.iter().enumerate() {
                    @if let Some(gap) = gap_before(index) && gap >= MIN_GAP {
                        li.silence { (duration(gap)) " later, " time datetime=(entry.at) data-local="day" { (entry.at.to_string().get(..10).unwrap_or_default()) } }
                    }
                    (journal_row(context, entry))
                }
            }
        }
    }
}

fn journal_row(context: &RequestContext, entry: &HistoryEntry) -> Html {
    html! {
        li {
            time datetime=(entry.at) title=(entry.at) data-local="clock" { (entry.at.to_string().get(11..23).unwrap_or_default()) }
            div {
                @if let Some(step) = &entry.step { b { (step) } " " }
                (display::message(status_first(&entry.words)))
                @if let Some(payload) = &entry.payload {
                    " " @if context.operator.principal().payloads { (crate::value::raw(payload)) } @else { (components::value(context, payload)) }
                }
            }
        }
    }
}
