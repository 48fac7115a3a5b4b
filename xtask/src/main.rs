//! `cargo xtask ..`: the chores of this workspace. Decides only which chore was asked for; each lives in a module of its own.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a program speaks through its output")]

mod arguments;
mod background;
mod bench;
mod bless;
mod bodies;
mod book;
mod compat;
mod compiler;
mod databases;
mod dependencies;
mod files;
mod fuzz;
#[cfg(test)]
mod house;
mod install;
mod junit;
mod metamorphic;
mod mutants;
mod scratch;
mod stage;
mod suite;
mod tools;
mod workspace;

use arguments::Chore;
use std::process::ExitCode;
use workspace::Workspace;

/// Why a chore could not be finished, in words for the person at the terminal.
type Outcome<T> = Result<T, String>;

fn main() -> ExitCode {
    if let Some(code) = compiler::run_if_started_by_cargo() {
        return code;
    }
    let chore = match arguments::parse(lexopt::Parser::from_env()) {
        Ok(chore) => chore,
        Err(mistake) => {
            eprintln!("xtask: {mistake}\n\n{}", arguments::USAGE);
            return ExitCode::from(2);
        }
    };
    match perform(&chore) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("xtask: {why}");
            ExitCode::FAILURE
        }
    }
}

fn perform(chore: &Chore) -> Outcome<()> {
    match chore {
        Chore::Help => {
            println!("{}", arguments::USAGE);
            Ok(())
        }
        Chore::Test(part) => suite::run(Workspace::find()?, part),
        Chore::Fuzz(options) => fuzz::run(&Workspace::find()?, options),
        Chore::Bodies(options) => bodies::check(&Workspace::find()?, options).map(drop),
        Chore::Metamorphic { seed } => metamorphic::check(&Workspace::find()?, *seed),
        Chore::Mutants => mutants::check(&Workspace::find()?).map(drop),
        Chore::Cluster(words) => databases::cluster(&Workspace::find()?, words),
        Chore::Conformance(words) => databases::conformance(&Workspace::find()?, words),
        Chore::Compat => compat::run(&Workspace { incremental: true, ..Workspace::find()? }),
        Chore::Book => book::write(&Workspace::find()?),
        Chore::InstallCheck => install::check(&Workspace::find()?, install::Installations::All),
        Chore::Bless => bless::run(&Workspace { incremental: true, ..Workspace::find()? }),
        Chore::BenchCompile(options) => bench::run(&Workspace::find()?, options),
        Chore::Bench(words) => {
            let workspace = Workspace::find()?;
            let mut measuring =
                workspace.cargo(&["run", "--quiet", "--release", "--locked", "--package", "saga-benches", "--"]);
            measuring.args(words);
            stage::succeed(measuring)
        }
    }
}
