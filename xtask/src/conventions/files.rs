//! Rules for single files: a module comment, a maximum length, and no machine-specific paths.

use super::files_below;
use std::path::Path;

/// The maximum length of a Rust file. A longer file usually has more than one responsibility.
const MAX_LINES: usize = 600;

/// Machine-specific folders. Each path is split into fragments, so that this file passes its own check.
const MACHINE_FOLDERS: &[&[&str]] = &[&["/", "work/"], &["/", "root/"], &["/", "tmp/"], &["/", "home/"]];

/// Returns whether a file is a compiler test case or a recorded expansion, whose exact text is the test.
fn is_test_case(path: &Path) -> bool {
    path.iter().any(|part| ["ui", "goldens", "expansions"].iter().any(|folder| part == *folder))
}

fn rust_violation(text: &str) -> Option<String> {
    let lines = text.lines().count();
    if !text.starts_with("//!") {
        Some("does not start with a `//!` line that describes the module".to_owned())
    } else if lines > MAX_LINES {
        Some(format!("has {lines} lines, more than {MAX_LINES}: split it"))
    } else {
        None
    }
}

/// Returns the numbers of the lines that contain a machine-specific absolute path.
fn machine_paths(text: &str) -> Vec<usize> {
    let has_machine_path = |line: &str| {
        MACHINE_FOLDERS.iter().map(|folder| folder.concat()).any(|folder| {
            line.match_indices(&folder).any(|(at, _)| {
                // In `target/tmp/` and `example.org/home/`, the match does not start an absolute path.
                let before = line[..at].chars().next_back();
                !before.is_some_and(|before| before.is_alphanumeric() || "_-.*})>".contains(before))
            })
        })
    };
    text.lines().enumerate().filter(|(_, line)| has_machine_path(line)).map(|(index, _)| index + 1).collect()
}

#[test]
fn every_file_follows_the_conventions() {
    let root = crate::workspace::root().unwrap();
    let mut violations = Vec::new();
    let mut rust_files = 0;
    for path in files_below(&root) {
        let relative = path.strip_prefix(&root).unwrap();
        // Skip binary files, such as images and databases.
        let Ok(text) = std::fs::read_to_string(&path) else { continue };
        let is_rust = path.extension().is_some_and(|extension| extension == "rs");
        rust_files += usize::from(is_rust);
        if is_rust && !is_test_case(relative) {
            violations.extend(rust_violation(&text).map(|violation| format!("{} {violation}", relative.display())));
        }
        for line in machine_paths(&text) {
            violations.push(format!("{}:{line} contains a machine-specific path", relative.display()));
        }
    }
    assert!(rust_files > 20, "only {rust_files} Rust files were found");
    assert!(violations.is_empty(), "violated conventions (see CONTRIBUTING.md):\n{}", violations.join("\n"));
}

#[test]
fn detects_each_kind_of_violation() {
    assert_eq!(rust_violation("//! A module.\n"), None);
    assert!(rust_violation("use std::fmt;\n").is_some());
    assert!(rust_violation("").is_some());
    assert!(rust_violation(&format!("//! A module.\n{}", "\n".repeat(MAX_LINES))).is_some());
    let temporary = MACHINE_FOLDERS[2].concat();
    assert_eq!(machine_paths(&format!("fine\nopen(\"{temporary}x\")\n`{temporary}`\nfile://{temporary}x")), [2, 3, 4]);
    assert_eq!(machine_paths(&format!("target{temporary}x and https://example.org{temporary}")), [0usize; 0]);
    assert!(is_test_case(Path::new("tests/ui/fail/a.rs")) && !is_test_case(Path::new("tests/src/guide.rs")));
}
