//! Starts the `after_undo` saga in the commit that ends the undone run, so that the run cannot end without it.

use super::{RunDriver, Stop};
use crate::authoring::{InputReader, UndoReason};
use crate::runtime::shared::Shared;
use saga_model::decide::{AFTER_UNDO_CANNOT_START, cause_of_undone_end};
use saga_model::exchange::catch_panic;
use saga_model::identity::run_after_undo;
use saga_model::journal::{Cause, Entry, Reason};

impl RunDriver {
    /// Inserts the follow-up start if `entries` ends the run as undone.
    pub(super) fn add_run_after_undo(&self, shared: &Shared, entries: &mut Vec<Entry>) -> Result<(), Stop> {
        let Some(start) = self.registered.after_undo else { return Ok(()) };
        let Some(cause) = cause_of_undone_end(&self.run, entries) else { return Ok(()) };
        let build_entry = || -> Result<Entry, Box<dyn std::error::Error>> {
            let inputs = InputReader::new(self.run.id, &self.run.inputs, &[])?;
            let error = if let Cause::Refused { error, .. } = cause { Some(error) } else { None };
            let next = catch_panic(|| start(&inputs, UndoReason::of(cause), error)).ok_or("its call panicked")??;
            let mut inputs = next.inputs?;
            shared.encoding.encode("its input", &mut inputs)?;
            let run = shared.random.run_id(run_after_undo(self.run.id, next.saga));
            Ok(Entry::Detached { call: None, saga: next.saga.to_owned(), run, inputs })
        };
        let broken = |error| Stop::Broken(Reason::JournalBroken, format!("{AFTER_UNDO_CANNOT_START}: {error}"));
        let entry = build_entry().map_err(broken)?;
        entries.insert(0, entry);
        Ok(())
    }
}
