//! Test counts from the reports of nextest and libtest.

use crate::command::run_command;
use crate::scratch::Scratch;
use crate::stage::{Count, Failed};
use std::path::Path;
use std::process::Command;

/// Parses the counts of a nextest JUnit report. Returns `None` if the text is not such a report.
pub(crate) fn parse_report(report: &str) -> Option<Count> {
    let tag = &report[report.find("<testsuites")?..];
    let tag = &tag[..tag.find('>')?];
    let number = |name: &str| -> Option<u64> {
        let start = tag.find(&format!(" {name}=\""))? + name.len() + 3;
        let length = tag[start..].find('"')?;
        tag[start..start + length].parse().ok()
    };
    let failed = number("failures")? + number("errors")?;
    Some(Count { passed: number("tests")?.checked_sub(failed)?, failed })
}

/// Parses libtest's summary line, `test result: ok. 3 passed; 0 failed; ..`. Returns `None` for other lines.
pub(crate) fn parse_summary_line(line: &str) -> Option<Count> {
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

/// Runs nextest, and returns the counts from the report that it writes under `target`.
pub(crate) fn run_nextest(target: &Path, mut nextest: Command) -> Result<Count, Failed> {
    let report = target.join("nextest/default/junit.xml");
    // If this run fails to compile, a stale report must not be mistaken for its result.
    if report.exists() {
        std::fs::remove_file(&report).map_err(|error| format!("cannot remove {}: {error}", report.display()))?;
    }
    let _scratch = Scratch::for_command(&mut nextest);
    let result = run_command(nextest);
    let count = std::fs::read_to_string(&report).ok().and_then(|report| parse_report(&report));
    match (result, count) {
        (Ok(()), Some(count)) if count.failed == 0 && count.passed > 0 => Ok(count),
        (Ok(()), count) => Err(format!("nextest succeeded, but its report has {count:?}").into()),
        (Err(message), count) => Err(Failed { message, count: count.unwrap_or_default() }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_are_read_from_both_runners() {
        let report =
            "<?xml version=\"1.0\"?>\n<testsuites name=\"n\" tests=\"7\" failures=\"2\" errors=\"1\" uuid=\"x\">\n";
        assert_eq!(parse_report(report), Some(Count { passed: 4, failed: 3 }));
        assert_eq!(parse_report("<testsuites tests=\"7\">"), None);
        let line = "test result: FAILED. 5 passed; 1 failed; 0 ignored; 0 measured; 0 filtered out; finished in 0.01s";
        assert_eq!(parse_summary_line(line), Some(Count { passed: 5, failed: 1 }));
        assert_eq!(parse_summary_line("running 5 tests"), None);
    }
}
