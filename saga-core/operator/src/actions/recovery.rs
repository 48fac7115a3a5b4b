//! Starting and finishing the recovery of a store that has lost commits, and dismissing a change of its server.
//!
//! An operator starts a recovery after a restore, may trust the `once` claims of some sagas, and finally finishes it.
//! The finish is refused while restored work has not caught up, unless it is forced. Even a forced finish is refused
//! until the operator confirms the number of unguarded runs.

use super::execution::{ActionResult, Execution, Mode, Stop, completed_at, refuse};
use super::plan::ActionOutcome;
use crate::{Operator, Refusal};
use saga_model::recovery::{PROPAGATION, Recovery};
use saga_model::run::Timestamp;
use saga_store::audit::AuditRecord;
use saga_store::known_server::{self, KnownServer};
use saga_store::{
    Change, OperatorStateStore, Page, Refused, RunFilter, RunRow, StateChange, StoredState, recovery, start_keys,
};
use std::time::Duration;
use tokio::time::Instant;

/// How long a finish waits for the runs that have just started. With derived IDs, each may repeat a lost one.
const NEW_RUNS_TIMEOUT: Duration = Duration::from_secs(60);

impl Operator {
    /// Starts a recovery from the loss of all commits since this time.
    pub(super) async fn record_loss(&self, execution: &mut Execution<'_>, since: Timestamp) -> ActionResult {
        let stored = self.states_of_one_shard()?.get::<Recovery>(recovery::ID).await?;
        let earlier = stored.as_ref().map(|stored| &stored.value);
        let now = self.client.now().await?;
        execution.add_to_token(&earlier);
        if since > now {
            return refuse(Refusal::InvalidInput(format!(
                "{since} is in the future: expected a time before the first lost commit. The store's time is {now}"
            )));
        }
        let started = Recovery::new(earlier, since, now, &self.id(), execution.reason());
        let change = match &stored {
            Some(stored) => StateChange::replace(stored, &started),
            None => StateChange::create(recovery::ID, &started),
        };
        let outcome = self.write_state(execution, change).await?;
        // A restore often comes with a new server, which this recovery explains. If that cannot be recorded, the
        // recovery has still started, and operators are only told of the new server as well.
        drop(known_server::accept(&*self.client.store).await);
        Ok(outcome)
    }

    /// Lets the `once` steps of a saga go on without a review during the open recovery.
    pub(super) async fn trust_claims(&self, execution: &mut Execution<'_>, saga: &str) -> ActionResult {
        let stored = self.require_open_recovery(execution).await?;
        let runs = RunFilter { saga: Some(saga.to_owned()), ..RunFilter::default() };
        if self.client.store.list(runs, Page::first(1)).await?.is_empty() {
            return refuse(Refusal::InvalidInput(format!(
                "expected the name of a saga with runs, but `{saga}` has none"
            )));
        }
        let mut recovery = stored.value.clone();
        recovery.trusted_sagas.insert(saga.to_owned());
        self.write_state(execution, StateChange::replace(&stored, &recovery)).await
    }

    /// Finishes the open recovery. `compared` is the number of unguarded runs that the operator has checked.
    pub(super) async fn mark_recovery_finished(
        &self,
        execution: &mut Execution<'_>,
        force: bool,
        compared: u64,
    ) -> ActionResult {
        let stored = self.require_open_recovery(execution).await?;
        let mut recovery = stored.value.clone();
        execution.record.detail = format!("from {} to {}", recovery.lost.since, recovery.lost.until);
        self.wait_until_workers_know(&recovery).await?;
        if force {
            execution.record.detail += ", forced";
        } else {
            self.require_caught_up(&recovery).await?;
        }
        self.require_compared(&recovery, compared).await?;
        if compared > 0 {
            execution.record.detail += &format!(", unguarded runs compared: {compared}");
        }
        // Wake the sleeping runs that have changed in the lost period. Workers do that only until the finish, and a
        // forced finish does not wait for them. Waking these runs is harmless if the finish then fails.
        if force && !matches!(execution.mode, Mode::Plan) {
            self.engine().wake_changed_runs(recovery.lost).await?;
        }
        let record = execution.proceed()?;
        // The seed comes first. If the finish then fails, the operator repeats it, which stores the same seed.
        if let Some(registers) = self.client.store.registers() {
            start_keys::replace_seed(registers, recovery.lost.until).await?;
        }
        recovery.finished = Some(self.client.now().await?);
        self.write_with_record(StateChange::replace(&stored, &recovery).or_else(refuse)?, record).await
    }

    /// Waits until every worker has had time to read the recovery. Suppose that a script finishes a recovery a second
    /// after starting it. A worker that has not read it yet could continue a restored run after the checks of the
    /// finish.
    async fn wait_until_workers_know(&self, recovery: &Recovery) -> ActionResult<()> {
        let remaining = recovery.lost.until.plus(PROPAGATION).since(self.client.now().await?);
        tokio::time::sleep(remaining.min(PROPAGATION)).await;
        Ok(())
    }

    async fn require_caught_up(&self, recovery: &Recovery) -> ActionResult<()> {
        let confirmed = self.client.now().await?;
        let gives_up_at = Instant::now() + NEW_RUNS_TIMEOUT;
        let mut behind = self.client.work_behind(recovery, confirmed).await?;
        while !behind.examples.is_empty() && behind.is_under_way && Instant::now() < gives_up_at {
            tokio::time::sleep(Duration::from_secs(1)).await;
            behind = self.client.work_behind(recovery, confirmed).await?;
        }
        if behind.examples.is_empty() {
            return Ok(());
        }
        invalid_state(&format!(
            "some work has not caught up with the lost period. The oldest is {}. A signal or a `once` step that it \
             repeats after the finish can double an effect. Start the workers, decide the reviews, resume \
             paused runs and sagas, and wait for the sleeps that fit into the lost period. Then try again. Use \
             `--force` if this work repeats neither, or if it is all new",
            behind.examples.join(", ")
        ))
    }

    /// Reads the row of every run, both for a plan and when that is applied. A run can become unguarded in between, for
    /// example if an operator pauses it before its review has opened.
    async fn require_compared(&self, recovery: &Recovery, compared: u64) -> ActionResult<()> {
        let unguarded = self.client.unguarded_runs(&*self.client.store, recovery).await?;
        let count = unguarded.len() as u64;
        if count == compared {
            return Ok(());
        }
        let Some(RunRow { run, .. }) = unguarded.first() else {
            return invalid_state("no run is unguarded: leave out `--compared`");
        };
        invalid_state(&format!(
            "some runs may have doubled an effect or left one behind before their workers knew of the loss, such \
             as run {run}. List them with `saga recovery unguarded`, and compare them with the services' records. \
             Then confirm their number with `--compared {count}`"
        ))
    }

    /// Records that the store's new server has every commit of the old one.
    pub(super) async fn accept_server(&self, execution: &mut Execution<'_>) -> ActionResult {
        let unchanged = || invalid_state("the store's server has not changed");
        let Some(stored) = self.states_of_one_shard()?.get::<KnownServer>(known_server::ID).await? else {
            return unchanged();
        };
        let mut server = stored.value.clone().refreshed(&*self.client.store).await?;
        let Some(change) = server.change.take() else { return unchanged() };
        execution.add_to_token(&server.identity);
        execution.record.detail = format!("from {} to {}", change.from, server.identity);
        self.write_state(execution, StateChange::replace(&stored, &server)).await
    }

    async fn require_open_recovery(&self, execution: &mut Execution<'_>) -> ActionResult<StoredState<Recovery>> {
        let stored = self.states_of_one_shard()?.get::<Recovery>(recovery::ID).await?;
        let Some(stored) = stored.filter(|stored| stored.value.finished.is_none()) else {
            return invalid_state("no recovery is open");
        };
        execution.add_to_token(&stored.value.lost);
        Ok(stored)
    }

    /// Shards lose their commits separately, and a recovery of the others would only open needless reviews.
    fn states_of_one_shard(&self) -> ActionResult<&dyn OperatorStateStore> {
        if !self.client.store.shards().is_empty() {
            return invalid_state("each shard has its own recovery: choose one, as with `saga --shard NAME`");
        }
        match self.client.store.operator_state() {
            Some(states) => Ok(states),
            None => invalid_state("this store cannot record a recovery"),
        }
    }

    /// Ends the checks, and writes the change together with its audit record.
    async fn write_state(&self, execution: &Execution<'_>, change: Result<StateChange, Refused>) -> ActionResult {
        let change = change.or_else(refuse)?;
        self.write_with_record(change, execution.proceed()?).await
    }

    async fn write_with_record(&self, change: StateChange, record: AuditRecord) -> ActionResult {
        let written = self.states_of_one_shard()?.act_with_state(Change::Record, change, record).await?;
        Ok(ActionOutcome::Done { at: completed_at(written).map_err(Stop::by_store)? })
    }
}

fn invalid_state<T>(message: &str) -> ActionResult<T> {
    refuse(Refusal::InvalidState(message.to_owned()))
}
