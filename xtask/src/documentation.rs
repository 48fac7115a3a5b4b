//! Runs rustdoc over the workspace, once for two stages: its warnings are errors, and its JSON has the public items for `compat`.

use crate::Outcome;
use crate::stage::succeed;
use crate::workspace::{Workspace, metadata, packages, targets};
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::sync::OnceLock;

/// Set when cargo starts this program in place of rustdoc.
const AS_RUSTDOC: &str = "SAGA_XTASK_AS_RUSTDOC";

/// Whether cargo has started this program in place of rustdoc.
pub(crate) fn is_rustdoc() -> bool {
    std::env::var_os(AS_RUSTDOC).is_some()
}

/// Runs rustdoc with its unstable JSON output allowed. If cargo itself saw `RUSTC_BOOTSTRAP`, it would build dependencies again.
pub(crate) fn rustdoc() -> ExitCode {
    match Command::new("rustdoc").args(std::env::args_os().skip(1)).env("RUSTC_BOOTSTRAP", "1").status() {
        Ok(status) if status.success() => ExitCode::SUCCESS,
        Ok(_) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("rustdoc cannot be started: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Documents the workspace, unless this process has done so. Returns the folder with one JSON file for each crate.
pub(crate) fn json(workspace: &Workspace) -> Outcome<PathBuf> {
    static DOCUMENTED: OnceLock<Outcome<()>> = OnceLock::new();
    DOCUMENTED.get_or_init(|| document(workspace)).clone().map(|()| workspace.target.join("doc"))
}

fn document(workspace: &Workspace) -> Outcome<()> {
    // With `--examples` cargo chooses the features that `lints` has checked the dependencies with. It then documents only the targets that are named.
    let mut doc = workspace.cargo(&["doc", "--workspace", "--all-features", "--no-deps", "--lib", "--examples"]);
    for package in packages(&metadata(&workspace.root, &["--no-deps"])?) {
        let library = targets(package).find(|target| target["kind"][0] == "lib");
        let programs = targets(package).filter(|target| target["kind"][0] == "bin" && target["doc"] == true);
        for name in programs.filter_map(|program| program["name"].as_str()) {
            // As by default: a program with the name of its library would overwrite the library's file.
            if library.is_none_or(|library| library["name"] != name.replace('-', "_")) {
                doc.args(["--bin", name]);
            }
        }
    }
    let own = std::env::current_exe().map_err(|error| format!("xtask cannot find its own path: {error}"))?;
    doc.env("RUSTDOC", own).env(AS_RUSTDOC, "1");
    doc.env("RUSTDOCFLAGS", "-Zunstable-options --output-format json -D warnings");
    reuse_checks_of_clippy(&mut doc);
    succeed(doc)
}

/// Rustdoc needs the crates of the workspace checked. Under the variables that `cargo clippy -- -D warnings` sets, cargo finds the
/// results of the stage `lints`. Should clippy change them, the crates are only checked once more.
fn reuse_checks_of_clippy(doc: &mut Command) {
    let driver = std::env::var_os("CARGO").map(|cargo| PathBuf::from(cargo).with_file_name("clippy-driver"));
    if let Some(driver) = driver.filter(|driver| driver.exists()) {
        doc.env("RUSTC_WORKSPACE_WRAPPER", driver).env("CLIPPY_ARGS", "-D__CLIPPY_HACKERY__warnings__CLIPPY_HACKERY__");
    }
}
