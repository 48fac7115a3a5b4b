//! Lets a run that is not stored yet assume that a register is free, and start over if it is not.
//!
//! A new run needs an exclusive key or a `once` claim that is almost always free, so it adds the register in the commit
//! that creates it. If the store refuses that commit, there is no journal to reload: the driver returns to a savepoint.

use super::attempts::Attempts;
use super::body_driver::BodyDriver;
use super::journal_buffer::JournalBuffer;
use super::{CreateResult, PendingCreate, RunDriver};
use saga_model::journal::Run;
use saga_store::{NewRun, StoreError};
use tokio::sync::oneshot;

/// A driver's state before the assumption.
pub(super) struct Savepoint {
    new: NewRun,
    run: Run,
    journal: JournalBuffer,
}

impl RunDriver {
    /// Returns `None` if the run is stored, so that it can be reloaded instead. No attempt may be due.
    pub(super) fn savepoint(&self) -> Option<Box<Savepoint>> {
        let new = self.create.as_ref()?.run.clone();
        Some(Box::new(Savepoint { new, run: self.run.clone(), journal: self.journal.clone() }))
    }

    /// Discards all decisions since the savepoint. None of them was stored, so no attempt was sent.
    pub(super) fn restart(
        &mut self,
        Savepoint { new, run, journal }: Savepoint,
        answer: oneshot::Sender<Result<CreateResult, StoreError>>,
    ) {
        self.run = run;
        self.journal = journal;
        self.create = Some(Box::new(PendingCreate { run: new, answer }));
        self.body = BodyDriver::default();
        self.attempts = Attempts::default();
        self.tickets = None;
        self.forget_assumed_exclusive_key();
        self.note_refused_claim();
    }
}
