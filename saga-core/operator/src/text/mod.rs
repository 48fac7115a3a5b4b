//! The wording and the formats that the `saga` command and the console share.

mod batches;
mod csv;
mod decisions;
mod errors;
mod files;
mod guidance;
mod key_policy;
mod recovery;
#[cfg(feature = "schedules")]
mod schedules;
pub(crate) mod tables;
mod time;
mod wording;

pub use crate::actions::NOTE_WARNING;
pub use batches::{RESTART, batch_caveat, batch_total, counted, outcome_details, run_count};
pub use csv::csv_row;
pub use decisions::{DecisionText, decision, decision_name, skip};
pub use errors::status_first;
pub use files::{decode_file, decode_utf16};
pub use guidance::{Guidance, guidance};
pub use humantime::parse_duration;
pub use key_policy::key_policy;
pub use recovery::{
    AFTER_THE_FINISH, FINISH_RECOVERY, START_RECOVERY, TRUST_CLAIMS, backfill_steps, concern, recovery_command,
    recovery_steps,
};
pub use saga_model::escape::{escape_controls, escape_json};
#[cfg(feature = "schedules")]
pub use schedules::{DELETE_SCHEDULE, missed, overlap};
pub use time::{age, duration, period_end, period_start, period_until};
pub use wording::{
    NOT_STOPPED_YET, PlanLine, TAKE_OVER, audit_action, cancel_caveat, message_state, plan_lines, review_name,
    stall_or_error, stall_reason, step_contract, undo, undo_for_rewind,
};

use saga_store::audit::AuditEntry;

/// The caveat shown below the preview of a cancel. A cancel is accepted even if the run has progressed since.
pub const LATER_EFFECTS: &str = "Effects that the run makes in the meantime are undone too.";

/// The preview of an abandon that leaves nothing. After a restore, the services may have effects that the journal lacks.
pub const NO_EFFECTS_REMAIN: &str = "No effects remain, according to the journal.";

/// Parses a saga version: `2`, or `v2` as lists print it.
pub fn parse_version(text: &str) -> Option<u32> {
    text.strip_prefix(['v', 'V']).unwrap_or(text).parse().ok()
}

/// Formats one line of an audit export, without its line break. The line contains the stored text byte for byte, so
/// that the hash can be verified.
pub fn audit_line(entry: &AuditEntry) -> String {
    format!("{{\"hash\":\"{}\",\"entry\":{}}}", entry.hash, entry.text)
}
