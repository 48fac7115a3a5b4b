//! Mutation testing of the simulator: it must find each bug that is injected into the library.
//!
//! A mutant is caught if the simulations in `tests/mutants` finish and report a violation. For the unmodified library,
//! they must report no violation.

mod copy;
mod list;

use crate::Result;
use crate::command::{command_line, run_command};
use crate::workspace::Workspace;
use list::Mutant;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

const PACKAGE: &str = "saga-mutants";

/// The time limit per mutant. It exceeds the time of all simulations of the unmodified library on a slow machine. A
/// timeout does not count as catching a mutant, because the simulator has to report the bug.
const TIMEOUT: Duration = Duration::from_secs(120);

/// The unmodified library runs about 40,000 schedules. Far fewer would mean that the simulator skips some.
const MIN_SCHEDULES: u64 = 30_000;

/// The result of the simulations for one mutant, or for the unmodified library.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    /// No schedule violated an invariant.
    Passed {
        walks: u64,
        schedules: u64,
    },
    Violation {
        walk: String,
        choices: u64,
        message: String,
    },
}

/// Checks that every mutant is caught. Returns the number of mutants.
pub(crate) fn check(workspace: &Workspace) -> Result<u64> {
    let mutants = list::all();
    let mut build = workspace.cargo_optimised(&["build", "--package", PACKAGE]);
    build.current_dir(copy::create(workspace, &mutants)?);
    run_command(build)?;
    let program = workspace.optimised_target().join("debug").join(PACKAGE);
    let variants: Vec<Option<&Mutant>> = std::iter::once(None).chain(mutants.iter().map(Some)).collect();
    let results = parallel_map(&variants, |mutant| simulate(&program, *mutant));
    let mut survivors = Vec::new();
    for (mutant, result) in variants.iter().zip(results) {
        match (mutant, result?) {
            (None, Verdict::Passed { walks, schedules }) if walks > 0 && schedules >= MIN_SCHEDULES => {
                println!("  unmodified library: no violation in {schedules} schedules of {walks} sagas\n");
                println!("  {:<32}{:<12}{:>7}  found by", "mutant", "saga", "choices");
            }
            (None, verdict) => {
                return Err(format!("the unmodified library has a violation, or ran too few schedules: {verdict:?}"));
            }
            (Some(mutant), Verdict::Violation { walk, choices, message }) => {
                println!("  {:<32}{walk:<12}{choices:>7}  {message}", mutant.name);
            }
            (Some(mutant), Verdict::Passed { .. }) => survivors.push(format!("{}: {}", mutant.name, mutant.breaks)),
        }
    }
    if survivors.is_empty() {
        return Ok(mutants.len() as u64);
    }
    Err(format!("the simulator missed these mutants:\n  {}", survivors.join("\n  ")))
}

/// Maps the items on two threads, and returns the results in order.
fn parallel_map<T: Sync, A: Send>(all: &[T], map: impl Fn(&T) -> A + Sync) -> Vec<A> {
    let (next, results) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while let Some((index, item)) = {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    all.get(index).map(|item| (index, item))
                } {
                    let result = map(item);
                    results.lock().unwrap_or_else(std::sync::PoisonError::into_inner).push((index, result));
                }
            });
        }
    });
    let mut results = results.into_inner().unwrap_or_else(std::sync::PoisonError::into_inner);
    results.sort_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}

fn simulate(program: &Path, mutant: Option<&Mutant>) -> Result<Verdict> {
    let name = mutant.map_or("the unmodified library", |mutant| mutant.name);
    let mut command = Command::new(program);
    command
        .args(mutant.map(|mutant| mutant.saga))
        .envs(mutant.map(|mutant| ("SAGA_MUTANT", mutant.name)))
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null());
    let mut child = command.spawn().map_err(|error| format!("cannot start `{}`: {error}", command_line(&command)))?;
    let started = Instant::now();
    while child.try_wait().map_err(|error| format!("cannot wait for {name}: {error}"))?.is_none() {
        if started.elapsed() > TIMEOUT {
            let _ = child.kill();
            return Err(format!("{name}: the simulations did not finish within {TIMEOUT:?}"));
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    let output = child.wait_with_output().map_err(|error| format!("cannot wait for {name}: {error}"))?;
    let stdout = String::from_utf8_lossy(&output.stdout);
    parse_verdict(&stdout)
        .ok_or_else(|| format!("{name}: the simulations ended with {} and printed {stdout:?}", output.status))
}

fn parse_verdict(stdout: &str) -> Option<Verdict> {
    let mut parts = stdout.trim_end().split('\t');
    match (parts.next()?, parts.next()?, parts.next()?, parts.next()) {
        ("nothing", walks, schedules, None) => {
            Some(Verdict::Passed { walks: walks.parse().ok()?, schedules: schedules.parse().ok()? })
        }
        ("found", walk, choices, Some(message)) => Some(Verdict::Violation {
            walk: walk.to_owned(),
            choices: choices.parse().ok()?,
            message: message.to_owned(),
        }),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_the_output_of_the_simulations() {
        assert_eq!(parse_verdict("nothing\t8\t4358\n"), Some(Verdict::Passed { walks: 8, schedules: 4_358 }));
        let found = Verdict::Violation { walk: "trip".to_owned(), choices: 2, message: "it is there".to_owned() };
        assert_eq!(parse_verdict("found\ttrip\t2\tit is there\t1=go 2=late\n"), Some(found));
        assert_eq!(
            (parse_verdict(""), parse_verdict("nothing\tmany\t1"), parse_verdict("thread panicked")),
            (None, None, None)
        );
    }

    #[test]
    fn parallel_map_keeps_the_order() {
        let numbers: Vec<u64> = (0..50).collect();
        assert_eq!(
            parallel_map(&numbers, |number| number * 2),
            numbers.iter().map(|number| number * 2).collect::<Vec<_>>()
        );
    }
}
