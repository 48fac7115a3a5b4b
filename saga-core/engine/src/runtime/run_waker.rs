//! Wakes a run that is suspended for a permit, a pass or a key, by posting a directive to its inbox.

use super::shared::Shared;
use crate::encoding::Encoding;
use crate::storage::codec;
use crate::storage::writer::Writer;
use saga_model::decide::directive::Directive;
use saga_model::run::RunId;
use saga_store::{InboxPost, StoreError, Write};
use std::sync::Arc;
use tokio::sync::Notify;

/// The services needed to wake a run, in a form that a spawned task can own.
pub(crate) struct RunWaker {
    writer: Writer,
    encoding: Encoding,
    due: Arc<Notify>,
    worker: String,
}

impl RunWaker {
    pub(crate) fn of(shared: &Shared) -> RunWaker {
        let writer = shared.writer.clone();
        let encoding = shared.encoding.clone();
        let due = shared.due.clone();
        RunWaker { writer, encoding, due, worker: shared.worker.0.clone() }
    }

    pub(crate) async fn wake(&self, run: RunId, directive: Directive) -> Result<(), StoreError> {
        self.post_directive(run, directive, None).await
    }

    /// Wakes a run that several workers may wake. `id` deduplicates their messages.
    pub(crate) async fn wake_once(&self, run: RunId, directive: Directive, id: String) -> Result<(), StoreError> {
        self.post_directive(run, directive, Some(id)).await
    }

    async fn post_directive(&self, run: RunId, directive: Directive, once: Option<String>) -> Result<(), StoreError> {
        let post = codec::directive_post(run, &directive, &self.worker, &self.encoding)
            .map_err(|error| StoreError::Unavailable(error.to_string()))?;
        self.post(InboxPost { once, ..post }).await
    }

    pub(crate) async fn post(&self, post: InboxPost) -> Result<(), StoreError> {
        // The store refuses the post only if the run has ended, in which case it needs no waking.
        let committed = self.writer.commit(Write::Post(post), None).await?;
        if !committed.is_delivered {
            self.due.notify_one();
        }
        Ok(())
    }
}
