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

pub(crate) const ANSWER_DROPPED: Warning = DroppedAnswer.message(
    "the result of this wait is dropped, so a rejection or a timeout counts as approval: `match` on it, or write \
     `let _ =` if any outcome will do",
);
pub(crate) const RACE_RESULT_DROPPED: Warning = DroppedAnswer.message(
    "the value of `first!` is dropped, so the saga continues in the same way whichever branch wins: `match` on it, or \
     write `let _ =` if that is intended",
);
pub(crate) const ANSWER_ONLY_LOGGED: Warning =
    DroppedAnswer.message("this answer is only logged, so a rejection or a timeout counts as approval: `match` on it");
pub(crate) const ONLY_COUNTED: Warning = DroppedAnswer.message(
    "a timeout is counted like an answer: count only the answers that you need, with \
     `.iter().filter(|answer| matches!(answer, Some(..))).count()`",
);
pub(crate) const TIMEOUT_IGNORED: Warning = DroppedAnswer.message(
    "after a timeout the saga continues as if it had been approved: match the required answer instead, as in `let \
     Some(..) = .. else { return .. };`",
);
pub(crate) const REJECTION_IGNORED: Warning =
    DroppedAnswer.message("after this arm the saga continues as if it had been approved: `return` here");
pub(crate) const LAST_ITERATION_REJECTED: Warning = DroppedAnswer.message(
    "the answer may still be `false` in the last iteration, and the saga continues after the loop: return an error in that case",
);
pub(crate) const LAST_ITERATION_TIMED_OUT: Warning = DroppedAnswer.message(
    "the wait may also time out in the last iteration, and the saga continues after the loop: return an error in that case",
);

pub(crate) const ANSWERS_DROPPED: Warning = DroppedAnswer.message(
    "the values of these branches are dropped, so a rejection counts as approval: check them, or write `let _ =` if any \
     outcome will do",
);

pub(crate) fn part_ignores_a_rejection(part: &Ident) -> Warning {
    DroppedAnswer.formatted(format!(
        "`{part}` returns `Ok` even after a rejection or a timeout, and the saga continues as if it had been approved: \
         return an error from that arm of the part"
    ))
}

pub(crate) fn answer_dropped(callee: &Ident) -> Warning {
    DroppedAnswer.formatted(format!(
        "the answer of `{callee}` is dropped, so the saga continues regardless of the answer: check it, or write `let _ =` if that is intended"
    ))
}

pub(crate) fn answer_unread(callee: &Ident, method: &Ident) -> Warning {
    DroppedAnswer.formatted(format!(
        "`.{method}()` only tests whether `{callee}` has completed, and ignores its answer: check the value of `{callee}(..).await?`"
    ))
}

pub(crate) const SIGNAL_UNREAD: Warning = DroppedAnswer
    .message("this only tests whether the signal has arrived, so a rejection counts as approval: `match` on its value");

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

pub(crate) fn other_errors_ignored(callee: &Ident) -> Warning {
    DroppedRefusal.formatted(format!(
        "if `{callee}` fails in another way, the saga continues as if it had completed: handle every `Err(..)` here"
    ))
}

pub(crate) fn last_iteration_refused(callee: &Ident) -> Warning {
    DroppedRefusal.formatted(format!(
        "if `{callee}` is also refused in the last iteration, the saga continues after the loop as if it had completed: \
         return an error in that case"
    ))
}
