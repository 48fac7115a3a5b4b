//! Searches generated code for bugs. Small bodies test the compile-time checks, and families of sagas test the engine.
//!
//! The simulator runs each small body that compiles, and checks that its steps ran in an allowed order.

mod body;
mod families;

use crate::Result;
use crate::files::{copy, read, remove_folder, write};
use crate::workspace::Workspace;
use body::Rng;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The options of `cargo xtask bodies`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Options {
    pub(crate) count: usize,
    /// The seed of the bodies, and the number of the first family.
    pub(crate) seed: u64,
    pub(crate) families: u64,
    /// The number of random schedules per family.
    pub(crate) walks: u64,
    /// The path of another checkout. If set, the small bodies are built against that checkout's library.
    pub(crate) library: Option<PathBuf>,
}

impl Default for Options {
    fn default() -> Self {
        Options { count: 300, seed: 22, families: 100, walks: 100, library: None }
    }
}

/// A saga that compiles but violates its step order in the simulator.
struct Finding {
    body: String,
    fault: String,
    schedule: String,
}

/// Returns an infinite sequence of small bodies for a seed.
pub(crate) fn generate(seed: u64) -> impl Iterator<Item = String> {
    let mut rng = Rng(seed);
    std::iter::repeat_with(move || body::write(&mut rng))
}

/// Runs both searches. Returns the number of bodies and families that were simulated.
pub(crate) fn check(workspace: &Workspace, options: &Options) -> Result<u64> {
    if options.library.is_some() && options.families > 0 {
        return Err("`--library` applies only to the small bodies: add `--families 0`".to_owned());
    }
    if options.count == 0 && options.families == 0 {
        return Err("nothing to search: `--count` or `--families` must be above 0".to_owned());
    }
    let bodies = if options.count > 0 { check_order(workspace, options)? } else { 0 };
    if options.families > 0 {
        families::search(workspace, options.seed, options.families, options.walks)?;
    }
    Ok(bodies + options.families)
}

/// Records the golden trace of the families that the default options search.
pub(crate) fn record_trace(workspace: &Workspace) -> Result<()> {
    let Options { seed, families, walks, .. } = Options::default();
    families::record_trace(workspace, seed, families, walks)
}

/// Generates, compiles and simulates the small bodies. Returns the number that compiled.
fn check_order(workspace: &Workspace, options: &Options) -> Result<u64> {
    let folder = workspace.target.join("bodies");
    let library = options.library.as_deref().unwrap_or(&workspace.root);
    let mut remaining = write_package(workspace, &folder, library, options)?;
    // rustc reports some errors only after all others are gone, so remove rejected modules until the build passes.
    loop {
        let rejected_modules = rejected_modules(workspace, &folder)?;
        if rejected_modules.is_empty() {
            break;
        }
        remaining.retain(|name| !rejected_modules.contains(name));
        write_module_list(&folder, &remaining)?;
    }
    let (findings, schedules) = simulate(workspace, &folder)?;
    println!(
        "  seed {}: {} bodies, of which {} compile; the simulator ran {schedules} schedules and found {} violations",
        options.seed,
        options.count,
        remaining.len(),
        findings.len()
    );
    for Finding { body, fault, schedule } in &findings {
        println!("\n{fault}\n{schedule}\n{body}");
    }
    match findings.len() {
        0 if remaining.len() * 10 < options.count => {
            Err("fewer than 10% of the bodies compile: too few to test".to_owned())
        }
        0 => Ok(remaining.len() as u64),
        count => Err(format!("{count} bodies compile but violate the order of their steps; see above")),
    }
}

/// Writes a package with all bodies. Returns their module names.
fn write_package(workspace: &Workspace, folder: &Path, library: &Path, options: &Options) -> Result<Vec<String>> {
    let source = folder.join("src");
    remove_folder(folder)?;
    for file in ["main.rs", "prelude.rs"] {
        copy(&workspace.root.join("tests/bodies").join(file), &source.join(file))?;
    }
    // A simulation spends its time in the library, so only the library is optimized.
    let manifest = format!(
        "[package]\nname = \"bodies\"\nversion = \"0.0.0\"\nedition = \"2024\"\n\n[dependencies]\n\
         saga-core = {{ path = {:?}, features = [\"simulate\"] }}\nserde = {{ version = \"1\", features = [\"derive\"] }}\nthiserror = \"2\"\n\n\
         [lints.rust]\nwarnings = \"allow\"\n\n[profile.dev.package.bodies]\nopt-level = 0\n\n[workspace]\n",
        library.join("saga-core")
    );
    write(&folder.join("Cargo.toml"), &manifest)?;
    let lock = workspace.root.join("Cargo.lock");
    fs::copy(&lock, folder.join("Cargo.lock")).map_err(|error| format!("cannot copy {}: {error}", lock.display()))?;
    let names: Vec<String> = (0..options.count).map(|number| format!("b{number:05}")).collect();
    for (name, body) in names.iter().zip(generate(options.seed)) {
        write(&source.join(name).with_extension("rs"), &body)?;
    }
    write_module_list(folder, &names)?;
    Ok(names)
}

/// Writes `bodies.rs`, which declares these modules and simulates each one.
fn write_module_list(folder: &Path, names: &[String]) -> Result<()> {
    let modules: String = names.iter().map(|name| format!("mod {name};\n")).collect();
    let calls: String = names.iter().map(|name| format!("    play(\"{name}\", {name}::order);\n")).collect();
    write(&folder.join("src/bodies.rs"), &format!("{modules}\nfn all() {{\n{calls}}}\n"))
}

fn cargo(workspace: &Workspace, folder: &Path, arguments: &[&str]) -> Command {
    let mut command = workspace.cargo_optimised(arguments);
    command.current_dir(folder);
    command
}

/// Builds the package, and returns the modules that have compile errors.
fn rejected_modules(workspace: &Workspace, folder: &Path) -> Result<BTreeSet<String>> {
    let mut build = cargo(workspace, folder, &["build", "--quiet", "--message-format", "json"]);
    let output = build.stdin(Stdio::null()).output();
    let output = output.map_err(|error| format!("cannot start cargo: {error}"))?;
    let messages = String::from_utf8_lossy(&output.stdout);
    let errors = messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let errors: Vec<Value> = errors.filter(|line| line["message"]["level"] == "error").collect();
    let spans = errors.iter().filter_map(|error| error["message"]["spans"].as_array()).flatten();
    let modules: BTreeSet<String> = spans.filter_map(module_of_span).collect();
    if modules.is_empty() && !output.status.success() {
        let rendered = errors.iter().filter_map(|error| error["message"]["rendered"].as_str()).collect::<String>();
        let cargo = String::from_utf8_lossy(&output.stderr);
        return Err(format!("cannot compile the bodies:\n{rendered}{cargo}"));
    }
    Ok(modules)
}

/// Returns the body's module that a diagnostic span belongs to, following macro expansions.
fn module_of_span(span: &Value) -> Option<String> {
    let file = Path::new(span["file_name"].as_str()?).file_stem()?.to_str()?;
    let is_body = file.strip_prefix('b').is_some_and(|number| number.parse::<u32>().is_ok());
    is_body.then(|| file.to_owned()).or_else(|| module_of_span(&span["expansion"]["span"]))
}

/// Runs the compiled bodies in the simulator. Returns the violations and the number of schedules.
fn simulate(workspace: &Workspace, folder: &Path) -> Result<(Vec<Finding>, u64)> {
    let program = workspace.optimised_target().join("debug/bodies");
    let output = Command::new(&program).stdin(Stdio::null()).stderr(Stdio::null()).output();
    let output = output.map_err(|error| format!("cannot start {}: {error}", program.display()))?;
    if !output.status.success() {
        return Err(format!("the simulation of the bodies failed: {}", output.status));
    }
    let (mut findings, mut schedules) = (Vec::new(), 0);
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        match line.split('\t').collect::<Vec<_>>().as_slice() {
            ["played", _, count] => schedules += count.parse::<u64>().unwrap_or(0),
            ["found", name, fault, schedule] => {
                let file = folder.join("src").join(name).with_extension("rs");
                let body = read(&file)?;
                findings.push(Finding { body, fault: (*fault).to_owned(), schedule: (*schedule).to_owned() });
            }
            _ => return Err(format!("unexpected output from the simulation: {line:?}")),
        }
    }
    Ok((findings, schedules))
}
