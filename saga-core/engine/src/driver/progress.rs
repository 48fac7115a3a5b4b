//! Gives each attempt its reporter, and journals the attempt's last checkpoint just before its end.

use super::attempts::AttemptInfo;
use super::{RunDriver, Stop};
use crate::authoring::reporter::{Destination, Report, Reporter};
use crate::key_forms::WrittenRegister;
use crate::runtime::shared::Shared;
use crate::storage::codec::LoadError;
use crate::storage::progress::{StoredReport, read_reports};
use saga_model::contract::StepContract;
use saga_model::decide::{AttemptStart, Interruption, Outcome, outcome_at_stop};
use saga_model::journal::{Broken, Entry, Phase};
use saga_model::payload::Payload;
use saga_model::run::CallNumber;
use std::sync::Arc;
use tokio::time::Instant;

/// The register of an attempt that was unfinished when this worker took the run.
pub(super) struct LostReport {
    attempt: AttemptStart,
    checkpoint: Option<Payload>,
    progress: Option<String>,
    register: WrittenRegister,
}

impl RunDriver {
    pub(super) fn reporter(&self, shared: &Shared, contract: &StepContract, attempt: AttemptStart) -> Arc<Reporter> {
        let extras = self.registered.steps.extras.get(contract.name);
        let heartbeat = match extras {
            Some(extras) if attempt.phase == Phase::Forward => extras.heartbeat,
            _ => None,
        };
        let has_checkpoints = extras.is_some_and(|extras| extras.checkpoint.is_some());
        // Without a declared type, nothing has checked that this code reads the checkpoint in full.
        let earlier = if has_checkpoints { self.run.checkpoint(attempt.call).cloned() } else { None };
        // A transactional attempt on SQLite holds the only write lock, so its reports stay in memory.
        let holds_write_lock = contract.is_transactional() && shared.store.has_one_writer();
        let destination = if holds_write_lock {
            None
        } else {
            let started = (shared.clock.now(), Instant::now());
            Some(Destination { store: shared.progress.clone(), run: self.id(), attempt, started })
        };
        Arc::new(Reporter::new(heartbeat, has_checkpoints, earlier, destination))
    }

    /// Reads what the unfinished attempts of an earlier lease have stored.
    pub(crate) async fn note_lost_reports(&mut self, shared: &Shared) -> Result<(), LoadError> {
        self.lost_reports.clear();
        let sequence = self.run.length + 1;
        let undecodable = |source| Broken::Undecodable { sequence, kind: "checkpoint_saved", source };
        for stored in read_reports(&*shared.write_ahead.store, &self.run).await? {
            // A damaged report may have had a checkpoint, without which a part of the effect could be left behind.
            let Report { mut checkpoint, progress } = stored.report().map_err(undecodable)?;
            if let Some(checkpoint) = &mut checkpoint {
                shared.encoding.decode(checkpoint).map_err(undecodable)?;
            }
            let StoredReport { attempt, text } = stored;
            let register = shared.write_ahead.progress_register(self.id(), attempt).with_text(text);
            let progress = progress.map(|(text, _)| text);
            self.lost_reports.push(LostReport { attempt, checkpoint, progress, register });
        }
        Ok(())
    }

    /// Journals what a lost attempt has reported. Call it before `attempt_lost` is written. The report stays in memory,
    /// because a reload can discard that entry.
    pub(super) fn record_lost_report(&mut self, shared: &Shared, call: CallNumber, phase: Phase) -> Result<(), Stop> {
        let Some(step) = self.run.step(call) else { return Ok(()) };
        let attempt = AttemptStart { call, phase, attempt: step.attempts(phase).started };
        let Some(lost) = self.lost_reports.iter().find(|lost| lost.attempt == attempt) else { return Ok(()) };
        let entry = self.run.checkpoint_entry(call, lost.checkpoint.clone(), lost.progress.clone());
        self.replace_register(shared, Some(lost.register.clone()), entry)
    }

    /// Journals what an attempt has reported. Call it before the outcome of the attempt is written.
    pub(super) fn record_report(&mut self, shared: &Shared, ended: &AttemptInfo) -> Result<(), Stop> {
        let (checkpoint, register) = ended.reporter.0.take_results();
        let entry = self.run.checkpoint_entry(ended.call, checkpoint, ended.reporter.0.progress());
        self.replace_register(shared, register, entry)
    }

    /// Returns the outcome of an attempt that is still running when its worker stops.
    pub(super) fn outcome_at_stop(&self, shared: &Shared, attempt: &AttemptInfo) -> Outcome {
        let interruption = Interruption {
            call: attempt.call,
            elapsed: shared.clock.now().since(attempt.started_at),
            checkpoint: attempt.reporter.0.checkpoint(),
            budget: shared.budget.get().copied(),
        };
        outcome_at_stop(&self.run, interruption)
    }

    /// Moves a report from the attempt's register into the journal. The register is deleted after the commit.
    fn replace_register(
        &mut self,
        shared: &Shared,
        register: Option<WrittenRegister>,
        entry: Option<Entry>,
    ) -> Result<(), Stop> {
        if let Some(entry) = entry {
            self.write(shared, entry)?;
        }
        self.journal.obsolete_registers.extend(register);
        Ok(())
    }
}
