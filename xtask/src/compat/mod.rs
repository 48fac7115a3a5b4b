//! The compatibility check: the public items and JSON keys of earlier releases must still exist, and their programs
//! must still work, unchanged and without warnings.
//!
//! Each release has a folder in `tests/compat`, whose README describes the contents. `saga-items` defines the format of
//! the item lists.

mod exceptions;
mod frozen_files;
mod items;
mod json_keys;
mod overlay;
mod programs;
mod release;
mod warnings;

use crate::Result;
use crate::command::run_command;
use crate::compiler::{self, FROZEN_PROGRAMS as FOLDER, ITEMS_TOOL};
use crate::files::{entries, read};
use crate::stage::{Count, Failed};
use crate::tools::Tool;
use crate::tools::crates::NEXTEST;
use crate::workspace::{INTERNAL_CRATES, Workspace};
use exceptions::{Exceptions, Kind};
use release::Release;
use saga_programs::Program;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The tools that the programs of earlier releases need.
pub(crate) const NEEDS: &[Tool] = &[
    Tool::Crate(&NEXTEST),
    Tool::System(Program::Git),
    Tool::System(Program::Postgres),
    Tool::System(Program::MySql),
    Tool::System(Program::Promtool),
];

/// Maps a crate's name to its public items, one per line.
type Lists = BTreeMap<String, String>;

/// Runs the compatibility check. Also writes the current lists of documented items, to be frozen at the next release.
pub(crate) fn run(workspace: &Workspace) -> Result<()> {
    let released = Release::all(workspace)?.into_iter().map(|release| lists(&release.folder.join("public")));
    let released = released.collect::<Result<Vec<_>>>()?;
    current_lists(workspace, &released.iter().flat_map(Lists::keys).map(String::as_str).collect(), "documented")?;
    // The second check runs even if the first fails.
    let count = match (public_items(workspace), programs(workspace)) {
        (Ok(items), Ok(programs)) => items.plus(programs),
        (items, programs) => {
            return Err(Vec::from_iter([items, programs].into_iter().filter_map(|result| Some(result.err()?.message)))
                .join("\n\n"));
        }
    };
    println!("\n{count}");
    Ok(())
}

fn lists(folder: &Path) -> Result<Lists> {
    let list = |path: PathBuf| Ok((path.file_stem().unwrap_or_default().to_string_lossy().into_owned(), read(&path)?));
    entries(folder)?.into_iter().map(list).collect()
}

/// Returns the command that lists items and JSON keys. In non-incremental checks, the `build` stage has already built
/// the tool.
fn items_tool(workspace: &Workspace) -> Command {
    if workspace.incremental {
        workspace.cargo(&["run", "--quiet", "--package", ITEMS_TOOL, "--"])
    } else {
        Command::new(workspace.target.join("debug").join(ITEMS_TOOL))
    }
}

/// Lists the items of the current code. `which` is `all` or `documented`. The lists go to `target/compat/{which}`.
fn current_lists(workspace: &Workspace, crates: &BTreeSet<&str>, which: &str) -> Result<Lists> {
    let json = compiler::documentation(workspace)?;
    let folder = workspace.target.join("compat").join(which);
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

/// Checks that the public items and the JSON keys of earlier releases still exist.
pub(crate) fn public_items(workspace: &Workspace) -> Result<Count, Failed> {
    let exceptions = Exceptions::read(&workspace.root)?;
    let mut released = Vec::new();
    for release in Release::all(workspace)? {
        released.push((release.name, lists(&release.folder.join("public"))?));
    }
    let crates = released.iter().flat_map(|(_, lists)| lists.keys().map(String::as_str)).collect();
    // `all` includes `#[doc(hidden)]` items: hiding a released item does not withdraw it.
    let current = current_lists(workspace, &crates, "all")?;
    let mut problems = Vec::new();
    for (release, lists) in &released {
        let broken = items::broken_items(release, lists, &current, &exceptions);
        if !broken.is_empty() {
            problems.push(format!("public items of release {release} were removed or changed:"));
        }
        problems.extend(broken.iter().map(ToString::to_string));
    }
    problems.extend(json_keys::lost(workspace, &items::aliases(&current), &exceptions)?);
    problems.extend(exceptions.unused(&[Kind::Item, Kind::Output, Kind::Key]));
    with_problems(Ok(Count::passed(2)), problems)
}

/// Checks the frozen programs, which are the programs of earlier releases: they are unchanged, compile without a
/// warning, and pass their tests.
pub(crate) fn programs(workspace: &Workspace) -> Result<Count, Failed> {
    let exceptions = Exceptions::read(&workspace.root)?;
    let releases = Release::all(workspace)?;
    let mut problems = Vec::new();
    for release in &releases {
        problems.extend(frozen_files::differences(release, &exceptions).unwrap_or_else(|message| vec![message]));
    }
    // The results of an edited program would prove nothing.
    if !problems.is_empty() {
        return with_problems(Ok(Count::default()), problems);
    }
    let build = programs::build(workspace)?;
    for release in &releases {
        problems.extend(frozen_files::not_compiled(release, &build.files)?);
    }
    problems.extend(warnings::unexpected(&build.diagnostics, &exceptions));
    let tests = programs::test(workspace, &exceptions);
    problems.extend(exceptions.unused(&[Kind::File, Kind::Warning, Kind::Test, Kind::SlowTest]));
    with_problems(tests, problems)
}

/// Fails if the checks failed or there is a problem. All problems together count as one failed check.
fn with_problems(checks: Result<Count, Failed>, mut problems: Vec<String>) -> Result<Count, Failed> {
    let mut count = Count { failed: u64::from(!problems.is_empty()), ..Count::default() };
    match checks {
        Ok(passed) if problems.is_empty() => return Ok(passed),
        Ok(passed) => count = count.plus(passed),
        Err(failed) => {
            count = count.plus(failed.count);
            problems.push(failed.message);
        }
    }
    problems.push(format!("Do not change a released program. See \"When the check fails\" in {FOLDER}/README.md."));
    Err(Failed { message: problems.join("\n"), count })
}
