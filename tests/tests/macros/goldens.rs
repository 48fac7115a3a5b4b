//! Checks of the compile-fail goldens. Each golden must belong to a case, and must report one mistake with a message
//! from this library.

use std::collections::BTreeSet;
use std::path::Path;

/// Cases in which rustc's message is better than ours would be, so the macro reports nothing.
const BY_RUSTC: &[&str] = &[
    "labels_that_are_unknown",
    "request_answered_twice",
    "exclusive_of_no_input",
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
    "state_not_matched",
    "step_does_not_exist",
    "step_does_not_exist_in_a_module",
    "trace_of_an_unchecked_header",
    "transaction_of_another_store",
    "undo_does_not_exist",
    "undo_names_an_input_of_another_type",
    "undo_names_too_few_inputs",
    "undo_not_async",
    "timeout_constant_of_another_type",
    "wraps_with_another_input_type",
    "wraps_with_other_evidence",
    "undo_of_a_list",
    "undo_without_the_transaction",
    "after_undo_with_a_local",
    "half_typed_branch_without_a_result",
    "half_typed_method_in_a_branch",
];

/// Fragments of the messages that our traits define with `#[diagnostic::on_unimplemented]`.
const OUR_TRAITS: &[&str] = &[
    "a label cannot be",
    "an amount cannot be",
    "is not a saga",
    "is not an application's database",
    "never answers",
    "never shows a state",
    "has no state type",
    "a run in the state",
    "does not declare a field for a wait to match on",
    "cannot be journaled",
    "does not say what its failures prove",
    "does not declare `once`",
    "is not a step",
    "is not a signal",
    "never waits for",
    "does not provide",
    "is not a store with transactions of type",
    "cannot move to another thread",
    "an undo cannot take",
    "an undo cannot receive",
    "a check cannot take",
    "evidence cannot be part of another type",
    "an undo has two keys",
    "has no undo",
    "has the wrong number of parameters",
    "cannot convert the error of this call",
    "ClassifiedError` is not satisfied",
    "a step cannot call another step",
    "a wrapper returns the same types",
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
        || (error.starts_with("error[E0277]: ") && OUR_TRAITS.iter().any(|fragment| error.contains(fragment)))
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
        assert!(by_rustc || is_ours(errors[0]), "{name}: not one of our messages: {}", errors[0]);
    }
    for name in BY_RUSTC {
        assert!(files("stderr").contains(*name), "{name} is listed and does not exist");
    }
}

#[test]
fn one_mistake_is_one_error() {
    const SEVERAL_ERRORS: &[&str] = &[
        // The macro imports the path in order to resolve it. Both that import and the call fail, and rustc prints both
        // errors.
        "step_does_not_exist_in_a_module",
        // Only type checking reveals that the path is a saga. By then rustc has also rejected the call and its
        // `.await`.
        "awaits_another_saga",
        // Both the parameters and the return type are wrong.
        "undo_that_is_a_step",
        "check_that_is_a_step",
        // rustc reports the parameter count, and a second error names the missing parameter.
        "undo_without_the_transaction",
        // The expansion keeps the call, so that an editor can still infer its type. As a result, rustc also reports the
        // unknown name.
        "half_typed_await",
        "half_typed_wait",
    ];
    for name in files("stderr").iter().filter(|name| !SEVERAL_ERRORS.contains(&name.as_str())) {
        let golden = golden(name);
        assert_eq!(errors(&golden).len(), 1, "{name}:\n{golden}");
    }
}

#[test]
fn no_golden_points_into_std_or_warns() {
    for name in files("stderr") {
        let golden = golden(&name);
        for fragment in ["$RUST", "/library/", "rustlib", "\nwarning"] {
            assert!(!golden.contains(fragment), "{name} contains {fragment}");
        }
        assert!(!golden.starts_with("warning"), "{name} starts with a warning");
    }
}

#[test]
fn a_warning_has_a_short_headline_and_a_remedy() {
    for name in files("stderr") {
        let golden = golden(&name);
        let Some((_, warning)) = golden.split_once("error: use of deprecated ").filter(|_| golden.contains("(allow("))
        else {
            continue;
        };
        let lines: Vec<&str> = warning.lines().map(str::trim).take_while(|line| !line.starts_with("-->")).collect();
        assert!(lines[0].ends_with("`:") && !lines[0].contains("_::"), "{name}: {}", lines[0]);
        assert!(lines[1].len() <= 80, "{name}: the headline is too long");
        assert!(lines[2..].iter().all(|line| line.starts_with("note: ") || line.starts_with("help: ")), "{name}");
        assert!(lines.iter().filter(|line| line.starts_with("help: ")).count() > 1, "{name}: no remedy");
    }
}

#[test]
fn a_failed_assertion_names_its_item() {
    for name in files("stderr") {
        let golden = golden(&name);
        assert!(!golden.contains("evaluation of `_`") && !golden.contains("`_::_`"), "{name}:\n{golden}");
    }
}

#[test]
fn cases_are_short() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("ui/fail");
    for name in files("rs") {
        let text = std::fs::read_to_string(folder.join(&name).with_extension("rs")).unwrap();
        assert!(text.lines().count() <= 25, "{name} is longer than 25 lines");
    }
}
