//! What a case works with: a store, its clock, and the usual requests with as few words as possible.

pub(crate) use super::requests::{append, definition, entry, head_in, new_run, post, signal};
use super::{Fresh, format};
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use saga_store::{
    Append, Claim, Claimed, Due, LeaseAction, ManualClock, NewRun, OperatorStore, Store, StoreError, WorkerId, Write,
    Written,
};
use std::sync::Arc;
use std::time::Duration;

/// The span of a lease, in ticks.
pub(crate) const LEASE: u32 = 5;

/// A store under test.
#[derive(Clone)]
pub struct Bench {
    pub(crate) store: Arc<dyn Store>,
    /// The same, where operators work with it.
    operators: Option<Arc<dyn OperatorStore>>,
    pub(crate) clock: Option<ManualClock>,
    /// The unit of all spans in the cases.
    tick: Duration,
}

impl std::fmt::Debug for Bench {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Bench").field("tick", &self.tick).finish_non_exhaustive()
    }
}

type Answer<T> = Result<T, StoreError>;

impl Bench {
    pub(crate) fn new(fresh: Fresh, tick: Duration) -> Bench {
        let Fresh { store, operators, clock } = fresh;
        Bench { store, operators, clock, tick }
    }

    pub(crate) fn desk(&self) -> Answer<&dyn OperatorStore> {
        self.operators.as_deref().ok_or_else(|| StoreError::Unavailable("it has no side for operators".to_owned()))
    }

    pub(crate) fn ticks(&self, ticks: u32) -> Duration {
        self.tick * ticks
    }

    /// Lets time pass: a movable clock is moved, any other is waited for.
    pub(crate) async fn pass(&self, ticks: u32) {
        match &self.clock {
            Some(clock) => clock.advance(self.ticks(ticks)),
            None => tokio::time::sleep(self.ticks(ticks) + Duration::from_millis(5)).await,
        }
    }

    pub(crate) async fn commit(&self, writes: Vec<Write>) -> Answer<Vec<String>> {
        Ok(self.store.commit(writes).await?.iter().map(format::written).collect())
    }

    /// One write, and what became of it.
    pub(crate) async fn write(&self, write: Write) -> Answer<String> {
        Ok(self.commit(vec![write]).await?.concat())
    }

    /// The instant that an accepted write was given.
    pub(crate) async fn stamp(&self, write: Write) -> Answer<Timestamp> {
        let written = self.store.commit(vec![write]).await?.pop();
        Ok(match written {
            Some(Ok(Written::Created { at } | Written::Appended { at, .. } | Written::Posted { at, .. })) => at,
            _ => Timestamp(-1),
        })
    }

    pub(crate) async fn claim(&self, worker: &str, limit: u32) -> Answer<Vec<Claimed>> {
        self.claim_for(worker, limit, LEASE).await
    }

    pub(crate) async fn claim_for(&self, worker: &str, limit: u32, ticks: u32) -> Answer<Vec<Claimed>> {
        let lease = self.ticks(ticks);
        self.store.claim(Claim::new(worker_id(worker), lease, limit, vec![definition()])).await
    }

    /// Claims, and says which keys were got.
    pub(crate) async fn claimed(&self, worker: &str) -> Answer<String> {
        let claimed = self.claim(worker, 100).await?;
        let keys: Vec<String> =
            claimed.iter().map(|claimed| format!("{} fence {}", claimed.row.key, claimed.row.fence)).collect();
        Ok(if keys.is_empty() { "nothing claimed".to_owned() } else { format!("claimed {}", keys.join(", ")) })
    }

    /// A run that was created and claimed by `worker`, with one entry and fence 1.
    pub(crate) async fn leased(&self, key: &str, worker: &str) -> Answer<RunId> {
        self.leased_for(key, worker, LEASE).await
    }

    /// The same with a lease of another span, for cases that take their time.
    pub(crate) async fn leased_for(&self, key: &str, worker: &str, ticks: u32) -> Answer<RunId> {
        let new = NewRun { claim: Some((worker_id(worker), self.ticks(ticks))), ..new_run(key) };
        let run = new.run;
        self.write(Write::Create(new)).await?;
        Ok(run)
    }

    /// A run that waits for something to arrive: length 2, fence 1, nobody has it.
    pub(crate) async fn resting(&self, key: &str) -> Answer<RunId> {
        let run = self.leased(key, "w0").await?;
        self.write(Write::Append(Append {
            head: head_in(State::Waiting),
            then: LeaseAction::Release(Due::Never),
            ..append(run, 1)
        }))
        .await?;
        Ok(run)
    }

    /// A run that has ended: length 2.
    pub(crate) async fn ended(&self, key: &str) -> Answer<RunId> {
        let run = self.leased(key, "w0").await?;
        self.write(Write::Append(Append { head: head_in(State::Completed), ..append(run, 1) })).await?;
        Ok(run)
    }

    /// A run's head in words.
    pub(crate) async fn head(&self, run: RunId) -> Answer<String> {
        let now = self.store.now().await?;
        Ok(self.store.run(run).await?.map_or_else(|| "no run".to_owned(), |row| format::head(&row, now)))
    }
}

pub(crate) fn worker_id(name: &str) -> WorkerId {
    WorkerId(format!("{name}/1"))
}
