//! The transaction in which the [`Kernel`](saga_store::backend::Kernel) applies the storage rules.

use crate::fault::Fault;
use crate::statements::Statements;
use crate::write_back::write_back;
use crate::{load, mutation, query, registers, workers};
use saga_model::run::Timestamp;
use saga_store::backend::{Load, Mutation, Query, Rows, Transaction, TypedLoad};
use saga_store::working::Changes;
use sqlx::PgConnection;

pub(crate) struct Tx<'c> {
    connection: &'c mut PgConnection,
    statements: &'c Statements,
    /// The reading of an injected clock, which replaces the server's.
    clock: Option<Timestamp>,
    /// The cached time. Loading runs also reads the time, which saves a round trip.
    now: Option<Timestamp>,
    /// The earliest due time of the runs that this transaction left due and unleased. Idle workers are woken for them.
    pub(crate) due: Option<Timestamp>,
}

impl<'c> Tx<'c> {
    pub(crate) fn new(
        connection: &'c mut PgConnection,
        statements: &'c Statements,
        clock: Option<Timestamp>,
    ) -> Tx<'c> {
        Tx { connection, statements, clock, now: clock, due: None }
    }
}

impl Transaction for Tx<'_> {
    type Error = Fault;

    async fn now(&mut self) -> Result<Timestamp, Fault> {
        match self.now {
            Some(now) => Ok(now),
            None => Ok(*self.now.insert(workers::now(self.connection, self.statements).await?)),
        }
    }

    async fn load(&mut self, load: &Load) -> Result<Rows, Fault> {
        match load.typed() {
            TypedLoad::Runs { runs, reply } => {
                let (runs, now) = load::runs(self.connection, self.statements, runs, self.clock).await?;
                self.now = Some(now);
                Ok(reply.with(runs))
            }
            TypedLoad::DueNotices { limit, backoff, reply } => {
                let now = self.now().await?;
                Ok(reply.with(load::due_notices(self.connection, self.statements, *limit, *backoff, now).await?))
            }
            _ => load::select(self.statements, load)?.fetch(self.connection).await,
        }
    }

    async fn query(&mut self, query: &Query) -> Result<Rows, Fault> {
        // Boxed: the future is large, and commits rarely need it.
        Box::pin(query::query(self.connection, self.statements, query, self.clock)).await
    }

    async fn key_registers(&mut self, names: &[String]) -> Result<Vec<(String, String)>, Fault> {
        Box::pin(registers::of_keys(self.connection, self.statements, names)).await
    }

    async fn store(&mut self, changes: Changes) -> Result<(), Fault> {
        if let Some(now) = self.now
            && let Some(due) = changes.earliest_due(now)
        {
            self.due = Some(self.due.map_or(due, |earlier| earlier.min(due)));
        }
        write_back(self.connection, self.statements, changes).await
    }

    async fn apply(&mut self, mutation: &Mutation) -> Result<bool, Fault> {
        Box::pin(mutation::apply(self.connection, self.statements, mutation, self.clock)).await
    }
}
