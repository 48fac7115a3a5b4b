//! `cargo xtask`: the development tasks of this workspace. Each task has its own module.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a command-line program")]

mod addresses;
mod arguments;
mod bless;
mod bodies;
mod book;
mod command;
mod compat;
mod compile_bench;
mod compiler;
#[cfg(test)]
mod conventions;
mod databases;
mod files;
mod fuzz;
mod install;
mod metamorphic;
mod mutants;
mod neighbours;
mod release;
mod runners;
mod scratch;
mod site;
mod stage;
mod suite;
mod tools;
mod workspace;

use arguments::Task;
use std::process::ExitCode;
use tools::Tool;
use workspace::Workspace;

/// The result of a task. The error is a message for the terminal.
type Result<T, E = String> = std::result::Result<T, E>;

fn main() -> ExitCode {
    if let Some(code) = compiler::run_if_started_by_cargo() {
        return code;
    }
    let task = match arguments::parse(lexopt::Parser::from_env()) {
        Ok(task) => task,
        Err(error) => {
            eprintln!("xtask: {error}\n\n{}", arguments::USAGE);
            return ExitCode::from(2);
        }
    };
    match run_task(&task) {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("xtask: {message}");
            ExitCode::FAILURE
        }
    }
}

fn run_task(task: &Task) -> Result<()> {
    match task {
        Task::Help => {
            println!("{}", arguments::USAGE);
            Ok(())
        }
        Task::Test(part) => suite::run(Workspace::find()?, part),
        Task::Fuzz(options) => fuzz::run(&Workspace::find()?, options),
        Task::Bodies(options) => bodies::check(&Workspace::find()?, options).map(drop),
        Task::Metamorphic { seed } => metamorphic::check(&Workspace::find()?, *seed),
        Task::Mutants => mutants::check(&Workspace::find()?).map(drop),
        Task::Cluster(forwarded) => databases::cluster(&Workspace::find()?, forwarded),
        Task::Conformance(forwarded) => databases::conformance(&Workspace::find()?, forwarded),
        Task::Compat => compat::run(&with_tools(compat::NEEDS)?),
        Task::Book => book::write(&Workspace::find()?),
        Task::Site => site::build(&with_tools(site::NEEDS)?),
        Task::Release => release::prepare(&Workspace::find()?),
        Task::Tutorial => book::follow_tutorial(&with_tools(book::TUTORIAL_NEEDS)?),
        Task::InstallCheck => install::check(
            &Workspace { incremental: false, ..with_tools(install::NEEDS)? },
            install::Installations::All,
        ),
        Task::Bless => bless::run(&with_tools(&[Tool::Crate(&tools::crates::NEXTEST)])?),
        Task::BenchCompile(options) => compile_bench::run(&Workspace::find()?, options),
        Task::Bench(forwarded) => {
            let workspace = Workspace::find()?;
            let mut command =
                workspace.cargo(&["run", "--quiet", "--release", "--locked", "--package", "saga-benches", "--"]);
            command.args(forwarded);
            command::run_command(command)
        }
    }
}

/// Returns the workspace for incremental builds, after installing the tools that a task needs.
fn with_tools(needed: &[Tool]) -> Result<Workspace> {
    let workspace = Workspace { incremental: true, ..Workspace::find()? };
    tools::require(&workspace, needed)?;
    Ok(workspace)
}
