//! The wording and the formats that the `saga` command and the console share.

mod csv;
mod time;
mod wording;

pub use csv::csv_row;
pub use time::{age, duration, period_end, period_start};
pub use wording::{DecisionText, decision, decision_name, stall_reason, step_contract, undo};
