//! Mutants of the decisions of a run that catches up with its lost execution.

use super::Mutant;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "open_step_not_doubted",
        saga: "send_after",
        breaks: "a step that was open in the backup does not start in doubt",
        file: "saga-core/model/src/decide/recovery/mod.rs",
        right: "is_to_be_sent &&",
        wrong: "is_to_be_sent && !MUTANT &&",
    },
    Mutant {
        name: "caught_up_at_once",
        saga: "send_and_wait",
        breaks: "a run counts as caught up although its lost execution may be ahead",
        file: "saga-core/model/src/decide/recovery/mod.rs",
        right: "if at.retries.version() == Defaults::V0 &&",
        wrong: "if MUTANT || at.retries.version() == Defaults::V0 &&",
    },
    Mutant {
        name: "lost_undo_ignored",
        saga: "second_chance",
        breaks: "a restored run relies on an effect that its lost execution has undone",
        file: "saga-core/model/src/decide/gates/recovery.rs",
        right: "fn before_entry(at: &Situation<'_>, state: &CatchUp, role: Role<'_>) -> Precondition {",
        wrong: "fn before_entry(at: &Situation<'_>, state: &CatchUp, role: Role<'_>) -> Precondition {
            // Shadows the module, so that only this function skips the check.
            mod undos {
                use super::{CatchUp, Precondition, Situation};
                pub(super) fn require_standing_effects(at: &Situation<'_>, state: &CatchUp) -> Precondition {
                    if MUTANT { Ok(()) } else { crate::decide::recovery::undos::require_standing_effects(at, state) }
                }
            }",
    },
    Mutant {
        name: "other_path_unreviewed",
        saga: "either",
        breaks: "a restored run takes another path than its lost execution without a review",
        file: "saga-core/model/src/decide/recovery/divergence.rs",
        right: "fn require_same_path(at: &Situation<'_>, state: &CatchUp) -> Precondition {",
        wrong: "fn require_same_path(at: &Situation<'_>, state: &CatchUp) -> Precondition { if MUTANT { return Ok(()); }",
    },
    Mutant {
        name: "undone_before_catching_up",
        saga: "lost_signal",
        breaks: "a timeout or a cancel undoes a restored run whose lost execution went further",
        file: "saga-core/model/src/decide/recovery/divergence.rs",
        right: "fn before_stop(at: &Situation<'_>, state: &CatchUp) -> Precondition {",
        wrong: "fn before_stop(at: &Situation<'_>, state: &CatchUp) -> Precondition { if MUTANT { return Ok(()); }",
    },
    Mutant {
        name: "repeated_lookup_trusted",
        saga: "either",
        breaks: "a `read_only` step is assumed to return what it returned in the lost execution",
        file: "saga-core/model/src/decide/recovery/paths.rs",
        right: "has_content(output) &&",
        wrong: "has_content(output) && !MUTANT &&",
    },
    Mutant {
        name: "skipped_effect_overlooked",
        saga: "first_time",
        breaks: "a restored run completes without an effect that its lost execution chose",
        file: "saga-core/model/src/decide/recovery/paths.rs",
        right: "if !has_other_values(at, state) {",
        wrong: "if MUTANT || !has_other_values(at, state) {",
    },
    Mutant {
        name: "lost_detour_overlooked",
        saga: "detour",
        breaks: "a step without an effect hides an effect that the lost execution had before it",
        file: "saga-core/model/src/decide/recovery/paths.rs",
        right: "has_choice || ",
        wrong: "(has_choice && !MUTANT) || ",
    },
    Mutant {
        name: "lost_fallback_overlooked",
        saga: "fallback",
        breaks: "a step that succeeds after a restore is assumed to have succeeded before it",
        file: "saga-core/model/src/decide/recovery/paths.rs",
        right: "if !may_have_failed(at, step) {",
        wrong: "if MUTANT || !may_have_failed(at, step) {",
    },
    Mutant {
        name: "lost_success_overlooked",
        saga: "lost_signal",
        breaks: "a step that fails after a restore is assumed to have failed before it",
        file: "saga-core/model/src/decide/recovery/paths.rs",
        right: "let later_effects =",
        wrong: "if MUTANT { return NodeSet::NONE; } let later_effects =",
    },
    Mutant {
        name: "later_effects_overlooked",
        saga: "lost_signal",
        breaks: "a restored run stops as if no effect could follow its latest call",
        file: "saga-core/model/src/decide/recovery/paths.rs",
        right: "None => effects_after(at, last.nodes, Follow::Done),",
        wrong: "None if MUTANT => NodeSet::NONE, None => effects_after(at, last.nodes, Follow::Done),",
    },
];
