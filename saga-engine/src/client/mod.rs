//! The [`Client`], which starts runs, sends signals, cancels, and reads state. It needs only a store, so it can run in
//! another process than the workers.

pub mod amounts;
mod decisions;
mod deduplication;
mod directives;
pub mod error;
pub mod handle;
pub mod inside;
pub mod outcome_or_review;
pub mod quarantine;
pub(crate) mod repeated_start;
mod requests;
#[cfg(feature = "schedules")]
pub mod schedules;
mod signal_shapes;
pub mod start;
pub mod status;
pub mod step_view;
pub mod untyped_handle;

use self::error::ClientError;
use self::signal_shapes::SignalShapeCache;
use crate::runtime::completion::CompletionWaiters;
use crate::runtime::leases::HeldLeases;
use crate::storage::codec;
use crate::storage::encoding::{Encoding, PayloadCodec};
use crate::storage::writer::Writer;
use saga_model::decide::Command;
use saga_model::journal::Run;
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_store::blobs::{Blob, BlobError, BlobReader, Blobs};
use saga_store::{
    InboxKind, InboxPost, Page, Refused, ReviewRow, RunFilter, RunRow, Store, StoreError, Write, Written, after,
};
use std::fmt;
use std::sync::Arc;
use tokio::sync::Notify;

/// Starts runs, finds them, and decides their reviews. A client needs a store, and no engine in the same process. Cheap to clone.
#[derive(Clone)]
pub struct Client {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) writer: Writer,
    /// Woken when something may be due in this process.
    pub(crate) due: Arc<Notify>,
    pub(crate) completions: Arc<CompletionWaiters>,
    pub(crate) leases: Option<Arc<HeldLeases>>,
    pub(crate) signal_shapes: Arc<SignalShapeCache>,
    /// The simulator replaces it; everything else uses [`Client::encoding()`].
    #[doc(hidden)]
    pub encoding: Encoding,
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").finish_non_exhaustive()
    }
}

impl Client {
    /// Makes a client for this store. Call it within a tokio runtime.
    pub fn new(store: Arc<dyn Store>) -> Client {
        crate::telemetry::metrics::register_client();
        let writer = Writer::start(store.clone());
        Client {
            store,
            writer,
            due: Arc::default(),
            completions: Arc::default(),
            leases: None,
            signal_shapes: Arc::default(),
            encoding: Encoding::default(),
        }
    }

    /// Sets the codec that encodes payloads. It must be the codec of the engines that use the same store.
    #[must_use]
    pub fn with_codec(self, codec: impl PayloadCodec) -> Client {
        Client { encoding: self.encoding.with_codec(codec), ..self }
    }

    /// Sets the place for large inputs and outputs. It must be that of the engines that use the same store.
    #[must_use]
    pub fn with_blobs(self, blobs: Blobs) -> Client {
        Client { encoding: self.encoding.with_blobs(blobs.for_store(self.store.clone())), ..self }
    }

    /// Begins to read a blob, such as one that a saga has returned.
    ///
    /// # Errors
    /// When the client has no blob store, that does not answer, or the blob is missing or damaged.
    pub async fn read_blob(&self, blob: &Blob) -> Result<BlobReader, BlobError> {
        // A reader needs no run of its own.
        BlobReader::open(self.encoding.blob_access(RunId(uuid::Uuid::nil()), false), blob).await
    }

    /// The same client, for looking at runs also where a payload cannot be decoded.
    #[doc(hidden)]
    pub fn lenient(self) -> Client {
        Client { encoding: self.encoding.lenient(), ..self }
    }

    /// Returns the codec and the blob store that payloads pass through.
    #[doc(hidden)]
    pub fn encoding(&self) -> &Encoding {
        &self.encoding
    }

    /// The store.
    pub fn store(&self) -> &Arc<dyn Store> {
        &self.store
    }

    /// Lists runs, newest first: `client.runs(RunFilter::default().label(order::customer().is("C-17")), Page::first(50))`.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn runs(&self, filter: RunFilter, page: Page) -> Result<Vec<RunRow>, ClientError> {
        Ok(self.store.list(filter, page).await?)
    }

    /// Lists the open reviews, oldest first: decisions that wait for a person. For the next page use [`Client::reviews_after`]: `page` counts rows, and
    /// reviews that you decide leave the list.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn reviews(&self, page: Page) -> Result<Vec<ReviewRow>, ClientError> {
        Ok(self.store.reviews(true, page).await?)
    }

    /// Lists the open reviews behind this one, oldest first, at most `limit`. It may have been decided meanwhile.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn reviews_after(&self, last: &ReviewRow, limit: u32) -> Result<Vec<ReviewRow>, ClientError> {
        let key = |row: &ReviewRow| (row.opened, row.run, row.review);
        Ok(after(|page| self.store.reviews(true, page), key, &key(last), limit).await?)
    }

    /// Reads the journal, and returns the whole state of the run: for consoles and tests.
    ///
    /// # Errors
    /// When there is no such run, or its journal cannot be read.
    pub async fn inspect(&self, run: RunId) -> Result<Run, ClientError> {
        if self.store.run(run).await?.is_none() {
            return Err(Refused::NoSuchRun(run).into());
        }
        Ok(codec::load(&*self.store, &self.encoding, run).await?)
    }

    /// Puts a signal into a run's inbox whose type is known to whoever calls.
    pub(crate) async fn send_untyped(&self, run: RunId, name: &str, payload: Payload) -> Result<(), ClientError> {
        self.post(self.signal_item(run, name, payload, None)?).await.map(drop)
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
        mut command: Command,
        by: &str,
        note: &str,
    ) -> Result<InboxPost, ClientError> {
        let body = codec::encode_command(&mut command, &self.encoding)?;
        Ok(InboxPost { run, kind, body, by: by.to_owned(), note: note.to_owned(), once: None })
    }

    /// Returns the number of the item in the inbox.
    #[doc(hidden)]
    pub async fn post(&self, post: InboxPost) -> Result<u64, ClientError> {
        let run = post.run;
        match self.writer.write(Write::Post(post)).await?? {
            Written::Posted { number, .. } => {
                if let Some(leases) = &self.leases {
                    leases.notify_inbox(run, number);
                }
                self.due.notify_one();
                Ok(number)
            }
            _ => Err(StoreError::Unavailable("the store gave an unexpected answer to a post".to_owned()).into()),
        }
    }
}
