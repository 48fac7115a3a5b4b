//! Compiles, lints and documents each crate of the workspace in one build.
//!
//! `cargo clippy` and `cargo doc` cannot reuse the results of `cargo build`, so each would process every dependency
//! again. Instead, this program acts as cargo's rustc wrapper for workspace members. It passes the arguments to clippy,
//! which is a complete compiler, and then to rustdoc. Every warning is an error.

use crate::Result;
use crate::command::run_command;
use crate::workspace::{SHORT, Workspace, metadata, packages, targets};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::OnceLock;

/// The folder with the programs of earlier releases, relative to the workspace root.
pub(crate) const FROZEN_PROGRAMS: &str = "tests/compat";

/// The program that lists the public items of a crate.
pub(crate) const ITEMS_TOOL: &str = "saga-items";

/// The program that follows the tutorial.
pub(crate) const TUTORIAL_TOOL: &str = "saga-tutorial";

/// The folder for rustdoc's JSON, inside that of the profile.
const DOCUMENTATION: &str = "doc";

/// The crates in which the tests spend most of their time: the engine with its simulator, the stores, and the
/// model-checking test in `saga-core/tests/ownership`.
const HOT_CRATES: &[&str] = &[
    "saga_model",
    "saga_store",
    "saga_engine",
    "saga_operator",
    "saga_simulate",
    "saga_postgres",
    "saga_mysql",
    "saga_sqlite",
    "ownership",
];

/// Flags that inline small functions and keep variables in registers, but retain the fast code generator of a debug
/// build. They halve the time of a simulation, and add only a ninth of the compile time that `opt-level = 1` would add.
/// The pass names belong to LLVM, and may change with the toolchain.
const LIGHT_OPTIMIZATION: &[&str] = &[
    "-Cpasses=function(sroa,instsimplify,simplifycfg) cgscc(inline,function(sroa,early-cse,simplifycfg)) globaldce",
    "-Cllvm-args=-inline-threshold=40",
];

/// Returns a cargo command that uses this program as the compiler.
pub(crate) fn cargo(workspace: &Workspace, arguments: &[&str]) -> Result<Command> {
    static WRAPPER: OnceLock<Result<PathBuf>> = OnceLock::new();
    let wrapper = WRAPPER.get_or_init(|| copy_of_this_program(workspace)).clone()?;
    let mut command = workspace.cargo(arguments);
    // Use `--config`, because tests that start cargo themselves would inherit an environment variable.
    command.arg("--config").arg(format!("build.rustc-workspace-wrapper={wrapper:?}"));
    Ok(command)
}

/// Builds every target with every feature.
pub(crate) fn build(workspace: &Workspace) -> Result<()> {
    let mut build = cargo(workspace, &["build", "--profile", "test", "--workspace", "--all-features"])?;
    // `--all-targets` would also build each target with `test = false` a second time, as a benchmark.
    build.args(["--lib", "--tests", "--examples", "--keep-going", "--bin", ITEMS_TOOL, "--bin", TUTORIAL_TOOL]);
    // Add only the binaries without tests. The other binaries are compiled, linted and documented by their test builds.
    let metadata = metadata(&workspace.root, &["--no-deps"])?;
    let untested =
        packages(&metadata).flat_map(targets).filter(|target| target["kind"][0] == "bin" && target["test"] == false);
    build.args(untested.filter_map(|program| program["name"].as_str()).flat_map(|name| ["--bin", name]));
    run_command(build)
}

/// Documents the libraries, unless [`build`] already has. Returns the folder with one JSON file for each library.
pub(crate) fn documentation(workspace: &Workspace) -> Result<PathBuf> {
    if workspace.incremental {
        run_command(cargo(workspace, &["check", "--workspace", "--all-features", "--lib", "--examples"])?)?;
    } else {
        build(workspace)?;
    }
    Ok(workspace.target.join("debug").join(DOCUMENTATION))
}

/// Copies this executable, because the build replaces the original while it runs.
fn copy_of_this_program(workspace: &Workspace) -> Result<PathBuf> {
    let copy = workspace.tools().join("compiler").with_extension(std::env::consts::EXE_EXTENSION);
    let copied =
        std::fs::create_dir_all(workspace.tools()).and_then(|()| std::fs::copy(std::env::current_exe()?, &copy));
    copied.map_err(|error| format!("cannot copy xtask to {}: {error}", copy.display()))?;
    Ok(copy)
}

/// Acts as the compiler, if cargo has started this program as one.
pub(crate) fn run_if_started_by_cargo() -> Option<ExitCode> {
    let mut arguments = std::env::args().skip(1);
    let rustc =
        arguments.next().map(PathBuf::from).filter(|path| path.file_stem().is_some_and(|name| name == "rustc"))?;
    let arguments: Vec<String> = arguments.collect();
    Some(if tools(&rustc, &arguments).into_iter().all(succeeds) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Returns the commands that replace this invocation of rustc.
fn tools(rustc: &Path, arguments: &[String]) -> Vec<Command> {
    // The warnings of a frozen program must not stop its build: `compat` compares them with its exceptions.
    if arguments.iter().any(|argument| Path::new(argument).starts_with(FROZEN_PROGRAMS)) {
        let mut plain = Command::new(rustc);
        plain.args(arguments).arg("--cap-lints=warn");
        return vec![plain];
    }
    let mut clippy = Command::new(rustc.with_file_name("clippy-driver"));
    clippy.arg(rustc).args(arguments).arg("-Dwarnings");
    if is_hot(arguments) {
        clippy.args(LIGHT_OPTIMIZATION);
    }
    let is_documented = std::env::var_os(SHORT).is_none() || is_published(arguments);
    let mut commands = vec![clippy];
    if is_documented && let Some(arguments) = rustdoc_arguments(arguments) {
        let mut rustdoc = Command::new(rustc.with_file_name("rustdoc"));
        // The JSON output is unstable.
        rustdoc.args(arguments).env("RUSTC_BOOTSTRAP", "1");
        commands.push(rustdoc);
    }
    commands
}

fn succeeds(mut tool: Command) -> bool {
    let status = tool.status().inspect_err(|error| eprintln!("cannot start {:?}: {error}", tool.get_program()));
    status.is_ok_and(|status| status.success())
}

/// Returns whether the arguments build a published crate. Cargo passes its root file relative to the workspace root.
fn is_published(arguments: &[String]) -> bool {
    let root = arguments.iter().find(|argument| argument.ends_with(".rs"));
    root.is_some_and(|root| root.starts_with("saga-") || root.starts_with("typed-sagas"))
}

/// Returns whether the arguments build one of [`HOT_CRATES`]. A library's unit tests are too short to benefit from
/// optimization.
fn is_hot(arguments: &[String]) -> bool {
    let is_unit_test = arguments.iter().any(|argument| argument == "--test")
        && arguments.iter().any(|argument| argument.ends_with("lib.rs"));
    !is_unit_test && arguments.windows(2).any(|pair| pair[0] == "--crate-name" && HOT_CRATES.contains(&&*pair[1]))
}

/// Converts rustc's arguments into rustdoc's. Returns `None` for build scripts and for cargo's compiler probes. Also
/// returns `None` for tests, except the unit tests of a binary.
fn rustdoc_arguments(arguments: &[String]) -> Option<Vec<String>> {
    let position = |option: &str| arguments.iter().position(|argument| argument == option);
    let value = |option: &str| arguments.get(position(option)? + 1);
    let is_test = position("--test").is_some();
    let is_tested_program = is_test && arguments.iter().any(|argument| Path::new(argument).ends_with("src/main.rs"));
    if (is_test && !is_tested_program) || value("--crate-name")?.starts_with("build_script_") {
        return None;
    }
    // Cargo gives each crate a folder of its own: `debug/build/PACKAGE/HASH/out`.
    let mut folder = Path::new(value("--out-dir")?).ancestors().nth(4)?.join(DOCUMENTATION);
    let mut options = vec!["-Zunstable-options", "--output-format=json", "--document-hidden-items", "-Dwarnings"];
    if is_tested_program {
        options.push("--crate-type=bin");
    }
    if is_tested_program || value("--crate-type")? == "bin" {
        // Use a separate folder, because a binary may have the same name as its package's library.
        folder.push("programs");
        options.extend(["--document-private-items", "-Arustdoc::private-intra-doc-links"]);
    }
    let mut kept = arguments.to_vec();
    kept[position("--out-dir")? + 1] = folder.display().to_string();
    kept.retain(|argument| {
        argument != "--test" && !argument.starts_with("--emit=") && !argument.starts_with("--json=")
    });
    kept.extend(options.into_iter().map(str::to_owned));
    Some(kept)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn for_rustdoc(line: &str) -> Option<String> {
        let arguments: Vec<String> = line.split(' ').map(str::to_owned).collect();
        rustdoc_arguments(&arguments).map(|arguments| arguments.join(" "))
    }

    #[test]
    fn a_library_is_documented_with_its_features_and_dependencies() {
        let line = "--crate-name a lib.rs --json=artifacts --crate-type lib --emit=link --cfg x \
                    --out-dir t/build/a/1/out --extern b=b.rmeta";
        let expected = "--crate-name a lib.rs --crate-type lib --cfg x --out-dir t/doc --extern b=b.rmeta \
                        -Zunstable-options --output-format=json --document-hidden-items -Dwarnings";
        assert_eq!(for_rustdoc(line).unwrap(), expected);
    }

    #[test]
    fn the_crates_at_the_top_of_the_workspace_are_published() {
        let published = |root: &str| is_published(&["--crate-name", "saga_a", root].map(str::to_owned));
        assert!(
            published("saga-core/src/lib.rs")
                && published("typed-sagas/src/lib.rs")
                && !published("tests/crash/src/lib.rs")
        );
    }

    #[test]
    fn only_the_hot_crates_are_optimized() {
        let is_optimized = |line: &str| is_hot(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert!(is_optimized("--crate-name saga_engine src/lib.rs --crate-type lib"));
        assert!(is_optimized("--crate-name ownership tests/ownership/main.rs --test"));
        assert!(!is_optimized("--crate-name saga_engine src/lib.rs --test"));
        assert!(!is_optimized("--crate-name saga_cli src/lib.rs --crate-type lib"));
    }

    #[test]
    fn a_program_does_not_overwrite_the_file_of_its_library() {
        let line = for_rustdoc("--crate-name a main.rs --crate-type bin --out-dir t/build/a/1/out").unwrap();
        assert!(line.contains("--out-dir t/doc/programs") && line.contains("--document-private-items"), "{line}");
    }

    #[test]
    fn a_program_is_documented_with_its_unit_tests() {
        let line = for_rustdoc("--crate-name a a/src/main.rs --test --out-dir t/build/a/1/out").unwrap();
        assert!(line.contains("--crate-type=bin --document-private-items") && !line.contains("--test"), "{line}");
    }

    #[test]
    fn tests_build_scripts_and_probes_are_not_documented() {
        for line in [
            "--crate-name a lib.rs --crate-type lib --test --out-dir t/build/a/1/out",
            "--crate-name a tests/a/main.rs --test --out-dir t/build/a/1/out",
            "--crate-name build_script_build build.rs --crate-type bin --out-dir t/build/a/1/out",
            "- --crate-name ___ --print=file-names --crate-type bin",
            "-vV",
        ] {
            assert_eq!(for_rustdoc(line), None, "{line}");
        }
    }
}
