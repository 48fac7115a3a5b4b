//! The book, the README and the examples use only names that the API documentation shows.

use super::files_below;
use std::collections::BTreeSet;

/// Former spellings, each with enough context to tell it from English.
#[rustfmt::skip]
const FORMER: &[&str] = &[
    "alone(", "`alone`", "worth(", "`worth`", "may_stay", "remembered = \"", "`remembered`", "until = \"",
    "within = \"", "retry(times", "base = \"", "cap = \"", "amount(amount", "again(cx", "`again`", "show_state",
    "shown_state", "run.run()", ".inside(", ".at_once(", "answer_within", "Served::", "People::", "NotPeople",
    "saga run back", "/questions", "/record.jsonl", "\"/record\"", "`/record`",
];

fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Returns whether the line has the spelling, other than as the end of a longer name.
fn has_spelling(line: &str, spelling: &str) -> bool {
    line.match_indices(spelling).any(|(at, _)| !(spelling.starts_with(is_word) && line[..at].ends_with(is_word)))
}

/// Returns the places that use one of the spellings, outside the table of former names.
fn uses(spellings: &[impl AsRef<str>]) -> Vec<String> {
    let root = crate::workspace::root().unwrap();
    let files = [files_below(&root.join("book")), files_below(&root.join("examples")), vec![root.join("README.md")]];
    let mut found = Vec::new();
    for path in files.concat() {
        if !path.extension().is_some_and(|it| it == "md" || it == "rs") {
            continue;
        }
        let text = std::fs::read_to_string(&path).unwrap();
        for (index, line) in text.lines().take_while(|line| *line != "## Former names").enumerate() {
            let used = spellings.iter().map(AsRef::as_ref).filter(|it| has_spelling(line, it));
            found.extend(used.map(|spelling| format!("{}:{}: {spelling}", path.display(), index + 1)));
        }
    }
    found
}

/// Returns the types that a source file re-exports, with or without `#[doc(hidden)]`.
fn exported_types(source: &str, hidden: bool) -> BTreeSet<&str> {
    let exports = source.split(";\n").filter_map(|item| item.split_once("\npub use "));
    let chosen = exports.filter(|(attributes, _)| attributes.contains("#[doc(hidden)]") == hidden);
    chosen.flat_map(|(_, paths)| paths.split(|c| !is_word(c))).filter(|it| it.starts_with(char::is_uppercase)).collect()
}

#[test]
fn the_book_and_the_examples_use_no_former_name() {
    let found = uses(FORMER);
    assert!(found.is_empty(), "see \"Former names\" in book/src/reference/attributes.md:\n{}", found.join("\n"));
}

#[test]
fn the_book_and_the_examples_use_no_hidden_type() {
    let read = |path| std::fs::read_to_string(crate::workspace::root().unwrap().join(path)).unwrap();
    let facade = read("typed-sagas/src/lib.rs");
    let core = read("saga-core/src/lib.rs");
    let hidden = &(&exported_types(&facade, true) | &exported_types(&core, false)) - &exported_types(&facade, false);
    assert!(hidden.contains("Made") && !hidden.contains("StepOutput"), "{hidden:?}");
    let in_code = |name| ["`", "::", "<", ">", ",", ";", ")", "}", " {"].map(|next| format!("{name}{next}"));
    let found = uses(&hidden.into_iter().flat_map(in_code).collect::<Vec<_>>());
    assert!(found.is_empty(), "the documentation of typed-sagas does not show these:\n{}", found.join("\n"));
}
