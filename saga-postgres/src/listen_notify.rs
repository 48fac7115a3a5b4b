//! Tells the other stores of a schema that runs have become due or have news, and hears it from them: `NOTIFY` and `LISTEN`.
//!
//! Decides that this holds up nobody. It happens after the commit and on a connection of its own: a commit that notifies has a lock of the
//! whole server while it waits for the disk. Nothing depends on it. Whoever missed a hint finds the runs at its next look.

use crate::fault::Fault;
use crate::servers::{Primary, Servers};
use crate::session::Session;
use saga_model::run::RunId;
use saga_store::RunUpdates;
use sqlx::postgres::{PgListener, PgNotification, PgPoolOptions};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};
use tokio::sync::{mpsc, watch};

/// Says that runs are due. All schemas of a database use it; the payload says which one is meant.
const DUE: &str = "typed_sagas";

/// Says that runs have news. The payload has the schema and a line break, and then the runs with spaces between them, or nothing for all runs.
const NEWS: &str = "typed_sagas_news";

/// So many runs are named in one notification, whose payload has to be shorter than 8,000 bytes.
const MOST_RUNS: usize = 200;

/// What waits to be said.
#[derive(Default)]
struct Unsaid {
    due: bool,
    /// One more than [`MOST_RUNS`] stands for all.
    runs: Vec<RunId>,
}

impl Unsaid {
    fn notifications(self, schema: &str) -> Vec<(&'static str, String)> {
        let named = if self.runs.len() > MOST_RUNS { &[][..] } else { &self.runs };
        let named: Vec<String> = named.iter().map(RunId::to_string).collect();
        let news = (!self.runs.is_empty()).then(|| (NEWS, format!("{schema}\n{}", named.join(" "))));
        news.into_iter().chain(self.due.then(|| (DUE, schema.to_owned()))).collect()
    }
}

fn locked(unsaid: &Mutex<Unsaid>) -> MutexGuard<'_, Unsaid> {
    unsaid.lock().unwrap_or_else(PoisonError::into_inner)
}

/// After each hint, said or heard: what comes meanwhile is one hint. However much is started, no idle worker looks more than twenty times a
/// second because of it.
const PAUSE: Duration = Duration::from_millis(50);

/// Whether the run began less than two pauses ago, by the time in its ID. Whoever waits for it has waited no longer than that, and so looks again before a
/// hint is sure to arrive. A worker that runs only short sagas sends no notifications then, each of which makes the server flush its log.
fn is_young(run: RunId, now: SystemTime) -> bool {
    let Some((seconds, nanos)) = run.0.get_timestamp().map(|began| began.to_unix()) else { return false };
    now.duration_since(SystemTime::UNIX_EPOCH + Duration::new(seconds, nanos)).is_ok_and(|age| age < 2 * PAUSE)
}

/// The time between two tries to connect: doubled with each, from the first to the last of these.
const AGAIN: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(30));

/// The time between two looks for a primary while the store refuses all servers.
const NO_PRIMARY: Duration = Duration::from_millis(500);

/// The way to the task that says and hears it. The task ends when this is dropped.
#[derive(Clone)]
pub(crate) struct Hints {
    say: mpsc::Sender<()>,
    unsaid: Arc<Mutex<Unsaid>>,
    heard: watch::Sender<()>,
    news: RunUpdates,
}

impl Hints {
    pub(crate) fn start(servers: &Servers, schema: &str) -> Hints {
        // One that waits to be said says it for all.
        let (say, to_say) = mpsc::channel(1);
        let hints = Hints { say, unsaid: Arc::default(), heard: watch::Sender::new(()), news: RunUpdates::default() };
        let session = Session::of(servers.within).named("typed-sagas listen");
        let Hints { unsaid, heard, news, .. } = hints.clone();
        let task = Task {
            session,
            servers: servers.clone(),
            schema: schema.to_owned(),
            to_say,
            unsaid,
            owed: Vec::new(),
            heard,
            news,
            pause: AGAIN.0,
        };
        tokio::spawn(task.run());
        hints
    }

    /// Runs have become due by what was committed.
    pub(crate) fn say(&self) {
        locked(&self.unsaid).due = true;
        // Full is as good as sent.
        let _ = self.say.try_send(());
    }

    /// These runs have news by what was committed.
    pub(crate) fn tell(&self, runs: &[RunId]) {
        if runs.is_empty() {
            return;
        }
        self.news.tell(runs);
        let now = SystemTime::now();
        let mut older = runs.iter().filter(|run| !is_young(**run, now)).peekable();
        if older.peek().is_some() {
            let unsaid = &mut locked(&self.unsaid).runs;
            let room = MOST_RUNS + 1 - unsaid.len();
            unsaid.extend(older.take(room));
            let _ = self.say.try_send(());
        }
    }

    pub(crate) fn news(&self) -> RunUpdates {
        self.news.clone()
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
    servers: Servers,
    schema: String,
    to_say: mpsc::Receiver<()>,
    unsaid: Arc<Mutex<Unsaid>>,
    /// The channels and payloads that are being said. They stay here if the connection is lost over them.
    owed: Vec<(&'static str, String)>,
    heard: watch::Sender<()>,
    news: RunUpdates,
    /// Before the next try to connect.
    pause: Duration,
}

impl Task {
    async fn run(mut self) {
        while !self.to_say.is_closed() {
            let Ok(primary) = self.servers.primary().await else {
                tokio::time::sleep(NO_PRIMARY).await;
                continue;
            };
            // The store says why it has left a server.
            drop(primary.until_left(self.work_on(&primary)).await);
        }
    }

    /// Until the store is dropped.
    async fn work_on(&mut self, primary: &Arc<Primary>) -> Result<(), Fault> {
        self.pause = AGAIN.0;
        while !self.to_say.is_closed() {
            match self.listen(primary).await {
                Ok(mut listener) => match self.serve(primary, &mut listener).await {
                    Ok(()) => break,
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
        Ok(())
    }

    async fn listen(&self, primary: &Arc<Primary>) -> Result<PgListener, Fault> {
        let (session, chosen) = (self.session.clone(), Arc::clone(primary));
        let pool = PgPoolOptions::new()
            .max_connections(1)
            .max_lifetime(None)
            .idle_timeout(None)
            .acquire_timeout(primary.within)
            .after_connect(move |connection, _| {
                let (session, primary) = (session.clone(), Arc::clone(&chosen));
                Box::pin(async move { primary.set_up(&session, connection).await })
            });
        let pool = pool.connect_with(self.session.options(&primary.renew_options().await?)).await?;
        let mut listener = PgListener::connect_with(&pool).await?;
        listener.eager_reconnect(false);
        primary.in_time(listener.listen_all([DUE, NEWS])).await?;
        // Whatever was said while nobody listened.
        self.heard.send_replace(());
        self.news.tell_of_all();
        Ok(listener)
    }

    fn hear(&self, said: &PgNotification) {
        let Some(rest) = said.payload().strip_prefix(&self.schema) else { return };
        match (said.channel(), rest.strip_prefix('\n')) {
            (DUE, None) if rest.is_empty() => self.heard.send_replace(()),
            (NEWS, Some("")) => self.news.tell_of_all(),
            (NEWS, Some(runs)) => {
                self.news.tell(&runs.split(' ').filter_map(|run| run.parse().ok()).collect::<Vec<RunId>>())
            }
            _ => {}
        }
    }

    /// Until the store is dropped.
    async fn serve(&mut self, primary: &Primary, listener: &mut PgListener) -> Result<(), Fault> {
        loop {
            let mut said = None;
            if !self.owed.is_empty() {
                let (channels, payloads): (Vec<&str>, Vec<String>) = self.owed.iter().cloned().unzip();
                let say = sqlx::query(
                    "SELECT pg_notify(channel, payload) FROM unnest($1::text[], $2::text[]) n (channel, payload)",
                )
                .bind(channels)
                .bind(payloads);
                primary.in_time(say.execute(&mut *listener)).await?;
                self.owed.clear();
            } else {
                tokio::select! {
                    asked = self.to_say.recv() => match asked {
                        Some(()) => {
                            self.owed = std::mem::take(&mut *locked(&self.unsaid)).notifications(&self.schema);
                            continue;
                        }
                        None => return Ok(()),
                    },
                    heard = listener.try_recv() => said = Some(heard?.ok_or(sqlx::Error::WorkerCrashed)?),
                    // A connection that fell silent would be listened to for ever.
                    () = tokio::time::sleep(primary.within) => {
                        primary.in_time(sqlx::query("SELECT 1").execute(&mut *listener)).await?;
                    }
                }
            }
            // Also what was said here: a worker of this process may not know of it yet.
            let buffered = std::iter::from_fn(|| listener.next_buffered());
            said.into_iter().chain(buffered).for_each(|one| self.hear(&one));
            self.pause = AGAIN.0;
            tokio::time::sleep(PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_is_young_only_while_its_id_shows_that_it_has_just_begun() {
        let began = SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000);
        let run = RunId(uuid::Builder::from_unix_timestamp_millis(1_800_000_000_000, &[0; 10]).into_uuid());
        assert!(is_young(run, began + PAUSE));
        assert!(!is_young(run, began + 2 * PAUSE));
        assert!(!is_young(run, began - PAUSE), "its machine's clock is ahead");
        assert!(!is_young(RunId(uuid::Uuid::new_v4()), began));
    }
}
