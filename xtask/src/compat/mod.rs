//! The compatibility check: the public items of earlier releases must still exist, and their programs must still work.
//!
//! Each release has a folder in `tests/compat`, whose README describes the contents. `saga-items` defines the format of
//! the item lists.

mod items;
mod overlay;

use crate::Result;
use crate::command::run_command;
use crate::compiler::{self, FROZEN_PROGRAMS as FOLDER, ITEMS_TOOL};
use crate::runners::{run_nextest, test_threads};
use crate::stage::{Count, Failed};
use crate::tools::Tool;
use crate::tools::crates::NEXTEST;
use crate::workspace::{INTERNAL_CRATES, Workspace};
use saga_programs::Program;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The tools that the programs of earlier releases need.
pub(crate) const NEEDS: &[Tool] =
    &[Tool::Crate(&NEXTEST), Tool::System(Program::Postgres), Tool::System(Program::MySql)];

/// Maps a crate's name to its public items, one per line.
type Lists = BTreeMap<String, String>;

/// Runs the compatibility check. Also writes the current lists of documented items, to be frozen at the next release.
pub(crate) fn run(workspace: &Workspace) -> Result<()> {
    // The second check runs even if the first fails.
    let count = match (public_items(workspace), programs(workspace)) {
        (Ok(items), Ok(programs)) => items.plus(programs),
        (items, programs) => {
            return Err(Vec::from_iter([items, programs].into_iter().filter_map(|result| Some(result.err()?.message)))
                .join("\n\n"));
        }
    };
    let released =
        releases(workspace)?.iter().map(|release| lists(&release.join("public"))).collect::<Result<Vec<_>>>()?;
    current_lists(workspace, &released.iter().flat_map(Lists::keys).map(String::as_str).collect(), "documented")?;
    println!("\n{count}");
    Ok(())
}

/// Returns the folders of the releases. Folders of unreleased commits are skipped, because they have no item lists.
fn releases(workspace: &Workspace) -> Result<Vec<PathBuf>> {
    let mut found = entries(&workspace.root.join(FOLDER))?;
    found.retain(|path| path.join("public").is_dir());
    found.sort();
    if found.is_empty() { Err(format!("{FOLDER} has no release")) } else { Ok(found) }
}

fn entries(folder: &Path) -> Result<Vec<PathBuf>> {
    let read_error = |error| format!("cannot read {}: {error}", folder.display());
    let entries = std::fs::read_dir(folder).map_err(read_error)?;
    entries.map(|entry| entry.map(|entry| entry.path()).map_err(read_error)).collect()
}

fn lists(folder: &Path) -> Result<Lists> {
    let read = |path: PathBuf| {
        let text =
            std::fs::read_to_string(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
        Ok((path.file_stem().unwrap_or_default().to_string_lossy().into_owned(), text))
    };
    entries(folder)?.into_iter().map(read).collect()
}

/// Returns the command that turns rustdoc's JSON into an item list. In non-incremental checks, the `build` stage has
/// already built the tool.
fn items_tool(workspace: &Workspace) -> Command {
    if workspace.incremental {
        workspace.cargo(&["run", "--quiet", "--package", ITEMS_TOOL, "--"])
    } else {
        Command::new(workspace.target.join("debug").join(ITEMS_TOOL))
    }
}

/// Lists the items of the current code. `which` is `all` or `documented`. The lists go to `target/compat/{which}`.
fn current_lists(workspace: &Workspace, crates: &BTreeSet<&str>, which: &str) -> Result<Lists> {
    let (json, folder) = (compiler::documentation(workspace)?, workspace.target.join("compat").join(which));
    std::fs::create_dir_all(&folder).map_err(|error| format!("cannot create {}: {error}", folder.display()))?;
    for &name in crates {
        let inlined = if name == "saga_core" { INTERNAL_CRATES } else { &[] };
        let files = std::iter::once(name.to_owned()).chain(inlined.iter().map(|name| name.replace('-', "_")));
        let mut items = items_tool(workspace);
        items.arg(which).arg(folder.join(name).with_extension("txt"));
        items.args(files.map(|name| json.join(name).with_extension("json")));
        run_command(items)?;
    }
    lists(&folder)
}

/// Checks that the public items of earlier releases still exist.
pub(crate) fn public_items(workspace: &Workspace) -> Result<Count, Failed> {
    let mut released = Vec::new();
    for release in releases(workspace)? {
        let lists = lists(&release.join("public"))?;
        released.push((release, lists));
    }
    let crates = released.iter().flat_map(|(_, lists)| lists.keys().map(String::as_str)).collect();
    // `all` includes `#[doc(hidden)]` items: hiding a released item does not withdraw it.
    let current = current_lists(workspace, &crates, "all")?;
    let mut message = String::new();
    for (release, lists) in released {
        let name = release.file_name().unwrap_or_default().to_string_lossy();
        let broken = items::broken_items(&lists, &current);
        if !broken.is_empty() {
            message.push_str(&format!("\nrelease {name}:"));
        }
        message.extend(broken.iter().map(|broken| format!("\n{broken}")));
    }
    if message.is_empty() {
        return Ok(Count::passed(1));
    }
    Err(format!(
        "public items of an earlier release were removed or changed:{message}\n\
         Keep the old name as well: `pub type Old = New;`, `pub fn old(..)` or `pub use New as Old`, with `#[doc(hidden)]`."
    )
    .into())
}

/// Builds and runs the tests of the frozen programs, which are the programs of earlier releases.
pub(crate) fn programs(workspace: &Workspace) -> Result<Count, Failed> {
    overlay::generate(workspace)?;
    overlay::check_features(workspace)?;
    let mut command = compiler::cargo(workspace, &["nextest", "run", "--test-threads", &test_threads()])?;
    command.args(["--test", "*", "--manifest-path"]).arg(overlay::folder(workspace).join("Cargo.toml"));
    // Share only the intermediate files. The frozen examples have the same names as the current examples, and would
    // overwrite their binaries.
    command.env("CARGO_BUILD_BUILD_DIR", &workspace.target).env("CARGO_TARGET_DIR", workspace.target.join("frozen"));
    run_nextest(&overlay::folder(workspace), command).map_err(|failed| Failed {
        message: format!(
            "{}\nA program of an earlier release no longer compiles or no longer works. Do not change it: restore what it uses, as a \
             hidden alias if there is a new name. For stored data, write a migration or read the old format.",
            failed.message
        ),
        count: failed.count,
    })
}
