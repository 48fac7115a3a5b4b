//! Warnings about busy loops and deadlines.

use crate::lint::Lint::*;
use crate::lint::Warning;

pub(crate) const POLLS_WITHOUT_DELAY: Warning = BusyLoop.message(
    "this loop polls without a delay, until the run's journal is full: add `sleep(cx, seconds(30)).await` to it",
);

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
