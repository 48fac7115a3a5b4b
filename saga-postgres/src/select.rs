//! A statement together with the decoder for its result.

use crate::fault::Fault;
use crate::rows::{Columns, Decoder};
use crate::statements::Statement;
use saga_store::backend::Rows;
use sqlx::PgConnection;
use sqlx::postgres::PgRow;

type ResultDecoder = Box<dyn FnOnce(&[PgRow]) -> Result<Rows, Fault> + Send>;

/// A read that is ready to run. It is built synchronously, which keeps the futures of queries and loads small.
pub(crate) struct Select(pub(crate) Statement, pub(crate) ResultDecoder);

impl Select {
    pub(crate) async fn fetch(self, connection: &mut PgConnection) -> Result<Rows, Fault> {
        let Select(statement, decode) = self;
        decode(&statement.fetch_all(connection).await?)
    }
}

/// Fails on a row that cannot be decoded.
pub(crate) fn strict<T: Send + 'static>(statement: Statement, decode: Decoder<T>) -> Select {
    Select(statement, Box::new(move |rows| rows.iter().map(|row| Ok(decode(&mut Columns::of(row))?)).collect()))
}

/// Logs and skips a row that cannot be decoded.
pub(crate) fn lenient<T: Send + 'static>(statement: Statement, decode: Decoder<T>) -> Select {
    Select(statement, Box::new(move |rows| Ok(decodable(rows, decode).collect())))
}

/// Decodes rows, and logs and skips those that fail.
pub(crate) fn decodable<T>(rows: &[PgRow], decode: Decoder<T>) -> impl Iterator<Item = T> {
    let log = |cause: &sqlx::Error| tracing::warn!(%cause, "skipping a row that cannot be decoded");
    rows.iter().filter_map(move |row| decode(&mut Columns::of(row)).inspect_err(log).ok())
}
