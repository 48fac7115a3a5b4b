//! Folds pauses. A run is paused while at least one of its pauses has not ended.
//!
//! Each pause is identified by its [`PauseCause`] in every run of a family. A run remembers the pauses that have ended,
//! so it does not matter how often, or in which order, it hears of the start and the end of one.

use super::state::Run;
use crate::run::{CallNumber, RunId, Timestamp};
use serde::{Deserialize, Serialize};

/// The event that paused a run, and other runs of its family.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum PauseCause {
    /// An operator paused a run. This pause holds that run and its descendants.
    Operator {
        /// The run that the operator paused.
        run: RunId,
        /// The number of the request in that run's inbox.
        item: u64,
    },
    /// The other side does not have an effect that the journal confirms. This pause holds the whole family.
    MissingEffect {
        /// The run that has the effect, and the review about it.
        run: RunId,
        /// The call that made the effect.
        call: CallNumber,
    },
}

impl PauseCause {
    /// Whether an operator paused this very run.
    pub(crate) fn is_request_for(self, id: RunId) -> bool {
        matches!(self, PauseCause::Operator { run, .. } if run == id)
    }
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Pause {
    pub(crate) cause: PauseCause,
    pub(crate) by: String,
    pub(crate) why: String,
    pub(crate) since: Timestamp,
    /// The sequence number of the entry that ended it.
    pub(crate) ended: Option<u64>,
}

impl Run {
    /// Who paused the run and why, while it is paused.
    pub fn paused(&self) -> Option<(&str, &str)> {
        self.active_pauses().next().map(|pause| (pause.by.as_str(), pause.why.as_str()))
    }

    /// All pauses that the run has heard of, including those that have ended.
    pub(crate) fn pauses(&self) -> &[Pause] {
        self.rare.as_ref().map_or(&[], |rare| &rare.pauses)
    }

    pub(crate) fn active_pauses(&self) -> impl Iterator<Item = &Pause> {
        self.pauses().iter().filter(|pause| pause.ended.is_none() && self.ended().is_none())
    }

    pub(crate) fn pause(&self, cause: PauseCause) -> Option<&Pause> {
        self.pauses().iter().find(|pause| pause.cause == cause)
    }

    pub(super) fn begin_pause(&mut self, cause: PauseCause, by: &str, why: &str, since: Timestamp) {
        if self.pause(cause).is_none() {
            self.rare().pauses.push(Pause { cause, by: by.to_owned(), why: why.to_owned(), since, ended: None });
        }
    }

    pub(super) fn end_pauses(&mut self, wanted: impl Fn(PauseCause) -> bool) {
        let sequence = self.length + 1;
        for pause in self.rare.iter_mut().flat_map(|rare| &mut rare.pauses).filter(|pause| wanted(pause.cause)) {
            pause.ended.get_or_insert(sequence);
        }
    }
}
