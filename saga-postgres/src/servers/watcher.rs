//! Asks each address again and again what it is, and has the store move when the choice changes.
//!
//! Decides that each address has a task and a connection of its own, so that a silent server delays no other answer.

use super::choice::{Answer, Chooser};
use super::primary::Primary;
use super::report::Report;
use crate::connect::Server;
use crate::fault::Fault;
use crate::session::{DURABLE_STORAGE, Session, in_time};
use saga_store::StoreError;
use sqlx::{Connection, PgConnection};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The time between two questions to one of several addresses.
const PAUSE: Duration = Duration::from_millis(500);

/// The same for a single address. That is a proxy or a name, and only a new connection shows where it leads now.
const PAUSE_ALONE: Duration = Duration::from_secs(2);

/// At opening, the other addresses get this long after a primary has answered: one of them may have a higher timeline.
const GRACE: Duration = Duration::from_secs(2);

/// The primary, or why there is none.
pub(super) type Current = Result<Arc<Primary>, StoreError>;

pub(super) struct Watcher {
    servers: Vec<Arc<Server>>,
    within: Duration,
    chooser: Mutex<Chooser>,
    current: watch::Sender<Current>,
}

impl Watcher {
    /// Makes the first choice. The tasks end with the last receiver.
    pub(super) async fn start(
        servers: Vec<Arc<Server>>,
        replicated: bool,
        within: Duration,
    ) -> Result<(Arc<Watcher>, watch::Receiver<Current>), StoreError> {
        metrics::describe_counter!("saga_postgres_primary_changes_total", "Moves of a store to a new primary.");
        metrics::counter!("saga_postgres_primary_changes_total").increment(0);
        let mut chooser = Chooser::among(servers.iter().map(|server| server.name()), replicated);
        let mut connections = first_round(&servers, &mut chooser, within).await.into_iter();
        let choice = chooser.choose()?;
        let primary = Primary::new(&servers[choice.place], Some(choice), within);
        let (current, receiver) = watch::channel(Ok(Arc::new(primary)));
        let watcher = Arc::new(Watcher { servers, within, chooser: Mutex::new(chooser), current });
        for place in 0..watcher.servers.len() {
            let (watcher, connection) = (Arc::clone(&watcher), connections.next().flatten());
            tokio::spawn(async move {
                tokio::select! {
                    () = watcher.current.closed() => {}
                    () = watcher.watch(place, connection) => {}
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

    async fn watch(&self, place: usize, mut connection: Option<PgConnection>) {
        let is_alone = self.servers.len() == 1;
        loop {
            if let Some(connection) = connection.take_if(|_| is_alone) {
                // In order, or the server would log each one. If that fails, it is gone all the same.
                drop(in_time(self.within, connection.close()).await);
            }
            tokio::time::sleep(if is_alone { PAUSE_ALONE } else { PAUSE }).await;
            let report = ask(&self.servers[place], &mut connection, self.within).await;
            self.hear(place, report);
        }
    }

    fn hear(&self, place: usize, report: Result<Report, String>) {
        let mut chooser = self.chooser();
        chooser.answers[place].report = report;
        let before = self.current.borrow().clone().ok();
        let next = match chooser.choose() {
            Ok(choice) if before.as_ref().is_some_and(|before| before.choice == Some(choice)) => return,
            Ok(choice) => {
                tracing::warn!(primary = chooser.answers[choice.place].name, "the store moves to a new primary");
                metrics::counter!("saga_postgres_primary_changes_total").increment(1);
                let server = &self.servers[choice.place];
                Ok(Arc::new(Primary::new(server, Some(choice), self.within)))
            }
            Err(error) => {
                if before.is_some() {
                    tracing::warn!(%error, "the store leaves its primary; runs wait for the next one");
                }
                Err(error)
            }
        };
        // In this order: whoever is interrupted asks at once for the primary.
        drop(self.current.send_replace(next));
        before.inspect(|before| before.leave());
    }
}

/// Asks all at once. Returns their connections.
async fn first_round(servers: &[Arc<Server>], chooser: &mut Chooser, within: Duration) -> Vec<Option<PgConnection>> {
    let mut asked = JoinSet::new();
    for (place, server) in servers.iter().cloned().enumerate() {
        asked.spawn(async move {
            let mut connection = None;
            (place, ask(&server, &mut connection, within).await, connection)
        });
    }
    let mut connections: Vec<Option<PgConnection>> = servers.iter().map(|_| None).collect();
    let mut until = Instant::now() + servers.iter().map(|server| server.timeout).fold(within, Duration::max) + GRACE;
    while let Ok(Some(Ok((place, report, connection)))) = tokio::time::timeout_at(until, asked.join_next()).await {
        if report.as_ref().is_ok_and(|report| report.timeline.is_some()) {
            until = until.min(Instant::now() + GRACE);
        }
        (chooser.answers[place].report, connections[place]) = (report, connection);
    }
    connections
}

/// Keeps the connection if it answers.
async fn ask(server: &Server, kept: &mut Option<PgConnection>, within: Duration) -> Result<Report, String> {
    let asked = async {
        let mut connection = match kept.take() {
            Some(connection) => connection,
            None => {
                server
                    .connect(&Session::of(within).named("typed-sagas watch"), &server.options(Duration::ZERO).await?)
                    .await?
            }
        };
        let report = in_time(within, Report::of(&mut connection)).await.map_err(without_timeline)?;
        *kept = Some(connection);
        Ok::<Report, Fault>(report)
    };
    asked.await.map_err(Fault::words)
}

/// Aurora refuses the functions that show the timeline.
fn without_timeline(fault: Fault) -> Fault {
    match &fault {
        Fault::Sql(sqlx::Error::Database(error)) if !fault.is_lost() || error.message().contains("wal_level") => {
            Fault::Store(StoreError::Unavailable(format!(
                "the server does not show its timeline ({error}). {DURABLE_STORAGE}"
            )))
        }
        _ => fault,
    }
}
