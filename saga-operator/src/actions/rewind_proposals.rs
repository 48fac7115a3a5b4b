//! Storage of rewind proposals: one [`OperatorState`] per run, changed atomically with the audit record.
//!
//! Earlier releases, and stores without operator state, keep proposals only in audit records. See `legacy`.

use super::attempt::{Step, Stop, completed_at};
use super::legacy::RewindLog;
use crate::views::{PendingRewind, RewindTarget};
use crate::{Operator, RewindPreview, RewindProposal};
use saga_engine::ClientError;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::audit::{Actor, ActorKind, AuditRecord};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Change, OperatorState, Refused, StateChange, StoreError, StoredState};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::HashSet;

/// The audit action that removes the proposals of a run that has ended.
const EXPIRE: &str = "expire_rewind_proposals";

/// The proposals of one run, stored under its ID. The field names are a stored format.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct RunProposals {
    run: RunId,
    proposals: Vec<StoredProposal>,
}

impl OperatorState for RunProposals {
    const KIND: &'static str = "rewind-proposals";
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct StoredProposal {
    to: CallNumber,
    step: String,
    calls: u32,
    by: String,
    #[serde(with = "saga_model::run::text")]
    at: Timestamp,
    reason: String,
}

impl RunProposals {
    fn pending(&self) -> impl Iterator<Item = PendingRewind> {
        self.proposals.iter().cloned().map(|StoredProposal { to, step, calls, by, at, reason }| PendingRewind {
            target: RewindTarget { run: self.run, to, step, calls },
            proposal: RewindProposal { by, at, why: reason },
        })
    }
}

/// A run's stored proposals as they were read. A write is refused if they have changed since.
pub(crate) struct ProposalState(Slot);

enum Slot {
    /// Only the audit record can be written.
    Unsupported,
    Empty,
    Filled(StoredState<RunProposals>),
}

impl ProposalState {
    /// Returns the change that sets or removes the proposal for `target`. The change also drops lapsed proposals.
    pub(super) fn set(
        &self,
        target: &RewindTarget,
        proposal: Option<RewindProposal>,
    ) -> Result<Option<StateChange>, Refused> {
        let RewindTarget { run, to, step, calls } = target.clone();
        let stored = match &self.0 {
            Slot::Unsupported => return Ok(None),
            Slot::Empty => None,
            Slot::Filled(stored) => Some(stored),
        };
        let mut proposals = stored.map(|stored| stored.value.proposals.clone()).unwrap_or_default();
        proposals.retain(|other| other.calls >= calls && (other.to, other.calls) != (to, calls));
        proposals.extend(proposal.map(|RewindProposal { by, at, why }| StoredProposal {
            to,
            step,
            calls,
            by,
            at,
            reason: why,
        }));
        let value = RunProposals { run, proposals };
        match stored {
            _ if value.proposals.is_empty() => Ok(stored.map(StateChange::delete)),
            Some(stored) => StateChange::replace(stored, &value).map(Some),
            None => StateChange::create(&run.to_string(), &value).map(Some),
        }
    }
}

impl Operator {
    /// Fills in [`RewindPreview::proposed`], and returns the stored state from which the proposal was read.
    pub(crate) async fn load_rewind_proposal(&self, preview: &mut RewindPreview) -> Result<ProposalState, ClientError> {
        if !preview.two_people || preview.refused.is_some() {
            return Ok(ProposalState(Slot::Unsupported));
        }
        let (slot, target) = (self.proposal_slot(preview.run).await?, preview.target());
        let log = RewindLog::read(&*self.client.store, Some(preview.run)).await?;
        let stored = match &slot {
            Slot::Filled(stored) => stored.value.pending().find(|pending| pending.target == target),
            Slot::Unsupported | Slot::Empty => None,
        };
        let found = stored.filter(|pending| !log.overrides(pending));
        let found = found.or_else(|| log.pending().find(|pending| pending.target == target));
        preview.proposed = found.map(|pending| pending.proposal);
        Ok(ProposalState(slot))
    }

    async fn proposal_slot(&self, run: RunId) -> Result<Slot, StoreError> {
        let Some(states) = self.client.store.operator_state() else { return Ok(Slot::Unsupported) };
        match states.get(&run.to_string()).await {
            // Reading operator state queries every shard. If one shard is down, fall back to the run's audit records.
            Err(StoreError::Unavailable(_)) if !self.client.store.shards().is_empty() => Ok(Slot::Unsupported),
            found => Ok(found?.map_or(Slot::Empty, Slot::Filled)),
        }
    }

    /// Returns the rewinds that were proposed for one run or for all runs, newest first. Some may no longer be pending.
    pub(crate) async fn proposed_rewinds(&self, run: Option<RunId>) -> Result<Vec<RewindTarget>, ClientError> {
        let stored: Vec<StoredState<RunProposals>> = match (run, self.client.store.operator_state()) {
            (None, Some(states)) => states.list().await?,
            (Some(run), _) => match self.proposal_slot(run).await? {
                Slot::Filled(stored) => vec![stored],
                Slot::Unsupported | Slot::Empty => Vec::new(),
            },
            (None, None) => Vec::new(),
        };
        let log = RewindLog::read(&*self.client.store, run).await?;
        let mut all: Vec<_> = log.pending().chain(stored.iter().flat_map(|stored| stored.value.pending())).collect();
        all.sort_by_key(|pending| Reverse(pending.proposal.at));
        let mut seen = HashSet::new();
        Ok(all.into_iter().map(|pending| pending.target).filter(|target| seen.insert(target.clone())).collect())
    }

    /// Makes a change, and changes the stored proposals in the same transaction.
    pub(super) async fn commit_with_state(
        &self,
        change: Change,
        state: Option<StateChange>,
        record: AuditRecord,
    ) -> Step<Timestamp> {
        let Some((states, state)) = self.client.store.operator_state().zip(state) else {
            return self.commit(change, record).await;
        };
        completed_at(states.act_with_state(change, state, record).await?).map_err(Stop::by_store)
    }

    /// Removes the proposals of runs that have ended or were purged. This runs for every new proposal, so stale
    /// proposals cannot accumulate. A failure is only logged, because stale proposals are never listed.
    pub(super) async fn expire_rewind_proposals(&self) {
        if let Err(error) = self.try_expire_rewind_proposals().await {
            tracing::warn!(target: "saga_core::operator", %error, "could not remove the rewind proposals of ended runs");
        }
    }

    async fn try_expire_rewind_proposals(&self) -> Result<(), StoreError> {
        let Some(states) = self.client.store.operator_state() else { return Ok(()) };
        let actor = Actor { id: "typed-sagas".to_owned(), name: "typed-sagas".to_owned(), kind: ActorKind::System };
        for page in states.list::<RunProposals>().await?.chunks(LONGEST_BATCH as usize) {
            let ended = self.client.store.ended(page.iter().map(|stored| stored.value.run).collect()).await?;
            for stored in page.iter().filter(|stored| ended.contains(&stored.value.run)) {
                let record = self.principal.audit_record(EXPIRE, Some(stored.value.run), "the run has ended");
                let record = AuditRecord { actor: actor.clone(), ..record };
                // A refusal means that another operator has just removed it.
                drop(states.act_with_state(Change::Record, StateChange::delete(stored), record).await?);
            }
        }
        Ok(())
    }
}
