//! Lets a run that is not stored yet assume that a register is free, and start over if it is not.

use super::attempts::Attempts;
use super::body_driver::BodyDriver;
use super::journal_buffer::JournalBuffer;
use super::{CreateResult, PendingCreate, RunDriver};
use saga_model::journal::Run;
use saga_store::{NewRun, StoreError};
use tokio::sync::oneshot;

/// A driver's state before the assumption.
pub(super) struct Checkpoint {
    new: NewRun,
    run: Run,
    journal: JournalBuffer,
}

impl RunDriver {
    /// Returns `None` if the run is stored, so that it can be reloaded instead. No attempt may be due.
    pub(super) fn checkpoint(&self) -> Option<Box<Checkpoint>> {
        let new = self.create.as_ref()?.run.clone();
        Some(Box::new(Checkpoint { new, run: self.run.clone(), journal: self.journal.clone() }))
    }

    /// Discards all decisions since the checkpoint. None of them was stored, so no attempt was sent.
    pub(super) fn restart(
        &mut self,
        Checkpoint { new, run, journal }: Checkpoint,
        answer: oneshot::Sender<Result<CreateResult, StoreError>>,
    ) {
        (self.run, self.journal, self.create) = (run, journal, Some(Box::new(PendingCreate { run: new, answer })));
        (self.body, self.attempts, self.tickets) = (BodyDriver::default(), Attempts::default(), None);
        self.forget_assumed_key();
        self.note_refused_claim();
    }
}
