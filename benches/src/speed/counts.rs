//! The commits, statements and round trips per saga, for each shape.
//!
//! Counting slows the store down, so this pass is separate from the timed ones. The counts cover the worker and the
//! client, including their polling and lease renewals. Concurrent sagas share commits, so their counts are fractions
//! that depend on timing.

use super::shapes::{self, Case};
use crate::harness::closed_loop::Amount;
use crate::harness::counted_postgres::Server;
use crate::harness::database::{Database, StoreKind};
use crate::harness::report::{Report, table};
use crate::harness::sqlite_counts::{Counting, SqliteCounts};
use crate::workload::deployment::Deployment;
use crate::{Options, Result};
use serde::Serialize;

#[derive(Debug, Serialize)]
struct Figure {
    #[serde(flatten)]
    case: Case,
    /// Transactions that wrote something.
    commits: f64,
    /// Statements that the store issued, including `BEGIN` and `COMMIT`.
    statements: f64,
    /// PostgreSQL only: statements that ran inside functions and triggers.
    nested_statements: Option<f64>,
    /// PostgreSQL only.
    round_trips: Option<f64>,
}

/// Returns the cases of `shapes`, except those on MySQL: the proxy that counts parses only PostgreSQL's protocol.
pub(super) fn cases() -> impl Iterator<Item = Case> {
    shapes::cases().filter(|case| case.store != StoreKind::MySql)
}

pub(super) async fn measure(options: &Options, cases: &[Case]) -> Result<Report> {
    let mut figures = Vec::new();
    for &case in cases {
        let on_postgres = case.store == StoreKind::Postgres;
        let figure =
            if on_postgres { count_postgres(options, case).await? } else { count_sqlite(options, case).await? };
        eprintln!("counts {}: {:.2} commits per saga", case.cells().join(" "), figure.commits);
        figures.push(figure);
    }
    let header = ["store", "concurrent", "shape", "commits per saga", "statements", "nested statements", "round trips"];
    let row = |figure: &Figure| {
        let counts = [Some(figure.commits), Some(figure.statements), figure.nested_statements, figure.round_trips];
        let cells = counts.map(|count| count.map(|count| format!("{count:.2}")).unwrap_or_default());
        [figure.case.cells(), cells.to_vec()].concat()
    };
    let text = table(&header, &figures.iter().map(row).collect::<Vec<_>>());
    Ok(Report { text, figures: serde_json::to_value(figures)?, passed: true })
}

async fn count_sqlite(options: &Options, case: Case) -> Result<Figure> {
    let (database, _counting) = (Database::new(StoreKind::Sqlite)?, Counting::start());
    let deployment = Deployment::start_counted(&database.address()?, case.shape, case.at_once).await?;
    let totals = async |deployment: &mut Deployment| {
        let (client, worker) = (deployment.client_counts().await?, SqliteCounts::now());
        Ok([client.commits + worker.commits, client.statements + worker.statements])
    };
    let [commits, statements] = per_saga(options, deployment, totals).await?;
    Ok(Figure { case, commits, statements, nested_statements: None, round_trips: None })
}

async fn count_postgres(options: &Options, case: Case) -> Result<Figure> {
    let server = Server::start(&[]).await?;
    let deployment = Deployment::start_counted(&server.url(), case.shape, case.at_once).await?;
    let [commits, statements, nested, round_trips] =
        per_saga(options, deployment, async |_: &mut Deployment| server.totals().await).await?;
    Ok(Figure { case, commits, statements, nested_statements: Some(nested), round_trips: Some(round_trips) })
}

/// Runs sagas after a warm-up, and returns how much each of the `totals` grew per saga.
async fn per_saga<const N: usize>(
    options: &Options,
    mut deployment: Deployment,
    totals: impl AsyncFn(&mut Deployment) -> Result<[u64; N]>,
) -> Result<[f64; N]> {
    deployment.warm_up(options.length / 5).await?;
    let before = totals(&mut deployment).await?;
    let sagas = deployment.run(Amount::lasting(options.length)).await?.latencies.len();
    let after = totals(&mut deployment).await?;
    deployment.stop().await;
    Ok(std::array::from_fn(|index| (after[index] - before[index]) as f64 / sagas as f64))
}
