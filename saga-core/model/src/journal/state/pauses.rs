//! Pauses. A run is paused while at least one of its pauses has not ended.
//!
//! Each pause is identified by its [`PauseCause`] in every run of a family. A run remembers the pauses that have ended,
//! so starts and ends may arrive repeatedly and in any order.

use super::Run;
use crate::journal::entries::PauseCause;
use crate::run::Timestamp;

/// A pause that has reached a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Pause {
    /// Identifies the pause in every run of the family.
    pub cause: PauseCause,
    pub(crate) by: String,
    pub(crate) why: String,
    pub(crate) since: Timestamp,
    /// The sequence number of the entry that ended it.
    pub ended: Option<u64>,
}

impl Run {
    /// Returns who paused the run and why, or `None` if it is not paused.
    pub fn paused(&self) -> Option<(&str, &str)> {
        self.active_pauses().next().map(|pause| (pause.by.as_str(), pause.why.as_str()))
    }

    /// Returns all pauses that reached the run, including those that have ended.
    #[doc(hidden)]
    pub fn pauses(&self) -> &[Pause] {
        &self.optional().pauses
    }

    /// Returns the pauses that have not ended. A run that has ended has none.
    #[doc(hidden)]
    pub fn active_pauses(&self) -> impl Iterator<Item = &Pause> {
        self.pauses().iter().filter(|pause| pause.ended.is_none() && self.ended().is_none())
    }

    /// Returns the pause with this cause, even if it has ended.
    #[doc(hidden)]
    pub fn pause(&self, cause: PauseCause) -> Option<&Pause> {
        self.pauses().iter().find(|pause| pause.cause == cause)
    }
}
