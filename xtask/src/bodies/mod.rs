//! Searches generated code for faults: small bodies for holes in the compile-time checks, and families of sagas for faults of the engine.
//!
//! Decides nothing about order: the compiler sorts out the bodies that it refuses, and the simulator plays the rest against a ledger of effects.

mod body;
mod families;

use crate::Outcome;
use crate::files::{read, write};
use crate::workspace::Workspace;
use body::Chance;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// What is to be looked for.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Options {
    pub(crate) count: usize,
    /// The seed of the bodies, and the number of the first family.
    pub(crate) seed: u64,
    pub(crate) families: u64,
    /// How many random schedules are played of each family.
    pub(crate) walks: u64,
    /// A checkout with another version of the library.
    pub(crate) library: Option<PathBuf>,
}

impl Default for Options {
    fn default() -> Self {
        Options { count: 300, seed: 22, families: 100, walks: 100, library: None }
    }
}

/// A saga that compiles, and what the simulator says of it.
struct Finding {
    body: String,
    fault: String,
    schedule: String,
}

/// The sources of the small bodies for a seed, without end.
pub(crate) fn generate(seed: u64) -> impl Iterator<Item = String> {
    let mut chance = Chance(seed);
    std::iter::repeat_with(move || body::write(&mut chance))
}

/// Writes the package without any body, and gives the command that builds it, and so the library.
pub(crate) fn build_command(workspace: &Workspace) -> Outcome<Command> {
    let folder = workspace.target.join("bodies");
    written(workspace, &folder, &workspace.root, &Options { count: 0, ..Options::default() })?;
    Ok(cargo(workspace, &folder, &["build"]))
}

/// Runs both searches. Returns how many bodies and families were played.
pub(crate) fn check(workspace: &Workspace, options: &Options) -> Outcome<u64> {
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

/// Writes the bodies, has them compiled and played; how many were accepted.
fn check_order(workspace: &Workspace, options: &Options) -> Outcome<u64> {
    let folder = workspace.target.join("bodies");
    let library = options.library.as_deref().unwrap_or(&workspace.root);
    let mut left = written(workspace, &folder, library, options)?;
    // Some mistakes are seen only where there are no others.
    loop {
        let refused = refused(workspace, &folder)?;
        if refused.is_empty() {
            break;
        }
        left.retain(|name| !refused.contains(name));
        list(&folder, &left)?;
    }
    let (findings, played) = played(workspace, &folder)?;
    println!(
        "  seed {}: {} bodies, {} of them compile; the simulator played {played} schedules of those and found {} that must not be",
        options.seed,
        options.count,
        left.len(),
        findings.len()
    );
    for Finding { body, fault, schedule } in &findings {
        println!("\n{fault}\n{schedule}\n{body}");
    }
    match findings.len() {
        0 if left.len() * 10 < options.count => Err("hardly any of the bodies compiles: they show nothing".to_owned()),
        0 => Ok(left.len() as u64),
        count => Err(format!("{count} bodies compile and break the order of their steps; they are above")),
    }
}

/// Writes a package with all bodies; the names of their modules.
fn written(workspace: &Workspace, folder: &Path, library: &Path, options: &Options) -> Outcome<Vec<String>> {
    let source = folder.join("src");
    if folder.exists() {
        fs::remove_dir_all(folder).map_err(|error| format!("{} cannot be removed: {error}", folder.display()))?;
    }
    fs::create_dir_all(&source).map_err(|error| format!("{} cannot be made: {error}", source.display()))?;
    for file in ["main.rs", "prelude.rs"] {
        let from = workspace.root.join("tests/bodies").join(file);
        fs::copy(&from, source.join(file)).map_err(|error| format!("{} cannot be copied: {error}", from.display()))?;
    }
    // The time of a play goes into the library, so only the library is optimised.
    let manifest = format!(
        "[package]\nname = \"bodies\"\nversion = \"0.0.0\"\nedition = \"2024\"\n\n[dependencies]\n\
         saga-core = {{ path = {:?}, features = [\"simulate\"] }}\nserde = {{ version = \"1\", features = [\"derive\"] }}\nthiserror = \"2\"\n\n\
         [lints.rust]\nwarnings = \"allow\"\n\n[profile.dev.package.bodies]\nopt-level = 0\n\n[workspace]\n",
        library.join("saga-core")
    );
    write(&folder.join("Cargo.toml"), &manifest)?;
    let lock = workspace.root.join("Cargo.lock");
    fs::copy(&lock, folder.join("Cargo.lock"))
        .map_err(|error| format!("{} cannot be copied: {error}", lock.display()))?;
    let names: Vec<String> = (0..options.count).map(|number| format!("b{number:05}")).collect();
    for (name, body) in names.iter().zip(generate(options.seed)) {
        write(&source.join(name).with_extension("rs"), &body)?;
    }
    list(folder, &names)?;
    Ok(names)
}

/// Which modules there are, and that each is played.
fn list(folder: &Path, names: &[String]) -> Outcome<()> {
    let modules: String = names.iter().map(|name| format!("mod {name};\n")).collect();
    let plays: String = names.iter().map(|name| format!("    play(\"{name}\", {name}::order);\n")).collect();
    write(&folder.join("src/bodies.rs"), &format!("{modules}\nfn all() {{\n{plays}}}\n"))
}

fn cargo(workspace: &Workspace, folder: &Path, arguments: &[&str]) -> Command {
    let mut command = workspace.cargo_optimised(arguments);
    command.current_dir(folder);
    command
}

/// The modules in which the compiler finds a mistake.
fn refused(workspace: &Workspace, folder: &Path) -> Outcome<BTreeSet<String>> {
    let mut build = cargo(workspace, folder, &["build", "--quiet", "--message-format", "json"]);
    let output = build.stdin(Stdio::null()).output();
    let output = output.map_err(|error| format!("cargo cannot be started: {error}"))?;
    let messages = String::from_utf8_lossy(&output.stdout);
    let errors = messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let errors: Vec<Value> = errors.filter(|line| line["message"]["level"] == "error").collect();
    let spans = errors.iter().filter_map(|error| error["message"]["spans"].as_array()).flatten();
    let modules: BTreeSet<String> = spans.filter_map(module).collect();
    if modules.is_empty() && !output.status.success() {
        let words = errors.iter().filter_map(|error| error["message"]["rendered"].as_str()).collect::<String>();
        let cargo = String::from_utf8_lossy(&output.stderr);
        return Err(format!("the bodies cannot be checked:\n{words}{cargo}"));
    }
    Ok(modules)
}

/// The module that a place in the sources belongs to, also where a macro stands between.
fn module(span: &Value) -> Option<String> {
    let file = Path::new(span["file_name"].as_str()?).file_stem()?.to_str()?;
    let is_body = file.strip_prefix('b').is_some_and(|number| number.parse::<u32>().is_ok());
    is_body.then(|| file.to_owned()).or_else(|| module(&span["expansion"]["span"]))
}

/// Plays what compiles; what was found, and how many schedules there were.
fn played(workspace: &Workspace, folder: &Path) -> Outcome<(Vec<Finding>, u64)> {
    let program = workspace.built_apart().join("debug/bodies");
    let output = Command::new(&program).stdin(Stdio::null()).stderr(Stdio::null()).output();
    let output = output.map_err(|error| format!("{} cannot be started: {error}", program.display()))?;
    if !output.status.success() {
        return Err(format!("the bodies are not played to the end: {}", output.status));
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
            _ => return Err(format!("the bodies say {line:?}")),
        }
    }
    Ok((findings, schedules))
}
