//! Consistency checks for the fault list, and the generator of its README.
//!
//! `UPDATE_GOLDENS=1`, which `cargo xtask bless` sets, rewrites the page.

use crate::registry::{Fault, Test};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

/// The fault lists, with their headings in the README.
const SUBJECTS: &[(&str, &[Fault])] = &[
    ("Cancellation", crate::cancel::FAULTS),
    ("Late and partial effects", crate::late_effects::FAULTS),
    ("Unknown outcomes", crate::outcomes::FAULTS),
    ("Failing undos", crate::undo_failures::FAULTS),
    ("The order and inputs of undos", crate::undo_order::FAULTS),
    ("Recovery", crate::recovery::FAULTS),
    ("Leases, clocks and store outages", crate::leases::FAULTS),
    ("Unsent attempts", crate::unsent::FAULTS),
    ("Idempotency keys and attempt counts", crate::idempotency::FAULTS),
    ("Backoff and timers", crate::time::FAULTS),
    ("Signals", crate::signals::FAULTS),
    ("Payloads", crate::payloads::FAULTS),
    ("Contention and poison items", crate::contention::FAULTS),
    ("Deploys and versions", crate::versions::FAULTS),
    ("Termination and retention", crate::termination::FAULTS),
    ("Operations and durability", crate::operators::FAULTS),
];

fn faults() -> Vec<&'static Fault> {
    let mut faults: Vec<_> = SUBJECTS.iter().flat_map(|(_, faults)| *faults).collect();
    faults.sort_by_key(|fault| fault.number);
    faults
}

fn tests(fault: &Fault) -> impl Iterator<Item = &'static Test> {
    fault.tests.iter().flat_map(|tests| tests.iter())
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

#[test]
fn every_fault_has_a_test_or_a_reason() {
    let numbers: Vec<u32> = faults().iter().map(|fault| fault.number).collect();
    assert!(numbers.len() > 60, "a list is missing from SUBJECTS");
    assert!(numbers.iter().copied().eq(1..=faults().last().unwrap().number), "{numbers:?}");
    for fault in faults() {
        assert!(tests(fault).next().is_some() || fault.needs.is_some(), "fault {} has no test", fault.number);
        for text in [fault.source, fault.symptom, fault.behaviour] {
            assert!(!text.is_empty() && !text.contains('|'), "{}: {text}", fault.number);
        }
    }
}

/// Fails if a listed test has been removed or renamed, or is marked `#[ignore]`.
#[test]
fn every_listed_test_exists_and_runs() {
    for fault in faults() {
        for test in tests(fault) {
            let text = std::fs::read_to_string(root().join(test.file)).unwrap();
            let before = text.split(&format!("fn {}(", test.name)).next().filter(|before| before.len() < text.len());
            match before {
                Some(before) => {
                    let last = before.rfind("\n}").unwrap_or(0);
                    let above = &before[last..];
                    let attribute = above.contains("test]") || above.contains("test(") || above.contains("proptest!");
                    assert!(attribute && !above.contains("#[ignore"), "{} in {} does not run", test.name, test.file);
                }
                // The crash tests' tables define their tests through a macro.
                None => assert!(text.contains(&format!("\n    {}: ", test.name)), "no {} in {}", test.name, test.file),
            }
        }
    }
}

/// Each `pub(crate)` test in this folder must belong to a fault, and its doc comment must cite that fault's source.
#[test]
fn every_test_is_listed_and_cites_its_source() {
    let named: BTreeSet<&str> = faults().into_iter().flat_map(tests).map(|test| test.name).collect();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/faults");
    for file in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).filter(|path| path.is_file()) {
        let text = std::fs::read_to_string(&file).unwrap();
        for rest in text.split("#[test]\npub(crate) fn ").skip(1) {
            let name = rest.split('(').next().unwrap();
            assert!(named.contains(name), "no fault lists {name}");
        }
    }
    for fault in faults() {
        for test in tests(fault).filter(|test| test.here.is_some()) {
            let text = std::fs::read_to_string(root().join(test.file)).unwrap();
            let before = text.split(&format!("pub(crate) fn {}(", test.name)).next().unwrap();
            let comment = &before[before.rfind("\n\n").unwrap()..];
            // Any one of the fault's sources is enough.
            let is_cited = fault.source.split([';', ',']).map(str::trim).any(|source| {
                let source = source.split(" and ").next().unwrap().split(" (").next().unwrap();
                comment.contains(source)
            });
            assert!(is_cited, "the doc comment of {} must cite {}", test.name, fault.source);
        }
    }
}

/// Formats a test for the README: its name, and its file if it is in another binary.
fn location(test: &Test) -> String {
    let Test { name, file, here } = test;
    if here.is_none() {
        return format!("`{name}` in `{file}`");
    }
    let text = std::fs::read_to_string(root().join(file)).unwrap();
    let runners = [("on_sqlite", " (SQLite only)"), ("on_embedded_stores", " (memory and SQLite only)")];
    let runner = runners.into_iter().find(|(runner, _)| text.contains(&format!("fn {name}() {{\n    {runner}(")));
    let only = runner.map_or("", |(_, mark)| mark);
    format!("`{name}`{only}")
}

const INTRODUCTION: &str = "\
# Faults seen in production

This page lists faults that users have reported for workflow engines, job queues and their databases, and faults that
were found while testing this engine. Each row gives the fault with its source, the behaviour of this engine, and the
tests that verify that behaviour.

Tests without a file name are in `tests/faults`. Unless they are marked otherwise, they run on the memory, SQLite,
PostgreSQL and MySQL stores, with three workers if the fault involves several. If this engine solves a fault differently
than the report proposed, the test's comment says so. A part that has no test yet is marked in the last column.

`cargo xtask bless` generates this page from the lists in `tests/faults`.
";

fn readme() -> String {
    let mut text = INTRODUCTION.to_owned();
    for (subject, faults) in SUBJECTS {
        writeln!(text, "\n## {subject}\n\n| | fault | this engine | tests |\n| --- | --- | --- | --- |").unwrap();
        let mut faults: Vec<&Fault> = faults.iter().collect();
        faults.sort_by_key(|fault| fault.number);
        for fault in faults {
            let mut tests: Vec<String> = tests(fault).map(location).collect();
            tests.extend(fault.needs.map(|needs| format!("*Partly untested:* needs {needs}")));
            let Fault { number, source, symptom, behaviour, .. } = fault;
            writeln!(text, "| {number} | {symptom}<br>*Source:* {source} | {behaviour} | {} |", tests.join("<br>"))
                .unwrap();
        }
    }
    text
}

#[test]
fn the_readme_shows_this_list() {
    let path = root().join("tests/faults/README.md");
    if std::env::var_os("UPDATE_GOLDENS").is_some() {
        std::fs::write(&path, readme()).unwrap();
    }
    let shown = std::fs::read_to_string(&path).unwrap_or_default();
    assert_eq!(
        shown,
        readme(),
        "regenerate the page: UPDATE_GOLDENS=1 cargo test -p saga-faults --test faults the_readme"
    );
}
