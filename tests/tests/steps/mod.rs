//! Steps in a saga body: branches, undos, panics, time limits and journaled values.

pub mod branches;
pub mod consumed_evidence;
pub mod error_codes;
pub mod explicit_undo;
pub mod journaled_values;
pub mod long_steps;
pub mod panics;
pub mod time_limit;
