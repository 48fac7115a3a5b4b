//! Warnings about requests, answers and refusals that a body drops.

use crate::lint::Lint::*;
use crate::lint::Warning;
use crate::messages::written;
use proc_macro2::Ident;
use quote::ToTokens;

// ---- requests

pub(crate) const NEVER_ANSWERED: Warning = UnansweredRequest.message(
    "this request is never answered\n\
     help: call `answer_request(cx, reply, ..).await`",
);
pub(crate) const REPLY_DISCARDED: Warning = UnansweredRequest.message(
    "this drops the `Reply` of a request\n\
     note: its caller gets no answer\n\
     help: bind it, and call `answer_request(cx, reply, ..).await`",
);

pub(crate) fn request_as_a_signal(request: &impl ToTokens) -> Warning {
    let request = written(request);
    UnansweredRequest.formatted(format!(
        "`{request}` is a request, and `signal` never answers it\n\
         note: `ask` would get no answer\n\
         help: write `request::<{request}>`"
    ))
}

// ---- answers

pub(crate) const WAIT_UNUSED: Warning = DroppedAnswer.message(
    "the value of this wait is unused\n\
     note: the saga continues in the same way after any signal and after a timeout\n\
     help: `match` on it, or write `let _ =` if any outcome will do",
);
pub(crate) const SIGNAL_UNUSED: Warning = DroppedAnswer.message(
    "the value of this signal is unused\n\
     note: the saga continues in the same way whatever the signal says\n\
     help: use the value, or write `let _ =` if its arrival is enough",
);
pub(crate) const RACE_UNUSED: Warning = DroppedAnswer.message(
    "the value of `first!` is unused\n\
     note: the saga continues in the same way whichever branch wins\n\
     help: `match` on it, or write `let _ =` if any outcome will do",
);

pub(crate) fn value_unused(callee: &impl ToTokens) -> Warning {
    DroppedAnswer.formatted(format!(
        "the value of `{}` is unused\n\
         note: `?` handles only the error, and the saga continues in the same way with any value\n\
         help: use the value, or write `let _ =` if any value will do",
        written(callee)
    ))
}

pub(crate) fn depends_on_undone(step: &syn::Path, undone: &Ident, handle: &Ident) -> Warning {
    let step = written(step);
    UndoneDependency.formatted(format!(
        "`{undone}` is undone while `{step}` depends on it\n\
         note: undoing `{undone}` does not undo `{step}`\n\
         help: if `{step}` needed `{undone}` only while it ran and its effect should stay, allow this warning\n\
         help: if its effect is wrong without `{undone}`, keep its result and pass that to `undo({handle}, ..).await?` first"
    ))
}

// ---- refusals

pub(crate) const RETRIABLE_DROPPED: Warning = DroppedRefusal.message(
    "this `Result` is unused\n\
     note: a `retriable` step never fails, so `?` never returns an error here\n\
     help: write `?` after `.await`",
);
pub(crate) const NEVER_FAILS: Warning = UnreachableError.message(
    "this pattern never matches\n\
     note: the step is `retriable`, so a refusal goes to a person and never to the saga\n\
     help: remove the pattern, or remove `retriable` from the step",
);

pub(crate) fn refusal_dropped(callee: &Ident) -> Warning {
    DroppedRefusal.formatted(format!(
        "the `Result` of `{callee}` is unused\n\
         note: if `{callee}` is refused, the saga continues as if it had completed\n\
         help: write `?` after `.await`, or `let _ =` if that is intended"
    ))
}
