//! Verdict changes that are known limits of the checks, each with its reason. The book lists them for users.

use crate::verdict::Verdict;

/// A verdict change that extracting a part may cause.
struct Limit {
    /// The compile-fail cases in which it occurs. If there are none, it may occur in any program.
    cases: &'static [&'static str],
    /// A substring of the verdict on the rewritten program.
    after: &'static str,
    reason: &'static str,
}

const LIMITS: &[Limit] = &[
    Limit {
        cases: &["signal_never_awaited"],
        after: "accept",
        reason: "the signals of a saga with parts are checked in a generic function, which only `cargo build` instantiates",
    },
    Limit {
        cases: &["two_signals_of_one_name"],
        after: "accept",
        reason: "constant evaluation cannot compare the types of two signals",
    },
    Limit {
        cases: &["state_with_two_variants_of_one_name"],
        after: "accept",
        reason: "a part has one variant for all its steps, so their names cannot clash with another variant",
    },
    Limit {
        cases: &["since_a_later_version", "since_without_continues"],
        after: "accept",
        reason: "sagas of different versions may share a part, so any version number may be valid",
    },
    Limit {
        cases: &["undone_below_another_effect", "undone_below_what_branches_made"],
        after: "accept",
        reason: "the warning compares two expressions, and the part separates them",
    },
    Limit {
        cases: &[],
        after: "the saga also gets here",
        reason: "a step's `Result` is not tracked into or out of a part, so `requires(..)` counts as unmet",
    },
];

/// Returns the reason of the known limit, if any, that explains this verdict after extracting a part from the program
/// at `path`.
pub(crate) fn reason(path: &str, after: &Verdict) -> Option<&'static str> {
    let is_listed =
        |cases: &[&str]| cases.is_empty() || cases.iter().any(|case| path.ends_with(&format!("/{case}.rs")));
    let after = after.to_string();
    LIMITS.iter().find(|limit| is_listed(limit.cases) && after.contains(limit.after)).map(|limit| limit.reason)
}
