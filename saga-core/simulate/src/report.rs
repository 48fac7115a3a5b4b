//! The results of a simulation: a summary, or a counterexample.

use super::search::ChoicePoint;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// Statistics of a simulation that found no violation. Assert on them to make sure that it covered what you expect.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Summary {
    /// The number of schedules within the fault bound, plus the random ones.
    pub schedules: usize,
    /// The number of schedules that were executed.
    pub played: usize,
    /// The number of schedules that were skipped because they lead to an explored state.
    pub pruned: usize,
    /// The number of schedules that were executed with the free refusal or cancel of
    /// [`faults(1)`](super::Explore::faults). The other counts and `ends` do not include them.
    pub played_with_free_fault: usize,
    /// The number of distinct states. A state counts once for each remaining fault budget with which it is reached.
    pub states: usize,
    /// A description of each distinct final state, and the number of schedules that reach it.
    pub ends: BTreeMap<String, usize>,
    /// The steps that no schedule reached. They are unreachable, or the test lacks an input, a message or an output.
    pub never_ran: Vec<&'static str>,
    /// Every step, undo and check whose own code did not run, such as `reserve` or `the undo of reserve`. Either a model
    /// replaced it, or no schedule reached it.
    pub untested: Vec<String>,
    /// The entries of `untested` that an [output](super::Explore::output) replaced with a model.
    pub modelled: Vec<String>,
    /// The features that the simulation left out, although they can affect the saga in production.
    /// [`Explore::everything`](super::Explore::everything) covers most of them.
    pub skipped: Vec<&'static str>,
    /// The [checks](super::Explore::check) that failed only while a review was open after a secondary or a free fault,
    /// or after an operator's skip, each with a schedule to replay. Assert that it is empty if they must hold even then.
    pub excused: BTreeMap<String, String>,
    /// The number of executed schedules with each kind of event, by the event's name.
    pub events: BTreeMap<&'static str, usize>,
    /// The wall-clock duration of the simulation.
    pub took: Duration,
    /// The writes and the choices of the random or replayed schedules, if `Explore::record_trace` was called.
    #[doc(hidden)]
    pub trace: Vec<String>,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rate = (self.played + self.played_with_free_fault) as f64 / self.took.as_secs_f64().max(1e-9);
        let Summary { schedules, played, states, .. } = self;
        let ends = self.ends.len();
        writeln!(
            f,
            "{schedules} schedules, {played} of them played at {rate:.0} a second, {states} states, {ends} ends"
        )?;
        for (end, times) in &self.ends {
            writeln!(f, "  {times:>6}  {end}")?;
        }
        if self.played_with_free_fault > 0 {
            writeln!(f, "  also played with a free refusal or cancel: {}", self.played_with_free_fault)?;
        }
        if !self.modelled.is_empty() {
            writeln!(f, "  replaced by a model: {}", self.modelled.join(", "))?;
        }
        // The model of a step can be unreached too.
        let is_unreached = |name: &&String| !self.modelled.contains(name) || self.never_ran.contains(&name.as_str());
        let unreached = Vec::from_iter(self.untested.iter().filter(is_unreached).map(String::as_str));
        if !unreached.is_empty() {
            writeln!(f, "  never ran: {}", unreached.join(", "))?;
        }
        if !self.events.is_empty() {
            writeln!(f, "  events: {}", Vec::from_iter(self.events.keys().copied()).join(", "))?;
        }
        for (check, schedule) in &self.excused {
            writeln!(f, "  excused by a review: {check}, see .replay(\"{schedule}\")")?;
        }
        let skipped = if self.skipped.is_empty() { "nothing".to_owned() } else { self.skipped.join(", ") };
        writeln!(f, "  skipped: {skipped}")
    }
}

/// A schedule that violates an invariant, or an error in the simulation's configuration.
#[non_exhaustive]
pub struct Counterexample {
    /// A description of the violation.
    pub fault: String,
    /// The schedule, for [`super::Explore::replay`]. It lists no choice for the happy path, and is empty for a
    /// configuration error.
    pub schedule: String,
    trace: Vec<ChoicePoint>,
}

impl Counterexample {
    pub(crate) fn new(fault: String, schedule: String, trace: Vec<ChoicePoint>) -> Counterexample {
        Counterexample { fault, schedule, trace }
    }

    pub(crate) fn without_schedule(fault: String) -> Box<Counterexample> {
        Box::new(Counterexample::new(fault, String::new(), Vec::new()))
    }
}

impl fmt::Display for Counterexample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.fault)?;
        if self.trace.is_empty() {
            return Ok(());
        }
        f.write_str("\n\n")?;
        let width = self.trace.iter().map(|visited| visited.label.chars().count()).max().unwrap_or(0);
        for (number, visited) in self.trace.iter().enumerate() {
            let marker = if visited.deviates() { '>' } else { ' ' };
            writeln!(f, "{marker} {number:>3}  {:<width$}  {}", visited.label, visited.taken)?;
        }
        write!(f, "\nto see it again: .replay(\"{}\")", self.schedule)
    }
}

/// The same text as `Display`, because `unwrap` prints this one.
impl fmt::Debug for Counterexample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl std::error::Error for Counterexample {}
