//! Mutants of `once` claims.

use super::Mutant;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "doubt_releases_claim",
        saga: "reminders",
        breaks: "a `no_undo` step releases its `once` claim although its effect may exist",
        file: "saga-core/model/src/journal/state/once.rs",
        right: "&& !is_in_doubt",
        wrong: "&& (!is_in_doubt || MUTANT)",
    },
    Mutant {
        name: "claim_not_awaited",
        saga: "bill",
        breaks: "a step is sent before it has its `once` claim",
        file: "saga-core/model/src/decide/attempts/start.rs",
        right: "once::hold_back(at, call, step)",
        wrong: "once::hold_back(at, call, step).filter(|_| !MUTANT)",
    },
    Mutant {
        name: "claim_released_early",
        saga: "refunded",
        breaks: "a `once` claim is released when the undo starts",
        file: "saga-core/model/src/journal/state/once.rs",
        right: "step.undone.is_some() ||",
        wrong: "step.undone.is_some() || MUTANT && step.undo.started > 0 ||",
    },
    Mutant {
        name: "ended_holder_replaced",
        saga: "bill",
        breaks: "a `once` claim is taken over from a run that has completed",
        file: "saga-core/model/src/decide/attempts/once/register.rs",
        right: "other.is_void(holder.call)",
        wrong: "other.is_void(holder.call) || MUTANT && other.ended().is_some()",
    },
    Mutant {
        name: "purge_releases_claim",
        saga: "bill",
        breaks: "a `once` claim ends as soon as its run is purged",
        file: "saga-core/model/src/decide/attempts/once/register.rs",
        right: "record.until <= now",
        wrong: "record.until <= now || MUTANT",
    },
    Mutant {
        name: "lost_swap_ignored",
        saga: "bills",
        breaks: "a call counts as the holder although another call has written the register first",
        file: "saga-core/engine/src/driver/once.rs",
        right: "register.swap(text, record.as_ref()).await?",
        wrong: "register.swap(text, record.as_ref()).await? || MUTANT",
    },
    Mutant {
        name: "adopted_effect_unclaimed",
        saga: "bill",
        breaks: "an effect that was made without a `once` claim never gets one",
        file: "saga-core/engine/src/driver/once.rs",
        right: "if self.registered.once.is_empty()",
        wrong: "if self.registered.once.is_empty() || MUTANT",
    },
    Mutant {
        name: "duplicate_of_undoable_effect",
        saga: "late_refund",
        breaks: "`or_duplicate` answers after a long wait, although the holder can still be undone",
        file: "saga-core/model/src/decide/attempts/once/register.rs",
        right: "&& !in_progress && !can_unwind;",
        wrong: "&& !in_progress && (!can_unwind || MUTANT);",
    },
    Mutant {
        name: "duplicate_of_abandoned_effect",
        saga: "abandoned_sale",
        breaks: "`or_duplicate` trusts an effect whose undo an operator has taken over",
        file: "saga-core/model/src/decide/attempts/once/holder.rs",
        right: "&& !may_be_undone_by_hand",
        wrong: "&& (!may_be_undone_by_hand || MUTANT)",
    },
];
