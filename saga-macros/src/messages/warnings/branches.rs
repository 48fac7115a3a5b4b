//! Warnings about parts and branches.

use crate::lint::Lint::*;
use crate::lint::Warning;
use crate::messages::written;
use proc_macro2::Ident;
use quote::ToTokens;

/// `compound` is the path of a part, or of a macro with its `!`.
pub(crate) fn half_done(compound: &str, handle: &Ident) -> Warning {
    HalfDone.formatted(format!(
        "`{compound}` can fail with some of its steps completed\n\
         note: the saga then continues with their effects in place\n\
         help: wrap it in `undo_on_error!({handle}, {{ .. }}).await`, or return its error"
    ))
}

pub(crate) fn half_done_irreversibly(compound: &str) -> Warning {
    HalfDone.formatted(format!(
        "`{compound}` can fail after a step that cannot be undone\n\
         note: the saga then continues as if nothing had happened\n\
         help: inside `{compound}`, handle the refusal of each later step, or declare those steps `retriable`"
    ))
}

pub(crate) const UNDOES_AN_OUTER_EFFECT: Warning = OutlivesBranch.message(
    "`undo_on_error!` undoes an effect from outside its block\n\
     note: the effect is not restored if the block then fails\n\
     help: call `undo` after the block has succeeded",
);

pub(crate) const WAITS_AFTER_A_REJECTION: Warning = EndlessBranch.message(
    "`all!` can wait forever after a branch has failed\n\
     note: if one branch fails after receiving its signal, the others still wait for theirs\n\
     help: add `fail fast`, or wait with `.within(..)`",
);

pub(crate) const NEVER_UNDOES: Warning = HalfDone.message(
    "this block never undoes anything\n\
     note: it returns `Ok` even if a step is refused after another one has completed\n\
     help: return the refusal from the block with `?`",
);

pub(crate) const NEVER_JOINS: Warning = EndlessBranch.message(
    "a branch of this `join!` never returns `Ok`\n\
     note: `join!` waits for all branches, so the calls after it never run\n\
     help: use `first!`, which stops the other branches when one ends",
);

pub(crate) const WAITS_AFTER_A_FAILURE: Warning = EndlessBranch.message(
    "`join!` can wait forever after a branch has failed\n\
     note: nothing is undone until the `.forever()` wait in another branch gets its signal\n\
     help: wait with `.within(..)`, or after the `join!`; use `first!` if only one branch has to end",
);

pub(crate) fn moved_to_the_end(version: &str) -> Warning {
    RepeatedEffect.formatted(format!(
        "open runs of this version make both the old and the new calls\n\
         note: the old calls are inside `if !since(..)`, and the new ones at the end of the body\n\
         help: if the new calls replace the old ones, put them inside `if since(cx, {version}).await`"
    ))
}

pub(crate) const SAME_MATCH_FOR_EACH_ITEM: Warning = SharedSignal.message(
    "this wait matches the same value for every item\n\
     note: one branch may take another branch's signal\n\
     help: match a value of the item, or write `.any()` if any signal will do",
);

pub(crate) const DETACHED_IN_EACH_TURN: Warning = RepeatedEffect.message(
    "each turn starts this endless saga again\n\
     note: the earlier runs continue\n\
     help: start it only in the first turn, or from the program that starts this saga",
);

pub(crate) fn shared_signal(signal: &impl ToTokens) -> Warning {
    let signal = written(signal);
    SharedSignal.formatted(format!(
        "another branch also waits for `{signal}`\n\
         note: either may take the other's signal\n\
         help: add `#[signal(matching = field)]` to `{signal}`, and `.matching(&value)` to each wait\n\
         help: add `.any()` instead if each wait gets a signal and any of them will do"
    ))
}

pub(crate) fn shared_signal_in_a_part(part: &str) -> Warning {
    SharedSignal.formatted(format!(
        "`{part}` and another branch wait for the same signal\n\
         note: either may take the other's signal\n\
         help: add `#[signal(matching = field)]` to the signal, and `.matching(&value)` to each wait\n\
         help: add `.any()` instead if each wait gets a signal and any of them will do"
    ))
}

pub(crate) const LOST_SIGNAL: Warning = LostSignal.message(
    "this signal can be lost\n\
     note: if another branch wins while this one handles it, the work is undone and the signal is gone\n\
     help: return the signal from the branch, and handle it after `first!`",
);

pub(crate) fn evidence_in_a_race(name: &Ident) -> Warning {
    OutlivesBranch.formatted(format!(
        "`{name}` is lost if this branch loses\n\
         help: pass `&{name}`, and consume it after the race"
    ))
}

pub(crate) fn updated_in_a_branch(name: &Ident, is_race: bool) -> Warning {
    let (what, when) = if is_race { ("branch", "loses") } else { ("block", "fails") };
    OutlivesBranch.formatted(format!(
        "the change of `{name}` stays if this {what} {when}\n\
         note: only the steps of the {what} are undone\n\
         help: return the value from the {what}, in `Ok(..)`"
    ))
}

pub(crate) const DETACHED_PIVOT: Warning = DetachedPivot.message(
    "this saga can still be refused or time out after starting a detached saga\n\
     note: the effects of the detached saga then stay\n\
     help: start it after the last call that can fail, or run it as a `child`",
);

pub(crate) const SPINS: Warning = BusyLoop.message(
    "a path to this `continue_as_new` never waits\n\
     note: the next turn starts immediately\n\
     help: add `sleep(cx, ..).await` before `continue_as_new`",
);

pub(crate) const SINCE_ALWAYS_TRUE: Warning = SinceAlwaysTrue.message(
    "this `since` is always true\n\
     note: the saga continues no earlier version\n\
     help: add `continues = v1::name`, or remove the condition",
);

pub(crate) fn stale_since(version: &str) -> Warning {
    SinceAlwaysTrue.formatted(format!(
        "this `since` is also true for the open runs of the previous version\n\
         note: they would reach the new calls\n\
         help: write `since(cx, {version})`"
    ))
}

pub(crate) fn kept_for_another_item(step: &syn::Path, condition: &syn::Path) -> Warning {
    let step = written(step);
    let condition = written(condition);
    EffectLeftBehind.formatted(format!(
        "an item keeps its `{step}` although its `{condition}` is refused\n\
         note: a loop or fan-out calls both, and one `{condition}` satisfies `keeps` for all items\n\
         help: if `{condition}` is a step, declare it `retriable`, so that a person decides about a refusal\n\
         help: if the saga has no irreversible effect yet, undo the item's `{step}` after the refusal\n\
         help: to have each item checked, remove this from `keeps`, declare `{step}` `provisional`, and let a later \
         step take `Done<{step}>`"
    ))
}
