//! The entries of a call that waits at a circuit breaker.

use super::Phase;
use crate::exchange::FailureReport;
use crate::outage::Lane;
use crate::run::{CallNumber, Timestamp};
use serde::{Deserialize, Serialize};

/// An attempt that a circuit breaker holds back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BreakerHold {
    /// The call number of the step.
    pub call: CallNumber,
    /// The phase that the attempt belongs to.
    pub phase: Phase,
    /// The name of the breaker.
    pub breaker: String,
    /// The reason, as operators see it. It has the code of the failure that opened the breaker.
    pub report: FailureReport,
    pub(crate) lane: Lane,
}

/// The permission for one attempt of each of some calls that a circuit breaker holds back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BreakerPass {
    /// The number of the message in the run's inbox.
    pub item: u64,
    /// The call numbers of the steps.
    pub calls: Vec<CallNumber>,
    /// The time of the permission. It is void if the breaker has opened again since.
    pub issued: Timestamp,
}
