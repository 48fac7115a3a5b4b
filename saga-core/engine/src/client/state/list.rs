//! Finds the runs that are in a state of their saga's state type.

use super::snapshot::position_of_row;
use super::traits::{HasState, StateKind};
use crate::client::Client;
use crate::client::error::ClientFuture;
use crate::storage::codec::{self, LOAD_BATCH};
use saga_model::decide::State;
use saga_model::definition::States;
use saga_model::journal::Run;
use saga_model::position::Position;
use saga_model::run::RunId;
use saga_store::limits::LONGEST_BATCH;
use saga_store::rules::original_key;
use saga_store::{Page, RunQuery, RunRow};
use std::collections::BTreeMap;

impl Client {
    /// Lists the runs of a saga that are in one state of its state type, newest first:
    /// `client.runs_in_state(TripStateKind::WaitForApproval, RunQuery::default(), Page::first(50))`.
    ///
    /// `query` adds conditions as in [`Client::query_runs`]. An endless saga is listed by its current turn.
    ///
    /// The store does not index a run's step or wait by its variant. For such a state, this reads the journals of the
    /// saga's open runs until the page is full. If there are very many, narrow `query` by a label or a tenant.
    pub fn runs_in_state<K: StateKind>(&self, state: K, query: RunQuery, page: Page) -> ClientFuture<'_, Vec<RunRow>> {
        self.runs_at(K::Saga::STATE_MAP, state.position(), query, page)
    }

    /// Like [`Client::runs_in_state`], without the types of the saga.
    #[doc(hidden)]
    pub fn runs_at(
        &self,
        states: &'static States,
        position: Position,
        mut query: RunQuery,
        page: Page,
    ) -> ClientFuture<'_, Vec<RunRow>> {
        Box::pin(async move {
            query.filter.saga.get_or_insert_with(|| states.definition.name.to_owned());
            if query.filter.states.is_empty() {
                query.filter.states = stored_states(position);
            }
            let limit = page.limit.min(LONGEST_BATCH) as usize;
            let mut skip = page.skip;
            let mut found = Vec::new();
            while found.len() < limit {
                let rows = self.query_runs(query.clone(), Page::first(LOAD_BATCH as u32)).await?;
                let Some(last) = rows.last() else { break };
                query.after = Some((last.created, last.run));
                for row in self.select(rows, states, position).await? {
                    if skip == 0 { found.push(row) } else { skip -= 1 }
                }
            }
            found.truncate(limit);
            Ok(found)
        })
    }

    /// Returns the rows whose runs are at `position`.
    fn select(
        &self,
        mut rows: Vec<RunRow>,
        states: &'static States,
        position: Position,
    ) -> ClientFuture<'_, Vec<RunRow>> {
        Box::pin(async move {
            rows.retain(|row| may_be_at(row, states, position));
            let undecided: Vec<RunRow> = rows.iter().filter(|row| position_of_row(row).is_none()).cloned().collect();
            if undecided.is_empty() {
                return Ok(rows);
            }
            let runs = codec::load_many(&*self.store, self.encoding(), &undecided).await?;
            let current_turns: Vec<&Run> = runs.iter().flatten().filter(|run| run.next_turn.is_none()).collect();
            let positions = Position::of_each(current_turns.iter().copied(), states);
            let found: BTreeMap<RunId, Position> = current_turns.iter().map(|run| run.id).zip(positions).collect();
            rows.retain(|row| position_of_row(row).is_some() || found.get(&row.run) == Some(&position));
            Ok(rows)
        })
    }
}

/// Returns the stored states that a run at this position can have.
fn stored_states(position: Position) -> Vec<State> {
    match position {
        Position::Starting | Position::Call(_) | Position::OtherVersion => vec![State::Running, State::Waiting],
        Position::Unwinding => vec![State::Unwinding],
        // A quarantined run keeps the state that it had.
        Position::InReview => vec![State::Running, State::Waiting, State::Unwinding, State::Review],
        // A completed child waits for the end of its parent.
        Position::Completed => vec![State::Completed, State::Waiting],
        Position::Refused => vec![State::Refused],
        Position::Cancelled => vec![State::Cancelled],
        Position::Abandoned => vec![State::Abandoned],
    }
}

/// Returns `false` if the row shows that its run is not at this position.
fn may_be_at(row: &RunRow, states: &States, position: Position) -> bool {
    let has_passed_its_key_on = original_key(&row.key, row.run) != row.key;
    if row.definition.saga != states.definition.name || has_passed_its_key_on {
        return false;
    }
    if let Some(known) = position_of_row(row) {
        return known == position;
    }
    match position {
        // The row of a completed child says that it can no longer be cancelled.
        Position::Completed => row.past_pivot,
        Position::Starting | Position::Call(_) | Position::OtherVersion => true,
        Position::Unwinding | Position::InReview | Position::Refused | Position::Cancelled | Position::Abandoned => {
            false
        }
    }
}
