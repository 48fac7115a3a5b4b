//! Checks that the pages about the compiler's rules list every compile-fail case and every warning.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn files(folder: &str) -> impl Iterator<Item = PathBuf> {
    std::fs::read_dir(root().join(folder)).unwrap().map(|entry| entry.unwrap().path())
}

#[test]
fn every_case_is_listed_under_one_rule() {
    let rules: String = files("tests/ui/rules").map(|path| std::fs::read_to_string(path).unwrap()).collect();
    let cases: Vec<PathBuf> =
        files("tests/ui/fail").filter(|path| path.extension().is_some_and(|extension| extension == "rs")).collect();
    assert!(cases.len() >= 200, "the folder was not found");
    let wrong: BTreeMap<String, usize> = cases
        .iter()
        .map(|path| path.file_stem().unwrap().to_str().unwrap().to_owned())
        .map(|name| (rules.matches(&format!("\n- [`{name}`](../fail/{name}.rs)\n")).count(), name))
        .filter(|(times, _)| *times != 1)
        .map(|(times, name)| (name, times))
        .collect();
    assert!(wrong.is_empty(), "not listed exactly once in tests/ui/rules: {wrong:?}");
}

#[test]
fn every_section_explains_its_rule_before_the_cases() {
    for path in files("tests/ui/rules") {
        let text = std::fs::read_to_string(&path).unwrap();
        for section in text.split("\n## ").skip(1) {
            let title = section.lines().next().unwrap();
            let first_line = section.lines().skip(1).find(|line| !line.trim().is_empty()).unwrap();
            assert!(!first_line.starts_with("- ["), "{}: `{title}` lists cases before its explanation", path.display());
        }
    }
}

#[test]
fn the_table_of_warnings_lists_every_name() {
    let lints = std::fs::read_to_string(root().join("saga-macros/src/lint.rs")).unwrap();
    let (_, list) = lints.split_once("\nlints! {\n").unwrap();
    let (list, _) = list.split_once("\n}").unwrap();
    let declared: BTreeSet<&str> = list.lines().filter_map(|line| line.split('"').nth(1)).collect();
    assert!(declared.contains("half_done"), "the list of warnings was not found");

    let page = std::fs::read_to_string(root().join("book/src/reference/compiler-messages.md")).unwrap();
    let (_, table) = page.split_once("\n## Warnings\n").unwrap();
    let listed: BTreeSet<&str> = table.lines().filter_map(|row| row.strip_prefix("| `")?.split('`').next()).collect();
    assert_eq!(listed, declared);
}
