//! Runs statements, and converts their parameters and rows.

use rusqlite::types::{Value, ValueRef};
use rusqlite::{Connection, ErrorCode, ParamsFromIter, params_from_iter};
use typed_sagas::Timestamp;
use typed_sagas::store::StoreError;
use typed_sagas::store::backend::columns::{ColumnReader, ColumnWriter, FromColumns, InvalidColumn, ToColumns};

// ANCHOR: columns
struct Parameters(Vec<Value>);

impl ColumnWriter for Parameters {
    fn null(&mut self) {
        self.0.push(Value::Null);
    }
    fn integer(&mut self, value: i64) {
        self.0.push(Value::Integer(value));
    }
    fn bytes(&mut self, value: &[u8]) {
        self.0.push(Value::Blob(value.to_vec()));
    }
    fn text(&mut self, value: &str) {
        self.0.push(Value::Text(value.to_owned()));
    }
}

struct Row<'a>(&'a rusqlite::Row<'a>);

impl ColumnReader for Row<'_> {
    fn is_null(&self, index: usize) -> bool {
        matches!(self.0.get_ref(index), Ok(ValueRef::Null))
    }
    fn integer(&self, index: usize) -> Option<i64> {
        self.0.get_ref(index).ok()?.as_i64().ok()
    }
    fn bytes(&self, index: usize) -> Option<&[u8]> {
        self.0.get_ref(index).ok()?.as_bytes().ok()
    }
}
// ANCHOR_END: columns

/// The arguments of a statement. Each fills one placeholder for each of its columns.
type Arguments<'a> = &'a [&'a dyn ToColumns];

fn columns(arguments: Arguments<'_>) -> Vec<Value> {
    let mut parameters = Parameters(Vec::new());
    arguments.iter().for_each(|argument| argument.write(&mut parameters));
    parameters.0
}

fn bind(arguments: Arguments<'_>) -> ParamsFromIter<Vec<Value>> {
    params_from_iter(columns(arguments))
}

/// An open transaction.
pub struct Tx<'c> {
    pub connection: &'c Connection,
    pub now: Timestamp,
}

impl Tx<'_> {
    /// Runs a statement, and returns whether it matched any row.
    pub fn execute(&self, sql: &str, arguments: Arguments<'_>) -> Result<bool> {
        Ok(self.connection.prepare_cached(sql)?.execute(bind(arguments))? > 0)
    }

    /// Completes a statement such as `INSERT INTO runs` with the values of one row, and runs it.
    pub fn insert(&self, start: &str, row: Arguments<'_>) -> Result<()> {
        let values = columns(row);
        let sql = format!("{start} VALUES ({})", vec!["?"; values.len()].join(", "));
        self.connection.prepare_cached(&sql)?.execute(params_from_iter(values))?;
        Ok(())
    }

    /// Returns all rows, or fails if one cannot be decoded.
    pub fn select<T: FromColumns>(&self, sql: &str, arguments: Arguments<'_>) -> Result<Vec<T>> {
        self.decode(sql, arguments)?.into_iter().map(|row| Ok(row?)).collect()
    }

    /// Returns the rows that can be decoded, and logs the others.
    pub fn readable<T: FromColumns>(&self, sql: &str, arguments: Arguments<'_>) -> Result<Vec<T>> {
        let log = |cause: &InvalidColumn| tracing::warn!(sql, %cause, "skipping a row that cannot be read");
        Ok(self.decode(sql, arguments)?.into_iter().filter_map(|row| row.inspect_err(log).ok()).collect())
    }

    /// Returns the result of decoding each row.
    pub fn decode<T: FromColumns>(&self, sql: &str, arguments: Arguments<'_>) -> Result<Vec<Result<T, InvalidColumn>>> {
        let mut statement = self.connection.prepare_cached(sql)?;
        let rows = statement.query_map(bind(arguments), |row| Ok(T::from_row(&Row(row))))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Counts the rows of a `FROM` clause.
    pub fn count(&self, from: &str, arguments: Arguments<'_>) -> Result<u64> {
        Ok(self.select(&format!("SELECT count(*) FROM {from}"), arguments)?.pop().unwrap_or(0))
    }
}

/// Runs a query for each key, and concatenates the results. A database server would need `IN` lists instead.
pub fn each<K, T>(keys: &[K], query: impl Fn(&K) -> Result<Vec<T>>) -> Result<Vec<T>> {
    Ok(keys.iter().map(query).collect::<Result<Vec<_>>>()?.into_iter().flatten().collect())
}

pub type Result<T, E = Error> = std::result::Result<T, E>;

// ANCHOR: error
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The data is at fault, so a retry cannot help.
    #[error("{0}")]
    Rejected(String),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<rusqlite::Error> for Error {
    fn from(error: rusqlite::Error) -> Error {
        match error.sqlite_error_code() {
            Some(ErrorCode::ConstraintViolation | ErrorCode::TooBig) => Error::Rejected(error.to_string()),
            _ => StoreError::Unavailable(error.to_string()).into(),
        }
    }
}
// ANCHOR_END: error

impl From<InvalidColumn> for Error {
    fn from(error: InvalidColumn) -> Error {
        Error::Rejected(format!("a stored row cannot be read: {error}"))
    }
}

impl From<Error> for StoreError {
    fn from(error: Error) -> StoreError {
        match error {
            Error::Rejected(message) => StoreError::Unavailable(message),
            Error::Store(error) => error,
        }
    }
}
