//! Warnings about requests, answers and refusals that a body drops.

use crate::lint::Lint::*;
use crate::lint::Warning;
use crate::messages::written;
use proc_macro2::Ident;
use quote::ToTokens;

// ---- requests

pub(crate) const NEVER_ANSWERED: Warning = UnansweredRequest.message(
    "a request is received here, and nothing answers it afterwards: call `answer_request(cx, reply, ..).await`",
);
pub(crate) const REPLY_DISCARDED: Warning = UnansweredRequest.message(
    "this drops the `Reply` of a request, so its caller gets no answer: bind it, and call `answer_request(cx, reply, ..).await`",
);

pub(crate) fn request_as_a_signal(request: &impl ToTokens) -> Warning {
    let request = written(request);
    UnansweredRequest.formatted(format!(
        "`{request}` is a request, and `signal` never answers it, so `ask` would get no answer: write `request::<{request}>`"
    ))
}

// ---- answers

pub(crate) const WAIT_UNUSED: Warning = DroppedAnswer.message("the value of this wait is unused");
pub(crate) const SIGNAL_UNUSED: Warning = DroppedAnswer.message("the value of this signal is unused");

pub(crate) fn value_unused(callee: &impl ToTokens) -> Warning {
    DroppedAnswer.formatted(format!("the value of `{}` is unused", written(callee)))
}

pub(crate) fn depends_on_undone(step: &syn::Path, undone: &Ident, handle: &Ident) -> Warning {
    let step = written(step);
    UndoneDependency.formatted(format!(
        "`{step}` depends on `{undone}`, but undoing `{undone}` does not undo `{step}`: keep the result of `{step}`, \
         and pass it to `undo({handle}, ..).await?` first"
    ))
}

// ---- refusals

pub(crate) const RETRIABLE_DROPPED: Warning = DroppedRefusal.message(
    "this `Result` is unused: write `?` after `.await`. A `retriable` step never fails, so the `?` never returns an error",
);
pub(crate) const NEVER_FAILS: Warning = UnreachableError.message(
    "this step is `retriable`, so a refusal goes to a person and never to the saga: remove this pattern, or remove \
     `retriable` from the step",
);

pub(crate) fn refusal_dropped(callee: &Ident) -> Warning {
    DroppedRefusal.formatted(format!(
        "if `{callee}` is refused, the saga continues as if it had completed: write `?` after `.await`, or `let _ =` if that is intended"
    ))
}
