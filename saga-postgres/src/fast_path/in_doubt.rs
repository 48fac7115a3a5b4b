//! Resolves fast-path writes whose response was lost.
//!
//! Such a write is *in doubt*. If it did commit, its retry is refused or finds the run already there, although the
//! caller should see a success. The retry therefore checks whether the first attempt is stored.

use crate::decode::decode;
use crate::fault::Fault;
use crate::rows::bigint;
use crate::statements::Statements;
use saga_model::identity::is_keyed_run;
use saga_model::run::RunId;
use saga_store::backend::Outcome;
use saga_store::{Refused, Write, Written};
use sqlx::PgConnection;
use std::collections::HashMap;

/// The writes with an unknown outcome, which their callers will retry. Maps each run to the fence and the journal
/// length that its write expected.
#[derive(Debug, Default, Clone)]
pub(crate) struct InDoubtWrites(HashMap<RunId, (u64, u64)>);

impl InDoubtWrites {
    /// Returns the write's run, fence and journal length, or `None` if it cannot be recognized later.
    fn identify(write: &Write) -> Option<(RunId, (u64, u64))> {
        match write {
            // The ID is derived from the key, so another caller's start has the same one. Finding the run would not
            // prove that this write created it.
            Write::Create(new) if is_keyed_run(new.run) => None,
            Write::Create(new) => Some((new.run, (0, 0))),
            Write::Append(append) => Some((append.run, (append.fence, append.length))),
            Write::Post(_) => None,
        }
    }

    pub(crate) fn add(&mut self, write: &Write) {
        self.0.extend(InDoubtWrites::identify(write));
    }

    pub(crate) fn contains(&self, write: &Write) -> bool {
        InDoubtWrites::identify(write).is_some_and(|(run, expected)| self.0.get(&run) == Some(&expected))
    }

    /// Forgets a write whose retry has resolved it.
    pub(crate) fn settle(&mut self, write: &Write) {
        if let Some((run, _)) = InDoubtWrites::identify(write)
            && self.contains(write)
        {
            self.0.remove(&run);
        }
    }
}

const CREATED: &str = "SELECT created FROM {schema}.saga_runs WHERE run = $1";

const WRITTEN: &str = "
    SELECT e.at FROM {schema}.saga_runs r JOIN {schema}.saga_journal e ON e.run = r.run AND e.sequence = r.length
    WHERE r.run = $1 AND r.fence = $2 AND r.length = $3";

/// Checks whether the first attempt of an in-doubt write succeeded, given the `result` of its retry. If so, returns the
/// first attempt's result. This is sound because only one worker writes to a run under a given fence.
pub(crate) async fn earlier_result(
    connection: &mut PgConnection,
    statements: &Statements,
    write: &Write,
    result: &Result<Outcome, Refused>,
) -> Result<Option<Written>, Fault> {
    match (write, result) {
        (
            Write::Create(_),
            Ok(Outcome::Written(Written::Created { .. }) | Outcome::Delivered(Written::Created { .. }, _)),
        ) => Ok(None),
        // The retry finds the run's own key in use, or its own register.
        (Write::Create(new), _) => {
            let row = statements.query(CREATED).bind(new.run.0).fetch_optional(connection).await?;
            Ok(row.map(|row| decode(&row, 0)).transpose()?.map(|at| Written::Created { at }))
        }
        (Write::Append(append), Err(_)) => {
            let length = append.length.saturating_add(append.entries.len() as u64);
            let query = statements.query(WRITTEN).bind(append.run.0).bind(bigint(append.fence)).bind(bigint(length));
            let at = query.fetch_optional(connection).await?.map(|row| decode(&row, 0)).transpose()?;
            Ok(at.map(|at| Written::Appended { at, told: Vec::new() }))
        }
        _ => Ok(None),
    }
}
