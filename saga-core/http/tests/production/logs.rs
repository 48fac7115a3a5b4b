//! Records the log lines of the current thread.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::{Arc, Mutex};
use tracing::field::Field;
use tracing::subscriber::{DefaultGuard, NoSubscriber};
use tracing::{Dispatch, Event, Level, Subscriber};
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

/// The beginnings of the warnings that only report an event. Reviews are counted in the store.
const REPORTS: [&str; 5] = [
    "attempt failed",
    "a step keeps failing",
    "took over a run",
    "a circuit breaker has opened",
    "a review was opened",
];

/// The number of lines with each level and message.
type Counts = BTreeMap<(Level, String), usize>;

struct Recorder(Arc<Mutex<Counts>>);

impl<S: Subscriber> Layer<S> for Recorder {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut message = String::new();
        event.record(&mut |field: &Field, value: &dyn Debug| {
            if field.name() == "message" {
                message = format!("{value:?}");
            }
        });
        *self.0.lock().unwrap().entry((*event.metadata().level(), message)).or_default() += 1;
    }
}

pub(super) struct Logs {
    counts: Arc<Mutex<Counts>>,
    _recording: DefaultGuard,
}

impl Logs {
    pub(super) fn record() -> Logs {
        // With only one subscriber, tracing lets a test on another thread disable a log statement for this one too.
        std::mem::forget(Dispatch::new(NoSubscriber::new()));
        let counts = Arc::default();
        let filter = filter_fn(|metadata| metadata.is_event() && *metadata.level() <= Level::INFO);
        let subscriber = tracing_subscriber::registry().with(Recorder(Arc::clone(&counts)).with_filter(filter));
        Logs { counts, _recording: tracing::subscriber::set_default(subscriber) }
    }

    /// Discards the lines that are logged during `work`.
    pub(super) async fn ignore(&self, work: impl Future<Output = ()>) {
        let before = self.counts.lock().unwrap().clone();
        work.await;
        *self.counts.lock().unwrap() = before;
    }

    /// Returns the number of lines with this level that contain `text`.
    pub(super) fn count(&self, level: Level, text: &str) -> usize {
        let counts = self.counts.lock().unwrap();
        counts.iter().filter(|(line, _)| line.0 == level && line.1.contains(text)).map(|(_, count)| count).sum()
    }

    /// Returns the warnings and errors that ask a person to do something, with their counts.
    pub(super) fn calls_for_action(&self) -> BTreeMap<String, usize> {
        let mut calls = BTreeMap::new();
        for ((level, message), count) in self.counts.lock().unwrap().iter() {
            let is_report = REPORTS.iter().any(|report| message.starts_with(report));
            if *level <= Level::WARN && !is_report {
                calls.insert(message.clone(), *count);
            }
        }
        calls
    }
}
