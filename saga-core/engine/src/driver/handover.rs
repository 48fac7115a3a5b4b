//! Leaves a run to another worker, because this one cannot read one of its values in full, or makes other calls.
//!
//! During a deploy, a new worker stores an output with a new field, and an old worker then takes the run. The old
//! worker releases it instead of going on without that field.

use super::{RunDriver, Stop};
use crate::runtime::shared::Shared;
use saga_model::decide::Command;
use saga_model::decide::handover::{Leave, Search, Unreadable};
use saga_model::exchange::{DecodeError, catch_panic, cut};
use saga_model::journal::Reason;
use saga_model::payload::PayloadError;
use saga_store::Due;

impl RunDriver {
    /// Releases the run. If no worker that can read the value has come, either fails with the cause of a quarantine, or
    /// lets the next decision go on without the value.
    pub(super) async fn hand_over(&mut self, shared: &Shared, unreadable: &Unreadable) -> Result<(), Stop> {
        if !self.is_stored() {
            return Err(self.diverged(&unreadable.problem));
        }
        // A quarantine would drop the buffered entries.
        if !self.journal.is_empty() {
            return self.commit(shared).await;
        }
        let search = Search {
            run: &self.run,
            unreadable,
            worker: &shared.worker.0,
            now: shared.clock.now(),
            missing_after: shared.settings.missing_after,
            is_quarantined: self.is_quarantined,
        };
        let live = if search.depends_on_workers() {
            shared.other_workers(|definition| *definition == self.registered.row).await?
        } else {
            Vec::new()
        };
        match search.next(&live) {
            Some(leave) => self.leave(shared, &unreadable.problem, leave).await,
            None if unreadable.stops_run() => Err(self.diverged(&unreadable.problem)),
            None => {
                self.report_unreadable_signals();
                self.has_searched = true;
                Ok(())
            }
        }
    }

    /// Returns the cause of the quarantine, with its remedies.
    fn diverged(&self, divergence: &str) -> Stop {
        if self.run.calls.is_empty()
            && let Some(Err(DecodeError::Input { name, source: PayloadError::Decode { what, why } })) =
                catch_panic(|| (self.registered.can_begin)(self.id(), &self.run.inputs))
        {
            let message = format!(
                "invalid input: `{name}` is not a `{what}` ({why}). The run has done nothing: cancel it and start \
                 another, or deploy code that accepts the input"
            );
            return Stop::Broken(Reason::JournalBroken, message);
        }
        let cancel_hint = if self.can_be_cancelled() { ", or cancel the run, which undoes what it did" } else { "" };
        Stop::Broken(Reason::JournalBroken, format!("{divergence}: run the code that fits the journal{cancel_hint}"))
    }

    async fn leave(&mut self, shared: &Shared, problem: &str, Leave { entry, delay }: Leave) -> Result<(), Stop> {
        if let Some(entry) = entry {
            info!(run = %self.id(), saga = self.run.saga, problem, "left a run to a worker that can read it");
            self.write(shared, entry)?;
        }
        // An operator has cancelled the run, for example. A store makes a run with such an item due at once, so this
        // worker waits here instead of taking and releasing the run in a loop.
        let is_due_at_once = self.inbox.items.iter().any(|item| !matches!(item.command, Command::Signal { .. }));
        if is_due_at_once {
            tokio::select! {
                () = tokio::time::sleep(delay) => {}
                () = shared.stop_requested() => {}
            }
        }
        let due = shared.clock.now().plus(delay);
        // In a test with paused time, idle workers poll in step. An early poll moves this worker after the others.
        shared.paused_time.note_due(due.minus(delay / 2));
        if self.run.paused().is_none() && self.run.open_review().is_none() {
            self.journal.wait_reason = Some(cut(&format!("waits for another worker: {problem}")));
        }
        self.commit_and_release(shared, Due::At(due)).await?;
        Err(Stop::Gone)
    }
}
