//! The connections that many workers and clients hold, and the claims that one start causes.
//!
//! The size is the number of workers. There are five clients for every two workers.

use super::figure::{Count, per};
use super::remote::BULK;
use super::sagas::newsletter;
use super::trial::Trial;
use crate::Result;
use crate::workload::sagas::expect_completed;
use saga_core::Client;
use saga_postgres::PgOptions;
use saga_postgres::sqlx::postgres::PgPoolOptions;
use std::sync::Arc;
use std::time::Duration;

/// The runs that the clients start in turn, one at a time.
const STARTS: u32 = 100;

/// The size of the application's pool.
const POOL: u32 = 4;

/// The time in which workers start their background tasks, and count their peers.
const STARTUP: Duration = Duration::from_secs(3);

/// The time after which a store has closed its unused connections, with the default settings.
const IDLE: Duration = Duration::from_secs(65);

pub(super) async fn count(trial: &Trial) -> Result<Vec<Count>> {
    let server = trial.site.postgres()?;
    let (own, mut workers, mut clients) = (server.connections().await?, Vec::new(), Vec::new());
    for _ in 0..trial.size {
        workers.push(trial.worker().await?.saga::<newsletter>().start().await?);
    }
    let client_count = trial.size * 5 / 2;
    for _ in 0..client_count {
        clients.push(Client::new(trial.site.open().await?));
    }
    tokio::time::sleep(STARTUP).await;
    let timed_out = start_in_turn(trial, &clients).await?;
    let in_use = server.connections().await? - own;
    tokio::time::sleep(IDLE).await;
    let idle = server.connections().await? - own;

    // By now, every worker knows the size of the fleet.
    let before = trial.remote.bulk();
    server.reset_work().await?;
    let timed_out = start_in_turn(trial, &clients).await? || timed_out;
    let (claims, _) = server.work().await?.claims()?;
    let claims_per_start = per(claims, trial.remote.bulk() - before);

    clients.clear();
    let pool = PgPoolOptions::new().max_connections(POOL).connect(&server.direct_url()).await?;
    for _ in 0..client_count {
        clients.push(Client::new(Arc::new(PgOptions::pool(pool.clone()).pool_only().open().await?)));
    }
    let timed_out = start_in_turn(trial, &clients).await? || timed_out;
    tokio::time::sleep(IDLE).await;
    let with_pool = server.connections().await? - own;
    for worker in workers {
        worker.stop(Duration::ZERO).await;
    }
    Ok(vec![
        Count::new("connections just after use", in_use),
        Count::new("connections when idle", idle),
        Count::new(format!("connections when idle, if the clients share a pool of {POOL}"), with_pool),
        Count::new("claim statements per start", claims_per_start).timed_out_if(timed_out),
    ])
}

/// Completes [`STARTS`] runs. Returns whether that timed out.
async fn start_in_turn(trial: &Trial, clients: &[Client]) -> Result<bool> {
    let starts = async {
        for client in clients.iter().cycle().take(STARTS as usize) {
            expect_completed(client.start(newsletter(BULK.to_owned(), false)).await?.outcome().await?, ())?;
        }
        Result::<()>::Ok(())
    };
    Ok(tokio::time::timeout(trial.timeout, starts).await.ok().transpose()?.is_none())
}
