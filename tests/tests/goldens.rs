//! The goldens stand for something: each belongs to a case, says its mistake once, and in the words that we claim.

use std::collections::BTreeSet;
use std::path::Path;

/// Cases where rustc's own words are the better ones; the macro stays silent.
const BY_RUSTC: &[&str] = &[
    "labels_that_are_unknown",
    "request_answered_twice",
    "alone_of_no_input",
    "amount_of_no_input",
    "awaits_another_saga",
    "check_of_wrong_shape",
    "child_does_not_exist",
    "evidence_already_consumed",
    "evidence_forged",
    "evidence_in_two_branches",
    "evidence_missing",
    "evidence_of_another_step",
    "evidence_of_one_branch_only",
    "limit_of_another_type",
    "requires_what_does_not_exist",
    "step_does_not_exist",
    "step_does_not_exist_in_a_module",
    "trace_of_an_unchecked_header",
    "transaction_of_another_store",
    "undo_does_not_exist",
    "undo_not_async",
    "undo_of_wrong_shape",
    "undo_of_a_list",
    "undo_without_the_transaction",
    "after_undo_with_a_local",
    "half_typed_branch_without_a_result",
    "half_typed_method_in_a_branch",
];

/// What our traits say through `#[diagnostic::on_unimplemented]`.
const OUR_TRAITS: &[&str] = &[
    "a label cannot be",
    "an amount cannot be",
    "is not a saga",
    "never answers",
    "never shows a state",
    "does not say by which field a wait can choose",
    "cannot be journaled",
    "does not say what its failures prove",
    "is not a step",
    "is not a signal",
    "never waits for",
    "does not provide",
    "is no store whose transactions are",
    "cannot move to another thread",
    "an undo cannot take",
    "a check cannot take",
    "evidence cannot be part of another type",
    "an undo has two keys",
    "this would wait for ever",
    "all branches of `first!`",
    "`after_undo` starts a saga",
];

fn files(extension: &str) -> BTreeSet<String> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("ui/fail");
    std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|found| found == extension))
        .map(|path| path.file_stem().unwrap().to_str().unwrap().to_owned())
        .collect()
}

fn golden(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("ui/fail").join(name).with_extension("stderr");
    std::fs::read_to_string(path).unwrap()
}

fn errors(golden: &str) -> Vec<&str> {
    golden.lines().filter(|line| line.starts_with("error")).collect()
}

fn is_ours(error: &str) -> bool {
    error.starts_with("error: ")
        || error.starts_with("error[E0080]: evaluation panicked: ")
        || (error.starts_with("error[E0277]: ") && OUR_TRAITS.iter().any(|words| error.contains(words)))
}

#[test]
fn every_case_has_a_golden_and_every_golden_a_case() {
    assert_eq!(files("rs"), files("stderr"));
    assert!(files("rs").len() >= 45, "the folder was not found");
}

#[test]
fn the_first_error_is_ours_unless_the_case_says_otherwise() {
    for name in files("stderr") {
        let golden = golden(&name);
        let errors = errors(&golden);
        let by_rustc = BY_RUSTC.contains(&name.as_str());
        assert!(by_rustc || is_ours(errors[0]), "{name}: not our words: {}", errors[0]);
    }
    for name in BY_RUSTC {
        assert!(files("stderr").contains(*name), "{name} is listed and does not exist");
    }
}

#[test]
fn one_mistake_is_one_error() {
    const MORE: &[&str] = &[
        // The import by which the macro asks what a path is fails beside the call itself; rustc prints both.
        "step_does_not_exist_in_a_module",
        // That the path is a saga is known when types are; by then rustc has read the call and its `.await` as well.
        "awaits_another_saga",
        // Not only what it takes is another thing, but also what it gives.
        "undo_that_is_a_step",
        "check_that_is_a_step",
        // rustc counts the parameters; that one is missing is said beside it.
        "undo_without_the_transaction",
        // The call keeps its type for the editor, so rustc also reports the unknown name.
        "half_typed_await",
        "half_typed_wait",
    ];
    for name in files("stderr").iter().filter(|name| !MORE.contains(&name.as_str())) {
        let golden = golden(name);
        assert_eq!(errors(&golden).len(), 1, "{name}:\n{golden}");
    }
}

#[test]
fn no_golden_points_into_std_or_warns() {
    for name in files("stderr") {
        let golden = golden(&name);
        for words in ["$RUST", "/library/", "rustlib", "\nwarning"] {
            assert!(!golden.contains(words), "{name} contains {words}");
        }
        assert!(!golden.starts_with("warning"), "{name} begins with a warning");
    }
}

#[test]
fn cases_are_short() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("ui/fail");
    for name in files("rs") {
        let text = std::fs::read_to_string(folder.join(&name).with_extension("rs")).unwrap();
        assert!(text.lines().count() <= 25, "{name} shows more than one mistake needs");
    }
}
