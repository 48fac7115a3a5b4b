//! Makes sure that a test with a real environment proves something.
//!
//! The simulator cannot see the effects there, so it relies on the test's setup and check. Both are tested on the
//! *happy path*, which is the schedule without faults. The *books* are the user's tables and the state of the mocks.

use super::choice::Schedule;
use super::chooser::{Chooser, Strategy};
use super::driver::{Execution, ScheduleEnd, Simulation};
use super::invariants::base::End;
use saga_model::journal::Cause;
use std::sync::Arc;

/// Appears in the output of `--nocapture`, in front of the panic that shows that the check works.
const EXPECTED_FAILURE: &str = "check of an unfinished run, expected to fail";

/// The result of the schedule without faults.
pub(crate) struct HappyPath {
    end: End,
    /// The number of steps and undos that have succeeded.
    effects: usize,
}

fn without_faults() -> Chooser {
    Chooser::new(&Schedule::default(), Strategy::HappyPath, None)
}

impl Simulation {
    /// Fails if the happy path does not end as the test expects, has no effect, or goes differently a second time.
    ///
    /// Returns `None` if there is nothing to test the check with: without a real environment, after an expected failure
    /// without effects, and if the happy path has a violation, which the search will report.
    pub(crate) fn repeat_happy_path(&self) -> Result<Option<HappyPath>, String> {
        let Some(test) = &self.setup.real_env else { return Ok(None) };
        let fixture = test.start(None)?;
        let first = self.execute_and_check(&fixture, without_faults());
        let effects = fixture.env.effects();
        drop(fixture);
        let ScheduleEnd::Idle(end, _) = &first.end else { return Ok(None) };
        let expected_failure = self.setup.expected_failure.as_deref();
        check_failure(end, expected_failure)?;
        if effects == 0 && expected_failure.is_none() {
            return Err(format!(
                "this test proves nothing, because no real step has an effect even without faults (the run's state is \
                 `{}`): create the rows and the mock's records that the saga needs",
                end.state
            ));
        }
        if let Some(difference) = difference(&first, &self.execute_on(None, without_faults())) {
            return Err(format!(
                "the schedule without faults goes differently when it is repeated: {difference}\nThe closure that \
                 creates the environment must reset the tables and the mocks, and no other test may use them"
            ));
        }
        Ok(if effects > 0 { Some(HappyPath { end: end.duplicate(), effects }) } else { None })
    }

    /// Fails if the test's check cannot notice a missing effect.
    ///
    /// For example, the happy path reserves and then charges. It is run again and stopped before the reservation, and
    /// then before the charge. Each time, the check gets the end of the complete run. It must fail at least once.
    ///
    /// Call it after the search, so that the output of a failing test does not start with the expected panic.
    pub(crate) fn test_the_check(&self, happy_path: Option<HappyPath>) -> Result<(), String> {
        let Some(test) = &self.setup.real_env else { return Ok(()) };
        let Some(HappyPath { end, effects }) = happy_path else { return Ok(()) };
        let end = Arc::new(end);
        for effects_so_far in 0..effects {
            let fixture = test.start(Some(effects_so_far))?;
            self.execute_in(Some(fixture.env.clone()), None, without_faults());
            if fixture.check(EXPECTED_FAILURE, end.clone()).is_err() {
                return Ok(());
            }
        }
        Err(format!(
            "this test proves nothing, because its check also accepts the state `{}` if the run is stopped before any \
             of its effects or undos: assert that the tables and the mocks have exactly the effects that `end.state` \
             implies",
            end.state
        ))
    }
}

/// Fails if the happy path unwinds unexpectedly, or does not unwind with the `expected` text.
///
/// If the test's database lacks a table, every schedule unwinds at the step that needs it, and the books are correct.
fn check_failure(end: &End, expected: Option<&str>) -> Result<(), String> {
    match (failure_messages(end), expected) {
        (None, None) => Ok(()),
        (None, Some(text)) => {
            Err(format!("the test expects a failure with \"{text}\", but the saga does not fail without faults"))
        }
        (Some(messages), None) => Err(format!(
            "this test proves nothing, because the saga fails even without faults:{}\nCreate the tables, the rows and \
             the mock's records that the saga needs. To test this failure on purpose, add `.expect_failure(\"..\")` \
             with a part of its message",
            list(&messages)
        )),
        (Some(messages), Some(text)) if messages.iter().any(|(_, message)| message.contains(text)) => Ok(()),
        (Some(messages), Some(text)) => Err(format!(
            "the test expects a failure with \"{text}\", but without faults the saga fails differently:{}",
            list(&messages)
        )),
    }
}

/// If the last turn of the run has unwound, returns each step that has failed and then the saga, with their messages.
fn failure_messages(end: &End) -> Option<Vec<(String, String)>> {
    let next_turn = |turn: &&End| end.children.iter().find(|other| Some(other.run.id) == turn.run.next_turn);
    let last_turn = &std::iter::successors(Some(end), next_turn).last()?.run;
    let reason = match last_turn.cause.as_deref()? {
        Cause::Refused { message, .. } => message,
        Cause::Cancelled { reason, .. } => reason,
        Cause::DeadlineExceeded => "its deadline has passed",
        Cause::Decided { .. } => "an operator has unwound it",
    };
    let mut messages = Vec::new();
    for (call, step) in std::iter::once(end).chain(&end.children).flat_map(|end| end.run.steps()) {
        if step.output().is_none()
            && let Some((report, _)) = step.forward.last.as_deref()
        {
            let code = report.code.as_ref().map(|code| format!(" ({code})")).unwrap_or_default();
            messages.push((format!("the step {} ({call})", step.step), format!("{}{code}", report.message)));
        }
    }
    messages.push((format!("the saga {}", last_turn.saga), reason.to_owned()));
    Some(messages)
}

fn list(messages: &[(String, String)]) -> String {
    let lines = Vec::from_iter(messages.iter().map(|(subject, message)| format!("\n  {subject}: {message}")));
    lines.concat()
}

/// Describes the first difference between two executions of the same schedule.
fn difference(first: &Execution, second: &Execution) -> Option<String> {
    if let ScheduleEnd::Violation(violation) = &second.end {
        return Some(violation.clone());
    }
    let mut points = first.visited.iter().zip(&second.visited);
    if let Some((before, now)) = points.find(|(before, now)| before.options != now.options) {
        return Some(format!("\"{}\" instead of \"{}\"", now.label.trim(), before.label.trim()));
    }
    let before = first.visited.len();
    let now = second.visited.len();
    if before != now { Some(format!("{now} commits, attempts and requests instead of {before}")) } else { None }
}
