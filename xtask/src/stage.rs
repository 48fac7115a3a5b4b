//! A check that consists of stages: runs them in order, stops at the first failure, says what to do, counts.
//!
//! Decides how progress and results are shown. Knows no stage by name.

use crate::Outcome;
use crate::background::Background;
use crate::workspace::Workspace;
use std::fmt;
use std::panic::resume_unwind;
use std::process::Command;
use std::time::{Duration, Instant};

/// One stage of a check.
#[derive(Clone, Copy)]
pub(crate) struct Stage {
    /// Its name: one word where possible.
    pub(crate) name: &'static str,
    /// What it makes sure of.
    pub(crate) about: &'static str,
    /// What to do when it fails.
    pub(crate) remedy: &'static str,
    /// Its part in the background builds.
    pub(crate) overlap: Overlap,
    /// Does the work.
    pub(crate) run: fn(&Workspace) -> Result<Count, Failed>,
}

/// How a stage overlaps with others.
#[derive(Clone, Copy)]
pub(crate) enum Overlap {
    /// Not at all.
    None,
    /// It leaves the processors idle at times, so the background builds start with it.
    Waits,
    /// These commands build for it in the background. They must not overwrite a program that an earlier stage runs.
    Prebuild(fn(&Workspace) -> Vec<Command>),
    /// It uses one processor, so it runs at the same time as the stage before it. It must not print.
    Beside,
}

/// How many checks of a stage passed and failed. A stage that is no test run counts as one check.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Count {
    /// Passed.
    pub(crate) passed: u64,
    /// Failed.
    pub(crate) failed: u64,
}

impl Count {
    /// A stage that passed as a whole.
    pub(crate) const ONE: Count = Count { passed: 1, failed: 0 };

    /// Both together.
    pub(crate) fn plus(self, other: Count) -> Count {
        Count { passed: self.passed + other.passed, failed: self.failed + other.failed }
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed", self.passed, self.failed)
    }
}

/// A stage that failed: why, and how many of its checks did what.
#[derive(Debug)]
pub(crate) struct Failed {
    /// For the person at the terminal.
    pub(crate) why: String,
    /// Counts; a failure with none counts as one.
    pub(crate) count: Count,
}

impl From<String> for Failed {
    fn from(why: String) -> Failed {
        Failed { why, count: Count { passed: 0, failed: 1 } }
    }
}

/// Runs the stages in order. The last line that is printed is `N passed, N failed`.
pub(crate) fn run_all(workspace: &Workspace, stages: &[Stage], left_out: &[&str]) -> Outcome<()> {
    let mut total = Count::default();
    let mut summary = Vec::new();
    let mut failure = None;
    let mut background: Option<Background> = None;
    let began = Instant::now();
    let mut finished_early = None;
    for (index, stage) in stages.iter().enumerate() {
        match (&background, &stage.overlap) {
            // On a busy machine, waiting for a build of the lowest priority could take very long.
            (Some(background), _) => background.cancel_through(index),
            (None, Overlap::Waits) => background = Some(Background::start(prebuilds(workspace, stages, index + 1))),
            (None, _) => {}
        }
        println!("\n[{}/{}] {}: {}", index + 1, stages.len(), stage.name, stage.about);
        let started = Instant::now();
        let result = finished_early.take().unwrap_or_else(|| {
            let beside = stages.get(index + 1).filter(|next| matches!(next.overlap, Overlap::Beside));
            std::thread::scope(|scope| {
                let other = beside.map(|next| scope.spawn(|| (next.run)(workspace)));
                let result = (stage.run)(workspace);
                finished_early = other.map(|other| other.join().unwrap_or_else(|panic| resume_unwind(panic)));
                result
            })
        });
        let took = minutes(started.elapsed());
        println!("  {} took {took}", stage.name);
        match result {
            Ok(count) => {
                total = total.plus(count);
                summary.push(format!("  ok      {:<16} {took:>11}  {count}", stage.name));
            }
            Err(mut failed) => {
                failed.count.failed = failed.count.failed.max(1);
                total = total.plus(failed.count);
                summary.push(format!("  FAILED  {:<16} {took:>11}  {}", stage.name, failed.count));
                summary.extend(stages[index + 1..].iter().map(|later| format!("  not run {}", later.name)));
                failure = Some((stage, failed.why));
                break;
            }
        }
    }
    println!("\nstages (one that is no test run counts as one check):");
    for line in &summary {
        println!("{line}");
    }
    println!("          {:<16} {:>11}", "total", minutes(began.elapsed()));
    if !left_out.is_empty() {
        println!("  left out: {} (`cargo xtask test --full` runs everything)", left_out.join(", "));
    }
    if let Some((stage, why)) = &failure {
        println!("\n{} failed: {why}\nwhat to do: {}", stage.name, stage.remedy);
    }
    println!("\n{total}");
    match failure {
        None => Ok(()),
        Some((stage, _)) => Err(format!("stage `{}` failed", stage.name)),
    }
}

/// The background builds of the stages from `first` on, each with the index of its stage.
fn prebuilds(workspace: &Workspace, stages: &[Stage], first: usize) -> Vec<(usize, Command)> {
    let mut all = Vec::new();
    for (index, stage) in stages.iter().enumerate().skip(first) {
        if let Overlap::Prebuild(commands) = stage.overlap {
            all.extend(commands(workspace).into_iter().map(|command| (index, command)));
        }
    }
    all
}

/// Runs a command with its output on the terminal; its failure is an error that names it.
pub(crate) fn succeed(mut command: Command) -> Outcome<()> {
    let shown = shown(&command);
    println!("  $ {shown}");
    let status = command.status().map_err(|error| format!("`{shown}` cannot be started: {error}"))?;
    if status.success() { Ok(()) } else { Err(format!("`{shown}` ended with {status}")) }
}

/// A command as one would type it.
pub(crate) fn shown(command: &Command) -> String {
    let program = std::path::Path::new(command.get_program()).file_name().unwrap_or(command.get_program());
    let words = std::iter::once(program).chain(command.get_args());
    words.map(|word| word.to_string_lossy().into_owned()).collect::<Vec<_>>().join(" ")
}

fn minutes(duration: Duration) -> String {
    format!("{} min {:02} s", duration.as_secs() / 60, duration.as_secs() % 60)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicUsize, Ordering};

    fn workspace() -> Workspace {
        Workspace {
            root: "root".into(),
            target: "target".into(),
            members: Vec::new(),
            only: None,
            incremental: false,
            is_short: false,
        }
    }

    fn stage(run: fn(&Workspace) -> Result<Count, Failed>) -> Stage {
        Stage { name: "a stage", about: "about", remedy: "remedy", overlap: Overlap::None, run }
    }

    #[test]
    fn the_first_failure_ends_the_check() {
        let fails = stage(|_| Err(String::from("why").into()));
        let must_not_run = stage(|_| unreachable!("a stage after the failed one ran"));
        assert!(run_all(&workspace(), &[stage(|_| Ok(Count::ONE)), fails, must_not_run], &[]).is_err());
        assert!(run_all(&workspace(), &[stage(|_| Ok(Count::ONE))], &[]).is_ok());
    }

    #[test]
    fn a_stage_beside_another_runs_at_the_same_time_and_can_fail_the_check() {
        static STARTED: AtomicUsize = AtomicUsize::new(0);
        let first = stage(|_| {
            let deadline = Instant::now() + Duration::from_secs(60);
            while STARTED.load(Ordering::SeqCst) == 0 && Instant::now() < deadline {
                std::thread::sleep(Duration::from_millis(1));
            }
            if STARTED.load(Ordering::SeqCst) == 1 { Ok(Count::ONE) } else { Err(String::from("alone").into()) }
        });
        let fails = stage(|_| {
            STARTED.fetch_add(1, Ordering::SeqCst);
            Err(String::from("why").into())
        });
        let second = Stage { name: "second", overlap: Overlap::Beside, ..fails };
        assert_eq!(run_all(&workspace(), &[first, second], &[]), Err("stage `second` failed".to_owned()));
        assert_eq!(STARTED.load(Ordering::SeqCst), 1);
    }

    #[test]
    fn counts_add_up_and_print_plainly() {
        let count = Count { passed: 3, failed: 0 }.plus(Count { passed: 4, failed: 1 });
        assert_eq!(count.to_string(), "7 passed, 1 failed");
    }
}
