//! The metamorphic test: a rewrite that keeps a saga's behaviour must keep the compiler's verdict.
//!
//! `cargo xtask metamorphic` writes the generated bodies and runs this program.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "the report is the program's output")]

mod extract;
mod limits;
mod outline;
mod package;
mod rename;
mod respell;
mod syntax;
mod types;
mod verdict;

use package::Package;
use rename::{Renaming, Style};
use std::collections::BTreeMap;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::process::ExitCode;
use verdict::Verdict;

type Outcome<T> = Result<T, Box<dyn std::error::Error>>;

/// The number of regions that are extracted from each compile-fail case, and from each generated body.
const REGIONS_PER_CASE: usize = 3;
const REGIONS_PER_BODY: usize = 2;

/// The minimum numbers of comparisons. Fewer mean that a rewrite is broken, or that the programs no longer compile.
const MIN_EXTRACTIONS: usize = 900;
const MIN_RESPELLINGS: usize = 150;
const MIN_RENAMINGS: usize = 1000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rewrite {
    Extract,
    IfLetAsMatch,
    IfLetAsMethod,
    MethodAsIfLet,
    SumAsAddAssign,
    AddAssignAsSum,
    Rename(Style),
}

struct Program {
    name: String,
    source: String,
    is_generated: bool,
    mutants: Vec<(Rewrite, String)>,
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let outcome = match &arguments[..] {
        [root, folder, target, seed] => run(root.as_ref(), folder.as_ref(), target.as_ref(), seed),
        _ => Err("usage: saga-metamorphic <workspace> <folder with bodies/> <target folder> <seed>".into()),
    };
    outcome.inspect_err(|error| eprintln!("{error}")).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

fn run(root: &Path, folder: &Path, target: &Path, seed: &str) -> Outcome<()> {
    let (mut programs, mut preludes) = (Vec::new(), Vec::new());
    for (inputs, is_generated, module, prelude) in [
        (root.join("tests/ui/fail"), false, "prelude", "tests/ui/support/prelude.rs"),
        (folder.join("bodies"), true, "bodies", "tests/bodies/prelude.rs"),
    ] {
        let (mut batch, prelude) = (read(&inputs, is_generated, seed)?, fs::read_to_string(root.join(prelude))?);
        for style in Style::ALL {
            let (renaming, module) =
                (Renaming::of_prelude(&prelude, style, seed), format!("{module}_{style:?}").to_lowercase());
            let import = if is_generated { "super::prelude" } else { "saga_tests::prelude" };
            for program in &mut batch {
                let renamed = renaming.with_program(&program.source, style, seed).apply(&program.source);
                program
                    .mutants
                    .push((Rewrite::Rename(style), renamed.replace(import, &format!("saga_tests::{module}"))));
            }
            preludes.push((module, renaming.apply(&prelude)));
        }
        preludes.push((module.to_owned(), prelude));
        programs.extend(batch);
    }

    let package = Package::create(root, folder, target, &preludes)?;
    let sources: Vec<&str> = programs.iter().map(|program| program.source.as_str()).collect();
    let mut originals: Vec<(&Program, Verdict)> =
        programs.iter().zip(package.verdicts("original", &sources)?).collect();
    // Drop the generated bodies that have type errors. Keep such compile-fail cases, because the type error may be
    // their expected verdict.
    originals.retain(|(program, verdict)| !program.is_generated || verdict.rustc_errors.is_empty());
    println!(
        "  seed {seed}: {} programs compared; {} generated bodies are invalid Rust",
        originals.len(),
        programs.len() - originals.len(),
    );
    compare(&package, &originals)
}

/// Checks the mutants, and prints those whose verdict differs from that of their original.
fn compare(package: &Package, originals: &[(&Program, Verdict)]) -> Outcome<()> {
    let mutants =
        || originals.iter().flat_map(|original| original.0.mutants.iter().map(move |mutant| (original, mutant)));
    let sources: Vec<&str> = mutants().map(|(_, (_, source))| source.as_str()).collect();
    let (mut compared, mut skipped) = (BTreeMap::<Rewrite, usize>::new(), BTreeMap::<String, usize>::new());
    let (mut findings, mut excused) = (0, BTreeMap::<&str, usize>::new());
    for (((program, before), (rewrite, source)), after) in mutants().zip(package.verdicts("mutant", &sources)?) {
        if let Some(code) = after.rustc_errors.difference(&before.rustc_errors).next() {
            *skipped.entry(code.clone()).or_default() += 1;
            continue;
        }
        *compared.entry(*rewrite).or_default() += 1;
        if before.agrees_with(&after, *rewrite) {
            continue;
        }
        if let Some(reason) = limits::reason(&program.name, &after).filter(|_| *rewrite == Rewrite::Extract) {
            *excused.entry(reason).or_default() += 1;
        } else {
            findings += 1;
            println!("\n== {}: {rewrite:?}\noriginal:  {before}\nrewritten: {after}\n\n{source}", program.name);
        }
    }
    let total: usize = compared.values().sum();
    println!("  {total} mutants compared: {compared:?}");
    println!("  {} mutants skipped because of a new rustc error: {skipped:?}", skipped.values().sum::<usize>());
    for (reason, count) in excused {
        println!("  {count} verdicts differ because of a known limit: {reason}");
    }
    let extractions = compared.get(&Rewrite::Extract).copied().unwrap_or(0);
    let renamings: usize = Style::ALL.iter().filter_map(|style| compared.get(&Rewrite::Rename(*style))).sum();
    if findings > 0 {
        Err(format!("{findings} rewrites changed the verdict; they are printed above").into())
    } else if extractions < MIN_EXTRACTIONS
        || renamings < MIN_RENAMINGS
        || total - extractions - renamings < MIN_RESPELLINGS
    {
        Err(format!("expected at least {MIN_EXTRACTIONS} extractions, {MIN_RENAMINGS} renamings and {MIN_RESPELLINGS} respellings").into())
    } else {
        Ok(())
    }
}

/// Reads the programs in a folder, and rewrites them.
fn read(folder: &Path, is_generated: bool, seed: &str) -> Outcome<Vec<Program>> {
    let mut programs = Vec::new();
    for entry in fs::read_dir(folder).map_err(|error| format!("cannot read {}: {error}", folder.display()))? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "rs") {
            // The compile-fail cases deny warnings so that trybuild records them. Remove the attribute, so that
            // warnings and errors can be told apart.
            let source = fs::read_to_string(&path)?.replace("#![deny(deprecated)]\n", "");
            let mutants = mutants(&source, if is_generated { REGIONS_PER_BODY } else { REGIONS_PER_CASE }, seed);
            programs.push(Program { name: path.display().to_string(), source, is_generated, mutants });
        }
    }
    programs.sort_by(|left, right| left.name.cmp(&right.name));
    Ok(programs)
}

/// Returns all respellings and a random sample of the extractions. The sample does not depend on the other programs.
fn mutants(source: &str, regions: usize, seed: &str) -> Vec<(Rewrite, String)> {
    let Ok(file) = syn::parse_file(source) else { return Vec::new() };
    let mut extractions = extract::all(source, &file);
    extractions.sort_by_cached_key(|program| {
        let mut hasher = DefaultHasher::new();
        (seed, program).hash(&mut hasher);
        hasher.finish()
    });
    let extractions = extractions.into_iter().take(regions).map(|program| (Rewrite::Extract, program));
    extractions.chain(respell::all(source, &file)).collect()
}
