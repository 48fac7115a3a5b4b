//! Starts, signals and cancels runs in the caller's transaction, through the SQL functions of `saga-postgres`, in its
//! `migrations/006/transactions.sql`, `migrations/008/deduplication.sql` and `migrations/015_start_keys.sql`.

use crate::driver::{BoxFuture, Execute, Statement};
use crate::error::Error;
use crate::escape::{escape, unescape};
use crate::shared_store::SharedStore;
use crate::text;
use saga_engine::ClientError;
use saga_engine::authoring::sqlstate::is_lost_conflict;
use saga_engine::client::inside::request::{KnownRun, OpenTransaction, Request};
use saga_model::decide::State;
use saga_model::definition::Fingerprint;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::start_keys::KeyRegisters;
use saga_store::working::ItemKind;
use saga_store::{DefinitionRow, Due, InboxItem, InboxPost, LeaseAction, NewRun, Refused, StoreError, StoredEntry};
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::time::Duration;
use uuid::Uuid;

const FIND: &str =
    "SELECT json_build_array(run, saga, version, fingerprint)::text AS value FROM {schema}.saga_find($1, $2)";

/// The entries of a staged run have no time yet.
const PENDING_ENTRIES: &str = "
    SELECT json_agg(json_build_array(e.sequence, 0, e.kind, NULL, NULL, encode(e.body, 'base64')) ORDER BY e.sequence)::text AS value
    FROM {schema}.saga_pending_runs p, unnest(p.kinds[1:2], p.bodies[1:2]) WITH ORDINALITY e (kind, body, sequence)
    WHERE p.xact = pg_current_xact_id() AND p.run = $1::uuid";

const STORED_ENTRIES: &str = "
    SELECT json_agg(json_build_array(sequence, (extract(epoch FROM at) * 1000000)::bigint, kind, call, step, encode(body, 'base64'))
                    ORDER BY sequence)::text AS value
    FROM {schema}.saga_journal WHERE run = $1::uuid AND sequence <= 2";

const DESCRIPTION: &str = "SELECT machine AS value FROM {schema}.saga_definitions WHERE saga = $1 AND version = $2::bigint AND fingerprint = $3";

const ADD_RUN: &str = "
    SELECT {schema}.saga_stage_run(ROW($1, $2, $3::uuid, $4, $5::bigint, $6, $7, $8, $9, $10,
        ARRAY(SELECT json_array_elements_text($11::json)),
        ARRAY(SELECT decode(json_array_elements_text($12::json), 'base64')),
        ARRAY(SELECT json_array_elements_text($13::json)),
        timestamptz 'epoch' + $14::interval, $15::interval, timestamptz 'epoch' + $16::interval, NULL)) AS value";

const KEY_REGISTERS: &str = "
    SELECT json_agg(json_build_array(r.name, r.value))::text AS value
    FROM {schema}.saga_key_registers(ARRAY(SELECT json_array_elements_text($1::json))) r";

const ADD_ITEM: &str = "
    SELECT {schema}.saga_add_item($1, $2, $3, $4, decode($5, 'base64'), $6, $7, $8, timestamptz 'epoch' + $9::interval) AS value";

/// A cancel in this transaction is only staged until the commit.
const IS_CANCELLED: &str = "
    SELECT (EXISTS (SELECT FROM {schema}.saga_runs WHERE run = $1::uuid AND (state = 'cancelled' OR cancel IS NOT NULL))
        OR EXISTS (SELECT FROM {schema}.saga_pending_items p, {schema}.saga_find(p.tenant, p.key) f
                   WHERE p.xact = pg_current_xact_id_if_assigned() AND p.kind = 'cancel' AND f.run = $1::uuid))::text AS value";

const SENT_ONCE: &str = "SELECT encode({schema}.saga_sent_once($1, $2, $3), 'base64') AS value";

/// Executes a request in an open transaction of the store's database.
pub fn perform<'a, T: Send + 'static>(
    store: &'a dyn SharedStore,
    transaction: &'a mut dyn Execute,
    request: Request<T>,
) -> BoxFuture<'a, Result<T, ClientError>> {
    let mut open = CallerTransaction { transaction, schema: store.quoted_schema(), now: store.injected_time() };
    Box::pin(async move { request.perform(&mut open).await })
}

struct CallerTransaction<'a> {
    transaction: &'a mut dyn Execute,
    schema: &'a str,
    now: Option<Timestamp>,
}

fn store_error(error: Error) -> StoreError {
    match error.sqlstate() {
        // No such schema, function or table.
        Some("3F000" | "42883" | "42P01") => {
            StoreError::NotAStore(format!("begin the transaction in the database of the store: {error}"))
        }
        Some(code) if is_lost_conflict(code) => {
            StoreError::Unavailable(format!("the transaction has lost a conflict, so roll back and repeat it: {error}"))
        }
        _ => StoreError::Unavailable(error.to_string()),
    }
}

/// The sequence number, time, kind, call, step and body of an entry.
type EntryColumns = (u64, i64, String, Option<u32>, Option<String>, String);

impl CallerTransaction<'_> {
    fn statement(&self, template: &str) -> Statement {
        Statement::in_schema(template, self.schema)
    }

    async fn text(&mut self, statement: Statement) -> Result<Option<String>, StoreError> {
        self.transaction.execute(statement).await.map_err(store_error)
    }

    async fn json<T: DeserializeOwned>(
        &mut self,
        statement: Statement,
        expected: &'static str,
    ) -> Result<Option<T>, StoreError> {
        let value = self.text(statement).await?;
        value.map(|value| text::json(&value, expected)).transpose().map_err(store_error)
    }
}

impl OpenTransaction for CallerTransaction<'_> {
    async fn find(&mut self, tenant: &str, key: &str) -> Result<Option<KnownRun>, StoreError> {
        let find = self.statement(FIND).bind(escape(tenant)).bind(escape(key));
        let found: Option<(Uuid, String, u32, String)> = self.json(find, "a run").await?;
        let Some((run, saga, version, fingerprint)) = found else { return Ok(None) };
        let Ok(fingerprint) = u64::from_str_radix(&fingerprint, 16).map(Fingerprint) else {
            return Err(store_error(Error::Unexpected("a fingerprint")));
        };
        Ok(Some((RunId(run), DefinitionRow { saga: unescape(&saga).into_owned(), version, fingerprint })))
    }

    async fn first_entries(&mut self, run: RunId) -> Result<Vec<StoredEntry>, StoreError> {
        let mut rows: Option<Vec<EntryColumns>> =
            self.json(self.statement(PENDING_ENTRIES).bind(run.0), "entries").await?;
        if rows.is_none() {
            rows = self.json(self.statement(STORED_ENTRIES).bind(run.0), "entries").await?;
        }
        let mut entries = Vec::new();
        for (sequence, at, kind, call, step, body) in rows.unwrap_or_default() {
            let body = text::bytes(&body).map_err(store_error)?;
            entries.push(StoredEntry { sequence, at: Timestamp(at), kind, call: call.map(CallNumber), step, body });
        }
        Ok(entries)
    }

    async fn described(&mut self, definition: &DefinitionRow) -> Result<Option<String>, StoreError> {
        let DefinitionRow { saga, version, fingerprint } = definition;
        let select = self.statement(DESCRIPTION).bind(escape(saga)).bind(version).bind(fingerprint);
        Ok(self.text(select).await?.map(|description| unescape(&description).into_owned()))
    }

    async fn create(&mut self, new: NewRun) -> Result<KnownRun, ClientError> {
        Ok(self.find_or_create(new).await?.0)
    }

    async fn find_or_create(&mut self, new: NewRun) -> Result<(KnownRun, bool), ClientError> {
        let (due_at, due_after) = match new.then {
            LeaseAction::Release(Due::At(at)) => (Some(at), Duration::ZERO),
            LeaseAction::Release(Due::After(delay)) => (None, delay),
            _ => (None, Duration::ZERO),
        };
        let add = self
            .statement(ADD_RUN)
            .bind(&new.tenant)
            .bind(&new.key)
            .bind(new.run.0)
            .bind(&new.definition.saga)
            .bind(new.definition.version)
            .bind(new.definition.fingerprint)
            .bind(&new.input_digest)
            .bind(&new.owner)
            .bind(new.head.state.name())
            .bind_optional(new.head.why.as_deref().map(escape))
            .bind(Value::from_iter(new.entries.iter().map(|entry| entry.kind)))
            .bind(Value::from_iter(new.entries.iter().map(|entry| text::base64(&entry.body))))
            .bind(Value::from_iter(new.entries.iter().map(|entry| entry.step.as_deref())))
            .bind_optional(due_at.map(text::since_epoch))
            .bind(text::interval(due_after))
            .bind_optional(self.now.map(text::since_epoch));
        let is_created = self.text(add).await?.as_deref() == Some("created");
        if let Some(run) = self.find(&new.tenant, &new.key).await? {
            return Ok((run, is_created));
        }
        // The run was purged, possibly between the two statements.
        let names = Value::from(KeyRegisters::names([(&*new.tenant, &*new.key)]));
        let registers: Option<Vec<(String, String)>> =
            self.json(self.statement(KEY_REGISTERS).bind(names), "registers").await?;
        KeyRegisters::from(registers.unwrap_or_default()).check_key(&new.tenant, &new.key, Timestamp(0))?;
        Err(Refused::NoSuchRun(new.run).into())
    }

    async fn post(&mut self, tenant: &str, key: &str, post: InboxPost) -> Result<(), ClientError> {
        let run = post.run;
        let kind = ItemKind::of(&post.kind);
        let add = self
            .statement(ADD_ITEM)
            .bind(tenant)
            .bind(key)
            .bind(kind.name())
            .bind_optional(kind.signal().map(escape))
            .bind(text::base64(&post.body))
            .bind(&post.by)
            .bind(escape(&post.note))
            .bind_optional(post.once.as_deref())
            .bind_optional(self.now.map(text::since_epoch));
        let refused = match self.text(add).await?.as_deref().unwrap_or_default() {
            "accepted" => return Ok(()),
            "already_unwinding" => Refused::AlreadyUnwinding(run),
            "past_pivot" => Refused::PastPivot(run),
            other => State::named(other).map_or(Refused::NoSuchRun(run), |state| Refused::AlreadyEnded { run, state }),
        };
        Err(refused.into())
    }

    async fn is_cancelled(&mut self, run: RunId) -> Result<bool, StoreError> {
        Ok(self.json(self.statement(IS_CANCELLED).bind(run.0), "a boolean").await? == Some(true))
    }

    async fn sent_once(&mut self, tenant: &str, key: &str, once: &str) -> Result<Option<InboxItem>, StoreError> {
        let select = self.statement(SENT_ONCE).bind(tenant).bind(key).bind(once);
        let Some(body) = self.text(select).await? else { return Ok(None) };
        let body = text::bytes(&body).map_err(store_error)?;
        // An item posted in this transaction has no number or time yet, so return placeholders.
        Ok(Some(InboxItem { number: 0, at: Timestamp(0), body, by: String::new(), note: String::new() }))
    }
}
