//! Generates the workspace in which the programs of earlier releases are built.
//!
//! Cargo reuses a crate's build only in a workspace where the crate has the same relative path and settings. The
//! generated workspace therefore copies the root `Cargo.toml`, changing only its member lists, and symlinks each
//! top-level directory that contains a member. That avoids compiling the library twice.

use super::FOLDER;
use crate::Result;
use crate::files::{entries, read, write};
use crate::workspace::Workspace;
use std::collections::BTreeSet;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

/// Returns the folder of the generated workspace.
pub(super) fn folder(workspace: &Workspace) -> PathBuf {
    workspace.target.join("frozen/workspace")
}

/// Creates or updates the workspace.
pub(super) fn generate(workspace: &Workspace) -> Result<()> {
    let root = &workspace.root;
    let overlay = folder(workspace);
    std::fs::create_dir_all(&overlay).map_err(|error| format!("cannot create {}: {error}", overlay.display()))?;
    let folders = workspace.members.iter().filter_map(|(_, folder)| folder.strip_prefix(root).ok()?.iter().next());
    for name in folders {
        link(&root.join(name), &overlay.join(name))?;
    }
    link(&root.join(FOLDER).join(".config"), &overlay.join(".config"))?;
    let mut members = packages_below(root, Path::new(FOLDER))?;
    members.sort();
    let manifest = with_members(&read(&root.join("Cargo.toml"))?, &members);
    // Clippy makes each crate depend on this file, so a newer one would rebuild the crates that were built here.
    let is_current = read(&overlay.join("Cargo.toml")).is_ok_and(|existing| existing == manifest);
    if !is_current {
        write(&overlay.join("Cargo.toml"), &manifest)?;
    }
    // The root's lock file selects dependencies that are already built. Cargo prunes the unused entries.
    write(&overlay.join("Cargo.lock"), &read(&root.join("Cargo.lock"))?)
}

/// Fails if a dependency has other features here than in the root workspace. Cargo would then build that dependency and
/// most of the library again, which takes minutes.
pub(super) fn check_features(workspace: &Workspace) -> Result<()> {
    let features = |root: &Path, selection: &[&str]| -> Result<BTreeSet<String>> {
        let mut tree = workspace.cargo(&["tree", "--prefix", "none", "--format", "{p}|{f}"]);
        tree.args(selection).arg("--manifest-path").arg(root.join("Cargo.toml"));
        let output = tree.output().map_err(|error| format!("cannot run `cargo tree`: {error}"))?;
        if !output.status.success() {
            return Err(format!("`cargo tree` failed: {}", String::from_utf8_lossy(&output.stderr)));
        }
        let lines = String::from_utf8_lossy(&output.stdout);
        Ok(lines.lines().filter(|line| !line.contains(FOLDER)).filter_map(name_and_features).collect())
    };
    let built = features(&workspace.root, &["--workspace", "--all-features"])?;
    let needed = features(&folder(workspace), &[])?;
    let name = |line: &str| line.split('|').next().map(str::to_owned);
    let differing: Vec<_> = needed.difference(&built).map(|line| name(line)).collect();
    let expected: Vec<&str> = built.iter().filter(|line| differing.contains(&name(line))).map(String::as_str).collect();
    if expected.is_empty() {
        return Ok(());
    }
    Err(format!("the frozen programs must use these features; add them to {FOLDER}/features:\n{}", expected.join("\n")))
}

/// Reduces a line of `cargo tree` to `name version|features`.
fn name_and_features(line: &str) -> Option<String> {
    let (package, features) = line.trim_end_matches(" (*)").split_once('|')?;
    Some(format!("{}|{features}", package.split(" (").next()?))
}

fn link(original: &Path, link: &Path) -> Result<()> {
    if link.read_link().is_ok_and(|target| target == original) {
        return Ok(());
    }
    // Replace any old link, because the checkout may have moved. A missing link is not an error.
    let _ = std::fs::remove_file(link);
    symlink(original, link).map_err(|error| format!("cannot create the link {}: {error}", link.display()))
}

/// Returns the packages in a folder and its subfolders, relative to the root.
fn packages_below(root: &Path, folder: &Path) -> Result<Vec<PathBuf>> {
    if root.join(folder).join("Cargo.toml").exists() {
        return Ok(vec![folder.to_owned()]);
    }
    let mut packages = Vec::new();
    for path in entries(&root.join(folder))?.iter().filter(|path| path.is_dir()) {
        packages.extend(packages_below(root, &folder.join(path.file_name().unwrap_or_default()))?);
    }
    Ok(packages)
}

/// Replaces the members of the root manifest. Cargo still treats the library crates as members, because they are path
/// dependencies, but they are not default members.
fn with_members(manifest: &str, members: &[PathBuf]) -> String {
    let line = |line: &str| match line.split_once(" = ") {
        Some(("members", _)) => format!("members = {members:?}\ndefault-members = {members:?}\n"),
        Some(("default-members" | "exclude", _)) => String::new(),
        _ => format!("{line}\n"),
    };
    manifest.lines().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_members_of_the_manifest_change() {
        let root = "[workspace]\nmembers = [\"a\"]\ndefault-members = [\"a\"]\nexclude = [\"old\"]\n\n[profile.test]\ndebug = true\n";
        let expected =
            "[workspace]\nmembers = [\"old/b\"]\ndefault-members = [\"old/b\"]\n\n[profile.test]\ndebug = true\n";
        assert_eq!(with_members(root, &["old/b".into()]), expected);
    }

    #[test]
    fn every_frozen_package_is_found() {
        let found = packages_below(&crate::workspace::root().unwrap(), Path::new(FOLDER)).unwrap();
        let has = |folder: &str| found.contains(&Path::new(FOLDER).join(folder));
        assert!(has("surface") && has("3d57176/examples/approval") && has("d2470ae/stored"), "{found:?}");
    }
}
