//! The [`Client`], which starts, signals, cancels and inspects runs. It needs only a store, not a worker.

pub mod amounts;
mod deduplication;
mod descriptions;
mod directives;
pub mod error;
pub mod handle;
pub mod inside;
pub mod outcome_or_review;
pub mod progress;
pub mod quarantine;
pub(crate) mod repeated_start;
mod requests;
#[cfg(feature = "schedules")]
pub mod schedules;
pub mod start;
pub mod state;
pub mod status;
pub mod step_view;
pub mod untyped_handle;

use self::descriptions::DescriptionCache;
use self::error::ClientError;
use crate::authoring::Identity;
use crate::encoding::{Encoding, PayloadCodec};
use crate::runtime::completion::CompletionWaiters;
use crate::runtime::leases::HeldLeases;
use crate::storage::codec;
use crate::storage::writer::{Committed, Writer};
use crate::sync::Mutex;
use saga_model::decide::Command;
use saga_model::decide::directive::Directive;
use saga_model::journal::{Decision, QUARANTINE_REVIEW, Run};
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_store::blobs::{Blob, BlobError, BlobReader, Blobs};
use saga_store::{
    DefinitionRow, InboxItem, InboxKind, InboxPost, Page, Refused, ReviewRow, RunFilter, RunQuery, RunRow, Store,
    StoreError, Write, Written, after, limits,
};
use std::fmt;
use std::sync::Arc;
use tokio::sync::Notify;

/// Starts runs, finds them and decides their reviews.
///
/// A client needs only a store, so it can run in a process without an engine. It is cheap to clone. Any method that
/// reaches the store can fail with [`ClientError::Store`].
#[derive(Clone)]
pub struct Client {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) writer: Writer,
    /// Notifies this process's worker that a run may be due.
    pub(crate) due: Arc<Notify>,
    pub(crate) completions: Arc<CompletionWaiters>,
    pub(crate) leases: Option<Arc<HeldLeases>>,
    pub(crate) descriptions: Arc<DescriptionCache>,
    /// The seed of run IDs, as the store last reported it. The store refuses a start if this is out of date.
    pub(crate) id_seed: Arc<Mutex<Option<uuid::Uuid>>>,
    /// The sagas of the engine that this client belongs to, if any, each with its owner.
    pub(crate) local_sagas: Arc<Vec<(DefinitionRow, Identity, &'static str)>>,
    /// Public so that the simulator can replace it. All other code uses [`Client::encoding()`].
    #[doc(hidden)]
    pub encoding: Encoding,
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").finish_non_exhaustive()
    }
}

impl Client {
    /// Creates a client for this store. Call it within a tokio runtime.
    pub fn new(store: Arc<dyn Store>) -> Client {
        crate::telemetry::metrics::register_client();
        let writer = Writer::start(store.clone());
        Client {
            store,
            writer,
            due: Arc::default(),
            completions: Arc::default(),
            leases: None,
            descriptions: Arc::default(),
            id_seed: Arc::default(),
            local_sagas: Arc::default(),
            encoding: Encoding::default(),
        }
    }

    /// Sets the payload codec. It must match that of the engines on the same store.
    #[must_use]
    pub fn with_codec(self, codec: impl PayloadCodec) -> Client {
        Client { encoding: self.encoding.with_codec(codec), ..self }
    }

    /// Sets the blob store for large inputs and outputs. It must match that of the engines on the same store.
    #[must_use]
    pub fn with_blobs(self, blobs: Blobs) -> Client {
        Client { encoding: self.encoding.with_blobs(blobs.for_store(self.store.clone())), ..self }
    }

    /// Opens a blob for streaming, such as one that a saga returned.
    ///
    /// # Errors
    /// Fails if the client has no blob store, the blob store is unavailable, or the blob is missing or corrupt.
    pub async fn read_blob(&self, blob: &Blob) -> Result<BlobReader, BlobError> {
        // The run ID is used only for writing blobs, so any ID will do.
        BlobReader::open(self.encoding.blob_access(RunId(uuid::Uuid::nil()), false), blob).await
    }

    /// Returns a client that can inspect runs even if a payload cannot be decoded.
    #[doc(hidden)]
    pub fn lenient(self) -> Client {
        Client { encoding: self.encoding.lenient(), ..self }
    }

    /// Returns a client that reads through `store`, which must be a view of this client's store.
    #[doc(hidden)]
    pub fn reading_from(&self, store: Arc<dyn Store>) -> Client {
        Client { store, ..self.clone() }
    }

    /// Returns the codec and the blob store that payloads pass through.
    #[doc(hidden)]
    pub fn encoding(&self) -> &Encoding {
        &self.encoding
    }

    /// Returns the store that this client uses.
    pub fn store(&self) -> &Arc<dyn Store> {
        &self.store
    }

    /// Lists runs, newest first: `client.runs(RunFilter::default(), Page::first(50))`.
    ///
    /// To search by label, use [`Client::query_runs`].
    pub async fn runs(&self, filter: RunFilter, page: Page) -> Result<Vec<RunRow>, ClientError> {
        Ok(self.store.list(filter, page).await?)
    }

    /// Like [`Client::runs`], with conditions on labels: `RunQuery::default().label(order::customer().is("C-17"))`.
    /// For the next page, prefer [`RunQuery::after`] to an offset, which shifts as runs start.
    pub async fn query_runs(&self, query: RunQuery, page: Page) -> Result<Vec<RunRow>, ClientError> {
        Ok(saga_store::FailureReader::default().query_runs(&*self.store, query, page).await?)
    }

    /// Lists the open reviews, oldest first.
    ///
    /// Use [`Client::reviews_after`] for the next page. `page` is offset-based, so it skips rows once you have decided
    /// some reviews.
    pub async fn reviews(&self, page: Page) -> Result<Vec<ReviewRow>, ClientError> {
        Ok(self.store.reviews(true, page).await?)
    }

    /// Lists up to `limit` open reviews after `last`, oldest first. `last` does not have to be open any more.
    pub async fn reviews_after(&self, last: &ReviewRow, limit: u32) -> Result<Vec<ReviewRow>, ClientError> {
        Ok(after(|page| self.store.reviews(true, page), ReviewRow::sort_key, &last.sort_key(), limit).await?)
    }

    /// Decides a review. [`ReviewRow::actions`] lists the possible decisions.
    ///
    /// A worker applies the decision after this call returns. For a quarantined run (review [`QUARANTINE_REVIEW`]), the
    /// store applies it before the call returns, because the run may be impossible to load.
    ///
    /// # Errors
    /// Fails with [`Refused::ReviewNotOpen`], or with [`Refused::AlreadyRequested`] if another decision is pending. For
    /// a quarantined run it can also fail with [`Refused::NotOffered`] and [`Refused::NoEvidence`].
    pub async fn decide(
        &self,
        run: RunId,
        review: u32,
        decision: Decision,
        by: &str,
        note: &str,
    ) -> Result<(), ClientError> {
        if review == QUARANTINE_REVIEW {
            return quarantine::decide(self, run, decision, by, note).await;
        }
        let command = Command::Decide { review, decision, by: by.to_owned(), note: note.to_owned() };
        self.post(self.item(run, InboxKind::Decision { review }, command, by, note)?).await.map(drop)
    }

    /// Decides the review of a refused `retriable` step by skipping that step: it counts as not applied, and the body
    /// continues after it. `note` gives the reason.
    ///
    /// A worker applies the decision after this call returns. It refuses the decision, and the review stays open, if
    /// the step may have an effect or the saga needs its result.
    ///
    /// # Errors
    /// Fails with [`Refused::ReviewNotOpen`].
    pub async fn skip(&self, run: RunId, review: u32, by: &str, note: &str) -> Result<(), ClientError> {
        if self.inspect(run).await?.open_review().is_none_or(|open| open.number != review) {
            return Err(Refused::ReviewNotOpen { run, review }.into());
        }
        let skip = Directive::Skip { review, by: by.to_owned(), note: note.to_owned() };
        self.post(InboxPost { note: note.to_owned(), ..self.directive_item(run, &skip, by)? }).await.map(drop)
    }

    /// Returns the complete state of a run, folded from its journal. Intended for consoles and tests.
    ///
    /// # Errors
    /// Fails if the run does not exist or its journal cannot be read.
    pub async fn inspect(&self, run: RunId) -> Result<Run, ClientError> {
        if self.store.run(run).await?.is_none() {
            return Err(Refused::NoSuchRun(run).into());
        }
        Ok(codec::load(&*self.store, &self.encoding, run).await?)
    }

    pub(crate) fn signal_item(
        &self,
        run: RunId,
        name: &str,
        payload: Payload,
        once: Option<String>,
    ) -> Result<InboxPost, ClientError> {
        let command = Command::Signal { name: name.to_owned(), payload };
        Ok(InboxPost { once, ..self.item(run, InboxKind::Signal { name: name.to_owned() }, command, "signal", "")? })
    }

    pub(crate) fn cancel_item(&self, run: RunId, by: &str, reason: &str) -> Result<InboxPost, ClientError> {
        self.item(run, InboxKind::Cancel, Command::Cancel { by: by.to_owned(), reason: reason.to_owned() }, by, reason)
    }

    pub(crate) fn item(
        &self,
        run: RunId,
        kind: InboxKind,
        command: Command,
        by: &str,
        note: &str,
    ) -> Result<InboxPost, ClientError> {
        Ok(InboxPost { note: note.to_owned(), ..codec::inbox_post(run, kind, command, by, &self.encoding)? })
    }

    /// Returns all the items in a run's inbox, in order.
    async fn inbox_items(&self, run: RunId) -> Result<Vec<InboxItem>, ClientError> {
        let mut items: Vec<InboxItem> = Vec::new();
        loop {
            let after = items.last().map_or(0, |last| last.number);
            let page = self.store.inbox(run, after, limits::LONGEST_BATCH).await?;
            let is_last_page = page.len() < limits::LONGEST_BATCH as usize;
            items.extend(page);
            if is_last_page {
                return Ok(items);
            }
        }
    }

    /// Posts an item to a run's inbox, and returns its number.
    #[doc(hidden)]
    pub async fn post(&self, post: InboxPost) -> Result<u64, ClientError> {
        let run = post.run;
        let Committed { result, is_delivered } = self.writer.commit(Write::Post(post), None).await?;
        self.finish_post(run, result?, is_delivered)
    }

    /// Like [`Client::post`], but posts nothing and returns `None` if the run has changed since `seen` was read.
    pub(crate) async fn post_if_unchanged(&self, post: InboxPost, seen: &RunRow) -> Result<Option<u64>, ClientError> {
        match self.store.post_if_unchanged(post, seen.length, seen.inbox_last).await? {
            Ok(written) => self.finish_post(seen.run, written, false).map(Some),
            Err(Refused::WrongLength { .. } | Refused::InboxMoved { .. }) => Ok(None),
            Err(refused) => Err(refused.into()),
        }
    }

    /// Tells this process's worker of a new inbox item, unless its commit has delivered it. Returns the item's number.
    fn finish_post(&self, run: RunId, written: Written, is_delivered: bool) -> Result<u64, ClientError> {
        let Written::Posted { number, .. } = written else {
            return Err(StoreError::Unavailable("the store gave an unexpected answer to a post".to_owned()).into());
        };
        if !is_delivered {
            if let Some(leases) = &self.leases {
                leases.notify_inbox(run, number);
            }
            self.due.notify_one();
        }
        Ok(number)
    }
}
