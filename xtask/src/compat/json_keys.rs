//! Compares the keys of each release's JSON outputs with the current ones. `saga-items` defines the format of the lists.

use super::exceptions::{Exceptions, Kind};
use super::items_tool;
use super::release::Release;
use crate::Result;
use crate::command::run_command;
use crate::files::{entries, read};
use crate::workspace::Workspace;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

const LIST: &str = "surface/json_keys.txt";

/// Maps an output to its keys.
type Outputs<'a> = BTreeMap<&'a str, BTreeSet<&'a str>>;

/// Returns a message for each key that a release wrote and the current code does not write. `aliases` maps the former
/// names of public types to the current ones.
pub(super) fn lost(
    workspace: &Workspace,
    aliases: &BTreeMap<&str, &str>,
    exceptions: &Exceptions,
) -> Result<Vec<String>> {
    let current = list(workspace, &workspace.root, &[], &workspace.target.join("compat/json_keys.txt"))?;
    let mut messages = Vec::new();
    for release in Release::all(workspace)? {
        match release.recorded_list(LIST, || list_of_commit(workspace, &release)) {
            Ok(list) => messages.extend(compare(&release.name, &parse(&list), &parse(&current), aliases, exceptions)),
            Err(message) => messages.push(message),
        }
    }
    Ok(messages)
}

fn list(workspace: &Workspace, checkout: &Path, item_lists: &[PathBuf], file: &Path) -> Result<String> {
    let mut tool = items_tool(workspace);
    tool.arg("json-keys").arg(file).arg(checkout).args(item_lists);
    run_command(tool)?;
    read(file)
}

fn list_of_commit(workspace: &Workspace, release: &Release) -> Result<String> {
    let archive = release.scratch.join("sources.tar");
    release.git(&["archive", "--output", &archive.to_string_lossy(), &release.name, "saga-*"])?;
    let mut unpack = Command::new("tar");
    unpack.arg("-xf").arg(&archive).arg("-C").arg(&release.scratch);
    run_command(unpack)?;
    let item_lists = entries(&release.folder.join("public"))?;
    list(workspace, &release.scratch, &item_lists, &release.scratch.join("json_keys.txt"))
}

fn parse(list: &str) -> Outputs<'_> {
    let lines = list.lines().filter_map(|line| line.split_once(": "));
    lines.map(|(output, keys)| (output, keys.split(' ').collect())).collect()
}

fn compare(
    release: &str,
    released: &Outputs<'_>,
    current: &Outputs<'_>,
    aliases: &BTreeMap<&str, &str>,
    exceptions: &Exceptions,
) -> Vec<String> {
    let mut messages = Vec::new();
    for (&output, keys) in released {
        let name = aliases.get(output).copied().unwrap_or(output);
        let mut missing = keys.clone();
        let mut remove_keys_of = |name: &str| {
            missing.retain(|key| !current.get(name).is_some_and(|written| written.contains(key)));
            missing.is_empty()
        };
        if remove_keys_of(name) {
            continue;
        }
        // The literals of one file may have moved to several places.
        for successor in exceptions.replacement(release, Kind::Output, output).unwrap_or_default().split(' ') {
            remove_keys_of(successor);
        }
        missing.retain(|key| !exceptions.has(release, Kind::Key, &format!("{output} {key}")));
        let message = |key| format!("release {release} wrote the key `{key}` in `{output}`, and this code does not");
        messages.extend(missing.iter().map(message));
    }
    messages
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lost_keys(current: &str, exceptions: &str) -> Vec<String> {
        let aliases = BTreeMap::from([("Former", "Renamed")]);
        let exceptions = Exceptions::parse(exceptions).unwrap();
        compare("r", &parse("Former: a\nRun: b c"), &parse(current), &aliases, &exceptions)
    }

    #[test]
    fn a_lost_key_is_reported_although_another_output_has_it() {
        assert_eq!(lost_keys("Renamed: a\nRun: b c d", ""), [""; 0]);
        let expected = ["release r wrote the key `c` in `Run`, and this code does not"];
        assert_eq!(lost_keys("Renamed: a c\nRun: b", ""), expected);
    }

    #[test]
    fn an_output_that_has_moved_keeps_its_keys() {
        let moved = "[changes nothing for users]\nr output Run => Moved\n  Why.";
        assert_eq!(lost_keys("Renamed: a\nMoved: b c", moved), [""; 0]);
        assert_eq!(lost_keys("Renamed: a\nMoved: b", moved).len(), 1);
    }
}
