//! Lists of runs, and their counts and amounts.

use super::print_next_page_hint;
use crate::escape::{key, one_line};
use crate::exit::Exit;
use crate::screen::{Format, Screen, print_table};
use saga_core::operator::{Amounts, Operator, Sums};
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{ListedState, Page, RunFilter, RunQuery};
use saga_core::{Amount, RunId, Status, Timestamp};
use saga_operator::text::{age, stall_or_error, status_first};
use serde::Serialize;

/// The columns that earlier releases printed as CSV, in their order.
const FIRST_COLUMNS: [&str; 11] =
    ["run", "saga", "version", "tenant", "key", "state", "step", "created", "updated", "amount", "why"];

/// Prints one page of runs, fetching it in several queries if it exceeds the store's page size.
pub(super) async fn list(
    operator: &Operator,
    query: RunQuery,
    after: Option<RunId>,
    page: Page,
    screen: Screen,
) -> Result<(), Exit> {
    let mut runs: Vec<Status> = Vec::new();
    loop {
        let limit = (page.limit as usize - runs.len()).min(LONGEST_BATCH as usize) as u32;
        let next = match runs.last().map(|last| last.run).or(after) {
            Some(last) => operator.query_runs_after(query.clone(), last, limit).await?,
            None => operator.query_runs(query.clone(), Page { limit, ..page }).await?,
        };
        let is_last = next.len() < limit as usize;
        runs.extend(next);
        if is_last || runs.len() >= page.limit as usize {
            print(operator, &runs, no_match(&query.filter), screen).await?;
            if !is_last {
                print_next_page_hint(runs.len(), page.limit, runs.last().map(|last| last.run));
            }
            return Ok(());
        }
    }
}

#[derive(Serialize)]
struct StateCount {
    state: ListedState,
    runs: u64,
    /// Those of `runs` that are retrying. They have no row of their own, so that the rows add up to the total.
    #[serde(skip_serializing_if = "Option::is_none")]
    retrying: Option<u64>,
}

pub(super) async fn count(operator: &Operator, query: RunQuery, screen: Screen) -> Result<(), Exit> {
    let counts = operator.count_listed(query.clone()).await?;
    let retrying = operator.count_retrying(query.clone()).await?;
    let retrying_in =
        |state: ListedState| retrying.iter().find(|(stored, _)| state == (*stored).into()).map(|(_, runs)| *runs);
    let rows = Vec::from_iter(counts.into_iter().map(|(state, runs)| StateCount {
        state,
        runs,
        retrying: retrying_in(state),
    }));
    // The columns of a CSV file must not depend on the data.
    let columns = if retrying.is_empty() || screen.format == Format::Csv { 2 } else { 3 };
    screen.list(&rows, &["STATE", "RUNS", "RETRYING"][..columns], no_match(&query.filter), |row| {
        [row.state.to_string(), row.runs.to_string(), row.retrying.unwrap_or(0).to_string()][..columns].to_vec()
    })
}

fn no_match(filter: &RunFilter) -> &'static str {
    if filter.states.is_empty() { "no runs match" } else { "no runs match; `--all` includes ended runs" }
}

#[derive(Serialize)]
struct Listed<'a> {
    #[serde(flatten)]
    status: &'a Status,
    #[serde(skip_serializing_if = "Amounts::is_empty")]
    amounts: Amounts,
    #[serde(skip)]
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    child_error: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    restarted_as: Option<RunId>,
}

pub(super) async fn print(operator: &Operator, runs: &[Status], empty: &str, screen: Screen) -> Result<(), Exit> {
    if screen.format == Format::Csv {
        return print_table(operator.run_table(runs, &FIRST_COLUMNS).await?);
    }
    let now = operator.client().now().await?;
    let mut amounts = operator.amounts_of(runs).await?;
    let has_amounts = !amounts.is_empty();
    let run_names = operator.run_names(runs.iter().map(|run| run.key.as_str()).collect()).await?;
    let mut child_errors = operator.child_errors(runs).await?;
    let restarts = operator.restarts_of(runs).await?;
    let listed = |status| Listed {
        status,
        amounts: amounts.remove(&status.run).unwrap_or_default(),
        name: run_names.of(&status.tenant, &status.key),
        child_error: child_errors.remove(&status.run),
        restarted_as: restarts.get(&status.run).copied(),
    };
    let rows: Vec<Listed<'_>> = runs.iter().map(listed).collect();
    let mut names = vec!["RUN", "SAGA", "KEY", "STATE", "AGE"];
    if has_amounts {
        names.push("AMOUNT");
    }
    names.push("DETAILS");
    screen.list(&rows, &names, empty, |row| table_cells(row, has_amounts, now))
}

fn table_cells(
    Listed { status, amounts, name, child_error, restarted_as }: &Listed<'_>,
    has_amounts: bool,
    now: Timestamp,
) -> Vec<String> {
    let restarted = restarted_as.map_or("", |_| " (restarted)");
    let mut cells = vec![
        status.run.to_string(),
        format!("{} v{}", status.saga, status.version),
        key(&status.tenant, name),
        format!("{}{}", status.listed_state(), if status.retrying.is_empty() { restarted } else { " (retrying)" }),
        age(now, status.created),
    ];
    if has_amounts {
        cells.push(amounts.to_string());
    }
    let details = child_error.clone().or_else(|| stall_or_error(status)).unwrap_or_default();
    cells.push(one_line(&status_first(&details), 160));
    cells
}

#[derive(Serialize)]
struct Total<'a> {
    saga: &'a str,
    currency: &'a str,
    #[serde(flatten)]
    sums: Sums,
}

pub(super) async fn amounts(operator: &Operator, query: RunQuery, screen: Screen) -> Result<(), Exit> {
    let sagas = operator.query_amounts(query).await?;
    let rows: Vec<Total<'_>> = sagas
        .iter()
        .flat_map(|(saga, amounts)| amounts.by_currency().map(move |(currency, sums)| Total { saga, currency, sums }))
        .collect();
    let names = ["SAGA", "CURRENCY", "HELD", "IN DOUBT", "LEFT BEHIND"];
    screen.list(&rows, &names, "nothing is held, in doubt or left behind", |Total { saga, currency, sums }| {
        // Omit the currency, which has its own column, so that a spreadsheet can sum the amounts.
        let number = |units| saga_operator::plain_number(&Amount::new(units, *currency));
        let numbers = [sums.held, sums.in_doubt, sums.left_behind].map(number);
        [(*saga).to_owned(), (*currency).to_owned()].into_iter().chain(numbers).collect()
    })
}
