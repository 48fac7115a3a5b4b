//! The relay, which delivers the messages of an outbox until it is stopped.
//!
//! Keys are served round-robin, and a failing message delays only the messages with the same key.

mod due;

pub use self::due::RelayError;

use super::{AfterFailure, Delivery, Message, Outbox, Publish, PublishError, Undeliverable, gauges};
use crate::StoreError;
use crate::metrics;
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
    /// The maximum number of concurrent deliveries, each for a different key. The default is 64.
    pub at_once: u32,
    /// The interval at which an idle relay polls the outbox. The default is 200 milliseconds.
    pub poll: Duration,
    /// The timeout of one delivery. The default is 10 seconds.
    pub within: Duration,
    /// The backoff after the first failure. It doubles with each attempt, up to `longest_pause`. The default is one
    /// second.
    pub pause: Duration,
    /// The maximum backoff. The default is one minute.
    pub longest_pause: Duration,
    /// The number of attempts after which a message becomes a dead letter. The default, `None`, retries forever, so
    /// messages survive a long outage of the target. An [`Undeliverable`] message becomes a dead letter immediately.
    pub attempts: Option<u32>,
    /// Whether a dead letter blocks later messages with its key until an operator retries or skips it. The default is
    /// `true`, because later messages may depend on it. With `false`, they are delivered, and a retried dead letter
    /// arrives after them.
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

pub(super) const DEAD_LETTER: &str =
    "a message became a dead letter: an operator must retry or skip it, see `saga outbox list`";

const COUNTERS: [(&str, &str); 3] = [
    ("saga_messages_dead_total", "Messages of the outbox that became dead letters."),
    ("saga_messages_delivered_total", "Messages of the outbox that were delivered."),
    ("saga_messages_failed_total", "Failed attempts to deliver a message of the outbox."),
];

/// A running relay. Any number of relays, in any processes, can share one outbox. Dropping it aborts its deliveries.
#[derive(Debug)]
pub struct Relay {
    stop: watch::Sender<bool>,
    task: Option<JoinHandle<()>>,
}

impl Relay {
    /// Starts a relay. Call it within a tokio runtime.
    pub fn start(outbox: impl Outbox, publisher: impl Publish, settings: RelaySettings) -> Relay {
        let (stop, stopped) = watch::channel(false);
        let task = RelayTask::new(outbox, publisher, settings);
        Relay { stop, task: Some(tokio::spawn(task.run(stopped))) }
    }

    /// Stops the relay, and waits for the deliveries in flight.
    pub async fn stop(mut self) {
        self.stop.send_replace(true);
        if let Some(task) = self.task.take() {
            // Ignore a panic: the relay has stopped either way.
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

struct RelayTask<O, P> {
    outbox: Arc<O>,
    publisher: Arc<P>,
    settings: RelaySettings,
}

/// The deliveries in flight. Their messages are kept outside the tasks, so that a panic does not lose them.
#[derive(Default)]
struct InFlight {
    tasks: JoinSet<Result<(), PublishError>>,
    messages: HashMap<Id, Arc<Message>>,
}

/// The task and the result of a delivery.
type Finished = Result<(Id, Result<(), PublishError>), JoinError>;

impl<O: Outbox, P: Publish> RelayTask<O, P> {
    fn new(outbox: O, publisher: P, settings: RelaySettings) -> Self {
        // Initialized to 0, so that an alert sees the first increase.
        for (name, description) in COUNTERS {
            metrics::describe_counter!(name, description);
            metrics::counter!(name).increment(0);
        }
        let publisher = Arc::new(publisher);
        outbox.targets().add(&publisher);
        RelayTask { outbox: Arc::new(outbox), publisher, settings }
    }

    async fn run(self, stopped: watch::Receiver<bool>) {
        tokio::select! {
            () = self.deliver(stopped) => {}
            never = gauges::export(&*self.outbox) => match never {},
        }
    }

    async fn deliver(&self, mut stopped: watch::Receiver<bool>) {
        let mut in_flight = InFlight::default();
        let mut delivered = Vec::new();
        // The key that was served last.
        let mut after = String::new();
        loop {
            if let Err(error) = self.acknowledge(&mut delivered).await {
                tracing::warn!(target: "saga_core::outbox::relay", %error, "could not store which messages were delivered; they may be sent again");
            }
            let is_stopped = *stopped.borrow();
            if !is_stopped {
                if let Err(error) = self.start_deliveries(&mut in_flight, &mut after).await {
                    tracing::warn!(target: "saga_core::outbox::relay", %error, "could not read the outbox");
                }
            } else if in_flight.tasks.is_empty() {
                return;
            }
            tokio::select! {
                Some(first) = in_flight.tasks.join_next_with_id() => {
                    self.collect(first, &mut in_flight, &mut delivered).await;
                }
                () = tokio::time::sleep(self.settings.poll) => {}
                _ = stopped.changed(), if !is_stopped => {}
            }
        }
    }

    /// Handles `first`, and all other deliveries that finished while the outbox was busy, to acknowledge them at once.
    async fn collect(&self, first: Finished, in_flight: &mut InFlight, delivered: &mut Vec<Delivery>) {
        let others: Vec<_> = std::iter::from_fn(|| in_flight.tasks.try_join_next_with_id()).collect();
        for joined in std::iter::once(first).chain(others) {
            let (task, outcome) = joined.unwrap_or_else(|error| (error.id(), Err("the publisher panicked".into())));
            let Some(message) = in_flight.messages.remove(&task) else { continue };
            match outcome {
                Ok(()) => delivered.push(message.delivery()),
                Err(error) => self.failed(&message, &error).await,
            }
        }
    }

    /// Starts as many deliveries as the concurrency limit allows.
    async fn start_deliveries(&self, in_flight: &mut InFlight, after: &mut String) -> Result<(), StoreError> {
        let capacity = self.settings.at_once.saturating_sub(u32::try_from(in_flight.tasks.len()).unwrap_or(u32::MAX));
        if capacity == 0 {
            return Ok(());
        }
        // Longer than any delivery, so that no other relay takes a message that is still in flight.
        let hold = self.settings.within * 2 + Duration::from_secs(5);
        let messages = self.outbox.take(after, capacity, hold).await?;
        if let Some(last) = last_served(after, &messages) {
            *after = last;
        }
        for message in messages.into_iter().map(Arc::new) {
            let publisher = self.publisher.clone();
            let within = self.settings.within;
            let sent = message.clone();
            let task = in_flight.tasks.spawn(async move {
                // Validate again: the step that wrote the message may have run in a process without this target.
                publisher.accepts(&sent.topic, &sent.key, &sent.body)?;
                let published = tokio::time::timeout(within, publisher.publish(&sent)).await;
                published.unwrap_or_else(|_| Err(format!("no answer within {within:?}").into()))
            });
            in_flight.messages.insert(task.id(), message);
        }
        Ok(())
    }

    /// Deletes the delivered messages from the outbox. After a failure, they stay in `delivered` for the next call.
    async fn acknowledge(&self, delivered: &mut Vec<Delivery>) -> Result<(), StoreError> {
        if delivered.is_empty() {
            return Ok(());
        }
        self.outbox.delivered(delivered.clone()).await?;
        metrics::counter!("saga_messages_delivered_total").increment(delivered.len() as u64);
        delivered.clear();
        Ok(())
    }

    async fn failed(&self, message: &Message, error: &PublishError) {
        let Message { id, topic, attempt, .. } = message;
        metrics::counter!("saga_messages_failed_total").increment(1);
        let why = error.to_string();
        let is_permanent = Undeliverable::within(&**error).is_some();
        let is_last_attempt = self.settings.attempts.is_some_and(|most| *attempt >= most);
        let next = if is_permanent || is_last_attempt {
            metrics::counter!("saga_messages_dead_total").increment(1);
            tracing::error!(target: "saga_core::outbox::relay", %id, topic, attempt, why, "{DEAD_LETTER}");
            AfterFailure::Dead { holds_key: self.settings.hold_keys }
        } else {
            tracing::warn!(target: "saga_core::outbox::relay", %id, topic, attempt, why, "could not deliver a message; the relay will retry");
            let pause = Retry::doubling(self.settings.pause, self.settings.longest_pause).delay(*attempt, 0.0);
            AfterFailure::Retry { pause }
        };
        if let Err(error) = self.outbox.undelivered(message.delivery(), why, next).await {
            tracing::warn!(target: "saga_core::outbox::relay", %id, %error, "could not store that a delivery failed: the message waits until its reservation ends");
        }
    }
}

/// Returns the message key that comes last in the round-robin order starting after `after`.
fn last_served(after: &str, messages: &[Message]) -> Option<String> {
    // The keys up to `after` are served after the wrap-around, so they rank last: `true` sorts after `false`.
    messages.iter().map(|message| &message.key).max_by_key(|key| (key.as_str() <= after, *key)).cloned()
}
