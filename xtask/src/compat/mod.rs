//! Whether what was written for an earlier release still compiles and works: its programs are built and run, its public items looked for.
//!
//! Each release has a folder below `tests/compat`; the README there says what is in it. Decides nothing about how items are written: see `saga-items`.

mod items;
mod overlay;

use crate::Outcome;
use crate::compiler::{self, FROZEN_PROGRAMS as FOLDER, ITEMS_TOOL};
use crate::junit::counted;
use crate::stage::{Count, Failed, succeed};
use crate::tools;
use crate::workspace::{INTERNAL_CRATES, Workspace};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The public items of one crate, one a line; by the crate's name.
type Lists = BTreeMap<String, String>;

/// Runs both checks, and writes the lists that a new release would promise.
pub(crate) fn run(workspace: &Workspace) -> Outcome<()> {
    let count = check(workspace).map_err(|failed| failed.why)?;
    let kept =
        releases(workspace)?.iter().map(|release| lists(&release.join("public"))).collect::<Outcome<Vec<_>>>()?;
    current_lists(workspace, &kept.iter().flat_map(Lists::keys).map(String::as_str).collect(), "documented")?;
    println!("\n{count}");
    Ok(())
}

/// Both checks. A failure of the first does not hide what the second finds.
pub(crate) fn check(workspace: &Workspace) -> Result<Count, Failed> {
    let (mut count, mut whys) = (Count::default(), Vec::new());
    for result in [public_items(workspace), programs(workspace)] {
        match result {
            Ok(passed) => count = count.plus(passed),
            Err(failed) => {
                count = count.plus(failed.count);
                whys.push(failed.why);
            }
        }
    }
    if whys.is_empty() { Ok(count) } else { Err(Failed { why: whys.join("\n\n"), count }) }
}

/// The build of the frozen programs.
pub(crate) fn build_commands(workspace: &Workspace) -> Vec<Command> {
    cargo_for_programs(workspace, &["test", "--no-run"]).into_iter().collect()
}

/// The folders of the releases. Those of other commits have stored runs, and promise no items.
fn releases(workspace: &Workspace) -> Outcome<Vec<PathBuf>> {
    let mut found = entries(&workspace.root.join(FOLDER))?;
    found.retain(|path| path.join("public").is_dir());
    found.sort();
    if found.is_empty() { Err(format!("{FOLDER} has no release")) } else { Ok(found) }
}

fn entries(folder: &Path) -> Outcome<Vec<PathBuf>> {
    let cannot = |error| format!("{} cannot be read: {error}", folder.display());
    let entries = std::fs::read_dir(folder).map_err(cannot)?;
    entries.map(|entry| entry.map(|entry| entry.path()).map_err(cannot)).collect()
}

fn lists(folder: &Path) -> Outcome<Lists> {
    let read = |path: PathBuf| {
        let text =
            std::fs::read_to_string(&path).map_err(|error| format!("{} cannot be read: {error}", path.display()))?;
        Ok((path.file_stem().unwrap_or_default().to_string_lossy().into_owned(), text))
    };
    entries(folder)?.into_iter().map(read).collect()
}

/// The program that turns rustdoc's JSON into a list. Outside the incremental checks, the stage `build` has built it.
fn items_tool(workspace: &Workspace) -> Command {
    if workspace.incremental {
        workspace.cargo(&["run", "--quiet", "--package", ITEMS_TOOL, "--"])
    } else {
        Command::new(workspace.target.join("debug").join(ITEMS_TOOL))
    }
}

/// Lists `which` items of the current code, `all` or `documented`, in a folder of that name below `target/compat`.
fn current_lists(workspace: &Workspace, crates: &BTreeSet<&str>, which: &str) -> Outcome<Lists> {
    let (json, folder) = (compiler::documentation(workspace)?, workspace.target.join("compat").join(which));
    std::fs::create_dir_all(&folder).map_err(|error| format!("cannot create {}: {error}", folder.display()))?;
    for &name in crates {
        let inlined = if name == "saga_core" { INTERNAL_CRATES } else { &[] };
        let files = std::iter::once(name.to_owned()).chain(inlined.iter().map(|name| name.replace('-', "_")));
        let mut items = items_tool(workspace);
        items.arg(which).arg(folder.join(name).with_extension("txt"));
        items.args(files.map(|name| json.join(name).with_extension("json")));
        succeed(items)?;
    }
    lists(&folder)
}

fn public_items(workspace: &Workspace) -> Result<Count, Failed> {
    let mut kept = Vec::new();
    for release in releases(workspace)? {
        let lists = lists(&release.join("public"))?;
        kept.push((release, lists));
    }
    let crates = kept.iter().flat_map(|(_, lists)| lists.keys().map(String::as_str)).collect();
    let today = current_lists(workspace, &crates, "all")?;
    let mut why = String::new();
    for (release, lists) in kept {
        let name = release.file_name().unwrap_or_default().to_string_lossy();
        let gone = items::gone(&lists, &today);
        if !gone.is_empty() {
            why.push_str(&format!("\nof {name}:"));
        }
        why.extend(gone.iter().map(|gone| format!("\n{gone}")));
    }
    if why.is_empty() {
        return Ok(Count::ONE);
    }
    Err(format!(
        "public items of an earlier release are gone, or are not what they were:{why}\n\
         Keep the old name beside the new one: `#[deprecated] pub type Old = New;`, `#[deprecated] pub fn old(..)`, `pub use New as Old`."
    )
    .into())
}

/// A cargo command for all tests of the frozen programs.
fn cargo_for_programs(workspace: &Workspace, arguments: &[&str]) -> Outcome<Command> {
    overlay::generate(workspace)?;
    let mut command = compiler::cargo(workspace, arguments)?;
    command.args(["--test", "*", "--manifest-path"]).arg(overlay::folder(workspace).join("Cargo.toml"));
    // Only intermediate files are shared: the frozen examples have the names of the current ones, which the tests may be running.
    command.env("CARGO_BUILD_BUILD_DIR", &workspace.target).env("CARGO_TARGET_DIR", workspace.target.join("frozen"));
    Ok(command)
}

fn programs(workspace: &Workspace) -> Result<Count, Failed> {
    tools::nextest(workspace)?;
    tools::postgres()?;
    let command = cargo_for_programs(workspace, &["nextest", "run", "--test-threads", &tools::test_threads()])?;
    // Nextest writes its report below the workspace that it runs, whatever the target folder is.
    counted(&overlay::folder(workspace).join("target"), command).map_err(|failed| Failed {
        why: format!(
            "{}\nA program of an earlier release no longer compiles or no longer works. Do not change it: restore what it uses, as a \
             deprecated alias if there is a new name. For stored data, write a migration or read the old format.",
            failed.why
        ),
        count: failed.count,
    })
}
