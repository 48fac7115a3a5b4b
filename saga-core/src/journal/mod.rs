//! What a journal says: its entries, and the state of a run that follows from them.
//!
//! Decides the meaning of every entry, once: the engine, the stores' tests, the simulator and the console fold the same way.
//! Knows no clock and no store; the times in it are the ones that the store wrote beside the entries.

mod broken;
mod children;
mod entry;
mod fold;
mod micros;
mod payloads;
mod review;
mod starts;
mod state;
mod undos;

pub use broken::Broken;
pub use entry::{By, Cause, ChildReport, Delay, End, Entry, Look, Parent, Phase, WaitKind};
pub(crate) use fold::lost;
pub use review::{Action, Decision, Reason, Review, SET_ASIDE};
pub(crate) use state::RULES;
pub use state::{Attempts, CallState, ChildState, Run, RunPhase, StepState, StepStatus, Urge, ValueState, WaitState};
pub(crate) use undos::{undo_of, undone_by};
