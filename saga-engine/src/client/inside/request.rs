//! What a client asks of the caller's transaction, in the same way for every database.
//!
//! Decides what the answers mean. Knows no SQL, and does not know whether a database blocks or is awaited.

use crate::client::deduplication::Message;
use crate::client::error::ClientError;
use crate::client::repeated_start::{Existing, StartRequest};
use crate::client::signal_shapes;
use crate::client::untyped_handle::Origin;
use crate::storage::encoding::Encoding;
use saga_model::run::RunId;
use saga_store::{DefinitionRow, InboxItem, InboxPost, NewRun, Refused, StoreError, StoredEntry, limits};
use std::fmt;

/// A store that can write in a transaction that you began: see [`StartRun::inside`](crate::StartRun::inside).
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot write in a transaction of yours",
    label = "pass the store of the transaction's database: a `PgStore` for sqlx, a `SqliteStore` for rusqlite"
)]
pub trait JoinsTransactions: Clone + Send + 'static {
    /// A borrowed connection with an open transaction.
    type Connection<'a>;
    /// A transaction that can be committed.
    type Transaction<'a>;
    /// The error of the database's driver.
    type Error: Send + 'static;
    /// `T` itself if the driver blocks; otherwise a future of it.
    type Answer<'a, T: Send + 'static>;

    /// Carries the request out, with [`Request::perform`].
    fn perform_inside<'a, T: Send + 'static>(
        &self,
        connection: Self::Connection<'a>,
        request: Request<T>,
    ) -> Self::Answer<'a, Result<T, ClientError>>;

    /// Commits, and answers with the result of `then`.
    fn commit_then<'a, T: Send + 'static>(
        &self,
        transaction: Self::Transaction<'a>,
        then: impl FnOnce() -> T + Send + 'static,
    ) -> Self::Answer<'a, Result<T, Self::Error>>;
}

/// The caller's transaction, as a store presents it to a [`Request`]. It sees its own writes, and a refusal leaves it usable.
pub trait OpenTransaction {
    /// The run with this key.
    fn find(&mut self, tenant: &str, key: &str) -> impl Future<Output = Result<Option<KnownRun>, StoreError>>;

    /// The first two entries of a run's journal.
    fn first_entries(&mut self, run: RunId) -> impl Future<Output = Result<Vec<StoredEntry>, StoreError>>;

    /// See [`Store::described`](saga_store::Store::described).
    fn described(&mut self, definition: &DefinitionRow) -> impl Future<Output = Result<Option<String>, StoreError>>;

    /// Creates the run, unless its key is taken. Answers with the run that has the key now.
    fn create(&mut self, new: NewRun) -> impl Future<Output = Result<KnownRun, ClientError>>;

    /// Posts a signal or a cancel to the run with this key.
    fn post(&mut self, tenant: &str, key: &str, post: InboxPost) -> impl Future<Output = Result<(), ClientError>>;

    /// See [`RunRow::is_cancelled`](saga_store::RunRow::is_cancelled). A store that cannot tell answers `false`.
    fn is_cancelled(&mut self, run: RunId) -> impl Future<Output = Result<bool, StoreError>> {
        let _ = run;
        std::future::ready(Ok(false))
    }

    /// The item that has this deduplication ID for the run with this key, if the store can tell: see
    /// [`DeduplicationStore`](saga_store::DeduplicationStore).
    fn sent_once(
        &mut self,
        tenant: &str,
        key: &str,
        once: &str,
    ) -> impl Future<Output = Result<Option<InboxItem>, StoreError>> {
        let _ = (tenant, key, once);
        std::future::ready(Ok(None))
    }
}

/// A run and its definition.
pub type KnownRun = (RunId, DefinitionRow);

/// A start, a search, a signal or a cancel that ends with a `T`.
pub struct Request<T>(pub(super) Result<Asked<T>, ClientError>);

type Then<A, T> = Box<dyn FnOnce(A) -> Result<T, ClientError> + Send>;

pub(super) enum Asked<T> {
    Start { new: Box<NewRun>, wanted: StartRequest, encoding: Encoding, then: Then<(KnownRun, Origin), T> },
    Find { tenant: String, key: String, then: Then<Option<(KnownRun, Origin)>, T> },
    Post { item: Box<Item>, then: Then<Result<(), ClientError>, T> },
}

pub(super) struct Item {
    pub(super) tenant: String,
    pub(super) key: String,
    pub(super) definition: DefinitionRow,
    pub(super) post: InboxPost,
    /// None for a cancel.
    pub(super) message: Option<Message>,
    pub(super) encoding: Encoding,
}

impl<T> fmt::Debug for Request<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Request").finish_non_exhaustive()
    }
}

impl<T> Request<T> {
    /// Carries it out. It awaits nothing but the transaction.
    ///
    /// # Errors
    /// When the request is refused, or the database fails.
    pub async fn perform(self, open: &mut impl OpenTransaction) -> Result<T, ClientError> {
        match self.0? {
            Asked::Start { new, wanted, encoding, then } => then(start(open, *new, &wanted, &encoding).await?),
            Asked::Find { tenant, key, then } => match open.find(&tenant, &key).await? {
                Some((run, definition)) => then(Some(((run, definition), origin(open, run).await?))),
                None => then(None),
            },
            Asked::Post { item, then } => then(post(open, *item).await),
        }
    }
}

async fn start(
    open: &mut impl OpenTransaction,
    new: NewRun,
    wanted: &StartRequest,
    encoding: &Encoding,
) -> Result<(KnownRun, Origin), ClientError> {
    limits::new(&new)?;
    let (ours, saga, key) = (new.run, new.definition.saga.clone(), new.key.clone());
    let (run, definition) = open.create(new).await?;
    if run == ours {
        return Ok(((run, definition), Origin::Created));
    }
    if definition.saga != saga {
        return Err(Refused::KeyTaken { key, run, other: "saga" }.into());
    }
    let (origin, entries) = (origin(open, run).await?, &open.first_entries(run).await?);
    wanted.check(Existing { key: &key, run, is_cancelled: origin == Origin::Cancelled, entries }, encoding)?;
    Ok(((run, definition), origin))
}

async fn origin(open: &mut impl OpenTransaction, existing: RunId) -> Result<Origin, StoreError> {
    Ok(if open.is_cancelled(existing).await? { Origin::Cancelled } else { Origin::Existing })
}

async fn post(open: &mut impl OpenTransaction, item: Item) -> Result<(), ClientError> {
    let Item { tenant, key, definition, post, message, encoding } = item;
    limits::post(&post)?;
    if let Some(Message { name, payload, .. }) = &message {
        signal_shapes::fits(&signal_shapes::signals(open.described(&definition).await?), &definition, name, payload)?;
    }
    let (run, once) = (post.run, post.once.clone());
    open.post(&tenant, &key, post).await?;
    // The store has dropped the post if the ID was used, so a refusal leaves nothing in the transaction.
    if let (Some(message), Some(once)) = (message, once)
        && let Some(stored) = open.sent_once(&tenant, &key, &once).await?
    {
        message.check(run, &once, &stored, &encoding)?;
    }
    Ok(())
}

/// The answer to a request on a connection that has no open transaction. `begin` is the driver's call that opens one.
pub fn no_transaction(begin: &str) -> ClientError {
    Refused::Rejected(format!("the connection has no open transaction: begin one with `{begin}`, and pass that")).into()
}
