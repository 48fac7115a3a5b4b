//! Warnings about repeated effects, busy loops and deadlines.

use crate::lint::Lint::*;
use crate::lint::Warning;
use crate::messages::written;
use proc_macro2::Ident;
use quote::ToTokens;

// ---- repetition

pub(crate) const POLLS_WITHOUT_DELAY: Warning = BusyLoop.message(
    "this loop polls without a delay, until the run's journal is full: add `sleep(cx, seconds(30)).await` to it",
);

pub(crate) const PIVOT_RETRIED: Warning = RepeatedEffect.message(
    "a call was refused after a step whose effect stays, and the next turn repeats that step: \
     retry only the refused call, or declare it `retriable`",
);

pub(crate) const NEVER_ADVANCES: Warning = RepeatedEffect.message(
    "only the input decides whether this saga completes, and the next turn gets the same input, so the irreversible \
     step repeats without end: advance the input",
);

pub(crate) const ITEMS_REPEATED: Warning = RepeatedEffect.message(
    "the next turn gets the same input, so it repeats the irreversible step for the items that have completed: pass on only \
     the items that are left",
);

pub(crate) fn completed_and_retried(callee: &impl ToTokens, handle: &Ident) -> Warning {
    let callee = written(callee);
    RepeatedEffect.formatted(format!(
        "each retry of this loop calls `{callee}` again although it has completed: call it before the loop, or put it \
         into one `undo_on_error!({handle}, {{ .. }})` that returns an error when the loop has to retry"
    ))
}

pub(crate) fn irreversible_retried(callee: &impl ToTokens) -> Warning {
    let callee = written(callee);
    RepeatedEffect.formatted(format!(
        "each retry of this loop repeats `{callee}`, whose effect cannot be undone: move it out of the loop, and retry only \
         the call that can fail"
    ))
}

pub(crate) fn items_retried(callee: &impl ToTokens) -> Warning {
    let callee = written(callee);
    RepeatedEffect.formatted(format!(
        "each retry of this loop calls `{callee}` again, even for the items that have completed: retry inside the \
         branch, or retry only the items that have failed"
    ))
}

pub(crate) fn kept_by_a_search(callee: &impl ToTokens, handle: &Ident) -> Warning {
    let callee = written(callee);
    RepeatedEffect.formatted(format!(
        "when this loop continues with its next item, the effect of `{callee}` for the current item stays: `undo` the \
         effect first, or put the call into one `undo_on_error!({handle}, {{ .. }})` that returns an error if the \
         item is not chosen"
    ))
}

pub(crate) fn called_again(callee: &impl ToTokens) -> Warning {
    let callee = written(callee);
    RepeatedEffect.formatted(format!(
        "`{callee}` was already called with the same inputs, and nothing uses this second result: remove the call, or \
         write `let _ =` if both are intended"
    ))
}

pub(crate) fn called_again_by_a_part(part: &impl ToTokens) -> Warning {
    let part = written(part);
    RepeatedEffect.formatted(format!(
        "`{part}` repeats a call that was already made with the same inputs: remove one of the two, or write \
         `let _ =` before the call in the part if both are intended"
    ))
}

pub(crate) fn called_in_two_versions(callee: &impl ToTokens, handle: &Ident) -> Warning {
    let callee = written(callee);
    RepeatedEffect.formatted(format!(
        "`{callee}` repeats a call that was already made with the same inputs: if one replaces the other, put the old one \
         inside `if !since({handle}, VERSION).await`, and the new one inside `if since({handle}, VERSION).await`"
    ))
}

pub(crate) fn also_in_a_child(step: &impl ToTokens, child: &impl ToTokens) -> Warning {
    let (step, child) = (written(step), written(child));
    RepeatedEffect.formatted(format!(
        "this saga calls `{step}`, and passes the same inputs to `{child}`, which also calls `{step}`: on each path, \
         make the call in only one of the two sagas"
    ))
}

pub(crate) fn refunded_again(saga: &impl ToTokens, amount: &str) -> Warning {
    let saga = written(saga);
    RepeatedEffect.formatted(format!(
        "`{saga}` gets `{amount}` and has an irreversible step, but it starts after all undos, even if no step had \
         completed: if `{saga}` refunds `{amount}`, remove it and leave the refund to the step's undo"
    ))
}

pub(crate) fn same_for_each_item(callee: &impl ToTokens, is_part: bool) -> Warning {
    let (callee, of) = (written(callee), if is_part { "a step of " } else { "" });
    RepeatedEffect.formatted(format!(
        "{of}`{callee}` runs once for each item, and none of its inputs depends on the item: call it once outside the loop, \
         pass it the item, or write `let _ =` before the step if that is intended"
    ))
}

pub(crate) fn search_continues(callee: &impl ToTokens, variable: &str) -> Warning {
    let callee = written(callee);
    EffectLeftBehind.formatted(format!(
        "the loop continues after `{callee}` has completed, so its effect is repeated and `{variable}` keeps only the \
         last result: break out of all enclosing loops after setting `{variable}`"
    ))
}

pub(crate) fn replaced_in_a_loop(callee: &impl ToTokens, variable: &str, handle: &Ident) -> Warning {
    let callee = written(callee);
    EffectLeftBehind.formatted(format!(
        "this overwrites `{variable}`, and the effect of the earlier `{callee}` stays: keep the evidence of its steps \
         in a variable, and pass the old evidence to `undo({handle}, ..)`; if `{callee}` is a child, make it a part, \
         because a child has no evidence"
    ))
}

pub(crate) fn repeated_after_success(callee: &Ident) -> Warning {
    RepeatedEffect
        .formatted(format!("each iteration calls `{callee}` again, even after it has completed: `break` on `Ok`"))
}

pub(crate) fn sent_again(callee: &Ident) -> Warning {
    RepeatedEffect.formatted(format!(
        "if `{callee}` fails, its effect may still exist, and this sends the request again: continue without \
         retrying, or make the step `idempotent(key)` and let its `retry(..)` repeat it"
    ))
}

pub(crate) fn runs_both(method: &Ident) -> Warning {
    RepeatedEffect.formatted(format!(
        "both steps run, whatever `.{method}(..)` returns: use `match`, and call the second only if the first is refused"
    ))
}

// ---- deadlines

pub(crate) const OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.message(
    "this wait is at least as long as the saga's `deadline`, so the code after its timeout never runs: shorten the \
     wait, or extend the `deadline`",
);
pub(crate) const PART_OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.message(
    "a wait in this part is at least as long as the saga's `deadline`, so the code after its timeout never runs: shorten \
     the wait, or extend the `deadline`",
);
pub(crate) const ATTEMPT_OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.message(
    "one attempt of this call may take as long as the saga's `deadline`: shorten the step's `timeout`, or extend the `deadline`",
);
