//! The state of the store as a whole: health, counts, definitions and warnings.

use crate::{Operator, ReviewView};
use saga_engine::ClientError;
use saga_model::decide::State;
use saga_model::definition::StoredDefinition;
use saga_model::run::Timestamp;
use saga_store::{
    DescriptionRow, Health, ListedState, Page, PausedRow, ReviewFilter, ReviewQuery, RunFilter, RunQuery, WorkerRow,
};
use std::collections::HashMap;
use std::sync::Arc;

/// The largest count of ended runs that a page shows exactly. A store may stop counting there.
pub const MAX_SHOWN_COUNT: u64 = 50_000;

fn bounded(mut query: RunQuery) -> RunQuery {
    query.count_ended_up_to = Some(MAX_SHOWN_COUNT + 1);
    query
}

/// A summary of the store and its workers.
#[derive(Debug, Clone)]
pub struct Overview {
    /// Counts of runs, reviews and workers.
    pub health: Health,
    /// The oldest open review.
    pub oldest: Option<ReviewView>,
    /// The running workers.
    pub workers: Vec<WorkerRow>,
    /// The paused sagas, whose runs no worker claims.
    pub paused: Vec<PausedRow>,
    /// The time on the store's clock.
    pub now: Timestamp,
}

impl Operator {
    /// Returns a summary of the store and its workers.
    pub async fn overview(&self) -> Result<Overview, ClientError> {
        self.overview_with(self.client.store.health().await?).await
    }

    /// Like [`Operator::overview`], for a page that refreshes: its counts of ended runs stop just above
    /// [`MAX_SHOWN_COUNT`]. Also returns the counts by listed state.
    #[doc(hidden)]
    pub async fn bounded_overview(&self) -> Result<(Overview, Vec<(ListedState, u64)>), ClientError> {
        let store = &*self.client.store;
        let query = bounded(RunQuery::default());
        let stored = self.count_runs(query.clone()).await?;
        // The store's own `health` would count all ended runs.
        let exceeds_bound = stored.iter().any(|(_, count)| *count > MAX_SHOWN_COUNT);
        let health =
            if exceeds_bound { crate::health::assemble(store, &stored).await? } else { store.health().await? };
        Ok((self.overview_with(health).await?, self.list_counts(query, stored).await?))
    }

    /// Like [`Operator::count_listed`], but the counts of ended runs may stop just above [`MAX_SHOWN_COUNT`].
    #[doc(hidden)]
    pub async fn bounded_counts(&self, query: RunQuery) -> Result<Vec<(ListedState, u64)>, ClientError> {
        self.count_listed(bounded(query)).await
    }

    async fn overview_with(&self, health: Health) -> Result<Overview, ClientError> {
        let store = &self.client.store;
        Ok(Overview {
            health,
            oldest: self.reviews(ReviewFilter::default(), Page::first(1)).await?.pop(),
            workers: store.workers().await?,
            paused: store.paused().await?,
            now: store.now().await?,
        })
    }

    /// Counts the runs that match the filter, by state. States without runs are omitted.
    pub async fn count(&self, filter: RunFilter) -> Result<Vec<(State, u64)>, ClientError> {
        Ok(self.client.store.count(filter).await?)
    }

    /// Like [`Operator::count`], with conditions on labels.
    pub async fn count_runs(&self, query: RunQuery) -> Result<Vec<(State, u64)>, ClientError> {
        if query.is_about_failures() {
            return Ok(self.client.failures.count_runs(&*self.client.store, query).await?);
        }
        Ok(self.client.store.count_runs(query).await?)
    }

    /// Counts those of the matching runs that are [retrying](ListedState::Retrying), by their stored state.
    pub async fn count_retrying(&self, query: RunQuery) -> Result<Vec<(State, u64)>, ClientError> {
        let mut retrying = query.clone().in_states([ListedState::Retrying]);
        let RunQuery { filter, listed, .. } = &query;
        let lists_all_retrying = listed.is_empty() || listed.contains(&ListedState::Retrying);
        retrying.filter.states.retain(|state| {
            let matches_filter = filter.states.is_empty() || filter.states.contains(state);
            let is_listed = lists_all_retrying || listed.contains(&(*state).into());
            matches_filter && is_listed
        });
        if retrying.filter.states.is_empty() { Ok(Vec::new()) } else { self.count_runs(retrying).await }
    }

    /// Counts the matching reviews. A result above `limit` is a lower bound.
    #[doc(hidden)]
    pub async fn count_reviews(&self, query: ReviewQuery, limit: u64) -> Result<u64, ClientError> {
        Ok(crate::health::count_reviews(&*self.client.store, query, limit).await?)
    }

    /// Like [`Operator::count_runs`], but counts paused and quarantined runs apart from their stored states.
    pub async fn count_listed(&self, query: RunQuery) -> Result<Vec<(ListedState, u64)>, ClientError> {
        let stored = self.count_runs(query.clone()).await?;
        self.list_counts(query, stored).await
    }

    /// Takes the paused and quarantined runs out of the counts by stored state.
    async fn list_counts(
        &self,
        query: RunQuery,
        stored: Vec<(State, u64)>,
    ) -> Result<Vec<(ListedState, u64)>, ClientError> {
        let mut counts: HashMap<ListedState, u64> =
            stored.iter().map(|(state, count)| ((*state).into(), *count)).collect();
        let open: Vec<State> = stored.iter().map(|(state, _)| *state).filter(|state| !state.is_terminal()).collect();
        for held in [ListedState::Paused, ListedState::Quarantined] {
            let is_listed = query.listed.is_empty() || query.listed.contains(&held);
            // A paused or quarantined run has no failing call, so it matches no code.
            let can_match = !open.is_empty() && query.code.is_none();
            if !is_listed || !can_match {
                continue;
            }
            let mut of_held = query.clone();
            of_held.listed = vec![held];
            of_held.filter.states.clone_from(&open);
            for (state, count) in self.count_runs(of_held).await? {
                counts.entry(state.into()).and_modify(|rest| *rest = rest.saturating_sub(count));
                *counts.entry(held).or_default() += count;
            }
        }
        counts.retain(|_, count| *count > 0);
        Ok(ListedState::all().filter_map(|state| Some((state, *counts.get(&state)?))).collect())
    }

    /// Counts the runs that match the filter.
    #[doc(hidden)]
    pub async fn total(&self, filter: RunFilter) -> Result<u64, ClientError> {
        Ok(self.count(filter).await?.iter().map(|(_, count)| count).sum())
    }

    /// Lists the definitions that workers have registered.
    pub async fn definitions(&self) -> Result<Vec<(DescriptionRow, Option<Arc<StoredDefinition>>)>, ClientError> {
        let mut definitions = Vec::new();
        for row in self.client.store.machines().await? {
            let definition = self.client.definition(&row.definition).await?;
            definitions.push((row, definition));
        }
        Ok(definitions)
    }

    /// Returns warnings about the store itself, such as a file that keeps growing, each with its remedy.
    pub async fn warnings(&self) -> Result<Vec<String>, ClientError> {
        let trouble = self.client.store.trouble().await?;
        let warnings = trouble.into_iter().chain(self.client.store.warnings().await?);
        #[cfg(feature = "schedules")]
        let warnings = warnings.chain(
            self.stuck_schedules().await.unwrap_or_else(|error| vec![format!("cannot read the schedules: {error}")]),
        );
        Ok(warnings.collect())
    }
}
