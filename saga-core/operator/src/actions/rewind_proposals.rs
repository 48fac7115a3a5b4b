//! Storage of rewind proposals as a [`PerRunState`], changed atomically with the audit record.
//!
//! Earlier releases, and stores without operator state, keep proposals only in audit records. See `legacy`.

use super::legacy::RewindLog;
use crate::run_state::{PerRunState, StateSlot};
use crate::views::{PendingRewind, RewindTarget};
use crate::{Operator, RewindPreview, RewindProposal};
use saga_engine::ClientError;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::{Refused, StateChange};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::HashSet;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Proposals(Vec<StoredProposal>);

impl PerRunState for Proposals {
    const NAME: &'static str = "rewind_proposals";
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

impl Proposals {
    fn pending(self, run: RunId) -> impl Iterator<Item = PendingRewind> {
        self.0.into_iter().map(move |StoredProposal { to, step, calls, by, at, reason }| PendingRewind {
            target: RewindTarget { run, to, step, calls },
            proposal: RewindProposal { by, at, why: reason },
        })
    }
}

/// A snapshot of a run's stored proposals. It is `None` if they were not read, or if the store has no operator state.
pub(crate) struct ProposalState(Option<StateSlot<Proposals>>);

impl ProposalState {
    fn proposals(&self) -> Proposals {
        self.0.as_ref().and_then(|slot| slot.value.clone()).unwrap_or_default()
    }

    /// Returns the change that sets or removes the proposal for `target`. The change also drops the proposals that have
    /// lapsed because the run has made more calls.
    pub(super) fn set(
        &self,
        target: &RewindTarget,
        proposal: Option<RewindProposal>,
    ) -> Result<Option<StateChange>, Refused> {
        let Some(slot) = &self.0 else { return Ok(None) };
        let RewindTarget { to, step, calls, .. } = target.clone();
        let Proposals(mut proposals) = self.proposals();
        proposals.retain(|other| {
            let has_lapsed = other.calls < calls;
            let is_same_target = other.to == to && other.calls == calls;
            !has_lapsed && !is_same_target
        });
        if let Some(RewindProposal { by, at, why }) = proposal {
            proposals.push(StoredProposal { to, step, calls, by, at, reason: why });
        }
        if proposals.is_empty() { slot.set(None) } else { slot.set(Some(&Proposals(proposals))) }
    }
}

impl Operator {
    /// Fills in [`RewindPreview::proposed`], and returns the stored state from which the proposal was read.
    pub(crate) async fn load_rewind_proposal(&self, preview: &mut RewindPreview) -> Result<ProposalState, ClientError> {
        if !preview.two_people || preview.refused.is_some() {
            return Ok(ProposalState(None));
        }
        let state = ProposalState(self.run_state(preview.run).await?);
        let target = preview.target();
        let log = RewindLog::read(&self.client, Some(preview.run)).await?;
        let stored = state.proposals().pending(preview.run).find(|pending| pending.target == target);
        let found = stored.filter(|pending| !log.overrides(pending));
        let found = found.or_else(|| log.pending().find(|pending| pending.target == target));
        preview.proposed = found.map(|pending| pending.proposal);
        Ok(state)
    }

    /// Returns the rewinds that were proposed for one run or for all runs, newest first. Some may no longer be pending.
    pub(crate) async fn proposed_rewinds(&self, run: Option<RunId>) -> Result<Vec<RewindTarget>, ClientError> {
        let stored = match run {
            Some(run) => vec![(run, ProposalState(self.run_state(run).await?).proposals())],
            None => self.run_states().await?,
        };
        let log = RewindLog::read(&self.client, run).await?;
        let stored = stored.into_iter().flat_map(|(run, proposals)| proposals.pending(run));
        let mut all: Vec<_> = log.pending().chain(stored).collect();
        all.sort_by_key(|pending| Reverse(pending.proposal.at));
        let mut seen = HashSet::new();
        Ok(all.into_iter().map(|pending| pending.target).filter(|target| seen.insert(target.clone())).collect())
    }
}
