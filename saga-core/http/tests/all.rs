//! Tests of the HTTP client, on real sockets and in the simulator.
#![allow(clippy::unwrap_used, clippy::panic, reason = "tests")]

mod bank;
mod changed_retries;
mod client;
mod early_marks;
mod evidence;
mod formats;
mod items;
mod key_forms;
mod keyless_writes;
mod late_errors;
mod later_turns;
mod lookups;
mod mistakes;
mod not_found;
mod partial_effects;
mod preset_checks;
mod presets;
mod production;
mod protocols;
mod provider;
mod replaying;
mod retry_warnings;
mod second_runs;
mod server;
mod simulation;
mod slow_requests;
mod styles;
mod unknown_forms;
mod verdicts;
mod wire;
mod world;
