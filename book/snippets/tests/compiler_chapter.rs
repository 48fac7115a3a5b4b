//! Checks that the compiler catalogue shows every compile-fail case once, with its message.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

fn book() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../src")
}

fn files(folder: PathBuf) -> impl Iterator<Item = PathBuf> {
    std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path())
}

fn chapter() -> String {
    files(book().join("compiler")).map(|path| std::fs::read_to_string(path).unwrap()).collect()
}

#[test]
fn every_case_is_shown_once_with_its_message() {
    let chapter = chapter();
    let cases: Vec<PathBuf> = files(book().join("../../tests/ui/fail"))
        .filter(|path| path.extension().is_some_and(|extension| extension == "stderr" || extension == "rs"))
        .collect();
    assert!(cases.len() >= 200, "the folder was not found");
    let wrong: BTreeMap<String, usize> = cases
        .iter()
        .map(|path| path.file_name().unwrap().to_str().unwrap().to_owned())
        .map(|name| (chapter.matches(&format!("<!-- from tests/ui/fail/{name} -->")).count(), name))
        .filter(|(times, _)| *times != 1)
        .map(|(times, name)| (name, times))
        .collect();
    assert!(wrong.is_empty(), "not shown exactly once in book/src/compiler: {wrong:?}");
}

#[test]
fn every_section_explains_its_rule_before_the_code() {
    for path in files(book().join("compiler")) {
        let text = std::fs::read_to_string(&path).unwrap();
        for section in text.split("\n## ").skip(1) {
            let title = section.lines().next().unwrap();
            let first_line = section.lines().skip(1).find(|line| !line.trim().is_empty()).unwrap_or("```");
            assert!(!first_line.starts_with("```"), "{}: `{title}` shows code before its explanation", path.display());
        }
    }
}

#[test]
fn the_table_of_warnings_lists_every_name() {
    let lints = std::fs::read_to_string(book().join("../../saga-macros/src/lint.rs")).unwrap();
    let (_, list) = lints.split_once("\nlints! {\n").unwrap();
    let (list, _) = list.split_once("\n}").unwrap();
    let declared: BTreeSet<&str> = list.lines().filter_map(|line| line.split('"').nth(1)).collect();
    assert!(declared.contains("half_done"), "the list of warnings was not found");

    let page = std::fs::read_to_string(book().join("compiler/warnings.md")).unwrap();
    let listed: BTreeSet<&str> = page.lines().filter_map(|row| row.strip_prefix("| `")?.split('`').next()).collect();
    assert_eq!(listed, declared);
}
