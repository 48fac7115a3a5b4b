//! `cargo xtask cluster`: injects faults into Patroni clusters under load. Each trial gets a fresh cluster and its own
//! process, so that no fault carries over.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a report is printed")]

mod cases;
mod probes;
mod report;
mod setup;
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
    /// Whether to run the first case in this process and print the trial as JSON.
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
                options.cases.push(
                    *case.ok_or_else(|| format!("unknown case `{name}`; expected one of: {}", names.join(", ")))?,
                );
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
    let result = options().and_then(|options| match options.cases.first().filter(|_| options.is_trial) {
        Some(case) => {
            let trial = tokio::runtime::Runtime::new()?.block_on(trial::run(case))?;
            println!("{}", serde_json::to_string(&trial)?);
            Ok(())
        }
        None => run_all(&options),
    });
    result.map_or_else(
        |error| {
            eprintln!("{error}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    )
}

/// The trial, if it finished, and its failures.
type TrialResult = (Option<Trial>, Vec<String>);

fn run_in_subprocess(case: &Case) -> TrialResult {
    let run = || -> Outcome<Trial> {
        let output = Command::new(std::env::current_exe()?).args(["--trial", "--only", case.name]).output()?;
        let failure = || format!("{}: {}", output.status, String::from_utf8_lossy(&output.stderr));
        Ok(serde_json::from_slice(&output.stdout).map_err(|_| failure())?)
    };
    let (trial, failures) = match run() {
        Ok(trial) => {
            let failures = trial.failures(case);
            (Some(trial), failures)
        }
        Err(error) => (None, vec![error.to_string()]),
    };
    match &trial {
        Some(trial) if failures.is_empty() => {
            eprintln!("ok      {}: first commit after {:.1} s", case.name, trial.worker)
        }
        _ => eprintln!("FAILED  {}: {}", case.name, failures.join("\n")),
    }
    (trial, failures)
}

fn run_all(options: &Options) -> Outcome<()> {
    let rounds = |case: &Case| options.rounds.unwrap_or(if case.is_repeated { 10 } else { 1 });
    let max_rounds = options.cases.iter().map(rounds).max().unwrap_or(0);
    // Interleave the cases, so that a temporary slowdown of the machine does not distort only one of them.
    let queue: Vec<&Case> =
        (0..max_rounds).flat_map(|round| options.cases.iter().filter(move |case| round < rounds(case))).collect();
    let next = AtomicUsize::new(0);
    let job = || -> Vec<(&str, TrialResult)> {
        std::iter::from_fn(|| queue.get(next.fetch_add(1, Ordering::Relaxed)))
            .map(|case| (case.name, run_in_subprocess(case)))
            .collect()
    };
    let mut results: Vec<_> = std::thread::scope(|scope| {
        let jobs: Vec<_> = (0..options.jobs).map(|_| scope.spawn(job)).collect();
        jobs.into_iter().flat_map(|job| job.join().unwrap_or_default()).collect()
    });
    let passed = results.iter().filter(|(_, (_, failures))| failures.is_empty()).count();
    println!("{}", report::HEADER);
    for case in &options.cases {
        let trials: Vec<Trial> =
            results.extract_if(.., |(name, _)| *name == case.name).filter_map(|(_, (trial, _))| trial).collect();
        println!("{}", report::row(case, &trials));
    }
    println!("\n{passed} passed, {} failed", queue.len() - passed);
    if passed == queue.len() {
        Ok(())
    } else {
        Err("a guarantee was violated: see the lines that start with FAILED".into())
    }
}
