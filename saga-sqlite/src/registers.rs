//! Registers in the table `saga_registers`. Knows nothing of their values.

use crate::SqliteStore;
use crate::columns::Columns;
use crate::read::page;
use crate::writer::Urgency;
use saga_core::store::{Page, RegisterStore, StoreFuture};

const FROM: &str = "SELECT name, value FROM saga_registers WHERE name >= ?1 ORDER BY name";
const ADD: &str = "INSERT INTO saga_registers VALUES (?1, ?2) ON CONFLICT DO NOTHING";
const CHANGE: &str = "UPDATE saga_registers SET value = ?3 WHERE name = ?1 AND value = ?2";
const DELETE: &str = "DELETE FROM saga_registers WHERE name = ?1 AND value = ?2";

impl RegisterStore for SqliteStore {
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        let from = from.to_owned();
        self.read(move |connection| {
            page(connection, FROM, [&from], Page::first(limit), |row| {
                let from = &mut Columns::of(row);
                Ok((from.text()?, from.text()?))
            })
        })
    }

    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool> {
        let sql = match (&expected, &value) {
            (None, _) => ADD,
            (Some(_), Some(_)) => CHANGE,
            (Some(_), None) => DELETE,
        };
        let values: Vec<String> = [name.to_owned()].into_iter().chain(expected).chain(value).collect();
        self.write(Urgency::Next, move |connection, _| {
            Ok(connection.prepare_cached(sql)?.execute(rusqlite::params_from_iter(&values))? == 1)
        })
    }
}
