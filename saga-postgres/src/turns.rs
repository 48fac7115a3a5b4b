//! Hands the keys and the unread signals of turns over to the next ones, for all turns that end in one commit together.

use crate::fault::{Fault, exactly};
use crate::statements::Statements;
use crate::write_back::{column, write_back};
use saga_core::RunId;
use saga_core::store::working::{Changes, LoadedRun};
use sqlx::PgConnection;
use uuid::Uuid;

const RETIRE: &str = "UPDATE {schema}.saga_runs SET key = key || '#' || run WHERE run = ANY($1)";

/// Unread signals move. Those that were read stay, and their `once` is kept known.
const HAND_OVER: &str = "
    UPDATE {schema}.saga_inbox i
    SET run = CASE WHEN i.taken IS NULL THEN ($2::uuid[])[array_position($1, i.run)] ELSE i.run END,
        turn_of = CASE WHEN i.taken IS NOT NULL THEN ($3::text[])[array_position($1, i.run)] END
    WHERE i.run = ANY($1::uuid[]) AND i.kind = 'signal' AND (i.taken IS NULL OR i.once IS NOT NULL)";

/// The turns that end, and the next ones in the same order.
#[derive(Default)]
pub(crate) struct Turns {
    ended: Vec<Uuid>,
    next: Changes,
}

impl Turns {
    pub(crate) fn add(&mut self, ended: RunId, next: Changes) {
        self.ended.push(ended.0);
        self.next.created.extend(next.created);
        self.next.entries.extend(next.entries);
    }

    pub(crate) fn created(&self) -> &[LoadedRun] {
        &self.next.created
    }

    pub(crate) async fn hand_over(self, connection: &mut PgConnection, statements: &Statements) -> Result<(), Fault> {
        if self.ended.is_empty() {
            return Ok(());
        }
        let runs = column(self.created(), |next| next.row.run.0);
        let keys = column(self.created(), |next| format!("{}\n{}", next.row.tenant, next.row.key));
        let retired = sqlx::query(statements.get(RETIRE)).bind(&self.ended).execute(&mut *connection).await?;
        exactly(self.ended.len(), retired.rows_affected())?;
        write_back(connection, statements, self.next).await?;
        sqlx::query(statements.get(HAND_OVER)).bind(self.ended).bind(runs).bind(keys).execute(connection).await?;
        Ok(())
    }
}
