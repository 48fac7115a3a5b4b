//! Mutants of typed states and their handles.

use super::Mutant;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "stale_item_kept",
        saga: "rounds",
        breaks: "a signal from a state's handle stays in the inbox after the run has left that state",
        file: "saga-core/model/src/decide/inbox/bound_signals.rs",
        right: "!binding.holds(at.run)",
        wrong: "!binding.holds(at.run) && !MUTANT",
    },
    Mutant {
        name: "cancel_outlives_its_state",
        saga: "typed",
        breaks: "a cancel from a state's handle still applies at the next step",
        file: "saga-core/engine/src/client/state/actions.rs",
        right: "can_stop && !has_moved_on &&",
        wrong: "can_stop && (!has_moved_on || MUTANT) &&",
    },
    Mutant {
        name: "unwind_shown_as_a_step",
        saga: "typed",
        breaks: "the typed state of a run that unwinds is its last step",
        file: "saga-core/model/src/position.rs",
        right: "None if run.cause.is_some() =>",
        wrong: "None if run.cause.is_some() && !MUTANT =>",
    },
];
