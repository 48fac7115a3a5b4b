//! The family of a run. Previews and the two-person rule must also count the effects of descendants.
//!
//! A *family* is a run with its ancestors and descendants. An effect is *kept* if its step declares `no_undo`, so that
//! it remains when the run is undone.

use crate::OperatorClient;
use crate::client::if_readable;
use saga_engine::ClientError;
use saga_model::contract::Reversibility;
use saga_model::decide::{Plan, Planned, preview};
use saga_model::definition::{Promise, StoredDefinition, Values};
use saga_model::journal::Run;
use saga_model::run::{CallNumber, RunId};
use saga_store::{Refused, RunRow, rules};
use std::collections::VecDeque;
use std::sync::Arc;

/// A run of a family, with the declarations of its saga.
pub(crate) struct Member {
    pub(crate) run: Run,
    /// `None` if no worker has registered the definition, or if it cannot be parsed.
    pub(crate) definition: Option<Arc<StoredDefinition>>,
    pub(crate) values: Values,
}

/// The descendants of a run. Each is paired with the call by which the run started it, or started its ancestor.
#[derive(Default)]
pub(crate) struct Descendants {
    pub(crate) members: Vec<(CallNumber, Member)>,
    /// The calls with a descendant that was removed from the store, or cannot be read.
    pub(crate) unknown: Vec<CallNumber>,
}

/// The ancestors of a run, starting with its parent.
#[derive(Default)]
pub(crate) struct Ancestors {
    pub(crate) runs: Vec<Run>,
    /// The next ancestor, if it was removed from the store or cannot be read.
    pub(crate) unknown: Option<RunId>,
}

impl Ancestors {
    pub(crate) fn ids(&self) -> Vec<RunId> {
        self.runs.iter().map(|run| run.id).chain(self.unknown).collect()
    }
}

impl Member {
    /// Returns the contract of a step or a child, if the definition is known and has it.
    pub(super) fn promise(&self, step: &str) -> Option<&Promise> {
        self.definition.as_ref()?.step(step)
    }

    /// Returns what undoing this run would do to each of its own calls.
    pub(crate) fn plan(&self) -> Vec<Planned> {
        preview(&self.run, |step| self.promise(step).map(|promise| promise.reversibility))
    }

    /// Returns the `no_undo` effects that were already left in place, such as in a losing branch. `plan` omits them.
    pub(crate) fn already_kept(&self) -> impl Iterator<Item = Planned> {
        let kept = self.run.steps().filter(|(call, step)| {
            let is_no_undo =
                self.promise(&step.step).is_some_and(|promise| promise.reversibility == Reversibility::Kept);
            // For example, an email times out, and its `no_undo` step fails. Nobody finds out whether it was sent.
            let has_failed_in_doubt = step.output().is_none() && step.first_unknown.is_some() && step.settled.is_some();
            is_no_undo && (step.kept || has_failed_in_doubt) && !self.run.is_rewound(*call)
        });
        kept.map(|(call, step)| Planned { call, step: step.step.clone(), plan: Plan::Keep })
    }

    /// Returns the `no_undo` steps that this run or its future children may still send before its parent undoes it.
    fn may_still_keep(&self) -> Vec<&String> {
        if !self.run.is_body_running() {
            return Vec::new();
        }
        let steps = self.definition.iter().flat_map(|definition| &definition.steps);
        let no_undo_steps = steps.filter(|promise| promise.reversibility == Reversibility::Kept);
        no_undo_steps.map(|promise| &promise.step).chain(&self.values.staying_in_children).collect()
    }
}

impl Descendants {
    /// Extends a run's plan with the effects that its descendants would keep, each under the run's call of the child.
    pub(crate) fn add_kept_effects(&self, plan: &mut Vec<Planned>) {
        for (call, member) in &self.members {
            let stays =
                member.plan().into_iter().filter(|planned| planned.plan == Plan::Keep).chain(member.already_kept());
            // They follow the lines that the plan already has for this child.
            let index = plan.iter().rposition(|planned| planned.call == *call).map_or(plan.len(), |last| last + 1);
            plan.splice(index..index, stays.map(|planned| Planned { call: *call, ..planned }));
            for step in member.may_still_keep() {
                let planned = Planned { call: *call, step: step.clone(), plan: Plan::Keep };
                if !plan.contains(&planned) {
                    plan.insert(index, planned);
                }
            }
        }
    }
}

impl OperatorClient {
    pub(crate) async fn member(&self, run: RunId) -> Result<Member, ClientError> {
        self.member_of(self.client.inspect(run).await?).await
    }

    pub(crate) async fn member_of(&self, run: Run) -> Result<Member, ClientError> {
        let definition = self.definition_row(run.id).await?;
        Ok(Member {
            run,
            definition: self.definition(&definition).await?,
            values: self.values(&definition).await?.unwrap_or_default(),
        })
    }

    /// Loads the ancestors of a run, including those that the operator has no access to.
    pub(crate) async fn ancestors(&self, run: &Run) -> Result<Ancestors, ClientError> {
        let mut found = Ancestors::default();
        while let Some(parent) = found.runs.last().unwrap_or(run).parent {
            match if_readable(self.unrestricted().client.inspect(parent.run).await)? {
                Some(parent) => found.runs.push(parent),
                None => return Ok(Ancestors { unknown: Some(parent.run), ..found }),
            }
        }
        Ok(found)
    }

    /// Loads the children that the `wanted` calls of a run have started, and all their descendants. It ignores the
    /// access, because a child of another owner counts for previews and the two-person rule too.
    pub(crate) async fn descendants(
        &self,
        run: &Run,
        wanted: impl Fn(CallNumber) -> bool,
    ) -> Result<Descendants, ClientError> {
        let children = |run: &Run| -> Vec<(CallNumber, RunId)> {
            // Include a child whose call was rewound, until its effects are undone.
            let steps = run.steps().filter(|(call, step)| !run.is_rewound(*call) || step.may_have_an_effect());
            steps.filter_map(|(call, step)| Some((call, step.child?.run))).collect()
        };
        let mut queue: VecDeque<_> = children(run).into_iter().filter(|(call, _)| wanted(*call)).collect();
        let mut found = Descendants::default();
        while let Some((call, child)) = queue.pop_front() {
            match if_readable(self.unrestricted().member(child).await)? {
                Some(member) => {
                    queue.extend(children(&member.run).into_iter().map(|(_, grandchild)| (call, grandchild)));
                    found.members.push((call, member));
                }
                None => found.unknown.push(call),
            }
        }
        Ok(found)
    }

    /// Loads the children that a run waits for, to end or to undo their effects, and all their descendants.
    pub(crate) async fn active_descendants(&self, run: &Run) -> Result<Descendants, ClientError> {
        let is_active = |call| {
            let Some(step) = run.step(call) else { return false };
            let is_recalled = step.child.is_some_and(|child| child.recalled);
            step.is_unsettled() && (step.output().is_none() || is_recalled)
        };
        self.descendants(run, is_active).await
    }

    /// Returns the open turn of the endless saga that this ended turn belongs to.
    pub(crate) async fn current_turn(&self, earlier: RunId) -> Result<Option<RunId>, ClientError> {
        Ok(self.latest_turn(earlier).await?.filter(|latest| !latest.state.is_terminal()).map(|latest| latest.run))
    }

    /// Returns the turn that now has the start key of this turn's saga, which may be the run itself.
    pub(crate) async fn latest_turn(&self, earlier: RunId) -> Result<Option<RunRow>, ClientError> {
        let Some(row) = self.store.run(earlier).await? else { return Ok(None) };
        // A turn that continues hands its start key to the next turn, and keeps a form of it with its own ID.
        let start_key = rules::original_key(&row.key, earlier);
        if start_key == row.key {
            return Ok(Some(row));
        }
        let Some(latest) = self.store.find(&row.tenant, start_key).await? else { return Ok(None) };
        // If the endless saga has ended and given up its start key, an unrelated run may have that key now.
        let own_first_turn = self.client.first_turn_of(earlier).await?;
        let its_first_turn = self.client.first_turn_of(latest.run).await?;
        let began_elsewhere = own_first_turn.is_some() && its_first_turn.is_some() && own_first_turn != its_first_turn;
        if latest.definition.saga != row.definition.saga || began_elsewhere {
            return Ok(None);
        }
        Ok(Some(latest))
    }

    /// Loads a run, or returns `None` if it was removed from the store.
    pub(crate) async fn inspect_if_stored(&self, run: RunId) -> Result<Option<Run>, ClientError> {
        match self.client.inspect(run).await {
            Err(ClientError::Refused(Refused::NoSuchRun(_))) => Ok(None),
            other => other.map(Some),
        }
    }
}
