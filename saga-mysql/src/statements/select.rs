//! Reads that return the kernel's [`Rows`], and the parts that several of them share.

use crate::connection::{Fault, Pipeline, Row, Sql, all, decodable, sql};
use saga_core::RunId;
use saga_core::store::backend::columns::FromColumns;
use saga_core::store::backend::{Responder, Rows};

/// Statements, and the decoder for their combined rows. Building it synchronously keeps the futures small.
pub(super) struct Select(pub(super) Vec<Sql>, pub(super) Decoder);

type Decoder = Box<dyn FnOnce(&[Row]) -> Result<Rows, Fault> + Send>;

impl Select {
    pub(super) async fn fetch(self, pipeline: &mut Pipeline<'_>) -> Result<Rows, Fault> {
        let Select(statements, decode) = self;
        decode(&Vec::from_iter(pipeline.fetch_each(statements).await?.into_iter().flatten()))
    }
}

/// Fails on a row that cannot be decoded.
pub(super) fn strict<T: FromColumns + Send + 'static>(
    reply: Responder<T>,
    statements: impl IntoIterator<Item = Sql>,
) -> Select {
    Select(statements.into_iter().collect(), Box::new(move |rows| Ok(reply.with(all(rows)?))))
}

/// Logs and skips a row that cannot be decoded.
pub(super) fn lenient<T: FromColumns + Send + 'static>(reply: Responder<T>, statement: Sql) -> Select {
    Select(vec![statement], Box::new(move |rows| Ok(reply.with(decodable(rows)))))
}

/// Selects the columns of a `RunRow`.
pub(super) const RUNS: &str = "SELECT r.*, IF(r.inbox_last = 0, 0,
    (SELECT COUNT(*) FROM saga_inbox i WHERE i.run = r.run AND i.taken IS NULL AND i.kind = 'signal'))
    FROM saga_runs r";

/// The columns of a `StoredEntry`, from `saga_journal e`.
pub(super) const ENTRY: &str = "e.seq, e.at, e.kind, e.call_number, e.step, e.body";

/// Selects `columns` of the items that have the deduplication ID `id` for `run`: its own, and those of earlier turns.
pub(super) fn items_with_id(columns: &str, run: RunId, id: &str) -> [Sql; 2] {
    let conditions = ["(by_once) ON i.run = r.run", "(by_turn) ON i.turn_key = r.run_key AND i.turn_tenant = r.tenant"];
    let join = format!("SELECT {columns} FROM saga_runs r JOIN saga_inbox i FORCE INDEX");
    conditions.map(|condition| sql!("{join} {condition} AND i.once = ? WHERE r.run = ?", id, run))
}
