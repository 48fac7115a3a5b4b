//! SQL statements with their values kept apart from their text.

use saga_core::store::backend::columns::{ColumnWriter, ToColumns};
use sqlx::mysql::MySqlArguments;
use sqlx::{AssertSqlSafe, MySql};

/// The server's time at the start of the statement, in microseconds. It does not depend on the session's time zone.
pub(crate) const NOW: &str = "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))";

/// A statement or a part of one. The text has a `?` for each value, and never contains user input.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Sql {
    pub(super) text: String,
    pub(super) values: Vec<Value>,
    /// The contents of all [`Value::Bytes`], in order.
    bytes: Vec<u8>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Value {
    Null,
    Integer(i64),
    /// The number of bytes.
    Bytes(usize),
}

/// Adapts statements to a connection of the application, whose database and settings may differ from the store's.
pub(crate) struct Scope {
    /// The store's database. It qualifies the tables, whose names start with `saga_`.
    pub(crate) database: String,
    /// The text to put before each statement.
    pub(crate) prefix: &'static str,
}

/// Creates a [`Sql`] from a format string, and one [`Param`] for each `?`. Use `{NAME}` only for constants.
///
/// A parameter can be another [`Sql`], whose text and values are then inserted. For example,
/// `sql!("DELETE FROM saga_blobs WHERE ?", sql!("run = ?", run))` is one statement with one value.
macro_rules! sql {
    ($text:literal $(, $param:expr)* $(,)?) => {
        $crate::connection::Sql::new(&format!($text), &[$(&$param),*])
    };
}
pub(crate) use sql;

/// Returns a list for `IN (?)`. An empty list matches nothing.
pub(crate) fn list(items: impl IntoIterator<Item = impl Param>) -> Sql {
    Sql::join(items, ", ", "NULL")
}

impl Sql {
    pub(crate) fn new(template: &str, params: &[&dyn Param]) -> Sql {
        debug_assert_eq!(template.matches('?').count(), params.len(), "{template}");
        let mut sql = Sql { text: String::with_capacity(template.len()), ..Sql::default() };
        let mut params = params.iter();
        for part in template.split('?') {
            sql.text.push_str(part);
            if let Some(param) = params.next() {
                param.add_to(&mut sql);
            }
        }
        sql
    }

    /// Returns `name = value` for each of the comma-separated `names`, with the columns of `values` in order.
    pub(crate) fn assign(names: &str, values: impl ToColumns) -> Sql {
        let mut sql = Sql { text: names.replace(',', "=?,") + "=?", ..Sql::default() };
        values.write(&mut sql);
        sql
    }

    /// Joins `items` with `separator`, or returns `empty` if there are none.
    pub(crate) fn join(items: impl IntoIterator<Item = impl Param>, separator: &str, empty: &str) -> Sql {
        let mut sql = Sql::default();
        for item in items {
            if !sql.text.is_empty() {
                sql.text.push_str(separator);
            }
            item.add_to(&mut sql);
        }
        if sql.text.is_empty() {
            sql.text.push_str(empty);
        }
        sql
    }

    /// Returns the number of bytes that the statement takes with bound values, rounded up.
    pub(super) fn size(&self) -> usize {
        self.text.len() + self.bytes.len() + 12 * self.values.len()
    }

    /// Appends the statement with its values as literals. Bytes are written in hexadecimal, which has no escapes and
    /// therefore means the same in every character set and SQL mode.
    pub(super) fn write_inline(&self, out: &mut Vec<u8>) {
        const DIGITS: &[u8; 16] = b"0123456789abcdef";
        let mut values = self.values.iter();
        let mut bytes = self.bytes.iter();
        for part in self.text.as_bytes().split(|byte| *byte == b'?') {
            out.extend(part);
            match values.next() {
                None => out.push(b';'),
                Some(Value::Null) => out.extend(b"NULL"),
                Some(Value::Integer(number)) => out.extend(number.to_string().as_bytes()),
                Some(Value::Bytes(length)) => {
                    let digits = |byte: &u8| [DIGITS[usize::from(byte >> 4)], DIGITS[usize::from(byte & 15)]];
                    out.extend(b"x'");
                    for byte in bytes.by_ref().take(*length) {
                        out.extend(digits(byte));
                    }
                    out.push(b'\'');
                }
            }
        }
    }

    /// Returns a prepared statement, adapted to `scope` if there is one.
    pub(super) fn prepared(&self, scope: Option<&Scope>) -> sqlx::query::Query<'static, MySql, MySqlArguments> {
        let text = match scope {
            Some(Scope { database, prefix }) => {
                let qualified = format!(" `{}`.saga_", database.replace('`', "``"));
                format!("{prefix}{}", self.text.replace(" saga_", &qualified))
            }
            None => self.text.clone(),
        };
        let mut query = sqlx::query(AssertSqlSafe(text));
        let mut bytes = self.bytes.as_slice();
        for value in &self.values {
            query = match value {
                Value::Null => query.bind(None::<i64>),
                Value::Integer(number) => query.bind(*number),
                Value::Bytes(length) => query.bind(bytes.split_off(..*length)),
            };
        }
        query
    }
}

/// A replacement for one `?`: the columns of a value, separated by commas, or a part of a statement.
pub(crate) trait Param: Sync {
    fn add_to(&self, sql: &mut Sql);
}

impl<T: ToColumns + Sync> Param for T {
    fn add_to(&self, sql: &mut Sql) {
        let before = sql.values.len();
        self.write(sql);
        // Add one placeholder for each column that was written.
        for index in before..sql.values.len() {
            sql.text.push_str(if index == before { "?" } else { ",?" });
        }
    }
}

impl Param for Sql {
    fn add_to(&self, sql: &mut Sql) {
        sql.text.push_str(&self.text);
        sql.values.extend_from_slice(&self.values);
        sql.bytes.extend_from_slice(&self.bytes);
    }
}

impl ColumnWriter for Sql {
    fn null(&mut self) {
        self.values.push(Value::Null);
    }

    fn integer(&mut self, value: i64) {
        self.values.push(Value::Integer(value));
    }

    fn bytes(&mut self, value: &[u8]) {
        self.values.push(Value::Bytes(value.len()));
        self.bytes.extend_from_slice(value);
    }
}
