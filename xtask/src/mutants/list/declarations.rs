//! Mutants of the checks that enforce a saga's declarations at run time.

use super::Mutant;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "requirement_ignored",
        saga: "unpaid",
        breaks: "a step is sent without the effect that it requires",
        file: "saga-core/model/src/decide/calls/declarations.rs",
        right: "=> check_requirements(at, name),",
        wrong: "=> check_requirements(at, name).filter(|_| !MUTANT),",
    },
    Mutant {
        name: "undo_after_pivot_sent",
        saga: "undone_too_late",
        breaks: "a body can undo a step after its pivot",
        file: "saga-core/model/src/decide/calls/declarations.rs",
        right: "if at.run.past_pivot() {",
        wrong: "if at.run.past_pivot() && !MUTANT {",
    },
    Mutant {
        name: "every_alternative_required",
        saga: "order",
        breaks: "`requires(a | b)` needs both effects",
        file: "saga-core/model/src/decide/calls/declarations.rs",
        right: "if !is_met {",
        wrong: "if !is_met || MUTANT && alternatives.len() > 1 {",
    },
    Mutant {
        name: "leftovers_unchecked",
        saga: "forgetful",
        breaks: "a run completes with a provisional effect",
        file: "saga-core/model/src/decide/forward.rs",
        right: "declarations::check_success(at)",
        wrong: "declarations::check_success(at).filter(|_| !MUTANT)",
    },
    Mutant {
        name: "condition_ignored",
        saga: "unshipped",
        breaks: "`keeps(a if b)` keeps `a` without `b`",
        file: "saga-core/model/src/decide/calls/declarations.rs",
        right: "at.run.has_standing(condition)",
        wrong: "at.run.has_standing(condition) || MUTANT",
    },
];
