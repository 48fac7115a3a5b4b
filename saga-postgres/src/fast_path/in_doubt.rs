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

/// The state in which a write expects to find its run. Both numbers are 0 for a write that creates the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Expected {
    fence: u64,
    length: u64,
}

/// The writes with an unknown outcome, which their callers will retry.
#[derive(Debug, Default, Clone)]
pub(crate) struct InDoubtWrites(HashMap<RunId, Expected>);

impl InDoubtWrites {
    /// Returns the write's run, fence and journal length, or `None` if it cannot be recognized later.
    fn identify(write: &Write) -> Option<(RunId, Expected)> {
        match write {
            // The ID is derived from the key, so another caller's start has the same one. Finding the run would not
            // prove that this write created it.
            Write::Create(new) if is_keyed_run(new.run) => None,
            Write::Create(new) => Some((new.run, Expected { fence: 0, length: 0 })),
            Write::Append(append) => Some((append.run, Expected { fence: append.fence, length: append.length })),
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
        // The retry has created the run, so the first attempt did not.
        (
            Write::Create(_),
            Ok(Outcome::Written(Written::Created { .. }) | Outcome::Delivered(Written::Created { .. }, _)),
        ) => Ok(None),
        // The retry finds the run's own key in use, or its own register.
        (Write::Create(new), _) => {
            let row = statements.query(CREATED).bind(new.run.0).fetch_optional(connection).await?;
            let Some(row) = row else { return Ok(None) };
            Ok(Some(Written::Created { at: decode(&row, 0)? }))
        }
        // The retry was refused. If the fence is the same and the journal has grown by exactly these entries, the first
        // attempt wrote them.
        (Write::Append(append), Err(_)) => {
            let length = append.length.saturating_add(append.entries.len() as u64);
            let query = statements.query(WRITTEN).bind(append.run.0).bind(bigint(append.fence)).bind(bigint(length));
            let Some(row) = query.fetch_optional(connection).await? else { return Ok(None) };
            Ok(Some(Written::Appended { at: decode(&row, 0)?, told: Vec::new() }))
        }
        _ => Ok(None),
    }
}
