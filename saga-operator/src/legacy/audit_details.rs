//! Rewind proposals and restart links, which are stored as text in the `detail` of audit records. Only this module
//! writes and parses that text.

use crate::RewindProposal;
use crate::views::{PendingRewind, RewindTarget};
use saga_model::run::{CallNumber, RunId};
use saga_store::audit::{AuditFilter, AuditRecord, Recorded};
use saga_store::{OperatorStore, StoreError};

/// The audit action that stores a rewind proposal.
pub(crate) const PROPOSE_REWIND: &str = "propose_going_back";

/// The audit action that withdraws one.
pub(crate) const WITHDRAW_REWIND: &str = "withdraw_going_back";

/// The number of newest proposals, and of newest withdrawals, that are read.
const SCAN_LIMIT: u32 = 100;

pub(crate) fn encode_rewind(RewindTarget { to, step, calls, .. }: &RewindTarget) -> String {
    format!("to call {to} ({step}), of {calls} calls")
}

fn decode_rewind(run: RunId, detail: &str) -> Option<RewindTarget> {
    let (to, rest) = detail.strip_prefix("to call ")?.split_once(" (")?;
    let (step, calls) = rest.strip_suffix(" calls")?.rsplit_once("), of ")?;
    Some(RewindTarget { run, to: CallNumber(to.parse().ok()?), step: step.to_owned(), calls: calls.parse().ok()? })
}

/// Returns the proposals of one run or of all runs that have not been withdrawn, newest first.
pub(crate) async fn pending_rewinds(
    store: &dyn OperatorStore,
    run: Option<RunId>,
) -> Result<Vec<PendingRewind>, StoreError> {
    let newest = |action: &str| {
        let filter = AuditFilter { run, action: Some(action.to_owned()), newest_first: true, ..AuditFilter::default() };
        store.audit(filter, 0, SCAN_LIMIT)
    };
    let proposals = newest(PROPOSE_REWIND).await?;
    let withdrawals = if proposals.is_empty() { Vec::new() } else { newest(WITHDRAW_REWIND).await? };
    let target = |recorded: &Recorded| {
        decode_rewind(recorded.deed.run?, &recorded.deed.detail).filter(|_| recorded.refused.is_none())
    };
    let pending = |proposal: Recorded| {
        let proposed = target(&proposal)?;
        let mut later = withdrawals.iter().filter(|entry| entry.recorded.number > proposal.number);
        let is_withdrawn = later.any(|entry| target(&entry.recorded).as_ref() == Some(&proposed));
        let proposal = RewindProposal { by: proposal.deed.actor.id, at: proposal.at, why: proposal.deed.why };
        (!is_withdrawn).then_some(PendingRewind { target: proposed, proposal })
    };
    Ok(proposals.into_iter().filter_map(|entry| pending(entry.recorded)).collect())
}

/// The link between a run and its restart. Each of the two has an audit record that names the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RestartLink {
    /// In the record of the old run: the new run.
    To(RunId),
    /// In the record of the new run: the old run.
    From(RunId),
}

impl RestartLink {
    pub(crate) fn encode(self) -> String {
        match self {
            RestartLink::To(run) => format!("as run {run}"),
            RestartLink::From(run) => format!("from run {run}"),
        }
    }

    pub(crate) fn decode(record: &AuditRecord) -> Option<RestartLink> {
        match record.detail.split_once(" run ")? {
            ("as", run) => run.parse().ok().map(RestartLink::To),
            ("from", run) => run.parse().ok().map(RestartLink::From),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_form_of_a_rewind_is_stable() {
        let (run, stored) = (RunId::fresh(), "to call 3 (pay (card)), of 12 calls");
        let target = RewindTarget { run, to: CallNumber(3), step: "pay (card)".to_owned(), calls: 12 };
        assert_eq!(encode_rewind(&target), stored);
        assert_eq!(decode_rewind(run, stored), Some(target));
        assert_eq!(decode_rewind(run, "to call 3"), None);
    }
}
