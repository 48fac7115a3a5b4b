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
use std::time::Duration;

/// The runs that the clients start in turn, one at a time.
const STARTS: u32 = 100;

/// The time in which workers open the connections for their background tasks.
const STARTUP: Duration = Duration::from_secs(3);

pub(super) async fn count(trial: &Trial) -> Result<Vec<Count>> {
    let server = trial.site.postgres()?;
    let (own, mut workers, mut clients) = (server.connections().await?, Vec::new(), Vec::new());
    for _ in 0..trial.size {
        workers.push(trial.worker().await?.saga::<newsletter>().start().await?);
    }
    tokio::time::sleep(STARTUP).await;
    let of_workers = server.connections().await? - own;

    let client_count = trial.size * 5 / 2;
    for _ in 0..client_count {
        clients.push(Client::new(trial.site.open().await?));
    }
    server.reset_work().await?;
    let starts = async {
        for client in clients.iter().cycle().take(STARTS as usize) {
            expect_completed(client.start(newsletter(BULK.to_owned(), false)).await?.outcome().await?, ())?;
        }
        Result::<()>::Ok(())
    };
    let timed_out = tokio::time::timeout(trial.timeout, starts).await.ok().transpose()?.is_none();
    let (claims, _) = server.work().await?.claims()?;
    let all = server.connections().await? - own;

    // The workers have opened more connections for the runs, so only closing the clients shows their share.
    drop(clients);
    tokio::time::sleep(STARTUP).await;
    let of_clients = all + own - server.connections().await?;
    for worker in workers {
        worker.stop(Duration::ZERO).await;
    }
    Ok(vec![
        Count::new("connections of the idle workers", of_workers),
        Count::new("connections per client", per(of_clients, client_count)),
        Count::new("connections of all workers and clients", all),
        Count::new("claim statements per start", per(claims, trial.remote.bulk())).timed_out_if(timed_out),
    ])
}
