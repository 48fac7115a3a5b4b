//! Mutants of the recovery after a restore.

use super::Mutant;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "restored_step_trusted",
        saga: "send_after",
        breaks: "a restored run sends a step without looking for its lost effect",
        file: "saga-core/model/src/decide/inputs/lost_inputs.rs",
        right: "let is_catching_up = at.run.active_recovery().is_some()",
        wrong: "let is_catching_up = at.run.active_recovery().is_some() && !MUTANT",
    },
    Mutant {
        name: "new_server_trusted",
        saga: "moved_payroll",
        breaks: "a child that starts after a change of server sends its step without a lookup",
        file: "saga-core/model/src/journal/state/recovery/mod.rs",
        right: "self.started <= time || self.may_be_repeated()",
        wrong: "self.started <= time || (self.may_be_repeated() && !MUTANT)",
    },
    Mutant {
        name: "late_sleep_trusted",
        saga: "postponed",
        breaks: "a sleep that began after a restore counts as one from before it",
        file: "saga-core/model/src/journal/fold/recovery.rs",
        right: "written.time <= since",
        wrong: "written.time <= since || MUTANT",
    },
    Mutant {
        name: "late_inputs_trusted",
        saga: "postponed",
        breaks: "a child that started after a restore trusts its inputs",
        file: "saga-core/model/src/decide/recovery/unguarded.rs",
        right: "&& run.is_started_by_the_engine()",
        wrong: "&& run.is_started_by_the_engine() && !MUTANT",
    },
    Mutant {
        name: "late_unwind_trusted",
        saga: "sold_out",
        breaks: "an unwind that began after a restore continues without a review",
        file: "saga-core/model/src/decide/recovery/unguarded.rs",
        right: "if state.has_unguarded_unwind",
        wrong: "if state.has_unguarded_unwind && !MUTANT",
    },
    Mutant {
        name: "late_run_not_woken",
        saga: "parked",
        breaks: "a recovery does not wake a run that has taken another path since the restore",
        file: "saga-core/model/src/recovery.rs",
        right: "updated > self.since",
        wrong: "updated > self.since && !MUTANT",
    },
    Mutant {
        name: "unchecked_start_trusted",
        saga: "postponed",
        breaks: "a child that an unaware worker has started does not recover",
        file: "saga-core/model/src/journal/state/recovery/mod.rs",
        right: "recovery.was_unfinished_at(self.started)",
        wrong: "!MUTANT && recovery.was_unfinished_at(self.started)",
    },
    Mutant {
        name: "unguarded_step_trusted",
        saga: "send_and_wait",
        breaks: "a step that an unaware worker has sent opens no review",
        file: "saga-core/model/src/journal/state/recovery/unguarded.rs",
        right: "*sent > since",
        wrong: "*sent > since && !MUTANT",
    },
    Mutant {
        name: "unguarded_end_not_listed",
        saga: "send_after",
        breaks: "a run that an unaware worker has ended is not listed",
        file: "saga-core/model/src/journal/state/recovery/unguarded.rs",
        right: "&& !was_released",
        wrong: "&& !was_released && !MUTANT",
    },
];
