//! Rewinding a run to a step. The run's worker carries out the rewind between two attempts.

use super::action::SeenRewind;
use super::execution::{ActionResult, Execution, refuse};
use super::legacy::{self, PROPOSE_REWIND, WITHDRAW_REWIND};
use super::plan::ActionOutcome;
use super::reviews::check_seen_proposal;
use super::rewind_proposals::ProposalState;
use crate::role::joint_name;
use crate::{Operator, Refusal, RewindPreview, RewindProposal, Right};
use saga_model::decide::directive::Directive;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::Change;
use saga_store::audit::AuditRecord;

impl Operator {
    pub(super) async fn rewind_run(
        &self,
        execution: &mut Execution<'_>,
        run: RunId,
        to: CallNumber,
        seen: SeenRewind,
    ) -> ActionResult {
        let (preview, state) = self.inspect_rewind(execution, run, to).await?;
        if let Some(message) = &preview.refused {
            return refuse(Refusal::InvalidState(message.clone()));
        }
        let has_other_calls = seen.calls.is_some_and(|calls| calls != preview.calls);
        // The operator expects a second person to be involved, but the rewind would now take effect at once.
        let no_longer_needs_two = seen.two_people && !preview.two_people;
        if has_other_calls || no_longer_needs_two {
            return refuse(Refusal::Stale(
                "the run has moved on since the preview: preview it again, or pause it first".to_owned(),
            ));
        }
        if seen.proposal.is_some_and(|at| at != execution.details.proposal) {
            return refuse(Refusal::Stale("the proposal has changed since the preview: check it again".to_owned()));
        }
        execution.add_to_token(&(&preview.plan, &preview.amounts, preview.two_people));
        execution.details.proposes = preview.two_people && preview.proposed.is_none();
        let (by, why) = match &preview.proposed {
            None if preview.two_people => return self.propose_rewind(execution, &preview, &state).await,
            None => (self.id(), execution.reason().to_owned()),
            Some(proposal) if self.is_self(&proposal.by) => return refuse(Refusal::OwnProposal),
            Some(RewindProposal { by, why, .. }) => {
                self.require(Right::Approve)?;
                (joint_name(by, &self.id()), why.clone())
            }
        };
        let directive = Directive::Rewind { to, calls: preview.calls, by, why };
        let record = execution.proceed()?;
        let post = Change::Post(self.directive_post(run, &directive, &record)?);
        let state = state.set(&preview.target(), None).or_else(refuse)?;
        Ok(ActionOutcome::Done { at: self.commit_with_state(post, state, record).await? })
    }

    async fn propose_rewind(
        &self,
        execution: &Execution<'_>,
        preview: &RewindPreview,
        state: &ProposalState,
    ) -> ActionResult {
        let record = AuditRecord { action: PROPOSE_REWIND.to_owned(), ..execution.proceed()? };
        let now = self.client.now().await?;
        let proposal = RewindProposal { by: self.id(), at: now, why: record.why.clone() };
        let state = state.set(&preview.target(), Some(proposal)).or_else(refuse)?;
        // Return the time that previews will show: the stored proposal's time, or else the audit record's.
        let is_stored = state.is_some();
        let audited_at = self.commit_with_state(Change::Record, state, record).await?;
        Ok(ActionOutcome::Proposed { at: if is_stored { now } else { audited_at } })
    }

    pub(super) async fn withdraw_rewind_proposal(
        &self,
        execution: &mut Execution<'_>,
        run: RunId,
        to: CallNumber,
        seen: Option<Timestamp>,
    ) -> ActionResult {
        let (preview, state) = self.inspect_rewind(execution, run, to).await?;
        check_seen_proposal(seen, execution.details.proposal)?;
        self.check_rewind_withdrawal(&preview)?;
        let record = AuditRecord { action: WITHDRAW_REWIND.to_owned(), ..execution.proceed()? };
        let state = state.set(&preview.target(), None).or_else(refuse)?;
        Ok(ActionOutcome::Done { at: self.commit_with_state(Change::Record, state, record).await? })
    }

    pub(super) fn check_rewind_withdrawal(&self, preview: &RewindPreview) -> Result<(), Refusal> {
        self.require(Right::Arrange)?;
        let missing = || Refusal::NotFound("nobody has proposed this rewind".to_owned());
        self.authorize_withdrawal(&preview.proposed.as_ref().ok_or_else(missing)?.by)
    }

    async fn inspect_rewind(
        &self,
        execution: &mut Execution<'_>,
        run: RunId,
        to: CallNumber,
    ) -> ActionResult<(RewindPreview, ProposalState)> {
        let mut preview = self.describe_rewind(run, to).await?;
        let state = self.load_rewind_proposal(&mut preview).await?;
        execution.record.detail = legacy::encode_rewind(&preview.target());
        execution.details.calls = Some(preview.calls);
        execution.details.proposal = preview.proposed.as_ref().map(|proposal| proposal.at);
        Ok((preview, state))
    }
}
