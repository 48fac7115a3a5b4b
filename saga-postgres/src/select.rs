//! A statement together with the decoder for its result.

use crate::decode::{all, decodable};
use crate::fault::Fault;
use crate::statements::Statement;
use saga_store::backend::columns::FromColumns;
use saga_store::backend::{Responder, Rows};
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
pub(crate) fn strict<T: FromColumns + Send + 'static>(reply: Responder<T>, statement: Statement) -> Select {
    Select(statement, Box::new(move |rows| Ok(reply.with(all(rows)?))))
}

/// Logs and skips a row that cannot be decoded.
pub(crate) fn lenient<T: FromColumns + Send + 'static>(reply: Responder<T>, statement: Statement) -> Select {
    Select(statement, Box::new(move |rows| Ok(reply.with(decodable(rows)))))
}
