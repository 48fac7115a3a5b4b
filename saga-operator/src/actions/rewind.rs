//! Rewinding a run to a step. The run's worker carries out the rewind between two attempts.

use super::attempt::{Attempt, Step, Stop, refuse};
use super::plan::ActionOutcome;
use crate::legacy::audit_details::{self, PROPOSE_REWIND, WITHDRAW_REWIND};
use crate::views::{PendingRewind, RewindTarget};
use crate::{Operator, Refusal, RewindPreview, RewindProposal, Right};
use saga_engine::ClientError;
use saga_model::decide::directive::Directive;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::Change;
use saga_store::audit::AuditRecord;

enum ProposalChange {
    Propose,
    Withdraw,
}

impl Operator {
    pub(super) async fn rewind_run(
        &self,
        attempt: &mut Attempt<'_>,
        run: RunId,
        to: CallNumber,
        seen_calls: Option<u32>,
    ) -> Step {
        let preview = self.inspect_rewind(attempt, run, to).await?;
        if let Some(message) = &preview.refused {
            return refuse(Refusal::InvalidState(message.clone()));
        }
        if seen_calls.is_some_and(|seen| seen != preview.calls) {
            return refuse(Refusal::Stale(
                "the run has moved on since the preview: preview it again, or pause it first".to_owned(),
            ));
        }
        let (by, why) = match &preview.proposed {
            None if preview.two_people => {
                attempt.details.proposes = true;
                let at =
                    self.store_rewind_proposal(ProposalChange::Propose, &preview.target(), attempt.proceed()?).await?;
                return Ok(ActionOutcome::Proposed { at });
            }
            None => (self.id(), attempt.reason().to_owned()),
            Some(proposal) if self.is_self(&proposal.by) => return refuse(Refusal::OwnProposal),
            Some(RewindProposal { by, why, .. }) => {
                self.require(Right::Approve)?;
                (format!("{by} and {}", self.id()), why.clone())
            }
        };
        let directive = Directive::Rewind { to, calls: preview.calls, by, why };
        Ok(ActionOutcome::Done {
            at: self.post_directive(run, &directive, attempt.proceed()?).await?.map_err(Stop::by_store)?,
        })
    }

    pub(super) async fn withdraw_rewind_proposal(&self, attempt: &mut Attempt<'_>, run: RunId, to: CallNumber) -> Step {
        let preview = self.inspect_rewind(attempt, run, to).await?;
        self.check_rewind_withdrawal(&preview)?;
        let at = self.store_rewind_proposal(ProposalChange::Withdraw, &preview.target(), attempt.proceed()?).await?;
        Ok(ActionOutcome::Done { at })
    }

    pub(super) fn check_rewind_withdrawal(&self, preview: &RewindPreview) -> Result<(), Refusal> {
        self.require(Right::Arrange)?;
        let missing = || Refusal::NotFound("nobody proposes to go back there".to_owned());
        self.authorize_withdrawal(&preview.proposed.as_ref().ok_or_else(missing)?.by)
    }

    async fn inspect_rewind(&self, attempt: &mut Attempt<'_>, run: RunId, to: CallNumber) -> Step<RewindPreview> {
        let preview = self.preview_rewind(run, to).await?;
        attempt.record.detail = audit_details::encode_rewind(&preview.target());
        attempt.details.calls = Some(preview.calls);
        attempt.details.proposal = preview.proposed.as_ref().map(|proposal| proposal.at);
        Ok(preview)
    }

    /// Reads the proposals of one run or of all runs, newest first. Only this function and the next know where
    /// proposals are stored.
    pub(crate) async fn load_rewind_proposals(&self, run: Option<RunId>) -> Result<Vec<PendingRewind>, ClientError> {
        Ok(audit_details::pending_rewinds(&*self.client.store, run).await?)
    }

    async fn store_rewind_proposal(
        &self,
        change: ProposalChange,
        target: &RewindTarget,
        record: AuditRecord,
    ) -> Step<Timestamp> {
        let action = match change {
            ProposalChange::Propose => PROPOSE_REWIND.to_owned(),
            ProposalChange::Withdraw => WITHDRAW_REWIND.to_owned(),
        };
        self.commit(Change::Record, AuditRecord { action, detail: audit_details::encode_rewind(target), ..record })
            .await
    }
}
