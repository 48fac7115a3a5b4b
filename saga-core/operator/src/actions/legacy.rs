//! Rewind proposals and restart links, encoded as text in the `detail` of audit records. Only this module writes and
//! parses that text. Earlier releases, and stores without operator state, keep proposals only in this form.

use crate::views::{PendingRewind, RewindTarget};
use crate::{OperatorClient, RewindProposal};
use saga_engine::ClientError;
use saga_model::run::{CallNumber, RunId};
use saga_store::audit::{AuditFilter, AuditRecord, Recorded};
use std::cmp::Reverse;
use std::collections::HashSet;

/// The audit action that stores a rewind proposal.
pub(super) const PROPOSE_REWIND: &str = "propose_going_back";

/// The audit action that withdraws a rewind proposal.
pub(super) const WITHDRAW_REWIND: &str = "withdraw_going_back";

/// The audit action that starts a rewind, and so approves its proposal.
pub(super) const REWIND: &str = "go_back";

/// The maximum number of accepted records that a scan of all runs reads for each of the three actions above.
const SCAN_LIMIT: usize = 100;

pub(super) fn encode_rewind(RewindTarget { to, step, calls, .. }: &RewindTarget) -> String {
    format!("to call {to} ({step}), of {calls} calls")
}

fn decode_rewind(run: RunId, detail: &str) -> Option<RewindTarget> {
    let (to, rest) = detail.strip_prefix("to call ")?.split_once(" (")?;
    let (step, calls) = rest.strip_suffix(" calls")?.rsplit_once("), of ")?;
    Some(RewindTarget { run, to: CallNumber(to.parse().ok()?), step: step.to_owned(), calls: calls.parse().ok()? })
}

/// The latest accepted audit record about each rewind, newest first.
pub(super) struct RewindLog(Vec<(RewindTarget, Recorded)>);

impl RewindLog {
    /// Reads all records of one run, or only the recent records of all runs. The recent records may omit the withdrawal
    /// or approval of a proposal, so the caller must check each such proposal against the log of its run.
    pub(super) async fn read(client: &OperatorClient, run: Option<RunId>) -> Result<RewindLog, ClientError> {
        let limit = if run.is_some() { usize::MAX } else { SCAN_LIMIT };
        let mut records: Vec<Recorded> = Vec::new();
        for action in [PROPOSE_REWIND, WITHDRAW_REWIND, REWIND] {
            let action = Some(action.to_owned());
            let filter = AuditFilter { run, action, newest_first: true, ..AuditFilter::default() };
            records.extend(client.scan_accepted(filter, 0, limit).await?);
            // The proposals are read first. Without one, there is nothing to withdraw or approve.
            if records.is_empty() {
                break;
            }
        }
        records.sort_by_key(|recorded| Reverse(recorded.number));
        let decode = |recorded: Recorded| Some((decode_rewind(recorded.deed.run?, &recorded.deed.detail)?, recorded));
        let mut seen = HashSet::new();
        Ok(RewindLog(
            records.into_iter().filter_map(decode).filter(|(target, _)| seen.insert(target.clone())).collect(),
        ))
    }

    /// Returns the proposals that have been neither withdrawn nor approved.
    pub(super) fn pending(&self) -> impl Iterator<Item = PendingRewind> {
        let proposals = self.0.iter().filter(|(_, recorded)| recorded.deed.action == PROPOSE_REWIND).cloned();
        proposals.map(|(target, Recorded { at, deed: record, .. })| PendingRewind {
            target,
            proposal: RewindProposal { by: record.actor.id, at, why: record.why },
        })
    }

    /// Returns whether an older client, which writes only the audit log, has ended or replaced a stored proposal.
    pub(super) fn overrides(&self, PendingRewind { target, proposal }: &PendingRewind) -> bool {
        let Some((_, latest)) = self.0.iter().find(|(logged, _)| logged == target) else { return false };
        let record = &latest.deed;
        let has_ended = record.action != PROPOSE_REWIND;
        let is_replaced = record.actor.id != proposal.by || record.why != proposal.why;
        has_ended || is_replaced
    }
}

/// The audit action of both links of a restart.
pub(super) const RESTART: &str = "start_again";

/// The link between a run and its restart. Each of the two has an audit record that names the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RestartLink {
    /// The new run, as named in the old run's audit record.
    To(RunId),
    /// The old run, as named in the new run's audit record.
    From(RunId),
}

impl RestartLink {
    pub(super) fn encode(self) -> String {
        match self {
            RestartLink::To(run) => format!("as run {run}"),
            RestartLink::From(run) => format!("from run {run}"),
        }
    }

    /// Returns the run that the records' run has replaced, with the record that names it.
    pub(super) fn predecessor(records: &[Recorded]) -> Option<(RunId, &Recorded)> {
        records.iter().find_map(|record| match Self::decode(&record.deed)? {
            Self::From(run) => Some((run, record)),
            Self::To(_) => None,
        })
    }

    /// Lists the new runs that these records name, each with its record.
    pub(super) fn successors(records: &[Recorded]) -> impl Iterator<Item = (RunId, &Recorded)> {
        records.iter().filter_map(|record| match Self::decode(&record.deed)? {
            Self::To(run) => Some((run, record)),
            Self::From(_) => None,
        })
    }

    fn decode(record: &AuditRecord) -> Option<RestartLink> {
        if record.action != RESTART {
            return None;
        }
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
