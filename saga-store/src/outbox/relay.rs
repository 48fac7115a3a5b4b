//! The relay: delivers the messages of the outbox until you stop it.
//!
//! A message that cannot be delivered delays only messages with the same key. All keys get their turn. Decides which message becomes a dead letter.

use super::{AfterFailure, Delivery, Message, Outbox, Publish, PublishError, Undeliverable};
use saga_model::contract::Retry;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::{Id, JoinError, JoinHandle, JoinSet};

/// The settings of a [`Relay`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct RelaySettings {
    /// How many messages the relay delivers at once, each with another key. The default is 64.
    pub at_once: u32,
    /// How often an idle relay looks into the outbox. The default is 200 milliseconds.
    pub poll: Duration,
    /// How long one delivery may take. The default is 10 seconds.
    pub within: Duration,
    /// The pause after a first failure. It doubles with each try, up to `longest_pause`. The default is one second.
    pub pause: Duration,
    /// The longest pause. The default is a minute.
    pub longest_pause: Duration,
    /// How many attempts a message gets before it becomes a dead letter. The default is `None`, no limit: when the target is away for a day, its messages
    /// arrive afterwards. An [`Undeliverable`] message becomes a dead letter at once.
    pub attempts: Option<u32>,
    /// Whether the next messages of a key wait behind a dead letter until an operator retries or skips it. The default is `true`: they may depend on it.
    /// With `false` they go on at once, and a dead letter that is retried arrives after them.
    pub hold_keys: bool,
}

impl Default for RelaySettings {
    fn default() -> Self {
        RelaySettings {
            at_once: 64,
            poll: Duration::from_millis(200),
            within: Duration::from_secs(10),
            pause: Duration::from_secs(1),
            longest_pause: Duration::from_secs(60),
            attempts: None,
            hold_keys: true,
        }
    }
}

const COUNTERS: [(&str, &str); 3] = [
    ("saga_messages_dead_total", "Messages of the outbox that became dead letters."),
    ("saga_messages_delivered_total", "Messages of the outbox that were delivered."),
    ("saga_messages_failed_total", "Failed attempts to deliver a message of the outbox."),
];

/// A running relay. Any number of relays can work on one outbox, in any processes. If you drop it, it stops without waiting for its deliveries.
#[derive(Debug)]
pub struct Relay {
    stop: watch::Sender<bool>,
    task: Option<JoinHandle<()>>,
}

impl Relay {
    /// Starts a relay. Call it within a tokio runtime.
    pub fn start(outbox: impl Outbox, publisher: impl Publish, settings: RelaySettings) -> Relay {
        // At 0, so that an alert sees the first increase.
        for (name, description) in COUNTERS {
            metrics::describe_counter!(name, description);
            metrics::counter!(name).increment(0);
        }
        let (stop, stopped) = watch::channel(false);
        let publisher = Arc::new(publisher);
        outbox.targets().add(&publisher);
        let working = Working { outbox: Arc::new(outbox), publisher, settings };
        Relay { stop, task: Some(tokio::spawn(working.run(stopped))) }
    }

    /// Stops the relay: it begins no more deliveries, and waits for the running ones.
    pub async fn stop(mut self) {
        self.stop.send_replace(true);
        if let Some(task) = self.task.take() {
            // A relay that panicked has stopped too.
            drop(task.await);
        }
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        if let Some(task) = &self.task {
            task.abort();
        }
    }
}

struct Working<O, P> {
    outbox: Arc<O>,
    publisher: Arc<P>,
    settings: RelaySettings,
}

/// The deliveries that have not ended. A task that panics takes its message along: so that is kept beside it.
#[derive(Default)]
struct UnderWay {
    tasks: JoinSet<Result<(), PublishError>>,
    messages: HashMap<Id, Arc<Message>>,
}

impl UnderWay {
    fn ended(&mut self, ended: Result<(Id, Result<(), PublishError>), JoinError>) -> Option<Ended> {
        let (id, outcome) = match ended {
            Ok(ended) => ended,
            Err(error) => (error.id(), Err("the publisher panicked".into())),
        };
        self.messages.remove(&id).map(|message| (message, outcome))
    }

    async fn next(&mut self) -> Option<Ended> {
        let ended = self.tasks.join_next_with_id().await?;
        self.ended(ended)
    }

    fn try_next(&mut self) -> Option<Ended> {
        let ended = self.tasks.try_join_next_with_id()?;
        self.ended(ended)
    }
}

/// A delivery that has ended, and what was wrong with it if it failed.
type Ended = (Arc<Message>, Result<(), PublishError>);

impl<O: Outbox, P: Publish> Working<O, P> {
    async fn run(self, mut stopped: watch::Receiver<bool>) {
        let mut under_way = UnderWay::default();
        let mut arrived = Vec::new();
        // The key that was served last.
        let mut after = String::new();
        loop {
            self.acknowledge(&mut arrived).await;
            let is_stopped = *stopped.borrow();
            if !is_stopped {
                self.begin(&mut under_way, &mut after).await;
            } else if under_way.tasks.is_empty() {
                return;
            }
            tokio::select! {
                Some(ended) = under_way.next() => {
                    // And all that ended while the outbox was busy: they share one answer.
                    let others: Vec<Ended> = std::iter::from_fn(|| under_way.try_next()).collect();
                    for (message, outcome) in std::iter::once(ended).chain(others) {
                        match outcome {
                            Ok(()) => arrived.push(message.delivery()),
                            Err(error) => self.failed(&message, &error).await,
                        }
                    }
                }
                () = tokio::time::sleep(self.settings.poll) => {}
                _ = stopped.changed(), if !is_stopped => {}
            }
        }
    }

    /// Begins as many deliveries as there is room for.
    async fn begin(&self, under_way: &mut UnderWay, after: &mut String) {
        let room = self.settings.at_once.saturating_sub(u32::try_from(under_way.tasks.len()).unwrap_or(u32::MAX));
        if room == 0 {
            return;
        }
        // Longer than all that a delivery may take, so that nobody takes what is still on its way.
        let hold = self.settings.within * 2 + Duration::from_secs(5);
        let messages = self.outbox.take(after, room, hold).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "the outbox does not answer");
            Vec::new()
        });
        if let Some(last) = last_served(after, &messages) {
            *after = last;
        }
        for message in messages.into_iter().map(Arc::new) {
            let (publisher, within, sent) = (self.publisher.clone(), self.settings.within, message.clone());
            let task = under_way.tasks.spawn(async move {
                // The step that wrote it may have run where there was no such target.
                publisher.accepts(&sent.topic, &sent.key, &sent.body)?;
                let published = tokio::time::timeout(within, publisher.publish(&sent)).await;
                published.unwrap_or_else(|_| Err(format!("no answer within {within:?}").into()))
            });
            under_way.messages.insert(task.id(), message);
        }
    }

    /// Takes away what arrived. What the outbox does not hear now, it is told again.
    async fn acknowledge(&self, arrived: &mut Vec<Delivery>) {
        if arrived.is_empty() {
            return;
        }
        match self.outbox.delivered(arrived.clone()).await {
            Ok(()) => {
                metrics::counter!("saga_messages_delivered_total").increment(arrived.len() as u64);
                arrived.clear();
            }
            Err(error) => {
                tracing::warn!(%error, "could not store which messages were delivered; they may be sent again")
            }
        }
    }

    async fn failed(&self, message: &Message, error: &PublishError) {
        let Message { id, topic, attempt, .. } = message;
        metrics::counter!("saga_messages_failed_total").increment(1);
        let (why, never) = (error.to_string(), Undeliverable::within(&**error).is_some());
        let next = if never || self.settings.attempts.is_some_and(|most| *attempt >= most) {
            metrics::counter!("saga_messages_dead_total").increment(1);
            tracing::error!(%id, topic, attempt, why, "gave up a message: an operator has to retry or skip it, see `saga outbox list`");
            AfterFailure::Dead { holds_key: self.settings.hold_keys }
        } else {
            tracing::warn!(%id, topic, attempt, why, "could not deliver a message; the relay tries again");
            let pause = Retry::doubling(self.settings.pause, self.settings.longest_pause).delay(*attempt, 0.0);
            AfterFailure::Retry { pause }
        };
        if let Err(error) = self.outbox.undelivered(message.delivery(), why, next).await {
            tracing::warn!(%id, %error, "could not store that a delivery failed: the message waits until its reservation ends");
        }
    }
}

/// The last of these keys, counted from the one behind `after`.
fn last_served(after: &str, messages: &[Message]) -> Option<String> {
    messages.iter().map(|message| &message.key).max_by_key(|key| (key.as_str() <= after, *key)).cloned()
}
