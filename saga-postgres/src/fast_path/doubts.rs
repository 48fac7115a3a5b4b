//! Decides what became of a write on the fast path whose answer was lost.

use crate::fault::Fault;
use crate::rows::{Columns, whole};
use crate::statements::Statements;
use saga_model::run::RunId;
use saga_store::backend::Outcome;
use saga_store::{Refused, Write, Written};
use sqlx::PgConnection;
use std::collections::HashMap;

/// Plain writes that were not answered, by their runs, each with the fence and the length that it named. They may be there. Whoever asked for
/// one asks again.
#[derive(Debug, Default, Clone)]
pub(crate) struct Doubts(HashMap<RunId, (u64, u64)>);

impl Doubts {
    fn which(write: &Write) -> Option<(RunId, (u64, u64))> {
        match write {
            Write::Create(new) => Some((new.run, (0, 0))),
            Write::Append(append) => Some((append.run, (append.fence, append.length))),
            Write::Post(_) => None,
        }
    }

    pub(crate) fn add(&mut self, write: &Write) {
        self.0.extend(Doubts::which(write));
    }

    pub(crate) fn has(&self, write: &Write) -> bool {
        Doubts::which(write).is_some_and(|(run, which)| self.0.get(&run) == Some(&which))
    }

    /// It was asked for again, and what became of it is known.
    pub(crate) fn settle(&mut self, write: &Write) {
        if let Some((run, _)) = Doubts::which(write).filter(|_| self.has(write)) {
            self.0.remove(&run);
        }
    }
}

/// When the last entry of a run was written, if it has this length and this fence.
const WRITTEN: &str = "
    SELECT e.at FROM {schema}.saga_runs r JOIN {schema}.saga_journal e ON e.run = r.run AND e.sequence = r.length
    WHERE r.run = $1 AND r.fence = $2 AND r.length = $3";

/// What a write that was in doubt did after all, if the answer to it is that it comes too late: under one fence nobody else writes to a run.
pub(crate) async fn done_before(
    connection: &mut PgConnection,
    statements: &Statements,
    write: &Write,
    answer: &Result<Outcome, Refused>,
) -> Result<Option<Written>, Fault> {
    match (write, answer) {
        (Write::Create(new), Ok(Outcome::Written(Written::Existing(there)))) if there.run == new.run => {
            Ok(Some(Written::Created { at: there.created }))
        }
        (Write::Append(append), Err(_)) => {
            let length = append.length.saturating_add(append.entries.len() as u64);
            let query =
                sqlx::query(statements.get(WRITTEN)).bind(append.run.0).bind(whole(append.fence)).bind(whole(length));
            let at = query.fetch_optional(connection).await?.map(|row| Columns::of(&row).instant()).transpose()?;
            Ok(at.map(|at| Written::Appended { at, told: Vec::new() }))
        }
        _ => Ok(None),
    }
}
