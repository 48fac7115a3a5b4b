//! Starts, signals and cancels runs in the caller's transaction, through the SQL functions in
//! `migrations/006/transactions.sql`, `migrations/008/deduplication.sql` and `migrations/015_start_keys.sql`.

use crate::PgStore;
use crate::decode::{decodable, decode};
use crate::escape::escape;
use crate::fault::{Fault, code};
use crate::operators::description;
use crate::statements::Statements;
use crate::timestamptz::Timestamptz;
use crate::workers::interval;
use crate::write_back::column;
use saga_engine::ClientError;
use saga_engine::client::inside::request::{JoinsTransactions, KnownRun, OpenTransaction, Request, no_transaction};
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use saga_store::start_keys::KeyRegisters;
use saga_store::working::ItemKind;
use saga_store::{DefinitionRow, Due, InboxItem, InboxPost, LeaseAction, NewRun, Refused, StoreError, StoredEntry};
use sqlx::{Connection, PgConnection, Postgres, Row, Transaction};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

const FIND: &str = "SELECT run, saga, version, fingerprint FROM {schema}.saga_find($1, $2)";

const PENDING_ENTRIES: &str =
    "SELECT kinds[1:2], bodies[1:2] FROM {schema}.saga_pending_runs WHERE xact = pg_current_xact_id() AND run = $1";

const ADD_RUN: &str =
    "SELECT {schema}.saga_stage_run(ROW($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, NULL))";

const ADD_ITEM: &str = "SELECT {schema}.saga_add_item($1, $2, $3, $4, $5, $6, $7, $8, $9)";

/// A cancel in this transaction is only staged until the commit.
const IS_CANCELLED: &str = "
    SELECT EXISTS (SELECT FROM {schema}.saga_runs WHERE run = $1 AND (state = 'cancelled' OR cancel IS NOT NULL))
        OR EXISTS (SELECT FROM {schema}.saga_pending_items p, {schema}.saga_find(p.tenant, p.key) f
                   WHERE p.xact = pg_current_xact_id_if_assigned() AND p.kind = 'cancel' AND f.run = $1)";

const SENT_ONCE: &str = "SELECT {schema}.saga_sent_once($1, $2, $3)";

impl JoinsTransactions for PgStore {
    type Connection<'a> = &'a mut PgConnection;
    type Transaction<'a> = Transaction<'a, Postgres>;
    type Error = sqlx::Error;
    type Answer<'a, T: Send + 'static> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

    fn perform_inside<'a, T: Send + 'static>(
        &self,
        connection: Self::Connection<'a>,
        request: Request<T>,
    ) -> Self::Answer<'a, Result<T, ClientError>> {
        let backend = self.backend();
        let mut open =
            CallerTransaction { connection, statements: backend.statements(), now: backend.reading().map(Timestamptz) };
        Box::pin(async move {
            if !open.connection.is_in_transaction() {
                return Err(no_transaction("begin()"));
            }
            request.perform(&mut open).await
        })
    }

    fn commit_then<'a, T: Send + 'static>(
        &self,
        transaction: Self::Transaction<'a>,
        then: impl FnOnce() -> T + Send + 'static,
    ) -> Self::Answer<'a, Result<T, sqlx::Error>> {
        let notifier = self.backend().notifier.clone();
        Box::pin(async move {
            let mut transaction = transaction;
            // After a failed statement, `COMMIT` silently rolls back. Run a query first, which fails in that case.
            sqlx::raw_sql("SELECT").execute(&mut *transaction).await?;
            transaction.commit().await?;
            notifier.inspect(|notifier| notifier.notify_due());
            Ok(then())
        })
    }
}

struct CallerTransaction<'a> {
    connection: &'a mut PgConnection,
    statements: Arc<Statements>,
    now: Option<Timestamptz>,
}

fn store_error(error: sqlx::Error) -> StoreError {
    match &*code(&error) {
        // No such schema, function or table.
        "3F000" | "42883" | "42P01" => {
            StoreError::NotAStore(format!("begin the transaction in the database of the store: {error}"))
        }
        _ => Fault::Sql(error).into_store_error(),
    }
}

impl OpenTransaction for CallerTransaction<'_> {
    async fn find(&mut self, tenant: &str, key: &str) -> Result<Option<KnownRun>, StoreError> {
        let query = self.statements.query(FIND).bind(escape(tenant)).bind(escape(key));
        let known = query.try_map(|row| decode(&row, 0));
        known.fetch_optional(&mut *self.connection).await.map_err(store_error)
    }

    async fn first_entries(&mut self, run: RunId) -> Result<Vec<StoredEntry>, StoreError> {
        let query = sqlx::query_as::<_, (Vec<String>, Vec<Vec<u8>>)>(self.statements.get(PENDING_ENTRIES));
        let query = query.persistent(self.statements.are_persistent).bind(run.0);
        let Some((kinds, bodies)) = query.fetch_optional(&mut *self.connection).await.map_err(store_error)? else {
            let stored = crate::read::journal(&self.statements, run, 0, 2).fetch_all(&mut *self.connection).await;
            return Ok(decodable(&stored.map_err(store_error)?));
        };
        let entry =
            |(sequence, (kind, body))| StoredEntry { sequence, at: Timestamp(0), kind, call: None, step: None, body };
        Ok((1..).zip(kinds.into_iter().zip(bodies)).map(entry).collect())
    }

    async fn described(&mut self, definition: &DefinitionRow) -> Result<Option<String>, StoreError> {
        let found = description(&self.statements, definition).fetch_all(&mut *self.connection).await;
        Ok(decodable(&found.map_err(store_error)?).pop())
    }

    async fn create(&mut self, new: NewRun) -> Result<KnownRun, ClientError> {
        Ok(self.find_or_create(new).await?.0)
    }

    async fn find_or_create(&mut self, new: NewRun) -> Result<(KnownRun, bool), ClientError> {
        let (due_at, due_after) = match new.then {
            LeaseAction::Release(Due::At(at)) => (Some(Timestamptz(at)), Duration::ZERO),
            LeaseAction::Release(Due::After(delay)) => (None, delay),
            _ => (None, Duration::ZERO),
        };
        let query = self
            .statements
            .query(ADD_RUN)
            .bind(&new.tenant)
            .bind(&new.key)
            .bind(new.run.0)
            .bind(&new.definition.saga)
            .bind(i64::from(new.definition.version))
            .bind(new.definition.fingerprint.to_string())
            .bind(&new.input_digest)
            .bind(&new.owner)
            .bind(new.head.state.name())
            .bind(new.head.why.as_deref().map(escape))
            .bind(column(&new.entries, |entry| entry.kind))
            .bind(column(&new.entries, |entry| entry.body.as_slice()))
            .bind(column(&new.entries, |entry| entry.step.as_deref()))
            .bind(due_at)
            .bind(interval(due_after))
            .bind(self.now);
        let answer: String =
            query.try_map(|row| decode(&row, 0)).fetch_one(&mut *self.connection).await.map_err(store_error)?;
        if let Some(run) = self.find(&new.tenant, &new.key).await? {
            return Ok((run, answer == "created"));
        }
        // The run was purged, possibly between the two statements.
        let names = KeyRegisters::names([(&*new.tenant, &*new.key)]);
        let registers = crate::registers::of_keys(self.connection, &self.statements, &names).await;
        KeyRegisters::from(registers.map_err(Fault::into_store_error)?).check_key(
            &new.tenant,
            &new.key,
            Timestamp(0),
        )?;
        Err(Refused::NoSuchRun(new.run).into())
    }

    async fn post(&mut self, tenant: &str, key: &str, post: InboxPost) -> Result<(), ClientError> {
        let (run, kind) = (post.run, ItemKind::of(&post.kind));
        let query = self
            .statements
            .query(ADD_ITEM)
            .bind(tenant)
            .bind(key)
            .bind(kind.name())
            .bind(kind.signal().map(escape))
            .bind(&post.body)
            .bind(&post.by)
            .bind(escape(&post.note))
            .bind(&post.once)
            .bind(self.now);
        let row = query.fetch_one(&mut *self.connection).await.map_err(store_error)?;
        let refused = match row.try_get(0).map_err(store_error)? {
            "accepted" => return Ok(()),
            "already_unwinding" => Refused::AlreadyUnwinding(run),
            "past_pivot" => Refused::PastPivot(run),
            other => State::named(other).map_or(Refused::NoSuchRun(run), |state| Refused::AlreadyEnded { run, state }),
        };
        Err(refused.into())
    }

    async fn is_cancelled(&mut self, run: RunId) -> Result<bool, StoreError> {
        let query = self.statements.query(IS_CANCELLED).bind(run.0).try_map(|row| decode(&row, 0));
        query.fetch_one(&mut *self.connection).await.map_err(store_error)
    }

    async fn sent_once(&mut self, tenant: &str, key: &str, once: &str) -> Result<Option<InboxItem>, StoreError> {
        let query = self.statements.query(SENT_ONCE).bind(tenant).bind(key).bind(once).try_map(|row| decode(&row, 0));
        let body: Option<Vec<u8>> = query.fetch_one(&mut *self.connection).await.map_err(store_error)?;
        // An item posted in this transaction has no number or time yet, so return placeholders.
        Ok(body.map(|body| InboxItem { number: 0, at: Timestamp(0), body, by: String::new(), note: String::new() }))
    }
}
