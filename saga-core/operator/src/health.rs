//! Assembles a store's [`Health`] from other reads, for a part of a store, or to avoid counting its ended runs.

use saga_model::decide::State;
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Health, ListedState, OperatorStore, Page, ReviewQuery, RunQuery, StoreError, find_reviews};

/// Returns the health of the runs that `store` shows, given their counts by state.
pub(crate) async fn assemble(store: &dyn OperatorStore, counts: &[(State, u64)]) -> Result<Health, StoreError> {
    let count = |state| (state, counts.iter().find(|(other, _)| *other == state).map_or(0, |(_, count)| *count));
    let quarantined = store.count_runs(RunQuery::default().in_states([ListedState::Quarantined])).await?;
    let open = store.open_runs(store.now().await?).await?;
    let workers = store.workers().await?;
    let is_served = |definition| workers.iter().any(|worker| worker.definitions.contains(definition));
    Ok(Health {
        runs: State::ALL.map(count).to_vec(),
        due: open.iter().map(|runs| runs.overdue).sum(),
        open_reviews: count_reviews(store, ReviewQuery::default(), u64::MAX).await?,
        quarantined: quarantined.iter().map(|(_, count)| count).sum(),
        workers: workers.len() as u64,
        without_worker: open.iter().filter(|runs| !is_served(&runs.definition)).map(|runs| runs.open).sum(),
    })
}

/// Counts the matching reviews, but stops as soon as it has found more than `limit`.
pub(crate) async fn count_reviews(
    store: &dyn OperatorStore,
    mut query: ReviewQuery,
    limit: u64,
) -> Result<u64, StoreError> {
    let mut count = 0;
    while count <= limit {
        let rows = find_reviews(store, query.clone(), Page::first(LONGEST_BATCH)).await?;
        let Some(last) = rows.last() else { break };
        query.after = Some(last.review.sort_key());
        count += rows.len() as u64;
    }
    Ok(count)
}
