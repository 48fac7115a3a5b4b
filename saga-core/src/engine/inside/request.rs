//! What a client asks of the caller's transaction, in the same way for every database.
//!
//! Decides what the answers mean. Knows no SQL, and does not know whether a database blocks or is awaited.

use crate::engine::codec;
use crate::engine::error::ClientError;
use crate::engine::expected;
use crate::engine::seal::Seal;
use crate::payload::Payload;
use crate::run::RunId;
use crate::store::{DefinitionRow, InboxKind, InboxPost, NewRun, Refused, StoreError, StoredEntry, limits, rules};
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

    /// See [`Store::described`](crate::store::Store::described).
    fn described(&mut self, definition: &DefinitionRow) -> impl Future<Output = Result<Option<String>, StoreError>>;

    /// Creates the run, unless its key is taken. Answers with the run that has the key now.
    fn create(&mut self, new: NewRun) -> impl Future<Output = Result<KnownRun, ClientError>>;

    /// Posts a signal or a cancel to the run with this key.
    fn post(&mut self, tenant: &str, key: &str, post: InboxPost) -> impl Future<Output = Result<(), ClientError>>;
}

/// A run and its definition.
pub type KnownRun = (RunId, DefinitionRow);

/// A start, a search, a signal or a cancel that ends with a `T`.
pub struct Request<T>(pub(super) Result<Asked<T>, ClientError>);

type Then<A, T> = Box<dyn FnOnce(A) -> Result<T, ClientError> + Send>;

pub(super) enum Asked<T> {
    Start { new: Box<NewRun>, inputs: Payload, seal: Seal, then: Then<KnownRun, T> },
    Find { tenant: String, key: String, then: Then<Option<KnownRun>, T> },
    Post { item: Box<Item>, then: Then<Result<(), ClientError>, T> },
}

pub(super) struct Item {
    pub(super) tenant: String,
    pub(super) key: String,
    pub(super) definition: DefinitionRow,
    pub(super) post: InboxPost,
    /// The message of a signal, not encoded.
    pub(super) message: Option<Payload>,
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
            Asked::Start { new, inputs, seal, then } => then(start(open, *new, &inputs, &seal).await?),
            Asked::Find { tenant, key, then } => then(open.find(&tenant, &key).await?),
            Asked::Post { item, then } => then(post(open, *item).await),
        }
    }
}

async fn start(
    open: &mut impl OpenTransaction,
    new: NewRun,
    inputs: &Payload,
    seal: &Seal,
) -> Result<KnownRun, ClientError> {
    limits::new(&new)?;
    let (ours, wanted, key) = (new.run, new.definition.clone(), new.key.clone());
    let (run, definition) = open.create(new).await?;
    if run != ours {
        // The inputs themselves are compared: with a codec, the store has no digest of them.
        let theirs = codec::first_input_digest(run, &open.first_entries(run).await?, seal)?;
        let there = (definition.saga.as_str(), definition.version, theirs.as_str());
        rules::same_run(&key, run, there, (&wanted.saga, wanted.version, &inputs.digest()))?;
    }
    Ok((run, definition))
}

async fn post(open: &mut impl OpenTransaction, item: Item) -> Result<(), ClientError> {
    let Item { tenant, key, definition, post, message } = item;
    limits::post(&post)?;
    if let (InboxKind::Signal { name }, Some(message)) = (&post.kind, &message) {
        expected::fits(&expected::signals(open.described(&definition).await?), &definition, name, message)?;
    }
    open.post(&tenant, &key, post).await
}

/// The answer to a request on a connection that has no open transaction. `begin` is the driver's call that opens one.
pub fn no_transaction(begin: &str) -> ClientError {
    Refused::Rejected(format!("the connection has no open transaction: begin one with `{begin}`, and pass that")).into()
}
