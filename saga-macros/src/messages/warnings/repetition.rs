//! Warnings about repeated effects, busy loops and deadlines.

use super::written;
use crate::lint::Lint::*;
use crate::lint::Warning;
use proc_macro2::Ident;
use quote::ToTokens;

// ---- repetition

pub(crate) const ASKS_AT_ONCE: Warning = BusyLoop
    .says("this loop asks again at once, until the run's journal is full: add `sleep(cx, seconds(30)).await` to it");

pub(crate) const PIVOT_RETRIED: Warning = RepeatedEffect.says(
    "a call was refused after an irreversible step, and the next turn repeats that step: \
     retry only the refused call, or declare it `retriable`",
);

pub(crate) const ITEMS_REPEATED: Warning = RepeatedEffect.says(
    "the next turn gets the same input, so it repeats the irreversible step for the items that have completed: pass on only \
     the items that are left",
);

pub(crate) fn completed_and_retried(callee: &impl ToTokens, handle: &Ident) -> Warning {
    let callee = written(callee);
    RepeatedEffect.with(format!(
        "each retry of this loop calls `{callee}` again although it has completed: call it before the loop, or put it \
         into one `undo_on_error!({handle}, {{ .. }})` that returns an error when the loop has to retry"
    ))
}

pub(crate) fn retried_for_good(callee: &impl ToTokens) -> Warning {
    let callee = written(callee);
    RepeatedEffect.with(format!(
        "each retry of this loop repeats `{callee}`, whose effect cannot be undone: move it out of the loop, and retry only \
         the call that can fail"
    ))
}

pub(crate) fn items_retried(callee: &impl ToTokens) -> Warning {
    let callee = written(callee);
    RepeatedEffect.with(format!(
        "each retry of this loop calls `{callee}` again, also for the items that have completed: retry inside the branch, \
         or only the items that have failed"
    ))
}

pub(crate) fn kept_by_a_search(callee: &impl ToTokens, handle: &Ident) -> Warning {
    let callee = written(callee);
    RepeatedEffect.with(format!(
        "when this loop goes on to its next item, the effect of `{callee}` for this one stays: `undo` it first, or put it into \
         one `undo_on_error!({handle}, {{ .. }})` that returns an error if the item is not chosen"
    ))
}

pub(crate) fn called_again(callee: &Ident) -> Warning {
    RepeatedEffect.with(format!(
        "`{callee}` was already called with the same inputs, and nothing uses this second result: remove the call, or \
         write `let _ =` if both are intended"
    ))
}

pub(crate) fn done_again(callee: &Ident) -> Warning {
    RepeatedEffect.with(format!("each iteration calls `{callee}` again, also after it has completed: `break` on `Ok`"))
}

pub(crate) fn sent_again(callee: &Ident) -> Warning {
    RepeatedEffect.with(format!(
        "if `{callee}` fails, its effect may be there all the same, and this sends it again: continue without it, or make \
         the step `idempotent(key)` and let its `retry(..)` repeat it"
    ))
}

pub(crate) fn runs_both(method: &Ident) -> Warning {
    RepeatedEffect.with(format!(
        "both steps run, whatever `.{method}(..)` returns: use `match`, and call the second only where the first is refused"
    ))
}

// ---- deadlines

pub(crate) const OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.says(
    "this wait is at least as long as the saga's `deadline`, so the code after its timeout never runs: shorten the \
     wait, or extend the `deadline`",
);
pub(crate) const PART_OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.says(
    "a wait in this part is at least as long as the saga's `deadline`, so the code after its timeout never runs: shorten \
     the wait, or extend the `deadline`",
);
pub(crate) const ATTEMPT_OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.says(
    "one attempt of this call may take as long as the saga's `deadline`: shorten the step's `timeout`, or extend the `deadline`",
);
