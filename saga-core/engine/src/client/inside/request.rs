//! The database-independent logic of requests inside the caller's transaction, for both blocking and async drivers.

use crate::client::deduplication::Message;
use crate::client::descriptions::{self, OwnerLookup};
use crate::client::error::ClientError;
use crate::client::repeated_start::StartRequest;
use crate::client::untyped_handle::{Ignored, Origin};
use crate::encoding::Encoding;
use saga_model::run::RunId;
use saga_store::{DefinitionRow, InboxItem, InboxPost, NewRun, Refused, StoreError, StoredEntry, limits};
use std::fmt;

/// A store that can write inside a transaction that you began. See
/// [`StartRun::in_transaction`](crate::StartRun::in_transaction).
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot write inside your own transaction",
    label = "pass the store of the transaction's database: a `PgStore`, a `MySqlStore` or a `SqliteStore`"
)]
pub trait JoinsTransactions: Clone + Send + 'static {
    /// A borrowed connection with an open transaction.
    type Connection<'a>;
    /// A transaction that can be committed.
    type Transaction<'a>;
    /// The database driver's error type.
    type Error: Send + 'static;
    /// `T` for a blocking driver, or a future of `T` for an async one.
    type Answer<'a, T: Send + 'static>;

    /// Executes the request by calling [`Request::perform_in`] or [`Request::perform`].
    fn perform_inside<'a, T: Send + 'static>(
        &self,
        connection: Self::Connection<'a>,
        request: Request<T>,
    ) -> Self::Answer<'a, Result<T, ClientError>>;

    /// Commits the transaction, and returns the result of `then`.
    fn commit_then<'a, T: Send + 'static>(
        &self,
        transaction: Self::Transaction<'a>,
        then: impl FnOnce() -> T + Send + 'static,
    ) -> Self::Answer<'a, Result<T, Self::Error>>;
}

/// The operations that a [`Request`] needs from the caller's transaction.
///
/// They must see the transaction's own writes, and a refusal must leave the transaction usable.
pub trait OpenTransaction {
    /// Returns the run with this key.
    fn find(&mut self, tenant: &str, key: &str) -> impl Future<Output = Result<Option<KnownRun>, StoreError>>;

    /// Returns the first two entries of a run's journal.
    fn first_entries(&mut self, run: RunId) -> impl Future<Output = Result<Vec<StoredEntry>, StoreError>>;

    /// See [`Store::described`](saga_store::Store::described).
    fn described(&mut self, definition: &DefinitionRow) -> impl Future<Output = Result<Option<String>, StoreError>>;

    /// Creates the run unless its key is taken, and returns the run that has the key.
    fn create(&mut self, new: NewRun) -> impl Future<Output = Result<KnownRun, ClientError>>;

    /// Like [`OpenTransaction::create`], and also returns whether it created the run. Under a key policy, that run can
    /// have another ID than `new`.
    #[doc(hidden)]
    fn find_or_create(&mut self, new: NewRun) -> impl Future<Output = Result<(KnownRun, bool), ClientError>> {
        let ours = new.run;
        let created = self.create(new);
        async move { created.await.map(|(run, definition)| ((run, definition), run == ours)) }
    }

    /// Posts a signal or a cancel to the run with this key.
    fn post(&mut self, tenant: &str, key: &str, post: InboxPost) -> impl Future<Output = Result<(), ClientError>>;

    /// See [`RunRow::is_cancelled`](saga_store::RunRow::is_cancelled). The default returns `false`.
    fn is_cancelled(&mut self, run: RunId) -> impl Future<Output = Result<bool, StoreError>> {
        let _ = run;
        std::future::ready(Ok(false))
    }

    /// Finds the run with this key, and returns its inbox item with this deduplication ID. This needs a store that
    /// implements [`DeduplicationStore`](saga_store::DeduplicationStore).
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

/// A start, lookup, signal or cancel that yields a `T`.
pub struct Request<T>(pub(super) Result<Operation<T>, ClientError>);

/// A run that a start or a lookup returned, and how it relates to that request.
pub(super) type Located = (KnownRun, Origin, Ignored);

/// Converts the result `A` of an operation to the typed value that its caller gets.
type Then<A, T> = Box<dyn FnOnce(A) -> Result<T, ClientError> + Send>;

pub(super) enum Operation<T> {
    Start {
        new: Box<NewRun>,
        owner_lookup: Option<OwnerLookup>,
        request: StartRequest,
        encoding: Encoding,
        then: Then<Located, T>,
    },
    Find {
        tenant: String,
        key: String,
        then: Then<Option<Located>, T>,
    },
    Post {
        item: Box<Item>,
        then: Then<Result<(), ClientError>, T>,
    },
}

/// A signal or a cancel for the run that has this key.
pub(super) struct Item {
    pub(super) tenant: String,
    pub(super) key: String,
    pub(super) definition: DefinitionRow,
    pub(super) post: InboxPost,
    /// `None` for a cancel.
    pub(super) message: Option<Message>,
    pub(super) encoding: Encoding,
}

impl<T> fmt::Debug for Request<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Request").finish_non_exhaustive()
    }
}

impl<T> Request<T> {
    /// Executes the request. It awaits only the methods of `open`.
    pub async fn perform(self, open: &mut impl OpenTransaction) -> Result<T, ClientError> {
        match self.0? {
            Operation::Start { mut new, owner_lookup, request, encoding, then } => {
                if let Some(lookup) = owner_lookup {
                    lookup.apply(&mut new, |row| open.described(row)).await?;
                }
                then(start(open, *new, &request, &encoding).await?)
            }
            Operation::Find { tenant, key, then } => match open.find(&tenant, &key).await? {
                Some((run, definition)) => {
                    let origin = origin(open, run).await?;
                    then(Some(((run, definition), origin, Ignored::default())))
                }
                None => then(None),
            },
            Operation::Post { item, then } => then(post(open, *item).await),
        }
    }
}

async fn start(
    open: &mut impl OpenTransaction,
    new: NewRun,
    request: &StartRequest,
    encoding: &Encoding,
) -> Result<Located, ClientError> {
    limits::new(&new)?;
    let saga = new.definition.saga.clone();
    let key = new.key.clone();
    let ((run, definition), is_new) = open.find_or_create(new).await?;
    if is_new {
        return Ok(((run, definition), Origin::Created, Ignored::default()));
    }
    if definition.saga != saga {
        return Err(Refused::KeyTaken { key, run, other: "saga" }.into());
    }
    let origin = origin(open, run).await?;
    let entries = open.first_entries(run).await?;
    let ignored = request.check(&key, run, origin, &entries, None, encoding)?;
    Ok(((run, definition), origin, ignored))
}

async fn origin(open: &mut impl OpenTransaction, existing: RunId) -> Result<Origin, StoreError> {
    Ok(if open.is_cancelled(existing).await? { Origin::Cancelled } else { Origin::Existing })
}

async fn post(open: &mut impl OpenTransaction, item: Item) -> Result<(), ClientError> {
    let Item { tenant, key, definition, post, message, encoding } = item;
    limits::post(&post)?;
    if let Some(Message { name, payload, .. }) = &message {
        let values = descriptions::parse(open.described(&definition).await?);
        descriptions::check_signal(&values, &definition, name, payload)?;
    }
    let run = post.run;
    let once = post.once.clone();
    open.post(&tenant, &key, post).await?;
    // It is safe to compare after posting: if the deduplication ID was taken, the store wrote nothing.
    if let (Some(message), Some(once)) = (message, once)
        && let Some(stored) = open.sent_once(&tenant, &key, &once).await?
    {
        message.check(run, &once, &stored, &encoding)?;
    }
    Ok(())
}

/// Returns the error for a connection without an open transaction. `begin` names the driver call that opens one.
pub fn no_transaction(begin: &str) -> ClientError {
    Refused::Rejected(format!("the connection has no open transaction: begin one with `{begin}`, and pass that")).into()
}
