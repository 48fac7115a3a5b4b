//! What a walk found, for people: how much was walked, or the shortest way to something that must not be.

use super::choice::Schedule;
use super::walk::Visited;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// What was walked. Assert that it was something.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Summary {
    /// All schedules with up to so many faults, and the random ones.
    pub schedules: usize,
    /// Those of them that were played.
    pub played: usize,
    /// The others. Each comes to a state from which everything was played.
    pub pruned: usize,
    /// Different states. One in which more can still go wrong counts once more.
    pub states: usize,
    /// Different ends, and how often each was come to.
    pub ends: BTreeMap<String, usize>,
    /// Steps that no schedule came to: an input, a message or an output that leads there is missing, or nothing can.
    pub never_ran: Vec<&'static str>,
    /// What the saga uses, or can meet in production, and the exploration did not play.
    /// [`Explore::everything`](super::Explore::everything) plays most of it.
    pub skipped: Vec<&'static str>,
    /// How many of the played schedules had each kind of event, by its name in a schedule.
    pub events: BTreeMap<&'static str, usize>,
    /// How long it took.
    pub took: Duration,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rate = self.played as f64 / self.took.as_secs_f64().max(1e-9);
        writeln!(
            f,
            "{} schedules, {} of them played at {rate:.0} a second, {} states, {} ends",
            self.schedules,
            self.played,
            self.states,
            self.ends.len()
        )?;
        for (end, times) in &self.ends {
            writeln!(f, "  {times:>6}  {end}")?;
        }
        if !self.never_ran.is_empty() {
            writeln!(f, "  never ran: {}", self.never_ran.join(", "))?;
        }
        if !self.events.is_empty() {
            writeln!(f, "  events: {}", Vec::from_iter(self.events.keys().copied()).join(", "))?;
        }
        writeln!(
            f,
            "  skipped: {}",
            if self.skipped.is_empty() { "nothing".to_owned() } else { self.skipped.join(", ") }
        )
    }
}

/// A schedule after which something is as it must not be.
#[derive(Debug)]
#[non_exhaustive]
pub struct Counterexample {
    /// What is wrong.
    pub fault: String,
    /// The schedule, for [`super::Explore::replay`]; empty for a good day, and where nothing could be played.
    pub schedule: String,
    table: Vec<Visited>,
}

impl Counterexample {
    pub(crate) fn new(fault: String, schedule: &Schedule, table: Vec<Visited>) -> Counterexample {
        Counterexample { fault, schedule: schedule.to_string(), table }
    }

    /// What was asked for cannot be played.
    pub(crate) fn unplayable(fault: String) -> Box<Counterexample> {
        Box::new(Counterexample::new(fault, &Schedule::default(), Vec::new()))
    }
}

impl fmt::Display for Counterexample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.fault)?;
        if self.table.is_empty() {
            return Ok(());
        }
        f.write_str("\n\n")?;
        let width = self.table.iter().map(|visited| visited.place.chars().count()).max().unwrap_or(0);
        for (number, visited) in self.table.iter().enumerate() {
            let mark = if visited.options.first() == Some(&visited.taken) { ' ' } else { '>' };
            writeln!(f, "{mark} {number:>3}  {:<width$}  {}", visited.place, visited.taken)?;
        }
        write!(f, "\nto see it again: .replay(\"{}\")", self.schedule)
    }
}

impl std::error::Error for Counterexample {}
