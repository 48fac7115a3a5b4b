//! The expected outcome of a kill at each boundary, for each class of step.

/// A table with a row for each class and a column for each boundary.
///
/// A cell is `OUTCOME:APPLIED/REMAINING`, where the numbers count the effects of the step under test. A cell is `-` if
/// the class never reaches that boundary. For each of the column's kill points in turn, a new worker runs until it is
/// killed there. One more worker then finishes the run.
pub(crate) struct Table {
    pub(crate) scenario: Scenario,
    pub(crate) columns: &'static [(&'static str, &'static [&'static str])],
    pub(crate) rows: &'static str,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Scenario {
    /// The body runs to completion.
    Complete,
    /// The body refuses after its steps.
    Refuse,
    /// The run is cancelled while no worker is running.
    Cancel,
    /// Like [`Scenario::Cancel`], but the run is already past its pivot.
    CancelTooLate,
    /// The signal is sent before the first worker starts.
    SignalFirst,
    /// The signal is sent while no worker is running.
    SignalMeanwhile,
}

/// In all tables, `%` stands for the step under test.
pub(crate) const FORWARD: Table = Table {
    scenario: Scenario::Complete,
    columns: &[
        ("before intent", &["before-commit:step_intended:%"]),
        ("after intent", &["after-commit:step_intended:%"]),
        ("before effect", &["before-effect:%"]),
        ("after effect", &["after-effect:%"]),
        ("before record", &["before-commit:step_done:%"]),
        ("after record", &["after-commit:step_done:%"]),
        ("twice", &["before-effect:%", "after-effect:%"]),
        ("before the end", &["before-commit:ended"]),
        ("after the end", &["after-commit:ended"]),
    ],
    rows: "
    keyed           completed:1/1  completed:1/1   completed:1/1   completed:1/1   completed:1/1   completed:1/1 completed:1/1  completed:1/1 completed:1/1
    natural         completed:1/1  completed:1/1   completed:1/1   completed:1/1   completed:1/1   completed:1/1 completed:1/1  completed:1/1 completed:1/1
    verified        completed:1/1  completed:1/1   completed:1/1   completed:1/1   completed:1/1   completed:1/1 completed:1/1  completed:1/1 completed:1/1
    reviewed        completed:1/1  ask-clerks:0/0  ask-clerks:0/0  ask-clerks:1/1  ask-clerks:1/1  completed:1/1 -              completed:1/1 completed:1/1
    numbered        completed:1/1  completed:1/1   completed:1/1   completed:1/1   completed:1/1   completed:1/1 completed:1/1  completed:1/1 completed:1/1
    kept            completed:1/1  completed:1/1   completed:1/1   completed:1/1   completed:1/1   completed:1/1 completed:1/1  completed:1/1 completed:1/1
    reading         completed:0/0  completed:0/0   completed:0/0   completed:0/0   completed:0/0   completed:0/0 completed:0/0  completed:0/0 completed:0/0
    pivot_keyed     completed:1/1  completed:1/1   completed:1/1   completed:1/1   completed:1/1   completed:1/1 completed:1/1  completed:1/1 completed:1/1
    pivot_verified  completed:1/1  completed:1/1   completed:1/1   completed:1/1   completed:1/1   completed:1/1 completed:1/1  completed:1/1 completed:1/1
    delivered       completed:1/1  completed:1/1   completed:1/1   completed:1/1   completed:1/1   completed:1/1 completed:1/1  completed:1/1 completed:1/1
    family          completed:1/1  completed:1/1   completed:1/1   completed:1/1   completed:1/1   completed:1/1 completed:1/1  completed:1/1 completed:1/1
    parallel        completed:1/1  completed:1/1   completed:1/1   completed:1/1   completed:1/1   completed:1/1 completed:1/1  completed:1/1 completed:1/1
    ",
};

pub(crate) const CHECK: Table = Table {
    scenario: Scenario::Complete,
    columns: &[
        ("applied, before the lookup", &["after-effect:%", "before-check:%"]),
        ("applied, after the lookup", &["after-effect:%", "after-check:%"]),
        ("applied, before its record", &["after-effect:%", "before-commit:step_done:%"]),
        ("not applied, before the lookup", &["before-effect:%", "before-check:%"]),
        ("not applied, after the lookup", &["before-effect:%", "after-check:%"]),
        ("not applied, before its record", &["before-effect:%", "before-commit:looked:%"]),
        ("not applied, after its record", &["before-effect:%", "after-commit:looked:%"]),
        ("retried, and lost again", &["before-effect:%", "after-effect:%", "after-check:%"]),
    ],
    rows: "
    verified        completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1
    numbered        completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1
    kept            completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1
    pivot_verified  completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1
    delivered       completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1
    ",
};

pub(crate) const UNDO: Table = Table {
    scenario: Scenario::Refuse,
    columns: &[
        ("before the unwind", &["before-commit:unwind_started"]),
        ("after it started", &["after-commit:unwind_started"]),
        ("before its effect", &["before-undo:%"]),
        ("after its effect", &["after-undo:%"]),
        ("before its record", &["before-commit:undone:%"]),
        ("after its record", &["after-commit:undone:%"]),
        ("after forward and undo", &["after-effect:%", "after-undo:%"]),
    ],
    rows: "
    keyed     refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0
    natural   refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0
    verified  refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0
    reviewed  refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 -
    numbered  refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0
    kept      refused:1/1 refused:1/1 -           -           -           -           -
    reading   refused:0/0 refused:0/0 -           -           -           -           -
    family    refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0
    parallel  refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0
    ",
};

/// Each message between a parent and its child is part of a commit, so the next worker receives it after a kill.
pub(crate) const CHILD: Table = Table {
    scenario: Scenario::Complete,
    columns: &[
        ("before it starts", &["before-commit:step_intended:verified"]),
        ("after it starts", &["after-commit:step_intended:verified"]),
        ("before it is held", &["before-commit:held"]),
        ("after it is held", &["after-commit:held"]),
        ("before its report is consumed", &["before-commit:child_reported:verified"]),
        ("after its report is consumed", &["after-commit:child_reported:verified"]),
        ("before it is released", &["before-commit:released"]),
        ("after it is released", &["after-commit:released"]),
    ],
    rows: "
    family  completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1 completed:1/1
    ",
};

pub(crate) const CHILD_UNDO: Table = Table {
    scenario: Scenario::Refuse,
    columns: &[
        ("before the recall", &["before-commit:child_recalled:verified"]),
        ("after the recall", &["after-commit:child_recalled:verified"]),
        ("before its undo", &["before-undo:charge"]),
        ("after its undo", &["after-undo:charge"]),
        ("before its end", &["before-commit:ended"]),
        ("after its end", &["after-commit:ended"]),
        ("before its end is consumed", &["after-commit:ended", "before-commit:child_reported:verified"]),
    ],
    rows: "
    family  refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0 refused:1/0
    ",
};

pub(crate) const CANCEL: Table = Table {
    scenario: Scenario::Cancel,
    columns: &[
        ("before intent", &["before-commit:step_intended:%"]),
        ("before effect", &["before-effect:%"]),
        ("after effect", &["after-effect:%"]),
        ("after record", &["after-commit:step_done:%"]),
    ],
    rows: "
    keyed           cancelled:0/0  cancelled:0/0   cancelled:1/0   cancelled:1/0
    natural         cancelled:0/0  cancelled:0/0   cancelled:1/0   cancelled:1/0
    verified        cancelled:0/0  cancelled:0/0   cancelled:1/0   cancelled:1/0
    reviewed        cancelled:0/0  ask-clerks:0/0  ask-clerks:1/1  cancelled:1/0
    numbered        cancelled:0/0  cancelled:0/0   cancelled:1/0   cancelled:1/0
    kept            cancelled:0/0  cancelled:0/0   cancelled:1/1   cancelled:1/1
    reading         cancelled:0/0  cancelled:0/0   cancelled:0/0   -
    pivot_keyed     cancelled:0/0  -               -               -
    pivot_verified  cancelled:0/0  -               -               -
    ",
};

pub(crate) const CANCEL_TOO_LATE: Table = Table {
    scenario: Scenario::CancelTooLate,
    columns: &[
        ("before effect", &["before-effect:%"]),
        ("after effect", &["after-effect:%"]),
        ("after record", &["after-commit:step_done:%"]),
    ],
    rows: "
    pivot_keyed     completed:1/1  completed:1/1  completed:1/1
    pivot_verified  completed:1/1  completed:1/1  completed:1/1
    delivered       completed:1/1  completed:1/1  -
    ",
};

pub(crate) const WAIT: Table = Table {
    scenario: Scenario::Complete,
    columns: &[
        ("before the wait", &["before-commit:wait_started"]),
        ("in the wait", &["after-commit:wait_started"]),
        ("before its end", &["before-commit:wait_elapsed"]),
        ("after its end", &["after-commit:wait_elapsed"]),
    ],
    rows: "
    sleeping  completed:1/1 completed:1/1 completed:1/1 completed:1/1
    waiting   refused:1/0   refused:1/0   refused:1/0   refused:1/0
    ",
};

pub(crate) const SIGNAL_FIRST: Table = Table {
    scenario: Scenario::SignalFirst,
    columns: &[
        ("before it is consumed", &["before-commit:signal_received"]),
        ("after it is consumed", &["after-commit:signal_received"]),
    ],
    rows: "waiting completed:1/1 completed:1/1",
};

pub(crate) const SIGNAL_MEANWHILE: Table = Table {
    scenario: Scenario::SignalMeanwhile,
    columns: &[("before the wait", &["before-commit:wait_started"]), ("in the wait", &["after-commit:wait_started"])],
    rows: "waiting completed:1/1 completed:1/1",
};

/// Repeated kills at the same point are a crash loop. A crash loop inside a step or an undo opens a review of that
/// call. A crash loop outside any step quarantines the whole run. In both cases the review goes to the saga's owner.
pub(crate) const LOOP: Table = Table {
    scenario: Scenario::Refuse,
    columns: &[
        ("in the effect", &["before-effect:%"; 5]),
        ("in the undo", &["before-undo:%"; 5]),
        ("outside any step", &["before-commit:step_intended:%"; 5]),
    ],
    rows: "keyed crash_loop-support:0/0 crash_loop-support:1/1 crash_loop-support:0/0",
};
