//! Runs the stages of a check in order, stops at the first failure, and prints a summary.

use crate::Result;
use crate::background::Background;
use crate::workspace::Workspace;
use std::fmt;
use std::panic::resume_unwind;
use std::process::Command;
use std::time::{Duration, Instant};

/// One stage of a check.
#[derive(Clone, Copy)]
pub(crate) struct Stage {
    /// The name in the output and for `--from`.
    pub(crate) name: &'static str,
    /// The property that the stage verifies.
    pub(crate) description: &'static str,
    /// The advice that is printed if the stage fails.
    pub(crate) remedy: &'static str,
    pub(crate) overlap: Overlap,
    pub(crate) run: fn(&Workspace) -> Result<Count, Failed>,
}

/// How a stage overlaps with others.
#[derive(Clone, Copy)]
pub(crate) enum Overlap {
    /// The stage runs alone.
    None,
    /// The stage often leaves the CPUs idle, so the background builds start with it.
    Idle,
    /// These commands build the stage's artifacts ahead of time, in the background. They must not overwrite a program
    /// that an earlier stage runs.
    Prebuild(fn(&Workspace) -> Vec<Command>),
    /// The stage uses one CPU, so it runs concurrently with the previous stage. It must not print.
    Concurrent,
}

/// The numbers of passed and failed checks. A stage that runs no tests counts as one check.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Count {
    pub(crate) passed: u64,
    pub(crate) failed: u64,
}

impl Count {
    /// A stage that passed as a whole.
    pub(crate) const ONE: Count = Count { passed: 1, failed: 0 };

    /// Returns the sum of both counts.
    pub(crate) fn plus(self, other: Count) -> Count {
        Count { passed: self.passed + other.passed, failed: self.failed + other.failed }
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed", self.passed, self.failed)
    }
}

/// The failure of a stage.
#[derive(Debug)]
pub(crate) struct Failed {
    /// The message for the terminal.
    pub(crate) message: String,
    /// The checks of the stage. At least one is counted as failed.
    pub(crate) count: Count,
}

impl From<String> for Failed {
    fn from(message: String) -> Failed {
        Failed { message, count: Count { passed: 0, failed: 1 } }
    }
}

/// Runs the stages in order. The last line of output is `N passed, N failed`.
pub(crate) fn run_all(workspace: &Workspace, stages: &[Stage], skipped: &[&str]) -> Result<()> {
    let mut total = Count::default();
    let mut summary = Vec::new();
    let mut failure = None;
    let mut background: Option<Background> = None;
    let check_started = Instant::now();
    let mut finished_early = None;
    for (index, stage) in stages.iter().enumerate() {
        match (&background, &stage.overlap) {
            // Cancel this stage's background build, so that the stage does not wait for a low-priority process.
            (Some(background), _) => background.cancel_through(index),
            (None, Overlap::Idle) => background = Some(Background::start(prebuilds(workspace, stages, index + 1))),
            (None, _) => {}
        }
        println!("\n[{}/{}] {}: {}", index + 1, stages.len(), stage.name, stage.description);
        let started = Instant::now();
        let result = finished_early.take().unwrap_or_else(|| {
            let concurrent = stages.get(index + 1).filter(|next| matches!(next.overlap, Overlap::Concurrent));
            std::thread::scope(|scope| {
                let other = concurrent.map(|next| scope.spawn(|| (next.run)(workspace)));
                let result = (stage.run)(workspace);
                finished_early = other.map(|other| other.join().unwrap_or_else(|panic| resume_unwind(panic)));
                result
            })
        });
        let took = format_duration(started.elapsed());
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
                failure = Some((stage, failed.message));
                break;
            }
        }
    }
    println!("\nstages (a stage without tests counts as one check):");
    for line in &summary {
        println!("{line}");
    }
    println!("          {:<16} {:>11}", "total", format_duration(check_started.elapsed()));
    if !skipped.is_empty() {
        println!("  skipped: {} (`cargo xtask test --full` runs everything)", skipped.join(", "));
    }
    if let Some((stage, message)) = &failure {
        println!("\n{} failed: {message}\nwhat to do: {}", stage.name, stage.remedy);
    }
    println!("\n{total}");
    match failure {
        None => Ok(()),
        Some((stage, _)) => Err(format!("stage `{}` failed", stage.name)),
    }
}

/// Returns the background builds of the stages from `first` on, each with the index of its stage.
fn prebuilds(workspace: &Workspace, stages: &[Stage], first: usize) -> Vec<(usize, Command)> {
    let mut all = Vec::new();
    for (index, stage) in stages.iter().enumerate().skip(first) {
        if let Overlap::Prebuild(commands) = stage.overlap {
            all.extend(commands(workspace).into_iter().map(|command| (index, command)));
        }
    }
    all
}

fn format_duration(duration: Duration) -> String {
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
        Stage { name: "a stage", description: "about", remedy: "remedy", overlap: Overlap::None, run }
    }

    #[test]
    fn the_first_failure_ends_the_check() {
        let fails = stage(|_| Err(String::from("why").into()));
        let must_not_run = stage(|_| unreachable!("a stage after the failed one ran"));
        assert!(run_all(&workspace(), &[stage(|_| Ok(Count::ONE)), fails, must_not_run], &[]).is_err());
        assert!(run_all(&workspace(), &[stage(|_| Ok(Count::ONE))], &[]).is_ok());
    }

    #[test]
    fn a_concurrent_stage_overlaps_the_previous_one_and_can_fail() {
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
        let second = Stage { name: "second", overlap: Overlap::Concurrent, ..fails };
        assert_eq!(run_all(&workspace(), &[first, second], &[]), Err("stage `second` failed".to_owned()));
        assert_eq!(STARTED.load(Ordering::SeqCst), 1);
    }

    #[test]
    fn counts_add_up_and_print_plainly() {
        let count = Count { passed: 3, failed: 0 }.plus(Count { passed: 4, failed: 1 });
        assert_eq!(count.to_string(), "7 passed, 1 failed");
    }
}
