//! `cargo xtask cluster`: breaks Patroni clusters under load. Decides that each trial has a fresh cluster and a process of its own, so that none inherits a
//! fault.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a report is printed")]

mod cases;
mod probes;
mod report;
mod scene;
mod trial;

use cases::{CASES, Case};
use saga_crash::load::Outcome;
use std::process::{Command, ExitCode};
use std::sync::atomic::{AtomicUsize, Ordering};
use trial::Trial;

struct Options {
    cases: Vec<Case>,
    rounds: Option<usize>,
    jobs: usize,
    /// Plays the first case here, and prints the trial as JSON.
    is_trial: bool,
}

fn options() -> Outcome<Options> {
    use lexopt::prelude::{Long, ValueExt};
    let mut options = Options { cases: Vec::new(), rounds: None, jobs: 3, is_trial: false };
    let mut parser = lexopt::Parser::from_env();
    while let Some(argument) = parser.next()? {
        match argument {
            Long("only") => {
                let name = parser.value()?.string()?;
                let names: Vec<&str> = CASES.iter().map(|case| case.name).collect();
                let case = CASES.iter().find(|case| case.name == name);
                options
                    .cases
                    .push(*case.ok_or_else(|| format!("there is no case `{name}`; there are: {}", names.join(", ")))?);
            }
            Long("rounds") => options.rounds = Some(parser.value()?.parse::<std::num::NonZeroUsize>()?.get()),
            Long("jobs") => options.jobs = parser.value()?.parse::<std::num::NonZeroUsize>()?.get(),
            Long("trial") => options.is_trial = true,
            other => return Err(format!("{}: see `cargo xtask --help`", other.unexpected()).into()),
        }
    }
    if options.cases.is_empty() {
        options.cases = CASES.to_vec();
    }
    Ok(options)
}

fn main() -> ExitCode {
    let done = options().and_then(|options| match options.cases.first().filter(|_| options.is_trial) {
        Some(case) => {
            let trial = tokio::runtime::Runtime::new()?.block_on(trial::play(case))?;
            println!("{}", serde_json::to_string(&trial)?);
            Ok(())
        }
        None => all(&options),
    });
    done.map_or_else(
        |error| {
            eprintln!("{error}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    )
}

/// A trial if it came to its end, and its failures.
type Played = (Option<Trial>, Vec<String>);

fn apart(case: &Case) -> Played {
    let played = || -> Outcome<Trial> {
        let output = Command::new(std::env::current_exe()?).args(["--trial", "--only", case.name]).output()?;
        let said = || format!("{}: {}", output.status, String::from_utf8_lossy(&output.stderr));
        Ok(serde_json::from_slice(&output.stdout).map_err(|_| said())?)
    };
    let (trial, failures) = match played() {
        Ok(trial) => {
            let failures = trial.failures(case);
            (Some(trial), failures)
        }
        Err(error) => (None, vec![error.to_string()]),
    };
    match &trial {
        Some(trial) if failures.is_empty() => {
            eprintln!("ok      {}: first commit after {:.1} s", case.name, trial.ours)
        }
        _ => eprintln!("FAILED  {}: {}", case.name, failures.join("\n")),
    }
    (trial, failures)
}

fn all(options: &Options) -> Outcome<()> {
    let rounds = |case: &Case| options.rounds.unwrap_or(if case.is_repeated { 10 } else { 1 });
    let most = options.cases.iter().map(rounds).max().unwrap_or(0);
    // Round by round, so that a busy minute does not fall on one case alone.
    let queue: Vec<&Case> =
        (0..most).flat_map(|round| options.cases.iter().filter(move |case| round < rounds(case))).collect();
    let next = AtomicUsize::new(0);
    let job = || -> Vec<(&str, Played)> {
        std::iter::from_fn(|| queue.get(next.fetch_add(1, Ordering::Relaxed)))
            .map(|case| (case.name, apart(case)))
            .collect()
    };
    let mut played: Vec<_> = std::thread::scope(|scope| {
        let jobs: Vec<_> = (0..options.jobs).map(|_| scope.spawn(job)).collect();
        jobs.into_iter().flat_map(|job| job.join().unwrap_or_default()).collect()
    });
    let passed = played.iter().filter(|(_, (_, failures))| failures.is_empty()).count();
    println!("{}", report::HEAD);
    for case in &options.cases {
        let trials: Vec<Trial> =
            played.extract_if(.., |(name, _)| *name == case.name).filter_map(|(_, (trial, _))| trial).collect();
        println!("{}", report::row(case, &trials));
    }
    println!("\n{passed} passed, {} failed", queue.len() - passed);
    if passed == queue.len() {
        Ok(())
    } else {
        Err("a promise was broken: see the lines that begin with FAILED".into())
    }
}
