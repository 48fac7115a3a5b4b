//! The progress of a recovery from lost commits, and the changes of server that may call for one.

use crate::limited_store::LimitedStore;
use crate::{Operator, open_states};
use saga_engine::ClientError;
use saga_model::decide::State;
use saga_model::recovery::{Concern, Recovery};
use saga_model::run::{RunId, Timestamp};
use saga_store::known_server::{self, KnownServer};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{
    ListedState, OperatorStore, Page, ReviewQuery, RunFilter, RunQuery, RunRow, StoreError, find_reviews, recovery,
    registers,
};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// The latest recovery of a store or a shard. The counts cover only the principal's runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RecoveryView {
    /// The name of the shard, if there are several. It is hidden from a principal with limited access.
    pub shard: Option<String>,
    /// The start of the period whose commits may be lost.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub since: Timestamp,
    /// The end of that period, and the start of the recovery.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub until: Timestamp,
    /// The operator or worker that started the recovery.
    pub by: String,
    /// Their reason or evidence. It can name any run, so it is hidden from a principal with limited access.
    pub reason: Option<String>,
    /// The time at which an operator finished the recovery.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub finished: Option<Timestamp>,
    /// The number of open runs that started by `until`. Some may have caught up already.
    pub open_runs: u64,
    /// How many of them wait for a signal, a time or another run.
    pub waiting_runs: u64,
    /// The number of open reviews about lost commits, by error code.
    pub reviews: BTreeMap<String, u64>,
    /// The sagas whose signals and `once` steps an operator trusts. They are hidden from a principal with limited access.
    pub trusted_sagas: BTreeSet<String>,
    pub(crate) skippable_times: Vec<SkippableTimes>,
}

/// A run that may have acted on the restored store before its worker knew of the loss. It may never open a review of
/// that, so a person has to compare it with the services' records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct UnguardedRun {
    /// The ID of the run.
    pub run: RunId,
    /// The name of its saga.
    pub saga: String,
    /// Its tenant, or an empty string.
    pub tenant: String,
    /// Its start key.
    pub key: String,
    /// Its current state.
    pub state: State,
    /// The time of its start.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub created: Timestamp,
    /// The time of its latest journal entry.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub updated: Timestamp,
}

/// The times that a schedule may now skip, although it ran them in the lost period.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(not(feature = "schedules"), allow(dead_code))]
pub(crate) struct SkippableTimes {
    pub(crate) schedule: String,
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub(crate) first: Timestamp,
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub(crate) last: Timestamp,
}

impl RecoveryView {
    /// Returns whether the recovery is unfinished, or has open reviews.
    pub fn needs_attention(&self) -> bool {
        self.finished.is_none() || !self.reviews.is_empty()
    }

    /// Returns the exclusive bound on the start times of the affected runs.
    #[doc(hidden)]
    pub fn created_before(&self) -> Timestamp {
        self.until.plus(Duration::from_micros(1))
    }

    async fn count(&mut self, store: &dyn OperatorStore) -> Result<(), StoreError> {
        let created_before = Some(self.created_before());
        let open = RunQuery::from(RunFilter { states: open_states(), created_before, ..RunFilter::default() });
        let sum = |counts: Vec<(State, u64)>| counts.iter().map(|(_, count)| count).sum();
        self.open_runs = sum(store.count_runs(open.clone()).await?);
        self.waiting_runs = sum(store.count_runs(open.in_states([ListedState::from(State::Waiting)])).await?);
        let mut query = ReviewQuery::default();
        loop {
            let rows = find_reviews(store, query.clone(), Page::first(LONGEST_BATCH)).await?;
            let Some(last) = rows.last() else { break };
            query.after = Some(last.review.sort_key());
            for concern in rows.iter().filter_map(|row| Concern::of(&row.review.last)) {
                *self.reviews.entry(concern.code().name().to_owned()).or_default() += 1;
            }
        }
        Ok(())
    }
}

/// Returns the fact that a person confirms by retrying a review after a restore, if that confirms any.
pub(crate) fn confirmed_by_retry(concern: Concern) -> Option<&'static str> {
    Some(match concern {
        Concern::Step => return None,
        Concern::Stop => "You confirm that no signal was lost, and that the run got no further.",
        Concern::Path | Concern::Undo => "You confirm that no effect was undone, and that none will be left behind.",
        Concern::Twice => "You confirm that no effect exists twice, or that you have corrected it.",
        Concern::Missing => "You accept that the effect no longer exists.",
        Concern::UndoKey => "You confirm that the effect was not undone yet.",
        Concern::Claim => "You confirm that the service has no effect for this `once` key.",
    })
}

impl Operator {
    /// Returns each saga with its steps that declare `once`, and the source text of their keys. A person needs these to
    /// trust a saga.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    #[doc(hidden)]
    pub async fn once_keys_by_saga(&self) -> Result<BTreeMap<String, BTreeSet<(String, String)>>, ClientError> {
        let mut sagas: BTreeMap<String, BTreeSet<(String, String)>> = BTreeMap::new();
        for row in self.client.store.machines().await? {
            let values = self.client.values(&row.definition).await?.unwrap_or_default();
            let keys = sagas.entry(row.definition.saga).or_default();
            for (step, notes) in values.step_notes {
                keys.extend(notes.once.map(|once| (step, once.expression)));
            }
        }
        Ok(sagas)
    }

    /// Returns each shard with its name, or else the only store, without the limits of the principal's access.
    fn whole_stores(&self) -> Vec<(Option<String>, Arc<dyn OperatorStore>)> {
        let whole = &self.client.unrestricted().store;
        let shards = Vec::from_iter(whole.named_shards().into_iter().map(|(name, store)| (Some(name), store)));
        if shards.is_empty() { vec![(None, whole.clone())] } else { shards }
    }

    fn visible_part(&self, whole: Arc<dyn OperatorStore>) -> Arc<dyn OperatorStore> {
        if self.access().is_limited() {
            return Arc::new(LimitedStore { whole, access: self.access().clone(), actor: self.id() });
        }
        whole
    }

    /// Returns the principal's runs that may have escaped the checks of the latest recovery. In the first ten seconds
    /// of that recovery, workers that do not know of it can still add runs. Later, a run joins the list if it is paused
    /// or otherwise stopped before its requests were reviewed.
    ///
    /// This reads a row for every run in the store.
    pub async fn unguarded_runs(&self) -> Result<Vec<UnguardedRun>, ClientError> {
        let mut runs = Vec::new();
        for (_, store) in self.whole_stores() {
            let Some(recovery) = recovery::of(&*store).await? else { continue };
            for row in self.client.unguarded_runs(&*self.visible_part(store), &recovery).await? {
                let RunRow { run, definition, tenant, key, state, created, updated, .. } = row;
                runs.push(UnguardedRun { run, saga: definition.saga, tenant, key, state, created, updated });
            }
        }
        Ok(runs)
    }

    /// Returns the latest recovery of the store, or of each shard that has had one.
    pub async fn recoveries(&self) -> Result<Vec<RecoveryView>, ClientError> {
        let mut views = Vec::new();
        for (shard, store) in self.whole_stores() {
            let Some(Recovery { lost, by, reason, finished, trusted_sagas, .. }) = recovery::of(&*store).await? else {
                continue;
            };
            let mut view = RecoveryView {
                shard,
                since: lost.since,
                until: lost.until,
                by,
                reason: Some(reason),
                finished,
                open_runs: 0,
                waiting_runs: 0,
                reviews: BTreeMap::new(),
                trusted_sagas,
                skippable_times: Vec::new(),
            };
            if self.access().is_limited() {
                view.shard = None;
                view.reason = None;
                view.trusted_sagas.clear();
            }
            let store = self.visible_part(store);
            view.count(&*store).await?;
            #[cfg(feature = "schedules")]
            if finished.is_none() {
                for row in crate::rules::recovery::schedules(&*store).await? {
                    let plan = serde_json::from_str::<saga_model::schedule::plan::Plan>(&row.plan).ok();
                    if let Some((first, last)) = plan.and_then(|plan| plan.skippable_times(lost)) {
                        view.skippable_times.push(SkippableTimes { schedule: row.name, first, last });
                    }
                }
            }
            views.push(view);
        }
        Ok(views)
    }

    /// Returns whether the run's store or shard has lost commits since this time.
    pub(super) async fn has_lost_commits(&self, run: RunId, since: Timestamp) -> Result<bool, StoreError> {
        for (_, store) in self.whole_stores() {
            if recovery::of(&*store).await?.is_some_and(|recovery| since < recovery.lost.until)
                && store.run(run).await?.is_some()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Describes each change of server that neither a recovery nor an operator has dealt with. A principal with limited
    /// access sees none.
    pub async fn server_changes(&self) -> Result<Vec<String>, ClientError> {
        if self.access().is_limited() {
            return Ok(Vec::new());
        }
        let mut changes = Vec::new();
        for (shard, store) in self.whole_stores() {
            if let Some(registers) = registers::of(&*store).await?
                && let Some(known) = known_server::read(registers).await?
                && let KnownServer { identity, change: Some(change) } = known.refreshed(&*store).await?
            {
                let subject = shard.map_or_else(|| "the store".to_owned(), |name| format!("the shard `{name}`"));
                changes.push(format!(
                    "The server of {subject} changed before {}, from `{}` to `{identity}`. If that may have lost \
                     commits, run `saga recovery start`. If not, run `saga recovery dismiss`.",
                    change.at, change.from
                ));
            }
        }
        Ok(changes)
    }
}
