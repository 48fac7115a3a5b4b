//! Folds pauses. A run is paused while at least one of its pauses has not ended.
//!
//! Each pause is identified by its [`PauseCause`] in every run of a family. A run remembers the pauses that have ended,
//! so starts and ends may arrive repeatedly and in any order.

use super::entry_fields::PauseCause;
use super::state::{Pause, Run};
use crate::run::Timestamp;

impl Run {
    /// Returns who paused the run and why, or `None` if it is not paused.
    pub fn paused(&self) -> Option<(&str, &str)> {
        self.active_pauses().next().map(|pause| (pause.by.as_str(), pause.why.as_str()))
    }

    /// Returns all pauses that reached the run, including those that have ended.
    #[doc(hidden)]
    pub fn pauses(&self) -> &[Pause] {
        self.rare.as_ref().map_or(&[], |rare| &rare.pauses)
    }

    #[doc(hidden)]
    pub fn active_pauses(&self) -> impl Iterator<Item = &Pause> {
        self.pauses().iter().filter(|pause| pause.ended.is_none() && self.ended().is_none())
    }

    #[doc(hidden)]
    pub fn pause(&self, cause: PauseCause) -> Option<&Pause> {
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
