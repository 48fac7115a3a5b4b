//! Starts the `after_undo` saga in the commit that ends the undone run, so that the run cannot end without it.

use super::{RunDriver, Stop};
use crate::authoring::{AfterUndo, InputReader, UndoReason};
use crate::runtime::body::NO_ERROR;
use crate::runtime::shared::Shared;
use saga_model::decide::handover::{Source, Unreadable};
use saga_model::decide::unread_input;
use saga_model::exchange::catch_panic;
use saga_model::identity::run_after_undo;
use saga_model::journal::{Cause, End, Entry, Reason};

const CANNOT_START: &str = "all effects are undone, but the `after_undo` saga cannot start";

impl RunDriver {
    /// Returns the closure and the cause of the unwind, if `entries` ends the run as undone.
    fn after_undo(&self, entries: &[Entry]) -> Option<(AfterUndo, &Cause)> {
        let is_undone = matches!(entries, [Entry::Ended { end: End::Refused { .. } | End::Cancelled }]);
        self.registered.after_undo.zip(self.run.cause.as_deref()).filter(|_| is_undone)
    }

    /// Returns what the closure would not read of the run's input or error, if `entries` calls it.
    pub(super) fn unread_by_after_undo(&self, entries: &[Entry]) -> Option<Unreadable> {
        let ((_, cause), definition) = (self.after_undo(entries)?, self.registered.definition);
        if let Some(problem) = unread_input(&self.run, definition, &self.registered.in_full) {
            return Some(Unreadable::recorded(format!("{CANNOT_START}: {problem}")));
        }
        let Cause::Refused { error, .. } = cause else { return None };
        if error.bytes() == NO_ERROR {
            return None;
        }
        let problem = self.registered.in_full.error.0(error, &[])?.describe(definition.redacts());
        Some(Unreadable {
            problem: format!("this code cannot read the run's error: {problem}"),
            source: Source::Program,
        })
    }

    /// Inserts the follow-up start if `entries` ends the run as undone.
    pub(super) fn add_run_after_undo(&self, shared: &Shared, entries: &mut Vec<Entry>) -> Result<(), Stop> {
        let Some((start, cause)) = self.after_undo(entries) else { return Ok(()) };
        let entry = || -> Result<Entry, Box<dyn std::error::Error>> {
            let inputs = InputReader::new(self.run.id, &self.run.inputs, &[])?;
            let error = if let Cause::Refused { error, .. } = cause { Some(error) } else { None };
            let next = catch_panic(|| start(&inputs, UndoReason::of(cause), error)).ok_or("its call panicked")??;
            let mut inputs = next.inputs?;
            shared.encoding.encode("its input", &mut inputs)?;
            let run = shared.random.run_id(run_after_undo(self.run.id, next.saga));
            Ok(Entry::Detached { call: None, saga: next.saga.to_owned(), run, inputs })
        };
        let cause = |error| format!("{CANNOT_START}: {error}");
        entries.insert(0, entry().map_err(|error| Stop::Broken(Reason::JournalBroken, cause(error)))?);
        Ok(())
    }
}
