//! How a store tells those who wait for a run that they should look now. A hint: nothing depends on it but their speed.

use super::writes::{Append, InboxKind, Write};
use saga_model::run::RunId;
use std::sync::Arc;
use tokio::sync::broadcast;

/// So many hints wait for a listener. One that falls further behind hears of all runs.
const KEPT: usize = 64;

/// The channel through which a store says that runs have ended, answered a request or opened a review. Clones are the same channel.
#[derive(Debug, Clone)]
pub struct RunUpdates(broadcast::Sender<Heard>);

/// One hint.
#[derive(Debug, Clone)]
pub struct Heard(Option<Arc<[RunId]>>);

/// Hears what is told from its creation on.
#[derive(Debug)]
pub struct Listener(broadcast::Receiver<Heard>);

impl Default for RunUpdates {
    fn default() -> RunUpdates {
        RunUpdates(broadcast::Sender::new(KEPT))
    }
}

impl RunUpdates {
    /// Says that there is news of these runs. Call it after their commit.
    pub fn tell(&self, runs: &[RunId]) {
        if !runs.is_empty() && self.0.receiver_count() > 0 {
            // It fails only if nobody listens any more.
            let _ = self.0.send(Heard(Some(runs.into())));
        }
    }

    /// Says that there may be news of any run.
    pub fn tell_of_all(&self) {
        let _ = self.0.send(Heard(None));
    }

    /// Begins to listen.
    pub fn listen(&self) -> Listener {
        Listener(self.0.subscribe())
    }

    /// The runs of which these writes are news.
    pub fn among(writes: &[Write]) -> Vec<RunId> {
        let news = |write: &Write| match write {
            Write::Append(append) => is_news(append).then_some(append.run),
            Write::Post(post) => matches!(post.kind, InboxKind::Aside(_)).then_some(post.run),
            Write::Create(_) => None,
        };
        writes.iter().filter_map(news).collect()
    }
}

fn is_news(append: &Append) -> bool {
    let settles_a_request =
        |kind: &str| matches!(kind, "request_answered" | "branches_lost" | "unwind_started" | "went_back" | "held");
    append.head.state.is_terminal()
        || !append.reviews.is_empty()
        || append.entries.iter().any(|entry| settles_a_request(entry.kind))
}

impl Listener {
    /// Waits for the next hint. It never ends once the store is gone.
    pub async fn next(&mut self) -> Heard {
        match self.0.recv().await {
            Ok(heard) => heard,
            Err(broadcast::error::RecvError::Lagged(_)) => Heard(None),
            Err(broadcast::error::RecvError::Closed) => std::future::pending().await,
        }
    }
}

impl Heard {
    /// The runs that it names; `None` stands for all.
    pub fn runs(&self) -> Option<&[RunId]> {
        self.0.as_deref()
    }

    /// Whether it may be about this run.
    pub fn concerns(&self, run: RunId) -> bool {
        self.runs().is_none_or(|runs| runs.contains(&run))
    }
}
