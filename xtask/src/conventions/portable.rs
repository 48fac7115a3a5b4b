//! The published crates and the examples must compile on Windows, so they may use Unix-only APIs and crates only under
//! `cfg`.
//!
//! The check scans rustfmt-formatted lines, which is far cheaper than building for another target.

use super::files_below;
use std::path::Path;

/// Paths that do not exist on Windows.
const UNIX_ONLY: &[&str] = &["::unix", "os::linux", "os::fd", "rustix::", "libc::"];

fn is_gate(line: &str) -> bool {
    let condition = line.strip_prefix("#[cfg(").or_else(|| line.strip_prefix("#![cfg(")).unwrap_or_default();
    !condition.contains("not(") && ["unix", "linux", "macos", "test"].iter().any(|name| condition.contains(name))
}

/// Returns the numbers of the lines that use a Unix-only path outside any item or statement with a `cfg`.
fn ungated(source: &str) -> Vec<usize> {
    let mut found = Vec::new();
    // The indentation of the gated item, and whether its first line is still to come.
    let mut gate: Option<(usize, bool)> = None;
    for (index, line) in source.lines().enumerate() {
        let code = line.trim_start();
        if code.is_empty() || code.starts_with("//") {
            continue;
        }
        if code.starts_with("#![") && is_gate(code) {
            break;
        }
        let indentation = line.len() - code.len();
        gate = match gate {
            Some((outer, true)) => Some((outer, code.starts_with("#["))),
            Some((outer, false)) if indentation > outer || code.starts_with([')', '{']) => gate,
            _ if is_gate(code) => Some((indentation, true)),
            _ => None,
        };
        if gate.is_none() && UNIX_ONLY.iter().any(|path| code.contains(path)) {
            found.push(index + 1);
        }
    }
    found
}

/// Returns whether a manifest depends unconditionally on `saga-cluster`, which needs Unix.
fn needs_cluster(manifest: &str) -> bool {
    let lines = manifest.lines().skip_while(|line| *line != "[dependencies]").skip(1);
    lines.take_while(|line| !line.starts_with('[')).any(|line| line.starts_with("saga-cluster"))
}

fn is_for_users(path: &Path) -> bool {
    let path = path.to_string_lossy();
    ["saga-", "typed-sagas", "examples"].iter().any(|start| path.starts_with(start))
        && !path.split(std::path::is_separator).any(|folder| folder == "tests")
}

#[test]
fn the_library_and_the_examples_need_unix_only_under_cfg() {
    let root = crate::workspace::root().unwrap();
    let mut violations = Vec::new();
    let mut rust_files = 0;
    for path in files_below(&root) {
        let relative = path.strip_prefix(&root).unwrap();
        let text = || std::fs::read_to_string(&path).unwrap();
        if is_for_users(relative) && relative.ends_with("Cargo.toml") && needs_cluster(&text()) {
            violations.push(format!("{} depends on saga-cluster", relative.display()));
        } else if is_for_users(relative) && relative.extension().is_some_and(|extension| extension == "rs") {
            rust_files += 1;
            violations.extend(ungated(&text()).iter().map(|line| format!("{}:{line}", relative.display())));
        }
    }
    assert!(rust_files > 20, "only {rust_files} Rust files were found");
    assert!(violations.is_empty(), "these need `cfg(unix)` to compile on Windows:\n{}", violations.join("\n"));
}

#[test]
fn a_cfg_covers_only_its_own_item() {
    let source = "#[cfg(unix)]\n#[inline]\nfn a() {\n    os::unix::a();\n}\nuse os::unix::b;\n\
                  #[cfg(unix)]\nuse os::unix::c;\nuse os::unix::d;\n#[cfg(not(unix))]\nuse os::unix::e;\n";
    assert_eq!(ungated(source), [6, 9, 11]);
    assert_eq!(ungated(&format!("#![cfg(unix)]\n{source}")), [0; 0]);
}
