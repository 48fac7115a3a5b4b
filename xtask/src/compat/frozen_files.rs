//! Checks that the programs of a release are complete, and byte for byte as they were at its commit.

use super::FOLDER;
use super::exceptions::{Exceptions, Kind};
use super::release::Release;
use crate::Result;
use crate::files::entries;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The list of a release's files. Each line is a git blob ID and a path.
const LIST: &str = "released.txt";

/// Every file that a release has in these folders must be here: its accepted programs, book examples and shop.
const REQUIRED: &[&str] = &["tests/ui/pass", "tests/tests/accepted", "book/snippets", "examples/shop"];

/// The parts of a release's folder that were written for this check.
const NOT_RELEASED: &[&str] = &["public", "stored", "surface", "together", "rustfmt.toml", LIST];

/// Maps a path in the release to its blob ID.
type Blobs = BTreeMap<String, String>;

/// Returns a message for each file that was edited, added or left out.
pub(super) fn differences(release: &Release, exceptions: &Exceptions) -> Result<Vec<String>> {
    let present = present_blobs(release)?;
    let list = release.recorded_list(LIST, || list_of_commit(release, &present))?;
    let pairs = list.lines().filter_map(|line| line.split_once(' '));
    let released = pairs.map(|(blob, path)| (path.to_owned(), blob.to_owned())).collect();
    Ok(compare(&release.name, &released, &present, exceptions))
}

/// Returns a message for each frozen Rust file that is in no target, as happens if somebody removes its `mod` line.
pub(super) fn not_compiled(release: &Release, compiled: &BTreeSet<PathBuf>) -> Result<Vec<String>> {
    let is_compiled = |path: &String| release.folder.join(path).canonicalize().is_ok_and(|it| compiled.contains(&it));
    let mut paths = frozen_paths(&release.folder, Path::new(""))?;
    paths.retain(|path| path.ends_with(".rs") && !is_compiled(path));
    Ok(paths.iter().map(|path| format!("{FOLDER}/{}/{path} is not compiled", release.name)).collect())
}

fn compare(release: &str, released: &Blobs, present: &Blobs, exceptions: &Exceptions) -> Vec<String> {
    let mut messages = Vec::new();
    for path in BTreeSet::from_iter(released.keys().chain(present.keys())) {
        let problem = match (released.get(path), present.get(path)) {
            (Some(then), Some(now)) if then == now => continue,
            (Some(_), Some(_)) => "was edited: restore it, and fix the library instead",
            (None, _) => "is not a file of that release",
            (_, None) if exceptions.has(release, Kind::File, path) => continue,
            (_, None) => "is missing",
        };
        messages.push(format!("{FOLDER}/{release}/{path} {problem}"));
    }
    messages
}

/// Manifests are not frozen, because the packages of all releases share one workspace, and need names of their own.
fn is_frozen(path: &Path) -> bool {
    !path.ends_with("Cargo.toml") && !NOT_RELEASED.iter().any(|part| path.starts_with(part))
}

/// Returns the frozen files in a subfolder, relative to the release's folder.
fn frozen_paths(release: &Path, subfolder: &Path) -> Result<Vec<String>> {
    let mut paths = Vec::new();
    for entry in entries(&release.join(subfolder))? {
        let path = subfolder.join(entry.file_name().unwrap_or_default());
        match (is_frozen(&path), entry.is_dir()) {
            (true, true) => paths.extend(frozen_paths(release, &path)?),
            (true, false) => paths.push(path.to_string_lossy().into_owned()),
            (false, _) => {}
        }
    }
    Ok(paths)
}

fn present_blobs(release: &Release) -> Result<Blobs> {
    let paths = frozen_paths(&release.folder, Path::new(""))?;
    let files = Vec::from_iter(paths.iter().map(|path| format!("{FOLDER}/{}/{path}", release.name)));
    let mut arguments = vec!["hash-object", "--no-filters", "--"];
    arguments.extend(files.iter().map(String::as_str));
    Ok(paths.into_iter().zip(release.git(&arguments)?.lines().map(str::to_owned)).collect())
}

/// Lists the commit's files that are required or present.
fn list_of_commit(release: &Release, present: &Blobs) -> Result<String> {
    let tree = release.git(&["ls-tree", "-r", "--full-tree", &release.name])?;
    let mut list = String::new();
    for (details, path) in tree.lines().filter_map(|line| line.split_once('\t')) {
        let is_required = REQUIRED.iter().any(|folder| Path::new(path).starts_with(folder));
        if is_frozen(Path::new(path)) && (is_required || present.contains_key(path)) {
            let blob = details.rsplit(' ').next().unwrap_or_default();
            list.push_str(&format!("{blob} {path}\n"));
        }
    }
    Ok(list)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edited_added_and_missing_files_are_reported() {
        let blobs = |files: &[(&str, &str)]| files.iter().map(|&(path, blob)| (path.into(), blob.into())).collect();
        let released = blobs(&[("same", "1"), ("edited", "2"), ("missing", "3"), ("excepted", "4")]);
        let present = blobs(&[("same", "1"), ("edited", "5"), ("added", "6")]);
        let exceptions = Exceptions::parse("[cannot run here]\nr file excepted\nr file edited\n  Why.").unwrap();
        let expected = [
            "tests/compat/r/added is not a file of that release",
            "tests/compat/r/edited was edited: restore it, and fix the library instead",
            "tests/compat/r/missing is missing",
        ];
        assert_eq!(compare("r", &released, &present, &exceptions), expected);
    }
}
