//! Deduplication IDs: reads the item that has one, and frees those that a rewind takes back. A trigger of migration 8
//! keeps them right when runs are deleted.

use crate::fault::Fault;
use crate::rows::{self, Columns, ITEM, whole};
use crate::statements::Statements;
use crate::words::kept;
use saga_core::RunId;
use saga_core::store::InboxItem;
use sqlx::PgConnection;
use std::sync::LazyLock;

/// The number of columns in [`ITEM`].
const ITEM_COLUMNS: usize = 5;

static SENT_ONCE: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT {ITEM}, run FROM {{schema}}.saga_inbox WHERE run = $1 AND once = $2
         UNION ALL
         SELECT {ITEM}, run FROM {{schema}}.saga_inbox
         WHERE turn_of = (SELECT r.tenant || chr(10) || r.key FROM {{schema}}.saga_runs r WHERE r.run = $1) AND once = $2"
    )
});

const FREE: &str = "SELECT {schema}.saga_free_ids($1, $2)";

pub(crate) async fn sent_once(
    connection: &mut PgConnection,
    statements: &Statements,
    run: RunId,
    once: &str,
) -> Result<Option<(RunId, InboxItem)>, Fault> {
    let query = sqlx::query(statements.get(&SENT_ONCE)).bind(run.0).bind(kept(once));
    let found = query.try_map(|row| Ok((Columns::from(&row, ITEM_COLUMNS).run()?, rows::item(&row)?)));
    Ok(found.fetch_all(connection).await?.pop())
}

/// Frees the IDs of the signals whose receipt the stored `went_back` entry with this number takes back.
pub(crate) async fn free_ids(
    connection: &mut PgConnection,
    statements: &Statements,
    run: RunId,
    rewind: u64,
) -> Result<(), Fault> {
    sqlx::query(statements.get(FREE)).bind(run.0).bind(whole(rewind)).execute(connection).await?;
    Ok(())
}
