//! The texts of the statements, with the name of the schema put in once. Decides nothing about them.

use sqlx::{AssertSqlSafe, SqlSafeStr, SqlStr};
use std::collections::HashMap;
use std::sync::{Arc, PoisonError, RwLock};

/// What stands in a text for the name of the schema.
const SCHEMA: &str = "{schema}";

/// The statements of one schema.
#[derive(Debug)]
pub(crate) struct Statements {
    schema: String,
    /// By the place of the text in memory, and its length: a comparison of texts would cost more.
    made: RwLock<HashMap<(usize, usize), SqlStr>>,
}

impl Statements {
    /// `schema`: a name that was checked.
    pub(crate) fn of(schema: &str) -> Statements {
        Statements { schema: schema.to_owned(), made: RwLock::default() }
    }

    /// The statement with this text. A text is a constant, and no value gets into it.
    pub(crate) fn get(&self, text: &'static str) -> SqlStr {
        let which = (text.as_ptr().addr(), text.len());
        let known = self.made.read().unwrap_or_else(PoisonError::into_inner).get(&which).cloned();
        known.unwrap_or_else(|| {
            let made = AssertSqlSafe(Arc::<str>::from(text.replace(SCHEMA, &self.schema))).into_sql_str();
            self.made.write().unwrap_or_else(PoisonError::into_inner).insert(which, made.clone());
            made
        })
    }
}

/// Starts a query. The text is a format string that is evaluated once, so `{{schema}}` stands for the schema.
macro_rules! sql {
    ($statements:expr, $($text:tt)+) => {{
        static TEXT: std::sync::LazyLock<String> = std::sync::LazyLock::new(|| format!($($text)+));
        sqlx::query($statements.get(&TEXT))
    }};
}
pub(crate) use sql;
