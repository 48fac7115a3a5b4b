//! Warnings about requests, answers and refusals that a body drops.

use super::written;
use crate::lint::Lint::*;
use crate::lint::Warning;
use proc_macro2::Ident;
use quote::ToTokens;

// ---- requests

pub(crate) const NEVER_ANSWERED: Warning = UnansweredRequest
    .says("a request is received here, and nothing answers it afterwards: call `answer_request(cx, reply, ..).await`");
pub(crate) const REPLY_DISCARDED: Warning = UnansweredRequest.says(
    "this drops the `Reply` of a request, so its caller gets no answer: bind it, and call `answer_request(cx, reply, ..).await`",
);

pub(crate) fn request_as_a_signal(request: &impl ToTokens) -> Warning {
    let request = written(request);
    UnansweredRequest.with(format!(
        "`{request}` is a request, and `signal` never answers it, so `ask` would get no answer: write `request::<{request}>`"
    ))
}

// ---- answers

pub(crate) const ANSWER_DROPPED: Warning = DroppedAnswer.says(
    "the result of this wait is dropped, so a rejection or a timeout counts as approval: `match` on it, or write \
     `let _ =` if any outcome will do",
);
pub(crate) const RACE_RESULT_DROPPED: Warning = DroppedAnswer.says(
    "the value of `first!` is dropped, so the saga continues in the same way whichever branch wins: `match` on it, or \
     write `let _ =` if that is intended",
);
pub(crate) const ANSWER_ONLY_LOGGED: Warning =
    DroppedAnswer.says("this answer is only logged, so a rejection or a timeout counts as approval: `match` on it");
pub(crate) const ONLY_COUNTED: Warning = DroppedAnswer.says(
    "a timeout is counted like an answer: count only the answers that you need, with \
     `.iter().filter(|answer| matches!(answer, Some(..))).count()`",
);
pub(crate) const SILENCE_PASSES: Warning = DroppedAnswer.says(
    "after a timeout the saga continues as if it had been approved: match the answer that it needs instead, \
     `let Some(..) = .. else { return .. };`",
);
pub(crate) const NO_PASSES: Warning =
    DroppedAnswer.says("after this arm the saga continues as if it had been approved: `return` here");
pub(crate) const LAST_TURN_SAID_NO: Warning = DroppedAnswer.says(
    "the answer may still be `false` in the last iteration, and the saga continues after the loop: return an error in that case",
);
pub(crate) const LAST_TURN_WAS_SILENT: Warning = DroppedAnswer.says(
    "the wait may also time out in the last iteration, and the saga continues after the loop: return an error in that case",
);

pub(crate) const ANSWERS_DROPPED: Warning = DroppedAnswer.says(
    "the values of these branches are dropped, so a rejection counts as approval: check them, or write `let _ =` if any \
     outcome will do",
);

pub(crate) fn rejection_passes_a_part(part: &Ident) -> Warning {
    DroppedAnswer.with(format!(
        "`{part}` returns `Ok` also after a rejection or a timeout, and the saga continues as if it had been approved: \
         return an error from that arm of the part"
    ))
}

pub(crate) fn answer_dropped(callee: &Ident) -> Warning {
    DroppedAnswer.with(format!(
        "the answer of `{callee}` is dropped, so the saga continues whatever it is: check it, or write `let _ =` if that is intended"
    ))
}

pub(crate) fn answer_unread(callee: &Ident, method: &Ident) -> Warning {
    DroppedAnswer.with(format!(
        "`.{method}()` says whether `{callee}` has answered, not what: check the value of `{callee}(..).await?`"
    ))
}

pub(crate) const SIGNAL_UNREAD: Warning = DroppedAnswer
    .says("this only tests whether the signal has arrived, so a rejection counts as approval: `match` on what it says");

// ---- refusals

pub(crate) const RETRIABLE_DROPPED: Warning = DroppedRefusal.says(
    "this `Result` is unused: write `?` after `.await`. A `retriable` step never fails, so that returns no error",
);
pub(crate) const NEVER_FAILS: Warning = UnreachableError.says(
    "this step is `retriable`, so a refusal goes to a person and never to the saga: remove this pattern, or remove \
     `retriable` from the step",
);

pub(crate) fn refusal_dropped(callee: &Ident) -> Warning {
    DroppedRefusal.with(format!(
        "if `{callee}` is refused, the saga continues as if it had completed: write `?` after `.await`, or `let _ =` if that is intended"
    ))
}

pub(crate) fn other_errors_pass(callee: &Ident) -> Warning {
    DroppedRefusal.with(format!(
        "if `{callee}` fails in another way, the saga continues as if it had completed: handle every `Err(..)` here"
    ))
}

pub(crate) fn last_turn_refused(callee: &Ident) -> Warning {
    DroppedRefusal.with(format!(
        "if `{callee}` is also refused in the last iteration, the saga continues after the loop as if it had completed: \
         return an error in that case"
    ))
}
