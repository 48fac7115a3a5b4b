//! Measures whole builds as a user sees them: a cold `cargo build`, and another one after an edit.

use super::Options;
use super::measure::{Cost, cost_of, median};
use super::projects::{self, Program, Project};
use crate::command::command_line;
use crate::workspace::{NON_INCREMENTAL, Workspace};
use crate::{Result, files};
use std::path::Path;

/// The manifest up to its dependencies. Users depend on the library through git, so cargo does not compile it
/// incrementally. The profile gives the path dependency the same treatment.
const MANIFEST: &str = "\
[package]
name = \"programs\"
edition = \"2024\"

[workspace]

[profile.dev.package.\"*\"]
incremental = false

[dependencies]
";

const TABLE_HEADER: &str = "\
CPU seconds of `cargo build` in the default profile; a rebuild follows an edit of one step, and is the median
| library | program | cold build | of which dependencies | rebuild |
| --- | --- | --- | --- | --- |";

/// Builds each project from nothing, and prints the report.
pub(super) fn run(workspace: &Workspace, options: &Options) -> Result<()> {
    // Inside the checkout, cargo would apply `.cargo/config.toml`, which turns debug info off.
    let folder = std::env::temp_dir().join(format!("typed-sagas-builds-{}", std::process::id()));
    let mut rows = Vec::new();
    for project in projects::selected(workspace, options)? {
        let package = Package { workspace, folder: &folder };
        let measured = package.measure(&project, options.rounds);
        rows.extend(measured.map_err(|error| format!("{error}\nthe project is in {}", folder.display()))?);
        files::remove_folder(&folder)?;
    }
    println!("\n{TABLE_HEADER}\n{}", rows.join("\n"));
    Ok(())
}

/// The folder in which a project is built.
struct Package<'a> {
    workspace: &'a Workspace,
    folder: &'a Path,
}

impl Package<'_> {
    /// Returns a row of the table for each program.
    fn measure(&self, project: &Project, rounds: usize) -> Result<Vec<String>> {
        let library = &project.library;
        files::create(&self.folder.join("Cargo.toml"), format!("{MANIFEST}{}", project.dependencies))?;
        files::copy(&project.lock, &self.folder.join("Cargo.lock"))?;
        // A build of this empty library compiles only the dependencies.
        files::create(&self.folder.join("src/lib.rs"), "")?;
        self.cargo(&["fetch", "--target", "host-tuple"])?;
        eprintln!("{library}: building the dependencies");
        let dependencies = self.cargo(&["build", "--offline", "--lib"])?.cpu;
        let mut rows = Vec::new();
        for program in &project.programs {
            let name = &program.name;
            eprintln!("{library}: building {name}");
            let cold = dependencies + self.build(program, &program.source)?.cpu;
            let mut rebuilds = Vec::new();
            for round in 1..=rounds {
                rebuilds.push(self.build(program, &program.edited(round)?)?.cpu);
            }
            let row = format!("| {library} | {name} | {cold:.1} | {dependencies:.1} | {:.2} |", median(rebuilds));
            // The whole benchmark takes minutes, and a later build may fail.
            eprintln!("{row}");
            rows.push(row);
        }
        Ok(rows)
    }

    fn build(&self, program: &Program, source: &str) -> Result<Cost> {
        files::create(&self.folder.join(format!("src/bin/{}.rs", program.name)), source)?;
        self.cargo(&["build", "--offline", "--bin", &program.name])
    }

    fn cargo(&self, arguments: &[&str]) -> Result<Cost> {
        let mut cargo = self.workspace.cargo(arguments);
        cargo.arg("--quiet").current_dir(self.folder);
        for (name, _) in NON_INCREMENTAL {
            cargo.env_remove(name);
        }
        // A shared build folder or a wrapper such as sccache would keep the build from being cold.
        let target = self.folder.join("target");
        cargo.env("CARGO_TARGET_DIR", &target).env("CARGO_BUILD_BUILD_DIR", &target).env("RUSTC_WRAPPER", "");
        let line = command_line(&cargo);
        cost_of(cargo).map_err(|error| format!("`{line}` failed:\n{error}"))
    }
}
