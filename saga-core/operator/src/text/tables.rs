//! The CSV tables of runs and reviews. The command and the console have the same columns, each starting with those that
//! it had in earlier releases, in their order.

use crate::text::stall_or_error;
use crate::{Amounts, Answer, Operator, ReviewView, Sums};
use saga_engine::{ClientError, Status};
use saga_model::journal::Amount;

/// A table for a spreadsheet.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Table {
    /// The names of the columns.
    pub header: Vec<&'static str>,
    /// The cells of each row.
    pub rows: Vec<Vec<String>>,
}

const RUN_COLUMNS: [&str; 22] = [
    "run",
    "tenant",
    "key",
    "saga",
    "version",
    "state",
    "step",
    "why",
    "error",
    "started",
    "updated",
    "held",
    "in_doubt",
    "left_behind",
    "labels",
    "currency",
    "held_value",
    "in_doubt_value",
    "left_behind_value",
    "created",
    "amount",
    "restarted_as",
];

const REVIEW_COLUMNS: [&str; 22] = [
    "run",
    "review",
    "tenant",
    "key",
    "saga",
    "step",
    "reason",
    "message",
    "reference",
    "owner",
    "assignee",
    "opened",
    "amount",
    "proposed_by",
    "decision",
    "decided_by",
    "decided",
    "currency",
    "value",
    "number",
    "assigned_to",
    "decided_at",
];

impl Table {
    /// Moves the columns in `first` to the front.
    fn new<const N: usize>(
        columns: [&'static str; N],
        first: &[&str],
        rows: impl Iterator<Item = [String; N]>,
    ) -> Table {
        let mut order = Vec::from_iter(0..N);
        order.sort_by_key(|index| first.iter().position(|name| *name == columns[*index]).unwrap_or(N));
        let rows = rows.map(|mut row| order.iter().map(|index| std::mem::take(&mut row[*index])).collect()).collect();
        Table { header: order.iter().map(|index| columns[*index]).collect(), rows }
    }
}

/// Formats an amount as a plain number, which a spreadsheet can sum.
pub fn plain_number(amount: &Amount) -> String {
    amount.to_string().split(' ').take(1).collect()
}

fn run_cells(run: &Status, amounts: &Amounts, labels: String, restart: String) -> [String; 22] {
    let sums: Vec<(&str, Sums)> = amounts.by_currency().collect();
    let parts: [fn(Sums) -> u64; 3] = [|sums| sums.held, |sums| sums.in_doubt, |sums| sums.left_behind];
    let [held, in_doubt, left_behind] = parts.map(|part| {
        let all = sums.iter().map(|(currency, sums)| Amount::new(part(*sums), *currency));
        Vec::from_iter(all.filter(|amount| amount.units > 0).map(|amount| amount.to_string())).join(", ")
    });
    // Amounts in several currencies have no sum. Their text columns list them.
    let (currency, [held_value, in_doubt_value, left_behind_value]) = match sums[..] {
        [] => Default::default(),
        [(currency, sums)] => (currency, parts.map(|part| plain_number(&Amount::new(part(sums), currency)))),
        _ => ("mixed", Default::default()),
    };
    [
        run.run.to_string(),
        run.tenant.clone(),
        run.key.clone(),
        run.saga.clone(),
        run.version.to_string(),
        run.listed_state().to_string(),
        run.step.clone().unwrap_or_default(),
        stall_or_error(run).unwrap_or_default(),
        run.error.clone().unwrap_or_default(),
        run.created.to_string(),
        run.updated.to_string(),
        held,
        in_doubt,
        left_behind,
        labels,
        currency.to_owned(),
        held_value,
        in_doubt_value,
        left_behind_value,
        run.created.to_string(),
        amounts.to_string(),
        restart,
    ]
}

fn review_cells(review: &ReviewView, amount: Option<&Amount>) -> [String; 22] {
    let (decision, by, at) = match &review.decided {
        Some(Answer::Already { by, at, what }) => (what.clone(), by.clone(), at.to_string()),
        _ => Default::default(),
    };
    [
        review.run.to_string(),
        review.review.to_string(),
        review.tenant.clone(),
        review.key.clone(),
        review.saga.clone(),
        review.step.clone().unwrap_or_default(),
        review.reason.name().to_owned(),
        review.last.message.clone(),
        review.last.reference.clone().unwrap_or_default(),
        review.owner.clone(),
        review.assignee.clone().unwrap_or_default(),
        review.opened.to_string(),
        amount.map(Amount::to_string).unwrap_or_default(),
        review.proposed.as_ref().map(|proposed| proposed.by.clone()).unwrap_or_default(),
        decision,
        by,
        at.clone(),
        amount.map(|amount| amount.currency.to_string()).unwrap_or_default(),
        amount.map(plain_number).unwrap_or_default(),
        review.review.to_string(),
        review.assignee.clone().unwrap_or_default(),
        at,
    ]
}

impl Operator {
    /// Returns the table of these runs, with the columns in `first` at the front.
    #[doc(hidden)]
    pub async fn run_table(&self, runs: &[Status], first: &[&str]) -> Result<Table, ClientError> {
        let mut amounts = self.amounts_of(runs).await?;
        let mut labels = self.labels_of(runs).await?;
        let restarts = self.restarts_of(runs).await?;
        let cells = |run: &Status| {
            let labels = labels.remove(&run.run).unwrap_or_default().join("; ");
            let restart = restarts.get(&run.run).map(ToString::to_string).unwrap_or_default();
            run_cells(run, &amounts.remove(&run.run).unwrap_or_default(), labels, restart)
        };
        Ok(Table::new(RUN_COLUMNS, first, runs.iter().map(cells)))
    }

    /// Returns the table of these reviews, with the columns in `first` at the front.
    #[doc(hidden)]
    pub async fn review_table(&self, reviews: &[ReviewView], first: &[&str]) -> Result<Table, ClientError> {
        let amounts = self.amounts_in_review(reviews).await?;
        let cells = |review: &ReviewView| review_cells(review, amounts.get(&(review.run, review.review)));
        Ok(Table::new(REVIEW_COLUMNS, first, reviews.iter().map(cells)))
    }
}
