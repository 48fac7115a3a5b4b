//! Stores the progress and the checkpoint of a running attempt.
//!
//! They are in a register that is overwritten, so the journal does not grow. When the attempt ends, its last checkpoint
//! moves to the journal. Each attempt has its own register, so a worker that has lost its run overwrites nothing.

use crate::authoring::reporter::{Report, ReportStore, Reporter};
use crate::encoding::Encoding;
use crate::key_forms::{AttemptRegister, RegisterKind, WriteAhead};
use saga_model::decide::AttemptStart;
use saga_model::journal::Run;
use saga_model::journaled::Journaled;
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::RunId;
use saga_store::registers::{self, RegisterPage};
use saga_store::{Store, StoreError};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The prefix of the names of these registers.
pub const REGISTER_PREFIX: &str = RegisterKind::Progress.prefix();

/// The delay after a write that has failed.
const RETRY_DELAY: Duration = Duration::from_secs(1);

pub(crate) struct ProgressRegisters {
    pub(crate) registers: WriteAhead,
    pub(crate) encoding: Encoding,
}

impl fmt::Debug for ProgressRegisters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProgressRegisters").finish_non_exhaustive()
    }
}

impl ReportStore for ProgressRegisters {
    fn encode(&self, checkpoint: &mut Payload) -> Result<(), PayloadError> {
        self.encoding.encode("the checkpoint", checkpoint)
    }

    fn spawn_writer(&self, run: RunId, attempt: AttemptStart, reporter: Arc<Reporter>) {
        tokio::spawn(write_reports(run, self.registers.progress_register(run, attempt), reporter));
    }
}

async fn write_reports(run: RunId, register: AttemptRegister, reporter: Arc<Reporter>) {
    let mut last_write = None;
    let mut written = None;
    let mut is_failing = false;
    while let Some((report, version)) = reporter.next_due(last_write).await {
        last_write = Some(Instant::now());
        match register.replace(written.as_ref(), serde_json::json!(report).to_string()).await {
            Ok(register) => {
                written = register;
                is_failing = false;
                reporter.note_stored(version, written.clone());
            }
            Err(error) => {
                if !is_failing {
                    is_failing = true;
                    warn!(%run, %error, "could not store the progress of a step: the worker keeps trying");
                }
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
    }
}

/// The register of an attempt that has no recorded end.
#[derive(Debug)]
pub struct StoredReport {
    /// The attempt.
    pub attempt: AttemptStart,
    pub(crate) text: String,
}

impl StoredReport {
    /// Returns the attempt's latest reports. The checkpoint is still encoded.
    pub fn report(&self) -> Result<Report, PayloadError> {
        Report::recall(self.text.as_bytes())
    }
}

/// Reads the reports of the run's attempts that have no recorded end.
pub async fn read_reports(store: &dyn Store, run: &Run) -> Result<Vec<StoredReport>, StoreError> {
    if !run.is_attempting() {
        return Ok(Vec::new());
    }
    let Some(registers) = store.registers() else { return Ok(Vec::new()) };
    let prefix = format!("{REGISTER_PREFIX}{} ", run.id);
    // Most runs have none, and the registers that sort after these can be large.
    if !registers::any_with_prefix(registers, &prefix).await? {
        return Ok(Vec::new());
    }
    let mut texts = BTreeMap::new();
    let mut from = Some(prefix.clone());
    while let Some(name) = from {
        let page = RegisterPage::read(registers, &prefix, Some(&name)).await?;
        texts.extend(page.entries);
        from = page.next;
    }
    let mut reports = Vec::new();
    for (call, phase) in run.running() {
        let Some(step) = run.step(call) else { continue };
        let attempt = AttemptStart { call, phase, attempt: step.attempts(phase).started };
        if let Some(text) = texts.remove(&RegisterKind::Progress.name(run.id, attempt)) {
            reports.push(StoredReport { attempt, text });
        }
    }
    Ok(reports)
}
