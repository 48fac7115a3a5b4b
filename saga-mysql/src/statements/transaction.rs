//! The transaction in which the kernel applies the storage rules.

use super::{changes, load, mutation, query};
use crate::connection::{Fault, NOW, ON_PRIMARY, Pipeline, all, list, primary_time, sql};
use saga_core::Timestamp;
use saga_core::store::backend::{KEY_POLICY_REGISTER, Load, Mutation, Query, Rows, Transaction, TypedLoad};
use saga_core::store::working::Changes;

/// Returns `known`, which may be the reading of an injected clock, or else the server's time.
pub(crate) async fn now(pipeline: &mut Pipeline<'_>, known: Option<Timestamp>) -> Result<Timestamp, Fault> {
    match known {
        Some(now) => Ok(now),
        None => Ok(pipeline.select(sql!("SELECT {NOW}")).await?.pop().ok_or(sqlx::Error::RowNotFound)?),
    }
}

/// Writes are only queued. They are sent with the next read or with the commit.
pub(crate) struct Tx<'a, 'c> {
    pipeline: &'a mut Pipeline<'c>,
    injected: Option<Timestamp>,
    now: Option<Timestamp>,
    /// Whether the transaction has left a run due and unleased.
    pub(crate) made_due: bool,
    /// Whether to skip the lookup of new runs' keys. The unique index then rejects a key that is taken. It cannot
    /// reject a purged one, so a key policy turns this off.
    pub(crate) expects_new_keys: bool,
}

impl<'a, 'c> Tx<'a, 'c> {
    /// `injected` is the reading of a clock that replaces the server's.
    pub(crate) fn new(pipeline: &'a mut Pipeline<'c>, injected: Option<Timestamp>) -> Tx<'a, 'c> {
        Tx { pipeline, injected, now: injected, made_due: false, expects_new_keys: false }
    }
}

impl Transaction for Tx<'_, '_> {
    type Error = Fault;

    async fn now(&mut self) -> Result<Timestamp, Fault> {
        Ok(*self.now.insert(now(self.pipeline, self.now).await?))
    }

    async fn load(&mut self, load: &Load) -> Result<Rows, Fault> {
        if self.expects_new_keys && matches!(load, Load::RunsByKey(_)) {
            return Ok(Rows::default());
        }
        let TypedLoad::Runs { runs, reply } = load.typed() else {
            let now = if matches!(load, Load::DueNotices { .. }) { self.now().await? } else { Timestamp(0) };
            return load::statements(load, now)?.fetch(self.pipeline).await;
        };
        // The same request reads the time at which the locks were granted.
        let lock = sql!("SELECT * FROM saga_runs FORCE INDEX (PRIMARY) WHERE run IN (?) FOR UPDATE", list(runs));
        // It also checks for a key policy, under which the keys of new runs must be looked up after all.
        let may_skip_key_lookup = if self.expects_new_keys {
            sql!("NOT EXISTS (SELECT 1 FROM saga_registers WHERE name = ?)", KEY_POLICY_REGISTER)
        } else {
            sql!("0")
        };
        let results =
            self.pipeline.fetch_each(vec![lock, sql!("SELECT {NOW}, ? {ON_PRIMARY}", may_skip_key_lookup)]).await?;
        let locked_runs = &results[0];
        let status = &results[1];
        self.expects_new_keys = matches!(all::<(Timestamp, bool)>(status)?[..], [(_, true)]);
        // This fails on a replica, even if the clock is injected.
        let server_time = primary_time(status)?;
        self.now = Some(self.injected.unwrap_or(server_time));
        Ok(reply.with(all(locked_runs)?))
    }

    async fn query(&mut self, query: &Query) -> Result<Rows, Fault> {
        let now = if query.needs_time() { self.now().await? } else { Timestamp(0) };
        query::run(self.pipeline, query, now).await
    }

    async fn key_registers(&mut self, names: &[String]) -> Result<Vec<(String, String)>, Fault> {
        if self.expects_new_keys {
            return Ok(Vec::new());
        }
        self.pipeline.select(sql!("SELECT name, value FROM saga_registers WHERE name IN (?)", list(names))).await
    }

    async fn store(&mut self, changes: Changes) -> Result<(), Fault> {
        self.made_due |= self.now.is_some_and(|now| changes.earliest_due(now).is_some());
        changes::push(self.pipeline, changes);
        Ok(())
    }

    async fn apply(&mut self, mutation: &Mutation) -> Result<bool, Fault> {
        let needs_time = matches!(
            mutation,
            Mutation::EnrollWorker { .. } | Mutation::ReleaseWorker(_) | Mutation::QuarantineUndecodable(_)
        );
        let now = if needs_time { self.now().await? } else { Timestamp(0) };
        mutation::apply(self.pipeline, mutation, now).await
    }
}
