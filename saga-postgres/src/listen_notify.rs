//! Tells the other stores of a schema that runs have become due, and hears it from them: `NOTIFY` and `LISTEN`.
//!
//! Decides that this holds up nobody. It happens after the commit and on a connection of its own: a commit that notifies has a lock of the
//! whole server while it waits for the disk. Nothing depends on it. Whoever missed a hint finds the runs at its next look.

use crate::fault::Fault;
use crate::session::Session;
use crate::session::in_time;
use sqlx::postgres::{PgConnectOptions, PgListener, PgPoolOptions};
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// All schemas of a database use it; the payload says which one is meant.
const CHANNEL: &str = "typed_sagas";

/// After each hint, said or heard: what comes meanwhile is one hint. However much is started, no idle worker looks more than twenty times a
/// second because of it.
const PAUSE: Duration = Duration::from_millis(50);

/// The time between two tries to connect: doubled with each, from the first to the last of these.
const AGAIN: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(30));

/// The way to the task that says and hears it. The task ends when this is dropped.
#[derive(Clone)]
pub(crate) struct Hints {
    say: mpsc::Sender<()>,
    heard: watch::Sender<()>,
}

impl Hints {
    pub(crate) fn start(server: &PgConnectOptions, schema: &str, within: Duration) -> Hints {
        // One that waits to be said says it for all.
        let (say, to_say) = mpsc::channel(1);
        let heard = watch::Sender::new(());
        let session = Session::of(server, within).named("typed-sagas listen");
        let (schema, heard_too) = (schema.to_owned(), heard.clone());
        let task = Task { session, within, schema, to_say, owed: false, heard: heard_too, pause: AGAIN.0 };
        tokio::spawn(task.run());
        Hints { say, heard }
    }

    /// Runs have become due by what was committed.
    pub(crate) fn say(&self) {
        // Full is as good as sent.
        let _ = self.say.try_send(());
    }

    /// Ends when somebody said so after this was called.
    pub(crate) fn heard(&self) -> impl Future<Output = ()> + Send + '_ {
        let mut heard = self.heard.subscribe();
        async move {
            // The sender lives in `self`: this cannot fail.
            let _ = heard.changed().await;
        }
    }
}

struct Task {
    session: Session,
    /// How long the server may take for an answer, and how long nothing is heard before it is asked for one.
    within: Duration,
    schema: String,
    to_say: mpsc::Receiver<()>,
    /// It was to be said, and the connection was lost over it.
    owed: bool,
    heard: watch::Sender<()>,
    /// Before the next try to connect.
    pause: Duration,
}

impl Task {
    async fn run(mut self) {
        while !self.to_say.is_closed() {
            match self.listen().await {
                Ok(mut listener) => match self.serve(&mut listener).await {
                    Ok(()) => return,
                    Err(fault) => {
                        tracing::debug!(error = %fault.store(), "lost the connection that listens for notifications")
                    }
                },
                Err(fault) => {
                    let error = fault.store();
                    tracing::debug!(%error, "cannot listen for notifications: runs that another process wakes wait for the next poll");
                }
            }
            tokio::time::sleep(self.pause).await;
            self.pause = (self.pause * 2).min(AGAIN.1);
        }
    }

    async fn listen(&self) -> Result<PgListener, Fault> {
        let session = self.session.clone();
        let pool = PgPoolOptions::new()
            .max_connections(1)
            .max_lifetime(None)
            .idle_timeout(None)
            .acquire_timeout(self.within)
            .after_connect(move |connection, _| {
                let session = session.clone();
                Box::pin(async move { session.set_up(connection).await })
            });
        let pool = pool.connect_with(self.session.server().clone()).await?;
        let mut listener = PgListener::connect_with(&pool).await?;
        listener.eager_reconnect(false);
        in_time(self.within, listener.listen(CHANNEL)).await?;
        // Whatever was said while nobody listened.
        self.heard.send_replace(());
        Ok(listener)
    }

    /// Until the store is dropped.
    async fn serve(&mut self, listener: &mut PgListener) -> Result<(), Fault> {
        loop {
            let mut said = None;
            if self.owed {
                let say = sqlx::query("SELECT pg_notify($1, $2)").bind(CHANNEL).bind(&self.schema);
                in_time(self.within, say.execute(&mut *listener)).await?;
                self.owed = false;
            } else {
                tokio::select! {
                    asked = self.to_say.recv() => match asked {
                        Some(()) => {
                            self.owed = true;
                            continue;
                        }
                        None => return Ok(()),
                    },
                    heard = listener.try_recv() => said = Some(heard?.ok_or(sqlx::Error::WorkerCrashed)?),
                    // A connection that fell silent would be listened to for ever.
                    () = tokio::time::sleep(self.within) => {
                        in_time(self.within, sqlx::query("SELECT 1").execute(&mut *listener)).await?;
                    }
                }
            }
            // Also what was said here: a worker of this process may not know of it yet.
            let buffered = std::iter::from_fn(|| listener.next_buffered());
            if said.into_iter().chain(buffered).filter(|one| one.payload() == self.schema).count() > 0 {
                self.heard.send_replace(());
            }
            self.pause = AGAIN.0;
            tokio::time::sleep(PAUSE).await;
        }
    }
}
