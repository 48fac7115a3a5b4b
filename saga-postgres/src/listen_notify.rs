//! `LISTEN` and `NOTIFY`: tells the other processes that share a schema about due and updated runs.
//!
//! Notifications are sent after the commit, on a separate connection, because a transaction that notifies holds a
//! server-wide lock while it waits for the disk. They are only an optimization: polling finds whatever was missed.

use crate::dedicated_connection::{DedicatedConnection, work};
use crate::fault::Fault;
use crate::servers::{Primary, Servers};
use crate::session::Session;
use crate::statements::Statement;
use saga_model::run::RunId;
use saga_store::{RunUpdates, Wakeups};
use sqlx::postgres::{PgListener, PgNotification, PgPoolOptions};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// The channel for due runs. All schemas of a database share it, and the payload is the schema.
const DUE: &str = "typed_sagas";

/// The channel for updated runs. The payload is the schema, a newline and space-separated run IDs. No IDs means all
/// runs.
const UPDATES: &str = "typed_sagas_news";

/// The maximum number of runs in one notification, whose payload must be shorter than 8,000 bytes.
const MAX_RUNS: usize = 200;

/// The notifications that have not been sent yet.
#[derive(Default)]
struct Pending {
    due: bool,
    /// The updated runs. With more than [`MAX_RUNS`] entries, the notification covers all runs.
    runs: Vec<RunId>,
}

impl Pending {
    /// Returns the channel and the payload of each notification.
    fn notifications(self, schema: &str) -> Vec<(&'static str, String)> {
        let named = if self.runs.len() > MAX_RUNS { &[][..] } else { &self.runs };
        let named: Vec<String> = named.iter().map(RunId::to_string).collect();
        let mut notifications = Vec::new();
        if !self.runs.is_empty() {
            notifications.push((UPDATES, format!("{schema}\n{}", named.join(" "))));
        }
        if self.due {
            notifications.push((DUE, schema.to_owned()));
        }
        notifications
    }
}

fn notify(notifications: &[(&'static str, String)]) -> Statement {
    let (channels, payloads): (Vec<&str>, Vec<String>) = notifications.iter().cloned().unzip();
    let sql = "SELECT pg_notify(channel, payload) FROM unnest($1::text[], $2::text[]) n (channel, payload)";
    sqlx::query(sql).bind(channels).bind(payloads)
}

fn locked(pending: &Mutex<Pending>) -> MutexGuard<'_, Pending> {
    pending.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The minimum time between two sends. Notifications that arrive meanwhile are coalesced.
const SPACING: Duration = Duration::from_millis(2);

/// The initial delay between connection attempts. It doubles each time, up to [`MAX_RECONNECT_DELAY`].
const FIRST_RECONNECT_DELAY: Duration = Duration::from_millis(50);
const MAX_RECONNECT_DELAY: Duration = Duration::from_secs(30);

/// The retry interval while there is no usable primary.
const NO_PRIMARY_DELAY: Duration = Duration::from_millis(500);

/// A handle to the task that sends and receives notifications. The task ends when the last clone is dropped.
#[derive(Clone)]
pub(crate) struct Notifier {
    wake: mpsc::Sender<()>,
    pending: Arc<Mutex<Pending>>,
    local: Arc<Wakeups>,
}

impl Notifier {
    pub(crate) fn start(servers: &Servers, schema: &str) -> Notifier {
        // One queued wake-up is enough for any number of notifications.
        let (wake, wakeups) = mpsc::channel(1);
        let notifier = Notifier { wake, pending: Arc::default(), local: Arc::default() };
        // The notifications are this connection's only commits, and they need not survive a crash.
        let settings = [("synchronous_commit", "off"), ("plan_cache_mode", "auto")];
        let session = Session::new(servers.timeout).named("typed-sagas listen").with(&settings);
        let Notifier { pending, local, .. } = notifier.clone();
        let task = Task {
            session,
            servers: servers.clone(),
            schema: schema.to_owned(),
            wakeups,
            pending,
            in_flight: Vec::new(),
            local,
            reconnect_delay: FIRST_RECONNECT_DELAY,
        };
        if servers.is_pool_only {
            tokio::spawn(task.only_send());
        } else {
            tokio::spawn(task.run());
        }
        notifier
    }

    /// Announces that a commit has made runs due.
    pub(crate) fn notify_due(&self) {
        self.local.notify_due();
        locked(&self.pending).due = true;
        // If the channel is full, a wake-up is already queued.
        let _ = self.wake.try_send(());
    }

    /// Announces that a commit has updated these runs.
    pub(crate) fn notify_updated(&self, runs: &[RunId]) {
        if runs.is_empty() {
            return;
        }
        let awaited = self.local.notify_updated(runs);
        if !awaited.is_empty() {
            let pending = &mut locked(&self.pending).runs;
            // Keep one run more than the limit, which marks the overflow.
            let capacity = MAX_RUNS + 1 - pending.len();
            pending.extend(awaited.into_iter().take(capacity));
            let _ = self.wake.try_send(());
        }
    }

    pub(crate) fn wakeups(&self) -> &Wakeups {
        &self.local
    }

    pub(crate) fn updates(&self) -> RunUpdates {
        self.local.updates.clone()
    }

    /// Resolves at the first notification of due runs after this call.
    pub(crate) fn wait_for_due(&self) -> impl Future<Output = ()> + Send + '_ {
        self.local.wait_for_due()
    }
}

struct Task {
    session: Session,
    servers: Servers,
    schema: String,
    wakeups: mpsc::Receiver<()>,
    pending: Arc<Mutex<Pending>>,
    /// The channels and payloads being sent. They are kept for a retry if the connection is lost.
    in_flight: Vec<(&'static str, String)>,
    local: Arc<Wakeups>,
    /// The delay before the next connection attempt.
    reconnect_delay: Duration,
}

impl Task {
    async fn run(mut self) {
        while !self.wakeups.is_closed() {
            let Ok(primary) = self.servers.primary().await else {
                tokio::time::sleep(NO_PRIMARY_DELAY).await;
                continue;
            };
            // Ignore the error: the watcher already logs why the store left the primary.
            drop(primary.until_abandoned(self.run_on(&primary)).await);
        }
    }

    /// Sends notifications through the pool, until the store is dropped.
    async fn only_send(mut self) {
        let mut borrowing = DedicatedConnection::to(&self.servers);
        while self.wakeups.recv().await.is_some() {
            let all = Arc::new(std::mem::take(&mut *locked(&self.pending)).notifications(&self.schema));
            if let Err(fault) =
                borrowing.perform(work!(connection, [all] notify(&all).persistent(false).execute(connection))).await
            {
                tracing::debug!(error = %fault.into_store_error(), "cannot notify the workers: they find the runs at their next poll");
            }
            tokio::time::sleep(SPACING).await;
        }
    }

    /// Listens on this primary, reconnecting as needed, until the store is dropped.
    async fn run_on(&mut self, primary: &Arc<Primary>) -> Result<(), Fault> {
        self.reconnect_delay = FIRST_RECONNECT_DELAY;
        while !self.wakeups.is_closed() {
            match self.listen(primary).await {
                Ok((mut listener, process)) => match self.serve(primary, &mut listener, process).await {
                    Ok(()) => break,
                    Err(fault) => {
                        tracing::debug!(error = %fault.into_store_error(), "lost the connection that listens for notifications")
                    }
                },
                Err(fault) => {
                    let error = fault.into_store_error();
                    tracing::debug!(%error, "cannot listen for notifications: runs that another process makes due are found only at the next poll");
                }
            }
            tokio::time::sleep(self.reconnect_delay).await;
            self.reconnect_delay = (self.reconnect_delay * 2).min(MAX_RECONNECT_DELAY);
        }
        Ok(())
    }

    /// Returns a listener, and the ID of its server process.
    async fn listen(&self, primary: &Arc<Primary>) -> Result<(PgListener, u32), Fault> {
        let session = self.session.clone();
        let chosen = Arc::clone(primary);
        let pool = PgPoolOptions::new()
            .max_connections(1)
            .max_lifetime(None)
            .idle_timeout(None)
            .acquire_timeout(primary.timeout)
            .after_connect(move |connection, _| {
                let session = session.clone();
                let primary = Arc::clone(&chosen);
                Box::pin(async move { primary.set_up(&session, connection).await })
            });
        let pool = pool.connect_with(self.session.options(&primary.renew_options().await?)).await?;
        let mut listener = PgListener::connect_with(&pool).await?;
        listener.eager_reconnect(false);
        let process = sqlx::query_scalar::<_, i32>("SELECT pg_backend_pid()").fetch_one(&mut listener);
        let process = primary.with_timeout(process).await?.unsigned_abs();
        primary.with_timeout(listener.listen_all([DUE, UPDATES])).await?;
        // Notifications may have been missed while there was no listener.
        self.local.notify_due();
        self.local.updates.tell_of_all();
        Ok((listener, process))
    }

    /// Wakes the local waiters. Ignores the notifications of other schemas, which use the same channels.
    fn receive(&self, notification: &PgNotification) {
        let Some(rest) = notification.payload().strip_prefix(&self.schema) else { return };
        match (notification.channel(), rest.strip_prefix('\n')) {
            (DUE, None) if rest.is_empty() => self.local.notify_due(),
            (UPDATES, Some("")) => self.local.updates.tell_of_all(),
            (UPDATES, Some(runs)) => {
                let runs: Vec<RunId> = runs.split(' ').filter_map(|run| run.parse().ok()).collect();
                self.local.updates.tell(&runs);
            }
            _ => {}
        }
    }

    /// Sends and receives notifications until the connection fails or the store is dropped.
    async fn serve(&mut self, primary: &Primary, listener: &mut PgListener, own_process: u32) -> Result<(), Fault> {
        let mut next_send = Instant::now();
        loop {
            let mut notification = None;
            if !self.in_flight.is_empty() {
                next_send = Instant::now() + SPACING;
                primary.with_timeout(notify(&self.in_flight).execute(&mut *listener)).await?;
                self.in_flight.clear();
            } else {
                let may_send = next_send <= Instant::now();
                tokio::select! {
                    wake = self.wakeups.recv(), if may_send => match wake {
                        Some(()) => {
                            self.in_flight = std::mem::take(&mut *locked(&self.pending)).notifications(&self.schema);
                            continue;
                        }
                        None => return Ok(()),
                    },
                    () = tokio::time::sleep_until(next_send), if !may_send => {}
                    next = listener.try_recv() => notification = Some(next?.ok_or(sqlx::Error::WorkerCrashed)?),
                    // Without a heartbeat, a dead connection would never be noticed.
                    () = tokio::time::sleep(primary.timeout) => {
                        primary.with_timeout(sqlx::query("SELECT 1").execute(&mut *listener)).await?;
                    }
                }
            }
            // This process has already seen its own notifications.
            let received = notification.into_iter().chain(std::iter::from_fn(|| listener.next_buffered()));
            for notification in received {
                if notification.process_id() != own_process {
                    self.receive(&notification);
                }
            }
            self.reconnect_delay = FIRST_RECONNECT_DELAY;
        }
    }
}
