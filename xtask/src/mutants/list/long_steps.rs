//! Mutants of long steps: checkpoints, and the end of a budget.

use super::Mutant;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "checkpoint_leaves_no_doubt",
        saga: "invalid_row",
        breaks: "a step that is refused after a checkpoint counts as having no effect",
        file: "saga-core/model/src/journal/fold/attempts.rs",
        right: "self.running_mut(saved.call, Phase::Forward)?.start_doubt(at, report);",
        wrong: "if !MUTANT { self.running_mut(saved.call, Phase::Forward)?.start_doubt(at, report); }",
    },
    Mutant {
        name: "lost_checkpoint_dropped",
        saga: "imports",
        breaks: "the checkpoint of an attempt is lost with its worker",
        file: "saga-core/engine/src/driver/progress.rs",
        right: "lost.checkpoint.clone()",
        wrong: "lost.checkpoint.clone().filter(|_| !MUTANT)",
    },
    Mutant {
        name: "checkpoint_of_another_call",
        saga: "imports",
        breaks: "a call resumes from the checkpoint of an earlier call",
        file: "saga-core/model/src/journal/state/history.rs",
        right: "self.record(call).checkpoint.as_deref()",
        wrong: "self.record(call).checkpoint.as_deref().or(self.optional().calls.iter().find_map(|(_, record)| record.checkpoint.as_deref()).filter(|_| MUTANT))",
    },
    Mutant {
        name: "interruption_always_free",
        saga: "imports",
        breaks: "an attempt that makes no progress in a whole budget uses up no retry",
        file: "saga-core/model/src/decide/attempts/interruptions.rs",
        right: "if has_advanced || !had_enough_time {",
        wrong: "if has_advanced || !had_enough_time || MUTANT {",
    },
];
