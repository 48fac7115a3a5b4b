//! The claims of steps that declare `once`. `decide::once` explains the protocol.

use super::{Run, StepStatus};
use crate::journal::entries::{Holder, Reason};
use crate::run::CallNumber;
use std::time::Duration;

/// The claim of a call whose step declares `once`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OnceClaim {
    /// The name in `once(..)`.
    pub name: String,
    /// The digest of the tenant, the name and the value.
    pub key: String,
    pub(crate) remembered: Duration,
    /// Whether the body has made the call with `or_duplicate`.
    pub handles_duplicate: bool,
    /// How far the call has come with the claim.
    pub status: ClaimStatus,
}

/// The status of a [`OnceClaim`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "the entries of the same names describe the variants")]
pub enum ClaimStatus {
    /// `released` is the holder whose claim an operator has released in favour of this call.
    Requested {
        released: Option<Holder>,
    },
    Taken,
    Denied {
        holder: Holder,
        in_progress: bool,
        can_unwind: bool,
    },
    Duplicate {
        holder: Holder,
    },
    Released,
}

impl Run {
    /// Returns the claim of a call, if it has requested one.
    #[doc(hidden)]
    pub fn claim(&self, call: CallNumber) -> Option<&OnceClaim> {
        self.record(call).claim.as_deref()
    }

    /// Returns the calls whose claim has to be taken or released.
    pub(crate) fn pending_claims(&self) -> impl Iterator<Item = CallNumber> {
        self.optional().pending_claims.iter().copied()
    }

    /// Returns whether the journal proves that the call has no effect, and will never have one.
    #[doc(hidden)]
    pub fn is_void(&self, call: CallNumber) -> bool {
        let Some(step) = self.step(call) else { return false };
        let has_failed = matches!(step.status, StepStatus::Failed { .. });
        let is_in_doubt = self.has_failed_in_doubt(call);
        step.undone.is_some() || (has_failed && !is_in_doubt)
    }

    /// Returns the claim that keeps a call from being sent.
    #[doc(hidden)]
    pub fn missing_claim(&self, call: CallNumber) -> Option<&OnceClaim> {
        let claim = self.claim(call)?;
        let step = self.step(call)?;
        if claim.status == ClaimStatus::Taken || step.status != StepStatus::Open {
            return None;
        }
        // A charge times out, and a deploy then adds `once` to its step. The call may have its effect already, so it
        // is not held back.
        if step.may_have_an_effect() || step.is_being_neutralised() {
            return None;
        }
        Some(claim)
    }

    /// Returns the holder that keeps a call from being sent, and whether that holder is in progress.
    #[doc(hidden)]
    pub fn denied_by(&self, call: CallNumber) -> Option<(Holder, bool)> {
        match self.missing_claim(call)?.status {
            ClaimStatus::Denied { holder, in_progress, .. } => Some((holder, in_progress)),
            _ => None,
        }
    }

    /// Returns the holder whose final effect has made this call a duplicate that the body handles.
    #[doc(hidden)]
    pub fn duplicate_of(&self, call: CallNumber) -> Option<Holder> {
        match self.claim(call)?.status {
            ClaimStatus::Duplicate { holder } => Some(holder),
            _ => None,
        }
    }

    /// Returns the holder of the claim if a review with this call and reason is about a conflict.
    pub(crate) fn reviewed_conflict(&self, call: CallNumber, reason: Reason) -> Option<Holder> {
        if reason != Reason::ForwardExhausted {
            return None;
        }
        self.denied_by(call).map(|(holder, _)| holder)
    }
}
