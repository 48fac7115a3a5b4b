//! Lists of runs and of their amounts.

use super::print_next_page_hint;
use crate::escape::{key, one_line};
use crate::exit::Exit;
use crate::screen::{Format, Screen, print_table};
use saga_core::operator::{Amounts, Operator, Sums};
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{Page, RunFilter, RunQuery};
use saga_core::{Amount, RunId, Status, Timestamp};
use saga_operator::text::{age, stall_or_error};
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
            print_next_page_hint(runs.len(), page.limit, runs.last().filter(|_| !is_last).map(|last| last.run));
            return Ok(());
        }
    }
}

pub(super) fn no_match(filter: &RunFilter) -> &'static str {
    if filter.states.is_empty() { "no runs match" } else { "no runs match; `--all` includes ended runs" }
}

#[derive(Serialize)]
struct Listed<'a> {
    #[serde(flatten)]
    status: &'a Status,
    #[serde(skip_serializing_if = "Amounts::is_empty")]
    amounts: Amounts,
}

pub(super) async fn print(operator: &Operator, runs: &[Status], empty: &str, screen: Screen) -> Result<(), Exit> {
    if screen.format == Format::Csv {
        return print_table(operator.run_table(runs, &FIRST_COLUMNS).await?);
    }
    let (now, mut amounts) = (operator.client().now().await?, operator.amounts_of(runs).await?);
    let has_amounts = !amounts.is_empty();
    let listed = |status| Listed { status, amounts: amounts.remove(&status.run).unwrap_or_default() };
    let rows: Vec<Listed<'_>> = runs.iter().map(listed).collect();
    let names = ["RUN", "SAGA", "KEY", "STATE", "AGE"].into_iter().chain(has_amounts.then_some("AMOUNT"));
    let names: Vec<&str> = names.chain(["DETAILS"]).collect();
    screen.list(&rows, &names, empty, |row| table_cells(row, has_amounts, now))
}

fn table_cells(Listed { status, amounts }: &Listed<'_>, has_amounts: bool, now: Timestamp) -> Vec<String> {
    let mut cells = vec![
        status.run.to_string(),
        format!("{} v{}", status.saga, status.version),
        key(&status.tenant, &status.key),
        status.listed_state().to_string(),
        age(now, status.created),
    ];
    cells.extend(has_amounts.then(|| amounts.to_string()));
    cells.push(one_line(&stall_or_error(status).unwrap_or_default(), 160));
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
