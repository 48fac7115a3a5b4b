//! Registers in the table `saga_registers`. Knows nothing of their values.

use crate::PgStore;
use crate::dedicated_connection::work;
use crate::fault::Fault;
use crate::rows::{Columns, page};
use crate::words::kept;
use saga_core::store::{RegisterStore, StoreFuture};
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::Query;
use sqlx::{PgConnection, Postgres};

const FROM: &str = "SELECT name, value FROM {schema}.saga_registers WHERE name >= $1 ORDER BY name LIMIT $2";
const ADD: &str = "INSERT INTO {schema}.saga_registers VALUES ($1, $2) ON CONFLICT DO NOTHING";
const CHANGE: &str = "UPDATE {schema}.saga_registers SET value = $3 WHERE name = $1 AND value = $2";
const DELETE: &str = "DELETE FROM {schema}.saga_registers WHERE name = $1 AND value = $2";

impl RegisterStore for PgStore {
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        let (sql, from) = (self.statements.get(FROM), kept(from).into_owned());
        Box::pin(
            self.read(work!(connection, [sql, from] fetch(connection, sqlx::query(sql).bind(from).bind(page(limit))))),
        )
    }

    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool> {
        let sql = self.statements.get(match (&expected, &value) {
            (None, _) => ADD,
            (Some(_), Some(_)) => CHANGE,
            (Some(_), None) => DELETE,
        });
        let values = [Some(name), expected.as_deref(), value.as_deref()].into_iter().flatten();
        let values: Vec<String> = values.map(|text| kept(text).into_owned()).collect();
        Box::pin(self.read(work!(connection, [sql, values] swap(connection, sqlx::query(sql), values))))
    }
}

async fn fetch(
    connection: &mut PgConnection,
    query: Query<'_, Postgres, PgArguments>,
) -> Result<Vec<(String, String)>, Fault> {
    let register = |row: PgRow| {
        let from = &mut Columns::of(&row);
        Ok((from.text()?, from.text()?))
    };
    Ok(query.try_map(register).fetch_all(connection).await?)
}

async fn swap(
    connection: &mut PgConnection,
    query: Query<'_, Postgres, PgArguments>,
    values: Vec<String>,
) -> Result<bool, Fault> {
    Ok(values.into_iter().fold(query, Query::bind).execute(connection).await?.rows_affected() == 1)
}
