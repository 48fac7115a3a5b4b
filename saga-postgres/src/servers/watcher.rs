//! Polls each server's status, and switches the store over when the primary changes.
//!
//! Each server has its own task and connection, so that an unresponsive one does not delay the others.

use super::choice::{Answer, Chooser};
use super::primary::Primary;
use super::report::Report;
use crate::connect::Server;
use crate::fault::Fault;
use crate::session::{DURABLE_STORAGE, Session, with_timeout};
use saga_store::StoreError;
use saga_store::metrics;
use sqlx::{Connection, PgConnection};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The polling interval if the URL has several hosts.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The polling interval if the URL has a single host. That host is a proxy or a DNS name, so each poll needs a new
/// connection to see which server it leads to.
const SINGLE_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// How long to wait for the other servers at startup, once a primary has responded. One may have a higher timeline.
const GRACE: Duration = Duration::from_secs(2);

/// The primary, or the reason that there is none.
pub(super) type Current = Result<Arc<Primary>, StoreError>;

pub(super) struct Watcher {
    servers: Vec<Arc<Server>>,
    timeout: Duration,
    chooser: Mutex<Chooser>,
    current: watch::Sender<Current>,
}

impl Watcher {
    /// Chooses the first primary and starts polling. The tasks end when the last receiver is dropped.
    pub(super) async fn start(
        servers: Vec<Arc<Server>>,
        replicated: bool,
        timeout: Duration,
    ) -> Result<(Arc<Watcher>, watch::Receiver<Current>), StoreError> {
        metrics::describe_counter!("saga_postgres_primary_changes_total", "Moves of a store to a new primary.");
        metrics::counter!("saga_postgres_primary_changes_total").increment(0);
        let mut chooser = Chooser::among(servers.iter().map(|server| server.name()), replicated);
        let mut connections = first_round(&servers, &mut chooser, timeout).await.into_iter();
        let choice = chooser.choose()?;
        let primary = Primary::new(&servers[choice.index], Some(choice), timeout);
        let (current, receiver) = watch::channel(Ok(Arc::new(primary)));
        let watcher = Arc::new(Watcher { servers, timeout, chooser: Mutex::new(chooser), current });
        for index in 0..watcher.servers.len() {
            let watcher = Arc::clone(&watcher);
            let connection = connections.next().flatten();
            tokio::spawn(async move {
                tokio::select! {
                    () = watcher.current.closed() => {}
                    () = watcher.watch(index, connection) => {}
                }
            });
        }
        Ok((watcher, receiver))
    }

    fn chooser(&self) -> MutexGuard<'_, Chooser> {
        self.chooser.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn answers(&self) -> Vec<Answer> {
        self.chooser().answers.clone()
    }

    async fn watch(&self, index: usize, mut connection: Option<PgConnection>) {
        let is_single = self.servers.len() == 1;
        loop {
            if is_single && let Some(connection) = connection.take() {
                // Close gracefully, or the server would log each disconnect. A failure does not matter.
                drop(with_timeout(self.timeout, connection.close()).await);
            }
            tokio::time::sleep(if is_single { SINGLE_POLL_INTERVAL } else { POLL_INTERVAL }).await;
            let report = probe(&self.servers[index], &mut connection, self.timeout).await;
            self.record(index, report);
        }
    }

    /// Records a server's report, and chooses the primary again. If the choice changes, abandons the former primary.
    fn record(&self, index: usize, report: Result<Report, String>) {
        let mut chooser = self.chooser();
        chooser.answers[index].report = report;
        let before = self.current.borrow().clone().ok();
        let next = match chooser.choose() {
            Ok(choice) if before.as_ref().is_some_and(|before| before.choice == Some(choice)) => return,
            Ok(choice) => {
                tracing::warn!(primary = chooser.answers[choice.index].name, "the store moves to a new primary");
                metrics::counter!("saga_postgres_primary_changes_total").increment(1);
                let server = &self.servers[choice.index];
                Ok(Arc::new(Primary::new(server, Some(choice), self.timeout)))
            }
            Err(error) => {
                if before.is_some() {
                    tracing::warn!(%error, "the store stopped using its primary; runs wait until there is a new primary");
                }
                Err(error)
            }
        };
        // Publish the new state first, because interrupted requests immediately look up the primary.
        drop(self.current.send_replace(next));
        if let Some(before) = before {
            before.abandon();
        }
    }
}

/// Probes all servers concurrently, and returns their connections.
async fn first_round(servers: &[Arc<Server>], chooser: &mut Chooser, timeout: Duration) -> Vec<Option<PgConnection>> {
    let mut probing = JoinSet::new();
    for (index, server) in servers.iter().cloned().enumerate() {
        probing.spawn(async move {
            let mut connection = None;
            (index, probe(&server, &mut connection, timeout).await, connection)
        });
    }
    let mut connections: Vec<Option<PgConnection>> = servers.iter().map(|_| None).collect();
    let longest_timeout = servers.iter().map(|server| server.timeout).fold(timeout, Duration::max);
    let mut until = Instant::now() + longest_timeout + GRACE;
    while let Ok(Some(Ok((index, report, connection)))) = tokio::time::timeout_at(until, probing.join_next()).await {
        let is_primary = report.as_ref().is_ok_and(|report| report.timeline.is_some());
        if is_primary {
            until = until.min(Instant::now() + GRACE);
        }
        chooser.answers[index].report = report;
        connections[index] = connection;
    }
    connections
}

/// Reads a server's status. Keeps the connection in `cached` if that succeeds.
async fn probe(server: &Server, cached: &mut Option<PgConnection>, timeout: Duration) -> Result<Report, String> {
    let probing = async {
        let mut connection = match cached.take() {
            Some(connection) => connection,
            None => {
                let session = Session::new(timeout).named("typed-sagas watch");
                let options = server.options(Duration::ZERO).await?;
                server.connect(&session, &options).await?
            }
        };
        let report = with_timeout(timeout, Report::read(&mut connection)).await.map_err(explain_missing_timeline)?;
        *cached = Some(connection);
        Ok::<Report, Fault>(report)
    };
    probing.await.map_err(|fault| fault.into_store_error().into_message())
}

/// Adds advice for Aurora, which rejects the functions that show the timeline.
fn explain_missing_timeline(fault: Fault) -> Fault {
    match &fault {
        Fault::Sql(sqlx::Error::Database(error)) if !fault.is_lost() || error.message().contains("wal_level") => {
            Fault::Store(StoreError::Unavailable(format!(
                "the server does not show its timeline ({error}). {DURABLE_STORAGE}"
            )))
        }
        _ => fault,
    }
}
