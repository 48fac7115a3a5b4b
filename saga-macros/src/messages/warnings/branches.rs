//! Warnings about parts and branches.

use crate::lint::Lint::*;
use crate::lint::Warning;
use crate::messages::{self, written};
use proc_macro2::Ident;
use quote::ToTokens;

/// `compound` is the path of a part, or of a macro with its `!`.
pub(crate) fn half_done(compound: &str, handle: &Ident) -> Warning {
    HalfDone.formatted(format!(
        "`{compound}` can fail after some of its steps have completed, and the saga then continues with their effects \
         in place: wrap it in `undo_on_error!({handle}, {{ .. }}).await`, or return its error"
    ))
}

pub(crate) fn half_done_irreversibly(compound: &str) -> Warning {
    HalfDone.formatted(format!(
        "`{compound}` can fail after a step that cannot be undone, and the saga then continues as if nothing had \
         happened: inside `{compound}`, handle the refusal of each later step, or declare those steps `retriable`"
    ))
}

pub(crate) const UNDOES_AN_OUTER_EFFECT: Warning = OutlivesBranch.message(
    "this block undoes an earlier effect, which is not restored if the block then fails: call `undo` after the \
     block has succeeded",
);

pub(crate) const WAITS_AFTER_A_REJECTION: Warning = EndlessBranch.message(
    "if one branch fails after receiving its signal, `all!` still waits indefinitely for the signals of the other \
     branches: add `fail fast`, or wait with `.within(..)`",
);

pub(crate) const NEVER_UNDOES: Warning = HalfDone.message(
    "this block returns `Ok` even if a step is refused after another one has completed, so nothing is undone: return \
     the refusal from the block with `?`",
);

pub(crate) const NEVER_JOINS: Warning = EndlessBranch.message(
    "one of these branches never returns `Ok`, and `join!` waits for all of them, so the calls after it never run: use \
     `first!`, which stops the other branches when one ends",
);

pub(crate) const WAITS_AFTER_A_FAILURE: Warning = EndlessBranch.message(
    "if one branch of this `join!` fails, nothing is undone until the `.forever()` wait in another branch gets its \
     signal: wait with `.within(..)`, or after the `join!`; use `first!` if only one branch has to end",
);

pub(crate) fn moved_to_the_end(version: u32) -> Warning {
    RepeatedEffect.formatted(format!(
        "open runs of this earlier version make both the old calls inside `if !since(..)` and the new calls at the end \
         of the body: if the new calls replace the old ones, put the new calls inside `if since(cx, {version}).await`"
    ))
}

pub(crate) const SAME_MATCH_FOR_EACH_ITEM: Warning = SharedSignal.message(
    "this wait matches the same value for every item, so one branch may take another branch's signal: match a value \
     of the item, or write `.any()` if any signal will do",
);

pub(crate) const DETACHED_IN_EACH_TURN: Warning = RepeatedEffect.message(
    "each turn starts this endless saga again, and the earlier runs continue: start it only in the first turn, or from the \
     program that starts this saga",
);

pub(crate) fn shared_signal(signal: &impl ToTokens) -> Warning {
    let signal = written(signal);
    SharedSignal.formatted(format!(
        "another branch also waits for `{signal}`, and either may take the other's signal: add `#[signal(matching = \
         field)]` to `{signal}` and `.matching(&value)` to each wait, or `.any()` if each wait gets a signal and any \
         of them will do"
    ))
}

pub(crate) fn shared_signal_in_a_part(part: &str) -> Warning {
    SharedSignal.formatted(format!(
        "`{part}` waits for a signal that another branch also waits for, and either may take the other's signal: add \
         `#[signal(matching = field)]` to the signal and `.matching(&value)` to each wait, or `.any()` if each wait \
         gets a signal and any of them will do"
    ))
}

pub(crate) const LOST_SIGNAL: Warning = LostSignal.message(
    "if another branch wins while this one handles its signal, the work is undone and the signal is gone: return the \
     signal from the branch, and handle it after `first!`",
);

pub(crate) fn evidence_in_a_race(name: &Ident) -> Warning {
    OutlivesBranch.formatted(messages::evidence_moved_into_a_race(name))
}

pub(crate) fn updated_in_a_branch(name: &Ident, is_race: bool) -> Warning {
    OutlivesBranch.formatted(messages::written_in_a_branch(name, is_race))
}

pub(crate) const DETACHED_PIVOT: Warning = DetachedPivot.message(
    "this saga can still be refused or time out after this call, and the effects of the detached saga then stay: \
     start the detached saga after the last call that can fail, or run it as a `child`",
);

pub(crate) const SPINS: Warning = BusyLoop.message(
    "the next turn starts immediately, and at least one path to this call never waits: add `sleep(cx, ..).await` before `again`",
);

pub(crate) const SINCE_ALWAYS_TRUE: Warning = SinceAlwaysTrue
    .message("this saga continues no earlier version, so `since` is always true: add `continues = v1::name`, or remove the condition");

pub(crate) fn stale_since(version: u32) -> Warning {
    SinceAlwaysTrue.formatted(format!(
        "this `since` is also true for the open runs of the previous version, so they would reach the new calls: write \
         `since(cx, {version})`"
    ))
}
