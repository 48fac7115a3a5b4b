//! Writes a message to the store's outbox.
//!
//! A writer locks the message's key until it commits, so the messages of a key are numbered in commit order.

use crate::driver::{Execute, Statement};
use crate::error::Error;
use crate::escape::escape;
use crate::shared_store::SharedStore;
use crate::text;
use saga_model::run::RunId;
use saga_store::outbox::MessageIds;
use uuid::Uuid;

const INSERT: &str = "
    WITH numbered AS (
        INSERT INTO {schema}.saga_outbox_keys AS k (key, last) VALUES ($2, 1)
        ON CONFLICT (key) DO UPDATE SET last = k.last + 1 RETURNING last)
    INSERT INTO {schema}.saga_outbox (id, key, number, topic, body, written, run)
    SELECT $1::uuid, $2, last, $3, decode($4, 'base64'), clock_timestamp(), $5::uuid FROM numbered";

/// Returns the statement that writes a message. `schema` must be a validated, quoted identifier.
pub fn insert_message(schema: &str, id: Uuid, topic: &str, key: &str, body: &[u8], run: Option<RunId>) -> Statement {
    let insert = Statement::in_schema(INSERT, schema).bind(id).bind(escape(key)).bind(escape(topic));
    insert.bind(text::base64(body)).bind_optional(run.map(|run| run.0))
}

/// A message that has been checked, and is ready to be written.
pub(crate) struct Prepared {
    id: Uuid,
    insert: Statement,
}

/// The writer of messages: a step or an undo of `run`, or else the application.
#[derive(Default)]
pub(crate) struct Publisher {
    pub(crate) run: Option<RunId>,
    pub(crate) ids: MessageIds,
}

impl Publisher {
    pub(crate) fn prepare(
        &mut self,
        store: Option<&dyn SharedStore>,
        topic: &str,
        key: &str,
        body: &[u8],
    ) -> Result<Prepared, Error> {
        let store = store.ok_or(Error::NoStore)?;
        store.outbox_targets().accept(topic, key, body)?;
        let id = self.ids.generate(topic, key);
        Ok(Prepared { id, insert: insert_message(store.quoted_schema(), id, topic, key, body, self.run) })
    }
}

impl Prepared {
    pub(crate) async fn write(self, transaction: &mut dyn Execute) -> Result<Uuid, Error> {
        transaction.execute(self.insert).await?;
        Ok(self.id)
    }
}
