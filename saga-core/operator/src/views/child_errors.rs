//! Finds the errors that parents wait for, so that a list can show them.

use crate::Operator;
use saga_engine::{ClientError, Status, storage::codec};
use saga_model::decide::State;
use saga_model::journal::{Run, StepStatus};
use saga_model::run::RunId;
use saga_store::RunRow;
use std::collections::{BTreeMap, HashMap};

/// The number of generations that a list follows.
const MAX_DEPTH: usize = 4;

/// The number of descendants of one listed run that are read in each generation.
const MAX_CHILDREN: usize = 100;

/// Tells from a summary whether the journal is worth reading. A run that waits for a signal or a time has no step.
fn may_await_child(state: State, step: Option<&String>) -> bool {
    match state {
        State::Unwinding => true,
        State::Waiting => step.is_some(),
        _ => false,
    }
}

fn awaited_children(run: &Run) -> impl Iterator<Item = RunId> {
    run.unsettled_steps().filter_map(|(_, step)| {
        let child = step.child?;
        let awaits_result_or_undo = child.recalled || step.status == StepStatus::Open;
        if awaits_result_or_undo && !child.gone { Some(child.run) } else { None }
    })
}

impl Operator {
    /// Describes the error of the descendant that each run waits for. Runs without such a descendant are omitted.
    #[doc(hidden)]
    pub async fn child_errors(&self, runs: &[Status]) -> Result<BTreeMap<RunId, String>, ClientError> {
        let is_parent = |run: &&Status| {
            let has_own_problem = run.listed_state() != run.state.into() || !run.retrying.is_empty();
            !has_own_problem && may_await_child(run.state, run.step.as_ref())
        };
        // Pairs of a listed run and the member of its family that is read next.
        let mut pending = Vec::from_iter(runs.iter().filter(is_parent).map(|run| (run.run, run.run)));
        let mut parents = self.rows_by_id(pending.iter().map(|(run, _)| *run).collect()).await?;
        let mut errors = BTreeMap::new();
        // Each round descends one generation. A listed run drops out as soon as an error is found for it.
        for _ in 0..MAX_DEPTH {
            let children = self.awaited_children_of(&parents).await?;
            let mut next = Vec::new();
            for family in pending.chunk_by(|left, right| left.0 == right.0) {
                let (listed, _) = family[0];
                let members = family.iter().filter_map(|(_, member)| children.get(member)).flatten();
                next.extend(members.take(MAX_CHILDREN).map(|child| (listed, *child)));
            }
            let rows = self.rows_by_id(next.iter().map(|(_, child)| *child).collect()).await?;
            let rows: HashMap<RunId, RunRow> = rows.into_iter().map(|row| (row.run, row)).collect();
            for (listed, child) in &next {
                if let Some(error) = rows.get(child).and_then(describe_error) {
                    errors.entry(*listed).or_insert(error);
                }
            }
            next.retain(|(listed, _)| !errors.contains_key(listed));
            parents = next.iter().filter_map(|(_, child)| rows.get(child)).cloned().collect();
            parents.retain(|row| may_await_child(row.state, row.step.as_ref()));
            pending = next;
        }
        Ok(errors)
    }

    /// Reads the journals of these runs, and returns the children that each waits for.
    async fn awaited_children_of(&self, parents: &[RunRow]) -> Result<HashMap<RunId, Vec<RunId>>, ClientError> {
        let mut children: HashMap<RunId, Vec<RunId>> = HashMap::new();
        for rows in parents.chunks(codec::LOAD_BATCH) {
            for run in codec::load_many(&*self.client.store, self.encoding(), rows).await?.iter().flatten() {
                children.insert(run.id, awaited_children(run).collect());
            }
        }
        Ok(children)
    }

    async fn rows_by_id(&self, runs: Vec<RunId>) -> Result<Vec<RunRow>, ClientError> {
        let mut rows = Vec::new();
        for runs in runs.chunks(saga_store::limits::LONGEST_BATCH as usize) {
            rows.extend(self.client.store.runs_by_id(runs.to_vec()).await?);
        }
        Ok(rows)
    }
}

fn describe_error(child: &RunRow) -> Option<String> {
    let saga = &child.definition.saga;
    Some(match (&child.quarantined, child.state) {
        (Some(cause), _) => format!("its child {saga} is quarantined: {cause}"),
        (None, State::Review) => format!("its child {saga} is in review: {}", child.error.as_ref()?),
        (None, _) => format!("its child {saga} is at {}: {}", child.step.as_ref()?, child.error.as_ref()?),
    })
}
