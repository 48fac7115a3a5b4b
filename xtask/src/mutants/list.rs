//! The mutants: faults that the simulator must find, each given as a text replacement.
//!
//! Each is a plausible mistake: it compiles, and most runs are unaffected by it.

mod claims;
mod declarations;
mod deploys;
mod doubts;
mod events;
mod http;
mod journal;
mod key_forms;
mod long_steps;
mod long_waits;
mod recovery;
mod restores;
mod states;
mod unwinds;

/// A fault to inject into the library.
#[derive(Debug, Clone, Copy)]
pub(super) struct Mutant {
    pub(super) name: &'static str,
    /// The saga in `tests/mutants` that should expose the fault. It is tried first. A wrong choice only costs time.
    pub(super) saga: &'static str,
    /// A one-sentence description of the fault.
    pub(super) breaks: &'static str,
    /// The file, relative to the root of the workspace.
    pub(super) file: &'static str,
    /// The text to replace, which must occur exactly once in the file.
    pub(super) right: &'static str,
    /// The replacement. `MUTANT` in it expands to an expression that is true if this fault is enabled.
    pub(super) wrong: &'static str,
}

/// Returns the mutants of all subjects.
pub(super) fn all() -> Vec<Mutant> {
    [
        journal::MUTANTS,
        unwinds::MUTANTS,
        doubts::MUTANTS,
        declarations::MUTANTS,
        events::MUTANTS,
        claims::MUTANTS,
        long_waits::MUTANTS,
        restores::MUTANTS,
        recovery::MUTANTS,
        deploys::MUTANTS,
        long_steps::MUTANTS,
        http::MUTANTS,
        key_forms::MUTANTS,
        states::MUTANTS,
    ]
    .concat()
}
