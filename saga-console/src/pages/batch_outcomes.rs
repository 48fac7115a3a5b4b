//! The outcomes on a batch's page: the counts by state, the next action, and the runs.

use crate::components::{self, PAGE_SIZE};
use crate::context::RequestContext;
use crate::display;
use crate::error::PageResult;
use crate::query::Query;
use maud::{Html, html};
use saga_core::decide::State;
use saga_core::operator::{BatchOperation, ItemOutcome, ItemResult};
use saga_core::store::{BatchRow, ListedState};
use saga_operator::RunNames;
use saga_operator::text::{NOTE_WARNING, outcome_details, run_count};

/// Summarizes the current states, since an accepted request may not have taken effect yet, and offers the next batch.
pub(super) fn summary(context: &RequestContext, batch: &BatchRow, outcomes: &[ItemOutcome], is_running: bool) -> Html {
    let describe = |(state, count): (ListedState, usize)| match state {
        ListedState::Stored(State::Review) => format!("{count} waiting for a decision"),
        state => format!("{count} {}", state.name()),
    };
    let states = Vec::from_iter(ItemOutcome::count_states(outcomes).into_iter().map(describe));
    let count = |is_counted: &dyn Fn(&ItemOutcome) -> bool| outcomes.iter().filter(|item| is_counted(item)).count();
    let restarted = count(&|item| item.restart.is_some());
    let proposed = count(&ItemOutcome::awaits_approval);
    let failed = BatchOperation::of(batch).map_or(0, |operation| count(&|item| item.awaits_restart(&operation)));
    let annotated = count(&|item| item.annotated);
    let next = |action: &str| context.url(format_args!("/batches/new?batch={}&do={action}", batch.frozen.batch));
    html! {
        @if !states.is_empty() { p {
            "Current states: " (states.join(", ")) "."
            @if restarted > 0 { " Restarted: " (run_count(restarted)) ", counted by the state of the new run." }
        } }
        @if annotated > 0 { p.notice.warn { "The batch acted on " (run_count(annotated)) " despite a note: " (NOTE_WARNING) "." } }
        @if proposed > 0 { p.notice.warn {
            (run_count(proposed)) " got only a proposal, which a second person must approve. "
            a #approve href=(next("approve")) { "Approve them\u{2026}" }
        } }
        @if failed > 0 && !is_running { p.notice.warn {
            (run_count(failed)) " ended as refused, without a restart. "
            a #restart href=(next("restart")) { "Restart them\u{2026}" }
        } }
    }
}

/// Renders one page of the runs, with links that filter them. Those with a note or a refusal come first.
pub(super) async fn table(context: &RequestContext, batch: &BatchRow, outcomes: &[ItemOutcome]) -> PageResult<Html> {
    // All outcomes are in memory, so the page's number is enough. The shared paginator also puts a cursor named `after`
    // into its links, which stays empty here.
    let mut query = Query::new(&context.query).allow(&["after"]);
    let state = query.value("state", "a state such as completed", ListedState::named);
    let page = query.value("page", "a number such as 2", |page| page.parse::<usize>().ok()?.checked_sub(1));
    let (state, page) = query.finish((state, page.unwrap_or(0)))?;
    let is_shown = |item: &&ItemOutcome| state.is_none() || item.state() == state;
    let mut rows = Vec::from_iter(outcomes.iter().filter(is_shown));
    rows.sort_by_key(|item| (!item.annotated, !matches!(item.result, ItemResult::Refused(_))));
    rows.drain(..page.saturating_mul(PAGE_SIZE as usize).min(rows.len()));
    let page_links = components::paginate(context, &mut rows, |_| String::new());
    let keys = Vec::from_iter(rows.iter().filter_map(|item| Some(item.status.as_ref()?.key.as_str())));
    let names = context.operator.run_names(keys).await?;
    let url = context.url(format_args!("/batches/{}", batch.frozen.batch));
    Ok(html! {
        h2 { "Runs" }
        nav.counts aria-label="States" {
            a href=(url) aria-current=[components::aria_current(state.is_none())] { "all " b { (outcomes.len()) } }
            @for (other, count) in ItemOutcome::count_states(outcomes) {
                a href={ (url) "?state=" (other.name()) } aria-current=[components::aria_current(state == Some(other))] { (display::state(other)) " " b { (count) } }
            }
        }
        table.lines {
            thead { tr { th { "Run key" } th { "Saga" } th { "Action" } th { "State now" } th { "Details" } } }
            tbody { @for item in rows { (row(context, item, &names)) } }
        }
        (page_links)
    })
}

fn row(context: &RequestContext, item: &ItemOutcome, names: &RunNames) -> Html {
    let details = outcome_details(item);
    html! {
        tr data-row {
            @match &item.status {
                Some(run) => {
                    td.what.folded { a href=(context.run_url(run.run)) title=(run.key) { (names.of(&run.tenant, &run.key)) } }
                    td.saga { (run.saga) (display::tenant(&run.tenant)) }
                }
                None => td colspan="2" { code { (item.run) } " is no longer available" },
            }
            td data-label="Action" { (item.result.name()) }
            td {
                @if let Some(run) = item.latest() { (display::run_state(run)) }
                @if let Some(new) = &item.restart { " " a href=(context.run_url(new.run)) title=(new.key) { "new run" } }
            }
            td.long title=[&details] { @if let Some(details) = &details { span.two-lines { (display::message(details)) } } }
        }
    }
}
