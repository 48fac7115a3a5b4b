//! Folds the claims of steps that declare `once`. `decide::once` explains the protocol.

use super::Rejection;
use crate::journal::entries::{Decision, Holder};
use crate::journal::state::{ClaimStatus, OnceClaim, Run};
use crate::run::{CallNumber, Timestamp};
use std::time::Duration;

impl Run {
    pub(super) fn request_claim(
        &mut self,
        call: CallNumber,
        name: &str,
        once_key: &str,
        remembered: Duration,
        handles_duplicate: bool,
        at: Timestamp,
    ) -> Result<(), Rejection> {
        if self.step(call).is_none() || self.claim(call).is_some() {
            return Err("only a step can request a claim, and only once");
        }
        let status = ClaimStatus::Requested { released: None };
        let claim =
            OnceClaim { name: name.to_owned(), key: once_key.to_owned(), remembered, handles_duplicate, status };
        self.update_record(call, |record| {
            record.claim = Some(Box::new(claim));
            record.unreviewed_claim = Some(at);
        });
        Ok(())
    }

    pub(super) fn answer_claim(&mut self, call: CallNumber, status: ClaimStatus) -> Result<(), Rejection> {
        if !matches!(self.claim(call), Some(OnceClaim { status: ClaimStatus::Requested { .. }, .. })) {
            return Err("the call has not requested a claim");
        }
        self.set_claim(call, status);
        Ok(())
    }

    pub(super) fn find_duplicate(&mut self, call: CallNumber, holder: Holder) -> Result<(), Rejection> {
        if !self.missing_claim(call).is_some_and(|claim| claim.handles_duplicate) {
            return Err("the call was sent, or its body does not handle a duplicate");
        }
        self.answer_claim(call, ClaimStatus::Duplicate { holder })
    }

    pub(super) fn release_claim(&mut self, call: CallNumber) -> Result<(), Rejection> {
        if self.claim(call).is_none() || !self.is_void(call) {
            return Err("the call has no claim, or its effect may exist");
        }
        self.set_claim(call, ClaimStatus::Released);
        Ok(())
    }

    /// Applies a decision about a call that `holder` keeps from being sent. `retry` requests the claim again, and
    /// `mark_undone` also releases the claim of that holder.
    pub(super) fn settle_denial(&mut self, call: CallNumber, holder: Holder, decision: &Decision) {
        match decision {
            Decision::Retry => self.set_claim(call, ClaimStatus::Requested { released: None }),
            Decision::MarkUndone => self.set_claim(call, ClaimStatus::Requested { released: Some(holder) }),
            _ => {}
        }
    }

    fn set_claim(&mut self, call: CallNumber, status: ClaimStatus) {
        self.update_existing_record(call, |record| {
            if let Some(claim) = &mut record.claim {
                claim.status = status;
            }
        });
    }

    /// Notes whether the call's claim has to be taken or released.
    pub(super) fn reindex_claim(&mut self, call: CallNumber) {
        let Some(claim) = self.claim(call) else { return };
        let is_pending = match claim.status {
            ClaimStatus::Requested { .. } => true,
            ClaimStatus::Taken => self.is_void(call),
            ClaimStatus::Denied { .. } | ClaimStatus::Duplicate { .. } | ClaimStatus::Released => false,
        };
        if is_pending {
            self.optional_mut().pending_claims.insert(call);
        } else {
            self.optional_mut().pending_claims.remove(&call);
        }
    }
}
