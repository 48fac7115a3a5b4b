//! Fault injection: which calls fail, in which way, and how many times.
//!
//! Faults are triggered by counting calls, without clocks or randomness, so the same sequence of calls always gets the
//! same faults. Unlike the ledger, they are kept in memory only.

use super::wire::Operation;
use serde::{Deserialize, Serialize};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// The maximum delay: one hour.
const MAX_DELAY_MILLIS: u64 = 3_600_000;

/// The configuration of one fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fault {
    /// The operation whose calls fail.
    pub operation: Operation,
    /// Restricts the fault to one submission. `None` matches all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub submission: Option<String>,
    /// The kind of failure.
    pub fault: FaultKind,
    /// The number of calls that fail. With `None`, the fault lasts until it is replaced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub times: Option<u32>,
}

/// A way in which a call can fail.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum FaultKind {
    /// Respond with 503 immediately. Nothing is applied.
    Down,
    /// Wait before committing. The request is applied even if the caller disconnects in the meantime.
    DelayBeforeCommit {
        /// The length of the delay.
        milliseconds: u64,
    },
    /// Close the connection before committing. Nothing is applied.
    LoseRequest,
    /// Refuse the request with 409. A request with a known key still gets its stored reply.
    Refuse {
        /// The error code in the reply.
        code: String,
    },
    /// Wait after committing.
    DelayAfterCommit {
        /// The length of the delay.
        milliseconds: u64,
    },
    /// Close the connection after committing. The request is applied, but the caller gets no reply.
    LoseReply,
    /// For lookups only: report "not found" for an existing publication, as a stale index does.
    Lag,
}

/// A fault with its counters.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultCount {
    /// The fault as it was configured.
    pub told: Fault,
    /// The number of calls that it has affected.
    pub struck: u32,
    /// The number of calls that it will still affect, or `None` if it is unlimited.
    pub left: Option<u32>,
}

/// The body of `POST /faults`, and the content of the `--faults` file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultList {
    /// The faults that replace the current ones.
    pub faults: Vec<Fault>,
}

/// The body of `GET /faults`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultCounts {
    /// The current faults, with their counters.
    pub faults: Vec<FaultCount>,
}

/// The gateway's current faults.
#[derive(Debug, Default)]
pub struct Faults(Mutex<Vec<FaultCount>>);

impl Faults {
    /// Replaces all faults. An empty list clears them.
    ///
    /// # Errors
    /// Returns a message if any fault is invalid. Nothing changes in that case.
    pub fn replace(&self, faults: Vec<Fault>) -> Result<(), String> {
        for (index, fault) in faults.iter().enumerate() {
            fault.check().map_err(|problem| format!("`faults[{index}]`: {problem}"))?;
        }
        let counted =
            faults.into_iter().map(|fault| FaultCount { struck: 0, left: fault.times, told: fault }).collect();
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = counted;
        Ok(())
    }

    /// Returns the current faults and their counters.
    pub fn counts(&self) -> Vec<FaultCount> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Finds the first fault that applies to this call and for which `pick` returns `Some`. Triggers that fault, and
    /// returns the picked value.
    fn trigger_first<T>(
        &self,
        operation: Operation,
        submission: Option<&str>,
        pick: impl Fn(&FaultKind) -> Option<T>,
    ) -> Option<T> {
        let mut faults = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for fault in faults.iter_mut() {
            let config = &fault.told;
            let applies = config.operation == operation
                && (config.submission.is_none() || config.submission.as_deref() == submission)
                && fault.left != Some(0);
            if let (true, Some(value)) = (applies, pick(&config.fault)) {
                fault.struck = fault.struck.saturating_add(1);
                fault.left = fault.left.map(|left| left.saturating_sub(1));
                return Some(value);
            }
        }
        None
    }

    /// Triggers a fault of this kind if one applies to the call, and returns whether it did.
    pub(crate) fn trigger(&self, kind: FaultKind, operation: Operation, submission: Option<&str>) -> bool {
        self.trigger_first(operation, submission, |fault| (*fault == kind).then_some(())).is_some()
    }

    /// Returns the delay before this call commits.
    pub(crate) fn delay_before(&self, operation: Operation, submission: Option<&str>) -> Duration {
        self.trigger_first(operation, submission, |fault| match fault {
            FaultKind::DelayBeforeCommit { milliseconds } => Some(Duration::from_millis(*milliseconds)),
            _ => None,
        })
        .unwrap_or_default()
    }

    /// Returns the delay after this call commits.
    pub(crate) fn delay_after(&self, operation: Operation, submission: Option<&str>) -> Duration {
        self.trigger_first(operation, submission, |fault| match fault {
            FaultKind::DelayAfterCommit { milliseconds } => Some(Duration::from_millis(*milliseconds)),
            _ => None,
        })
        .unwrap_or_default()
    }

    /// Returns the code to refuse this call with, if a refusal applies.
    pub(crate) fn refusal(&self, operation: Operation, submission: Option<&str>) -> Option<String> {
        self.trigger_first(operation, submission, |fault| match fault {
            FaultKind::Refuse { code } => Some(code.clone()),
            _ => None,
        })
    }
}

impl Fault {
    fn check(&self) -> Result<(), String> {
        let is_lookup = self.operation == Operation::Find;
        if is_lookup && self.submission.is_some() {
            return Err("a lookup names a key, not a submission: leave `submission` out for `find`".to_owned());
        }
        match &self.fault {
            FaultKind::Lag if !is_lookup => {
                Err("only a lookup can lag: use `lag` with `\"operation\": \"find\"`".to_owned())
            }
            FaultKind::Refuse { code } if code.trim().is_empty() => {
                Err("`code` is empty: expected the code to refuse with, like `banned`".to_owned())
            }
            FaultKind::DelayBeforeCommit { milliseconds } | FaultKind::DelayAfterCommit { milliseconds }
                if !(1..=MAX_DELAY_MILLIS).contains(milliseconds) =>
            {
                Err(format!("`milliseconds` is {milliseconds}: expected 1 to {MAX_DELAY_MILLIS}"))
            }
            _ if self.times == Some(0) => {
                Err("`times` is 0: expected at least 1; leave it out to mean \"until the faults are changed\""
                    .to_owned())
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "test code")]
mod tests {
    use super::*;

    fn fault(operation: Operation, submission: Option<&str>, fault: FaultKind, times: Option<u32>) -> Fault {
        Fault { operation, submission: submission.map(str::to_owned), fault, times }
    }

    #[test]
    fn a_fault_affects_only_matching_calls_up_to_its_count() {
        let faults = Faults::default();
        faults.replace(vec![fault(Operation::Publish, Some("a"), FaultKind::LoseReply, Some(2))]).unwrap();
        let lost = |operation, submission| faults.trigger(FaultKind::LoseReply, operation, Some(submission));
        assert!(!lost(Operation::Publish, "b"));
        assert!(!lost(Operation::Reserve, "a"));
        assert!(!faults.trigger(FaultKind::LoseRequest, Operation::Publish, Some("a")));
        assert_eq!((faults.counts()[0].struck, faults.counts()[0].left), (0, Some(2)));
        assert!(lost(Operation::Publish, "a") && lost(Operation::Publish, "a"));
        assert!(!lost(Operation::Publish, "a"));
        assert_eq!((faults.counts()[0].struck, faults.counts()[0].left), (2, Some(0)));
    }

    #[test]
    fn faults_apply_in_order_and_unlimited_ones_persist() {
        let faults = Faults::default();
        let refuse =
            |code: &str, times| fault(Operation::Reserve, None, FaultKind::Refuse { code: code.to_owned() }, times);
        faults.replace(vec![refuse("first", Some(1)), refuse("then", None)]).unwrap();
        let codes: Vec<_> = (0..4).map(|_| faults.refusal(Operation::Reserve, Some("a")).unwrap()).collect();
        assert_eq!(codes, ["first", "then", "then", "then"]);
        faults.replace(Vec::new()).unwrap();
        assert_eq!(faults.refusal(Operation::Reserve, Some("a")), None);
    }

    #[test]
    fn invalid_faults_are_rejected_and_change_nothing() {
        let faults = Faults::default();
        let valid = fault(Operation::Release, None, FaultKind::Down, None);
        faults.replace(vec![valid.clone()]).unwrap();
        for (invalid, expected) in [
            (fault(Operation::Find, Some("a"), FaultKind::Down, None), "leave `submission` out"),
            (fault(Operation::Publish, None, FaultKind::Lag, None), "`\"operation\": \"find\"`"),
            (fault(Operation::Publish, None, FaultKind::Down, Some(0)), "at least 1"),
            (fault(Operation::Publish, None, FaultKind::Refuse { code: " ".into() }, None), "expected the code"),
            (fault(Operation::Publish, None, FaultKind::DelayAfterCommit { milliseconds: 0 }, None), "1 to 3600000"),
        ] {
            let problem = faults.replace(vec![valid.clone(), invalid]).unwrap_err();
            assert!(problem.starts_with("`faults[1]`: ") && problem.contains(expected), "{problem}");
        }
        assert_eq!(faults.counts().len(), 1);
    }
}
