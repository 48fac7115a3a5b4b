//! Warnings about replay, busy loops and deadlines.

use crate::lint::Lint::*;
use crate::lint::Warning;

pub(crate) const COUNTER_READ: Warning = Nondeterministic.message(
    "this returns a different value when the body is replayed\n\
     help: pass the value as an input of the saga, or read it in a step",
);

pub(crate) const POLLS_WITHOUT_DELAY: Warning = BusyLoop.message(
    "this loop polls without a delay\n\
     note: it can fill the run's journal\n\
     help: add `sleep(cx, seconds(30)).await` to it",
);

pub(crate) const OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.message(
    "this wait is at least as long as the saga's `deadline`\n\
     note: the code after its timeout never runs\n\
     help: shorten the wait, or extend the `deadline`",
);
pub(crate) const PART_OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.message(
    "a wait in this part is at least as long as the saga's `deadline`\n\
     note: the code after its timeout never runs\n\
     help: shorten the wait, or extend the `deadline`",
);
pub(crate) const ATTEMPT_OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.message(
    "one attempt of this call may take as long as the saga's `deadline`\n\
     help: shorten the step's `timeout`, or extend the `deadline`",
);
