//! Starting, signalling and cancelling runs inside the caller's own transaction.
//!
//! No worker sees the run before the commit, so code that waits for an uncommitted run does not compile.

mod kernel;
pub mod request;

use self::request::{Item, JoinsTransactions, Located, Operation, Request};
use super::Client;
use super::deduplication::Message;
use super::error::ClientError;
use super::handle::{FindRun, Handle, RunOutcome};
use super::repeated_start::StartRequest;
use super::start::{StartRun, UntypedStart};
use super::untyped_handle::{CancelResult, UntypedHandle};
use crate::authoring::{SagaType, SentTo, Signal, saga_reader};
use crate::runtime::registry::definition_of;
use crate::storage::new_run::PreparedRun;
use saga_model::run::RunId;
use saga_store::InboxPost;
use saga_store::metrics;
use std::fmt;

/// The result of a request in a transaction of the store `D`: a `Result` for SQLite, a future of one for sqlx.
pub type Answer<'a, D, T> = <D as JoinsTransactions>::Answer<'a, Result<T, ClientError>>;

impl<S: SagaType> StartRun<S> {
    /// Starts the run inside your own transaction, so that your rows and the run are committed atomically.
    ///
    /// `store` must be this client's store. With a `PgStore` or a `MySqlStore`, pass sqlx's `&mut tx` and await the
    /// result. With a `SqliteStore`, pass rusqlite's `&tx`; the call blocks, as rusqlite does. For another
    /// PostgreSQL driver, pass the `Database` of its adapter instead of the store.
    ///
    /// [`Uncommitted`] describes the locks and conflicts on each database.
    ///
    /// # Errors
    /// Fails like an awaited start. The transaction remains usable after [`ClientError::Refused`]. After
    /// [`StoreError::Unavailable`](saga_store::StoreError::Unavailable), which includes a conflict with another
    /// transaction, roll back and repeat the whole transaction.
    #[doc(alias = "inside")]
    pub fn in_transaction<'a, D: JoinsTransactions>(
        self,
        store: &D,
        tx: D::Connection<'a>,
    ) -> Answer<'a, D, Uncommitted<S, D>> {
        let StartRun { client, start, options, or_existing } = self;
        let delay = options.delay;
        let prepared = UntypedStart::of(start).or_existing(or_existing).prepare_for(&client, options);
        let operation = prepared.map(|(PreparedRun { new, run, .. }, owner_lookup)| {
            let encoding = client.encoding().clone();
            let request = StartRequest { inputs: run.inputs, reader: saga_reader::<S>(), delay, or_existing };
            let then = Box::new(Uncommitted::finder(client, store, &new.tenant, &new.key));
            Operation::Start { new: Box::new(new), owner_lookup, request, encoding, then }
        });
        store.perform_inside(tx, Request(operation))
    }

    /// The former name of [`Self::in_transaction`].
    #[doc(hidden)]
    pub fn inside<'a, D: JoinsTransactions>(
        self,
        store: &D,
        tx: D::Connection<'a>,
    ) -> Answer<'a, D, Uncommitted<S, D>> {
        self.in_transaction(store, tx)
    }
}

impl<S: SagaType> FindRun<'_, S> {
    /// Looks up the run inside your own transaction, so that you can signal or cancel it. See
    /// [`StartRun::in_transaction`].
    ///
    /// # Errors
    /// Fails if the run belongs to another saga or the database returns an error.
    #[doc(alias = "inside")]
    pub fn in_transaction<'a, D: JoinsTransactions>(
        self,
        store: &D,
        tx: D::Connection<'a>,
    ) -> Answer<'a, D, Option<Uncommitted<S, D>>> {
        let found = Uncommitted::finder(self.client.clone(), store, self.tenant, self.key);
        let then = Box::new(move |known: Option<Located>| known.map(found).transpose());
        let operation = Operation::Find { tenant: self.tenant.to_owned(), key: self.key.to_owned(), then };
        store.perform_inside(tx, Request(Ok(operation)))
    }

    /// The former name of [`Self::in_transaction`].
    #[doc(hidden)]
    pub fn inside<'a, D: JoinsTransactions>(
        self,
        store: &D,
        tx: D::Connection<'a>,
    ) -> Answer<'a, D, Option<Uncommitted<S, D>>> {
        self.in_transaction(store, tx)
    }
}

/// A run of the saga `S` inside your open transaction on the store `D`. Workers see your changes once you commit.
///
#[doc = include_str!("../../docs/in_transaction.md")]
pub struct Uncommitted<S, D> {
    handle: Handle<S>,
    store: D,
}

impl<S, D> fmt::Debug for Uncommitted<S, D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Uncommitted({})", self.handle.untyped.run)
    }
}

impl<S: SagaType, D: JoinsTransactions> Uncommitted<S, D> {
    fn finder(
        client: Client,
        store: &D,
        tenant: &str,
        key: &str,
    ) -> impl FnOnce(Located) -> Result<Self, ClientError> + use<S, D> {
        let store = store.clone();
        let tenant = tenant.to_owned();
        let key = key.to_owned();
        move |((run, definition), origin, ignored)| {
            let found = client.handle_of(definition_of::<S>(), run, definition, tenant, key)?;
            Ok(Uncommitted { handle: Handle::new(UntypedHandle { origin, ignored, ..found }), store })
        }
    }

    /// Returns the ID of the run, for example to store in your own row.
    #[doc(alias = "run")]
    pub fn id(&self) -> RunId {
        self.handle.untyped.run
    }

    /// The former name of [`Self::id`].
    #[doc(hidden)]
    pub fn run(&self) -> RunId {
        self.id()
    }

    /// Returns `true` if this start created the run, and `false` if a run with the key already existed.
    pub fn is_new(&self) -> bool {
        self.handle.is_new()
    }

    /// See [`Handle::input_differs`].
    pub fn input_differs(&self) -> bool {
        self.handle.input_differs()
    }

    /// See [`Handle::start_time_differs`].
    pub fn start_time_differs(&self) -> bool {
        self.handle.start_time_differs()
    }

    /// See [`Handle::version`].
    pub fn version(&self) -> u32 {
        self.handle.version()
    }

    /// See [`Handle::was_cancelled`].
    pub fn was_cancelled(&self) -> bool {
        self.handle.was_cancelled()
    }

    /// Like [`Handle::send`], but inside the transaction.
    pub fn send<'a, M: SentTo<S>>(&self, tx: D::Connection<'a>, message: M) -> Answer<'a, D, ()> {
        self.store.perform_inside(tx, Request(self.signal(&message, None)))
    }

    /// Like [`Handle::send_once`], but inside the transaction.
    pub fn send_once<'a, M: SentTo<S>>(&self, tx: D::Connection<'a>, once: &str, message: M) -> Answer<'a, D, ()> {
        self.store.perform_inside(tx, Request(self.signal(&message, Some(once.to_owned()))))
    }

    /// Like [`Handle::cancel`], but inside the transaction. [`CancelResult::Accepted`] applies only once you commit.
    /// It does not end the pause of an unwinding run.
    pub fn cancel<'a>(&self, tx: D::Connection<'a>, by: &str, reason: &str) -> Answer<'a, D, CancelResult> {
        let post = self.handle.untyped.client.cancel_item(self.id(), by, reason);
        let operation =
            post.map(|post| Operation::Post { item: self.item(post, None), then: Box::new(CancelResult::of) });
        self.store.perform_inside(tx, Request(operation))
    }

    /// Commits the transaction, wakes the workers, and returns a handle that can wait for the run.
    ///
    /// You can also commit the transaction yourself. Workers then find the run at their next poll, and the metric
    /// `saga_runs_started_total` does not count it. [`Client::run`] returns a handle.
    pub fn commit<'a>(self, tx: D::Transaction<'a>) -> D::Answer<'a, Result<Handle<S>, D::Error>> {
        let Uncommitted { handle, store } = self;
        store.commit_then(tx, move || after_commit(handle))
    }

    /// Like [`Self::commit`], for a transaction that the application has committed itself.
    #[doc(hidden)]
    pub fn assume_committed(self) -> Handle<S> {
        after_commit(self.handle)
    }

    /// Exists only to produce a helpful compile error.
    #[doc(hidden)]
    pub fn outcome<Never>(&self) -> std::future::Pending<Outcome<S>>
    where
        Self: Committed<Never>,
    {
        std::future::pending()
    }

    fn signal<M: Signal>(&self, message: &M, once: Option<String>) -> Result<Operation<()>, ClientError> {
        crate::authoring::check_sent_to::<S, M>()?;
        let message = Message::of(message)?;
        let post = self.handle.untyped.client.signal_item(self.id(), M::NAME, message.payload.clone(), once)?;
        Ok(Operation::Post { item: self.item(post, Some(message)), then: Box::new(|posted| posted) })
    }

    fn item(&self, post: InboxPost, message: Option<Message>) -> Box<Item> {
        let UntypedHandle { tenant, key, definition, client, .. } = self.handle.untyped.clone();
        Box::new(Item { tenant, key, definition, post, message, encoding: client.encoding().clone() })
    }
}

/// Counts a new run, and wakes the workers of this process.
fn after_commit<S: SagaType>(handle: Handle<S>) -> Handle<S> {
    metrics::counter!("saga_runs_started_total", "saga" => S::DEFINITION.name).increment(handle.is_new().into());
    handle.untyped.client.due.notify_one();
    handle
}

type Outcome<S> = Result<RunOutcome<<S as SagaType>::Output, <S as SagaType>::Error>, ClientError>;

/// Never implemented. The bound produces a helpful error when a caller waits for an uncommitted run.
#[diagnostic::on_unimplemented(
    message = "this would wait for ever",
    label = "commit first: `commit(tx)` on this value returns the handle that can wait",
    note = "no worker sees your transaction before its commit"
)]
pub trait Committed<Never> {}
