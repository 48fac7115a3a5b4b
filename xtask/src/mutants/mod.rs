//! Breaks the core on purpose, and lets the simulator find it: what proves the prover.
//!
//! Decides what counts as caught: the walks of `tests/mutants` end with a fault, by themselves, and find none in the core as it is.

mod copy;
mod list;

use crate::Outcome;
use crate::stage::{shown, succeed};
use crate::workspace::Workspace;
use list::{MUTANTS, Mutant};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

const PACKAGE: &str = "saga-mutants";

/// Longer than all walks of the core as it is take on a slow machine. A fault that makes them endless is not caught: somebody has to see
/// it.
const LONGEST: Duration = Duration::from_secs(120);

/// The walks of the sound core play about 9,000 schedules. Far fewer mean that the simulator skips some.
const FEWEST_SCHEDULES: u64 = 7_000;

/// What the walks said of one core.
#[derive(Debug, PartialEq, Eq)]
enum Said {
    /// So many walks with so many schedules found nothing.
    Nothing {
        walks: u64,
        schedules: u64,
    },
    Found {
        walk: String,
        choices: u64,
        words: String,
    },
}

/// Writes the broken core, and gives the command that builds it.
pub(crate) fn build_command(workspace: &Workspace) -> Outcome<Command> {
    let mut build = workspace.cargo_optimised(&["build", "--package", PACKAGE]);
    build.current_dir(copy::make(workspace, MUTANTS)?);
    Ok(build)
}

/// Breaks the core in every way of the list; how many ways there are.
pub(crate) fn check(workspace: &Workspace) -> Outcome<u64> {
    succeed(build_command(workspace)?)?;
    let program = workspace.built_apart().join("debug").join(PACKAGE);
    let cores: Vec<Option<&Mutant>> = std::iter::once(None).chain(MUTANTS.iter().map(Some)).collect();
    let said = side_by_side(&cores, |core| walked(&program, *core));
    let mut survivors = Vec::new();
    for (core, said) in cores.iter().zip(said) {
        match (core, said?) {
            (None, Said::Nothing { walks, schedules }) if walks > 0 && schedules >= FEWEST_SCHEDULES => {
                println!("  the core as it is: nothing found in {schedules} schedules of {walks} sagas\n");
                println!("  {:<32}{:<12}{:>7}  found by", "fault", "saga", "choices");
            }
            (None, said) => {
                return Err(format!("the walks find something in the core as it is, or are too few: {said:?}"));
            }
            (Some(mutant), Said::Found { walk, choices, words }) => {
                println!("  {:<32}{walk:<12}{choices:>7}  {words}", mutant.name);
            }
            (Some(mutant), Said::Nothing { .. }) => survivors.push(format!("{}: {}", mutant.name, mutant.breaks)),
        }
    }
    if survivors.is_empty() {
        return Ok(MUTANTS.len() as u64);
    }
    Err(format!("no walk finds\n  {}", survivors.join("\n  ")))
}

/// Does all of it, two at a time, and gives the answers in order.
fn side_by_side<T: Sync, A: Send>(all: &[T], one: impl Fn(&T) -> A + Sync) -> Vec<A> {
    let (next, answers) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while let Some((index, item)) = {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    all.get(index).map(|item| (index, item))
                } {
                    let answer = one(item);
                    answers.lock().unwrap_or_else(std::sync::PoisonError::into_inner).push((index, answer));
                }
            });
        }
    });
    let mut answers = answers.into_inner().unwrap_or_else(std::sync::PoisonError::into_inner);
    answers.sort_by_key(|(index, _)| *index);
    answers.into_iter().map(|(_, answer)| answer).collect()
}

fn walked(program: &Path, mutant: Option<&Mutant>) -> Outcome<Said> {
    let name = mutant.map_or("the core as it is", |mutant| mutant.name);
    let mut command = Command::new(program);
    command
        .args(mutant.map(|mutant| mutant.saga))
        .envs(mutant.map(|mutant| ("SAGA_MUTANT", mutant.name)))
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null());
    let mut child = command.spawn().map_err(|error| format!("`{}` cannot be started: {error}", shown(&command)))?;
    let began = Instant::now();
    while child.try_wait().map_err(|error| format!("{name} is lost: {error}"))?.is_none() {
        if began.elapsed() > LONGEST {
            let _ = child.kill();
            return Err(format!("{name}: the walks do not end within {LONGEST:?}"));
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    let output = child.wait_with_output().map_err(|error| format!("{name} is lost: {error}"))?;
    let words = String::from_utf8_lossy(&output.stdout);
    read(&words).ok_or_else(|| format!("{name}: the walks ended with {} and said {words:?}", output.status))
}

fn read(words: &str) -> Option<Said> {
    let mut parts = words.trim_end().split('\t');
    match (parts.next()?, parts.next()?, parts.next()?, parts.next()) {
        ("nothing", walks, schedules, None) => {
            Some(Said::Nothing { walks: walks.parse().ok()?, schedules: schedules.parse().ok()? })
        }
        ("found", walk, choices, Some(words)) => {
            Some(Said::Found { walk: walk.to_owned(), choices: choices.parse().ok()?, words: words.to_owned() })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_walks_say_is_read() {
        assert_eq!(read("nothing\t8\t4358\n"), Some(Said::Nothing { walks: 8, schedules: 4_358 }));
        let found = Said::Found { walk: "trip".to_owned(), choices: 2, words: "it is there".to_owned() };
        assert_eq!(read("found\ttrip\t2\tit is there\t1=go 2=late\n"), Some(found));
        assert_eq!((read(""), read("nothing\tmany\t1"), read("thread panicked")), (None, None, None));
    }

    #[test]
    fn answers_come_in_the_order_of_the_questions() {
        let numbers: Vec<u64> = (0..50).collect();
        assert_eq!(
            side_by_side(&numbers, |number| number * 2),
            numbers.iter().map(|number| number * 2).collect::<Vec<_>>()
        );
    }
}
