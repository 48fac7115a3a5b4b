//! Runs nextest and `cargo test`, and counts their tests.

use crate::command::{command_line, run_command};
use crate::scratch::Scratch;
use crate::stage::{Count, Failed};
use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

/// Returns the number of concurrent tests. It exceeds the number of CPUs, because many tests mostly wait for leases and
/// servers.
pub(crate) fn test_threads() -> String {
    (std::thread::available_parallelism().map_or(1, std::num::NonZero::get) + 2).to_string()
}

/// Parses the counts of a nextest JUnit report. Returns `None` if the text is not such a report.
fn parse_report(report: &str) -> Option<Count> {
    let tag = &report[report.find("<testsuites")?..];
    let tag = &tag[..tag.find('>')?];
    let number = |name: &str| -> Option<u64> {
        let start = tag.find(&format!(" {name}=\""))? + name.len() + 3;
        let length = tag[start..].find('"')?;
        tag[start..start + length].parse().ok()
    };
    let failed = number("failures")? + number("errors")?;
    Some(Count { passed: number("tests")?.checked_sub(failed)?, failed, skipped: 0 })
}

/// Parses libtest's summary line, `test result: ok. 3 passed; 0 failed; ..`. Returns `None` for other lines.
fn parse_summary_line(line: &str) -> Option<Count> {
    let (_, numbers) = line.strip_prefix("test result: ")?.split_once(". ")?;
    let mut count = Count::default();
    for part in numbers.split("; ") {
        match part.split_once(' ') {
            Some((number, "passed")) => count.passed = number.parse().ok()?,
            Some((number, "failed")) => count.failed = number.parse().ok()?,
            _ => {}
        }
    }
    Some(count)
}

/// Runs nextest on the workspace at `root`. It writes its report below that folder, wherever the target folder is.
pub(crate) fn run_nextest(root: &Path, nextest: Command) -> Result<Count, Failed> {
    let report = root.join("target/nextest/default/junit.xml");
    // If this run fails to compile, a stale report must not be mistaken for its result.
    if report.exists() {
        std::fs::remove_file(&report).map_err(|error| format!("cannot remove {}: {error}", report.display()))?;
    }
    run_tests(nextest, |nextest| {
        let result = run_command(nextest);
        match std::fs::read_to_string(&report).ok().and_then(|report| parse_report(&report)) {
            Some(count) => (result, count),
            None => (result.and(Err(format!("nextest wrote no report to {}", report.display()))), Count::default()),
        }
    })
}

/// Runs `cargo test`, and passes its output on.
pub(crate) fn run_libtest(cargo: Command) -> Result<Count, Failed> {
    run_tests(cargo, |mut cargo| {
        let line = command_line(&cargo);
        let mut count = Count::default();
        println!("  $ {line}");
        let status = cargo.stdout(Stdio::piped()).spawn().and_then(|mut child| {
            for output in child.stdout.take().into_iter().flat_map(|output| BufReader::new(output).split(b'\n')) {
                let output = String::from_utf8_lossy(&output?).into_owned();
                count = count.plus(parse_summary_line(&output).unwrap_or_default());
                println!("{output}");
            }
            child.wait()
        });
        let result = match status {
            Ok(status) if status.success() => Ok(()),
            Ok(status) => Err(format!("`{line}` ended with {status}")),
            Err(error) => Err(format!("cannot run `{line}`: {error}")),
        };
        (result, count)
    })
}

/// Runs a test runner. The runner counts a test that skips itself as passed, so this corrects its count.
fn run_tests(mut runner: Command, run: impl FnOnce(Command) -> (crate::Result<()>, Count)) -> Result<Count, Failed> {
    let log = std::env::temp_dir().join(format!("saga-skipped-tests-{}", std::process::id()));
    runner.env(saga_programs::SKIP_LOG, &log);
    let _scratch = Scratch::for_command(&mut runner);
    let (result, count) = run(runner);
    let count = with_skips(count, &std::fs::read_to_string(&log).unwrap_or_default());
    // There is no file if no test was skipped.
    let _ = std::fs::remove_file(&log);
    result.map(|()| count).map_err(|message| Failed { message, count })
}

/// A test that lacks several stores is in the log several times.
fn with_skips(count: Count, log: &str) -> Count {
    let skipped = BTreeSet::from_iter(log.lines()).len() as u64;
    Count { passed: count.passed.saturating_sub(skipped), skipped, ..count }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_are_read_from_both_runners() {
        let report =
            "<?xml version=\"1.0\"?>\n<testsuites name=\"n\" tests=\"7\" failures=\"2\" errors=\"1\" uuid=\"x\">\n";
        assert_eq!(parse_report(report), Some(Count { passed: 4, failed: 3, skipped: 0 }));
        assert_eq!(parse_report("<testsuites tests=\"7\">"), None);
        let line = "test result: FAILED. 5 passed; 1 failed; 0 ignored; 0 measured; 0 filtered out; finished in 0.01s";
        assert_eq!(parse_summary_line(line), Some(Count { passed: 5, failed: 1, skipped: 0 }));
        assert_eq!(parse_summary_line("running 5 tests"), None);
    }

    #[test]
    fn a_test_that_skips_itself_does_not_count_as_passed() {
        let script = format!(
            "printf 'a\\nb\\na\\n' > \"${}\"; echo 'test result: ok. 5 passed; 0 failed'",
            saga_programs::SKIP_LOG
        );
        let mut runner = Command::new("sh");
        runner.args(["-c", &script]);
        assert_eq!(run_libtest(runner).unwrap(), Count { passed: 3, failed: 0, skipped: 2 });
    }
}
