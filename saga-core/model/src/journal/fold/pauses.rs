//! Folds the starts and ends of pauses. They may arrive repeatedly, and in any order.

use crate::journal::entries::PauseCause;
use crate::journal::state::{Pause, Run};
use crate::run::Timestamp;

impl Run {
    /// Consumes an operator's request to pause this run.
    pub(super) fn take_pause(&mut self, item: u64, by: &str, why: &str, at: Timestamp) {
        self.start_pause(PauseCause::Operator { run: self.id, item }, by, why, at);
        self.inbox_taken.push(item);
    }

    /// Consumes a pause that this run shares with its family.
    pub(super) fn take_family_pause(&mut self, item: u64, cause: PauseCause, by: &str, why: &str, at: Timestamp) {
        self.start_pause(cause, by, why, at);
        self.inbox_taken.push(item);
    }

    /// Ends the pauses that operators have requested for this run itself. That of an ancestor stays.
    pub(super) fn take_resume(&mut self, item: u64) {
        let id = self.id;
        self.end_pauses(|cause| cause.is_request_for(id));
        self.inbox_taken.push(item);
    }

    pub(super) fn end_pause(&mut self, item: Option<u64>, cause: PauseCause, by: &str, at: Timestamp) {
        // The end of a pause can arrive before its start. Record the pause, so that the late start is ignored.
        self.start_pause(cause, by, "", at);
        self.end_pauses(|known| known == cause);
        self.inbox_taken.extend(item);
    }

    /// Records a pause, unless the run already knows one with this cause.
    fn start_pause(&mut self, cause: PauseCause, by: &str, why: &str, since: Timestamp) {
        if self.pause(cause).is_none() {
            let pause = Pause { cause, by: by.to_owned(), why: why.to_owned(), since, ended: None };
            self.optional_mut().pauses.push(pause);
        }
    }

    pub(super) fn end_pauses(&mut self, should_end: impl Fn(PauseCause) -> bool) {
        let sequence = self.next_sequence();
        let Some(optional) = &mut self.optional else { return };
        for pause in &mut optional.pauses {
            if pause.ended.is_none() && should_end(pause.cause) {
                pause.ended = Some(sequence);
            }
        }
    }
}
