//! Runs the stages of a check in order, stops at the first failure, and prints a summary.

use crate::Result;
use crate::tools::{self, Tool};
use crate::workspace::Workspace;
use std::fmt;
use std::time::{Duration, Instant};

/// One stage of a check.
#[derive(Clone, Copy)]
pub(crate) struct Stage {
    /// The name in the output and for `--from` and `--only`.
    pub(crate) name: &'static str,
    /// The property that the stage verifies.
    pub(crate) description: &'static str,
    /// The advice that is printed if the stage fails.
    pub(crate) remedy: &'static str,
    /// The tools without which the stage is skipped.
    pub(crate) needs: &'static [Tool],
    pub(crate) run: fn(&Workspace) -> Result<Count, Failed>,
}

/// The numbers of checks by result. A stage that runs no tests counts as one check.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Count {
    pub(crate) passed: u64,
    pub(crate) failed: u64,
    /// The checks that did not run, or ran only in part, because a program is missing.
    pub(crate) skipped: u64,
}

impl Count {
    /// Returns the count of checks that all passed.
    pub(crate) fn passed(passed: u64) -> Count {
        Count { passed, ..Count::default() }
    }

    /// Returns the sum of both counts.
    pub(crate) fn plus(self, other: Count) -> Count {
        Count {
            passed: self.passed + other.passed,
            failed: self.failed + other.failed,
            skipped: self.skipped + other.skipped,
        }
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed", self.passed, self.failed)?;
        if self.skipped > 0 { write!(f, ", {} skipped", self.skipped) } else { Ok(()) }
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
        Failed { message, count: Count { failed: 1, ..Count::default() } }
    }
}

/// The stages to run, and what is known before they start.
pub(crate) struct Check<'a> {
    pub(crate) stages: &'a [Stage],
    /// The tools that are missing and could not be installed.
    pub(crate) missing: &'a [Tool],
    /// Whether a missing tool or a skipped test fails the check.
    pub(crate) forbids_skips: bool,
    /// The parts of the full check that the user did not select.
    pub(crate) unselected: &'a [&'a str],
}

const IN_CI: &str = "with CI=true, nothing may be skipped";

impl Check<'_> {
    /// Runs the stages in order. The last line of output is `N passed, N failed`, and `, N skipped` if there are any.
    pub(crate) fn run(&self, workspace: &Workspace) -> Result<()> {
        let missing = tools::list(self.missing);
        if !self.missing.is_empty() {
            if self.forbids_skips {
                return Err(format!("{IN_CI}, but these are missing:\n{missing}"));
            }
            println!("the stages and tests that need these will be skipped:\n{missing}");
        }
        let mut total = Count::default();
        let mut summary = Vec::new();
        let mut failure = None;
        let check_started = Instant::now();
        for (index, stage) in self.stages.iter().enumerate() {
            if failure.is_some() {
                summary.push(format!("  not run {}", stage.name));
                continue;
            }
            let lacks =
                Vec::from_iter(stage.needs.iter().filter(|tool| self.missing.contains(tool)).map(Tool::to_string));
            if !lacks.is_empty() {
                total.skipped += 1;
                summary.push(format!("  SKIPPED {:<17} needs {}", stage.name, lacks.join(", ")));
                continue;
            }
            println!("\n[{}/{}] {}: {}", index + 1, self.stages.len(), stage.name, stage.description);
            let started = Instant::now();
            let result = (stage.run)(workspace).and_then(|count| self.allow_skips(count));
            let took = format_duration(started.elapsed());
            println!("  {} took {took}", stage.name);
            let (verdict, count) = match result {
                Ok(count) => ("ok", count),
                Err(Failed { message, count }) => {
                    failure = Some((stage, message));
                    ("FAILED", Count { failed: count.failed.max(1), ..count })
                }
            };
            total = total.plus(count);
            summary.push(format!("  {verdict:<7} {:<17} {took:>11}  {count}", stage.name));
        }
        println!("\nstages (a stage without tests counts as one check):\n{}", summary.join("\n"));
        println!("          {:<17} {:>11}", "total", format_duration(check_started.elapsed()));
        if !self.unselected.is_empty() {
            println!("  not selected: {} (`cargo xtask test --full` runs everything)", self.unselected.join(", "));
        }
        if !self.missing.is_empty() {
            println!("\nto run what was skipped, get these:\n{missing}");
        }
        if let Some((stage, message)) = &failure {
            println!("\n{} failed: {message}\nwhat to do: {}", stage.name, stage.remedy);
        }
        println!("\n{total}");
        failure.map_or(Ok(()), |(stage, _)| Err(format!("stage `{}` failed", stage.name)))
    }

    fn allow_skips(&self, count: Count) -> Result<Count, Failed> {
        if self.forbids_skips && count.skipped > 0 {
            return Err(Failed { message: format!("{IN_CI}, but {} tests lack a program", count.skipped), count });
        }
        Ok(count)
    }
}

fn format_duration(duration: Duration) -> String {
    format!("{} min {:02} s", duration.as_secs() / 60, duration.as_secs() % 60)
}

#[cfg(test)]
mod tests {
    use super::*;
    use saga_programs::Program;

    const NATS: &[Tool] = &[Tool::System(Program::Nats)];
    const PASSES: Stage =
        Stage { name: "a stage", description: "about", remedy: "remedy", needs: &[], run: |_| Ok(Count::passed(1)) };
    const FAILS: Stage = Stage { name: "second", run: |_| Err(String::from("why").into()), ..PASSES };

    fn run(stages: &[Stage], missing: &[Tool], forbids_skips: bool) -> Result<()> {
        Check { stages, missing, forbids_skips, unselected: &[] }.run(&Workspace::find()?)
    }

    #[test]
    fn the_first_failure_ends_the_check() {
        let must_not_run = Stage { run: |_| unreachable!("a stage after the failed one ran"), ..PASSES };
        assert_eq!(run(&[PASSES, FAILS, must_not_run], &[], false), Err("stage `second` failed".to_owned()));
        assert_eq!(run(&[PASSES], &[], true), Ok(()));
    }

    #[test]
    fn a_missing_tool_skips_only_the_stages_that_need_it() {
        assert_eq!(run(&[Stage { needs: NATS, ..FAILS }, PASSES], NATS, false), Ok(()));
        assert!(run(&[Stage { needs: NATS, ..PASSES }, FAILS], NATS, false).is_err());
    }

    #[test]
    fn a_skip_fails_in_ci() {
        let error = run(&[PASSES], NATS, true).unwrap_err();
        assert!(error.contains("NATS: put `nats-server` on PATH"), "{error}");
        let skips = Stage { run: |_| Ok(Count { skipped: 1, ..Count::passed(1) }), ..PASSES };
        assert!(run(&[skips], &[], true).is_err() && run(&[skips], &[], false).is_ok());
    }

    #[test]
    fn counts_add_up_and_print_plainly() {
        let count = Count::passed(3).plus(Count { passed: 4, failed: 1, skipped: 0 });
        assert_eq!(count.to_string(), "7 passed, 1 failed");
        assert_eq!(count.plus(Count { skipped: 2, ..Count::default() }).to_string(), "7 passed, 1 failed, 2 skipped");
    }
}
