//! The fields of the entries about waits and delayed starts.

use crate::micros;
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The event that a body waits for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WaitKind {
    /// A wait for a signal.
    Signal {
        /// The signal's name.
        name: String,
        /// The timeout, if any.
        #[serde(default, skip_serializing_if = "Option::is_none", with = "micros::option")]
        within: Option<Duration>,
    },
    /// A wait for a timer.
    Sleep {
        /// The duration of the sleep.
        #[serde(with = "micros")]
        length: Duration,
    },
}

/// The stored name of a wait for a signal. It includes the value that the wait matches, if any.
#[derive(Debug, Clone, Copy)]
pub struct WaitName<'a>(pub &'a str);

impl WaitKind {
    /// Returns when a wait that started at `at` elapses.
    pub(in crate::journal) fn until(&self, at: Timestamp) -> Option<Timestamp> {
        match self {
            WaitKind::Signal { within, .. } => within.map(|timeout| at.plus(timeout)),
            WaitKind::Sleep { length } => Some(at.plus(*length)),
        }
    }
}

/// The delay before the body of a run starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Delay {
    /// This long after the run was stored.
    After(#[serde(with = "micros")] Duration),
    /// At this instant, which the caller chose.
    Until(Timestamp),
}
