//! A cache of SQL statements with the schema name substituted.

use sqlx::postgres::PgArguments;
use sqlx::{AssertSqlSafe, Postgres, SqlSafeStr, SqlStr};
use std::collections::HashMap;
use std::sync::{Arc, PoisonError, RwLock};

const SCHEMA: &str = "{schema}";

/// A statement with the parameters that are bound so far.
pub(crate) type Statement = sqlx::query::Query<'static, Postgres, PgArguments>;

#[derive(Debug)]
pub(crate) struct Statements {
    schema: String,
    /// Whether statements stay prepared on the server. Those of a transaction pooler's clients would collide.
    pub(crate) are_persistent: bool,
    /// Keyed by the template's address and length, which is cheaper than comparing strings.
    cache: RwLock<HashMap<(usize, usize), SqlStr>>,
}

impl Statements {
    /// `schema` must be a validated, quoted identifier.
    pub(crate) fn new(schema: &str, are_persistent: bool) -> Statements {
        Statements { schema: schema.to_owned(), are_persistent, cache: RwLock::default() }
    }

    pub(crate) fn schema(&self) -> &str {
        &self.schema
    }

    /// Returns the statement for a template. Templates are static, so no user input can reach the SQL.
    pub(crate) fn get(&self, text: &'static str) -> SqlStr {
        let key = (text.as_ptr().addr(), text.len());
        let cached = self.cache.read().unwrap_or_else(PoisonError::into_inner).get(&key).cloned();
        cached.unwrap_or_else(|| {
            let statement = AssertSqlSafe(Arc::<str>::from(text.replace(SCHEMA, &self.schema))).into_sql_str();
            self.cache.write().unwrap_or_else(PoisonError::into_inner).insert(key, statement.clone());
            statement
        })
    }

    pub(crate) fn query(&self, text: &'static str) -> Statement {
        sqlx::query(self.get(text)).persistent(self.are_persistent)
    }
}

/// Creates a query from a format string, which is evaluated only once. Write `{{schema}}` for the schema name.
macro_rules! sql {
    ($statements:expr, $($text:tt)+) => {{
        static TEXT: std::sync::LazyLock<String> = std::sync::LazyLock::new(|| format!($($text)+));
        $statements.query(&TEXT)
    }};
}
pub(crate) use sql;
