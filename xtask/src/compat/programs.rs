//! Builds the frozen programs, and runs their tests apart from the listed ones.

use super::exceptions::{Exceptions, Kind};
use super::{FOLDER, overlay};
use crate::Result;
use crate::command::command_line;
use crate::compiler;
use crate::files::{read, write};
use crate::runners::{run_nextest, test_threads};
use crate::stage::{Count, Failed};
use crate::workspace::Workspace;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The heading of the settings to which the filter is added.
const PROFILE: &str = "[profile.default]\n";

/// Settings that start the tests that wait for 30 to 60 seconds first, so that they do not run alone at the end.
const WAITING_TESTS_FIRST: &str = "
[[profile.default.overrides]]
filter = '''
package(stored-ce32de8)
| test(versions::a_changed_output_type_sets_the_run_aside)
| test(bad_input::what_would_not_survive_the_journal)
| test(webhook_receiving::money_after_its_undo)
| test(outage::outage_sends_one_notice)
'''
priority = 100
";

/// What the compiler reported. Cargo repeats it for targets that are already built.
pub(super) struct Build {
    /// The warnings, in rustc's JSON format.
    pub(super) diagnostics: Vec<Value>,
    /// The canonical paths of the source files.
    pub(super) files: BTreeSet<PathBuf>,
}

/// Builds the programs and their tests.
pub(super) fn build(workspace: &Workspace) -> Result<Build> {
    overlay::generate(workspace)?;
    overlay::check_features(workspace)?;
    let arguments = ["build", "--profile", "test", "--keep-going", "--message-format", "json"];
    let (succeeded, messages) = json_lines(cargo(workspace, &arguments)?)?;
    let diagnostics = Vec::from_iter(messages.iter().map(|line| line["message"].clone()).filter(Value::is_object));
    if !succeeded {
        let errors = diagnostics.iter().filter(|diagnostic| diagnostic["level"] == "error");
        let errors = String::from_iter(errors.filter_map(|error| error["rendered"].as_str()));
        return Err(format!("{errors}A program of an earlier release no longer compiles."));
    }
    let is_frozen = |line: &&Value| line["manifest_path"].as_str().is_some_and(|path| path.contains(FOLDER));
    let mut files = BTreeSet::new();
    for artifact in messages.iter().filter(|line| line["reason"] == "compiler-artifact").filter(is_frozen) {
        files.extend(source_files(&overlay::folder(workspace), artifact)?);
    }
    Ok(Build { diagnostics, files })
}

/// Reads the source files of a target from the dependency file beside its output.
fn source_files(overlay: &Path, artifact: &Value) -> Result<Vec<PathBuf>> {
    let mut sources = Vec::from_iter(artifact["target"]["src_path"].as_str().map(PathBuf::from));
    for output in artifact["filenames"].as_array().into_iter().flatten().filter_map(Value::as_str).map(Path::new) {
        let stem = output.file_stem().unwrap_or_default().to_string_lossy();
        let name = if output.extension().is_some() { stem.strip_prefix("lib").unwrap_or(&stem) } else { &stem };
        let dependencies = output.with_file_name(format!("{name}.d"));
        if dependencies.exists() {
            sources.extend(read(&dependencies)?.split_whitespace().map(|path| overlay.join(path)));
        }
    }
    Ok(sources.iter().filter_map(|path| path.canonicalize().ok()).collect())
}

/// Runs the tests that [`build`] has built.
pub(super) fn test(workspace: &Workspace, exceptions: &Exceptions) -> Result<Count, Failed> {
    let (succeeded, lists) = json_lines(cargo(workspace, &["nextest", "list", "--message-format", "json"])?)?;
    let list = match lists.first() {
        Some(list) if succeeded => list,
        _ => return Err("nextest cannot list the tests of the frozen programs".to_owned().into()),
    };
    // The filter is too long for a command line that people read.
    let config = overlay::folder(workspace).join("nextest.toml");
    let profile = format!("{PROFILE}default-filter = '''{}'''\n", filter(list, exceptions, workspace.is_short));
    let settings = read(&workspace.root.join(FOLDER).join(".config/nextest.toml"))?;
    write(&config, &(settings.replacen(PROFILE, &profile, 1) + WAITING_TESTS_FIRST))?;
    let mut command = cargo(workspace, &["nextest", "run", "--test-threads", &test_threads()])?;
    command.arg("--config-file").arg(config);
    run_nextest(&overlay::folder(workspace), command)
}

/// Returns the nextest filter that selects the tests to run. `list` is the output of `nextest list`.
fn filter(list: &Value, exceptions: &Exceptions, is_short: bool) -> String {
    let mut filter = "all()".to_owned();
    for (binary, suite) in list["rust-suites"].as_object().into_iter().flatten() {
        let in_folder = suite["cwd"].as_str().and_then(|folder| folder.rsplit_once(FOLDER));
        let release = in_folder.and_then(|(_, path)| path.split('/').nth(1)).unwrap_or_default();
        for test in suite["testcases"].as_object().into_iter().flat_map(|tests| tests.keys()) {
            let is_slow = exceptions.has(release, Kind::SlowTest, test);
            if exceptions.has(release, Kind::Test, test) || (is_slow && is_short) {
                filter.push_str(&format!("\n& not (binary_id(={binary}) & test(={test}))"));
            }
        }
    }
    filter
}

/// Returns a cargo command for the tests of the generated workspace.
fn cargo(workspace: &Workspace, arguments: &[&str]) -> Result<Command> {
    let mut command = compiler::cargo(workspace, arguments)?;
    command.args(["--test", "*", "--manifest-path"]).arg(overlay::folder(workspace).join("Cargo.toml"));
    // Share only the intermediate files. The frozen examples have the same names as the current examples, and would
    // overwrite their binaries.
    command.env("CARGO_BUILD_BUILD_DIR", &workspace.target).env("CARGO_TARGET_DIR", workspace.target.join("frozen"));
    Ok(command)
}

/// Runs a command. Returns whether it succeeded, and the JSON values that it printed.
fn json_lines(mut command: Command) -> Result<(bool, Vec<Value>)> {
    let line = command_line(&command);
    println!("  $ {line}");
    let output = command.stderr(Stdio::inherit()).output().map_err(|error| format!("cannot run `{line}`: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout);
    Ok((output.status.success(), text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_slow_test_is_skipped_only_in_the_short_check() {
        let suite = |folder: &str| json!({ "cwd": folder, "testcases": { "slow": {}, "wrong": {} } });
        let list = json!({ "rust-suites": { "a": suite("x/tests/compat/r/a"), "b": suite("x/tests/compat/other/b") } });
        let text = "[corrects a wrong result]\nr test wrong\n  Why.\n[too slow for CI]\nr test slow\n  Why.";
        let exceptions = Exceptions::parse(text).unwrap();
        assert_eq!(filter(&list, &exceptions, false), "all()\n& not (binary_id(=a) & test(=wrong))");
        assert!(filter(&list, &exceptions, true).contains("test(=slow)"));
    }
}
