//! Explores one generated family, and shrinks the schedule of a finding.

use crate::prelude::Services;
use saga_core::RunsOn;
use saga_core::definition::Definition;
use saga_core::simulate::{Counterexample, Explore, Summary};
use saga_core::store::{ManualClock, OperatorStore, StoreFuture};
use std::fmt;
use std::sync::Arc;
use tokio::runtime::Handle;

type SearchResult = Result<Summary, Box<Counterexample>>;

/// A root saga with its parts and the sagas that it starts.
#[derive(Debug)]
pub struct Family {
    /// The seed of its source.
    pub number: u64,
    /// The source of its steps, its sagas and the simulator's setup.
    pub source: &'static str,
    /// The definition of the root saga.
    pub root: Definition,
    pub(crate) play: fn(Request<'_>) -> SearchResult,
}

/// A store on which each schedule runs a second time, and must have the same outcome as in memory.
#[derive(Clone)]
pub struct SecondStore {
    /// The runtime for the store's requests. It needs its own threads.
    pub runtime: Handle,
    /// Opens an empty store that uses the given clock.
    pub open: Arc<dyn Fn(ManualClock) -> StoreFuture<'static, Arc<dyn OperatorStore>> + Send + Sync>,
}

#[derive(Clone, Copy)]
enum Schedules<'a> {
    Random { count: u64, seed: u64 },
    One(&'a str),
}

#[derive(Clone, Copy)]
pub(crate) struct Request<'a> {
    schedules: Schedules<'a>,
    store: Option<&'a SecondStore>,
}

impl Request<'_> {
    pub(crate) fn play<S: RunsOn<Services>>(self, exploration: Explore<S, Services>) -> SearchResult {
        let mut exploration = exploration.everything().only_walks().allow_violation_reviews();
        if let Some(SecondStore { runtime, open }) = self.store.cloned() {
            exploration = exploration.also_on(runtime, move |clock| open(clock));
        } else {
            exploration = exploration.restores().record_trace();
        }
        match self.schedules {
            Schedules::Random { count, seed } => exploration.walks(count, seed).run(),
            Schedules::One(schedule) => exploration.replay(schedule),
        }
    }
}

/// A schedule of a family that breaks an invariant.
pub struct Finding<'a> {
    family: &'a Family,
    found: Box<Counterexample>,
}

impl fmt::Display for Finding<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "family {}: {}\n\n{}", self.family.number, self.found, self.family.source)
    }
}

impl fmt::Debug for Finding<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The approximate maximum number of choice points that one fault or event adds to a schedule.
const MAX_SHIFT: usize = 6;

impl Family {
    /// Runs `walks` random schedules, which are the same on every call.
    ///
    /// # Errors
    /// Returns the first schedule that breaks an invariant, after shrinking it.
    pub fn search(&self, walks: u64, store: Option<&SecondStore>) -> Result<Summary, Finding<'_>> {
        let schedules = Schedules::Random { count: walks, seed: self.number.rotate_left(32) };
        let result = (self.play)(Request { schedules, store });
        result.map_err(|found| Finding { family: self, found: self.shrink(found, store) })
    }

    /// Runs one schedule.
    ///
    /// # Errors
    /// Returns an error if the schedule breaks an invariant or cannot be run.
    pub fn replay(&self, schedule: &str) -> Result<Summary, Finding<'_>> {
        let result = (self.play)(Request { schedules: Schedules::One(schedule), store: None });
        result.map_err(|found| Finding { family: self, found })
    }

    /// Removes each choice that the schedule does not need in order to break the same invariant.
    fn shrink(&self, mut found: Box<Counterexample>, store: Option<&SecondStore>) -> Box<Counterexample> {
        let without_numbers = |fault: &str| fault.replace(|character: char| character.is_ascii_digit(), "");
        let fault = without_numbers(&found.fault);
        for index in (0..found.schedule.split_whitespace().count()).rev() {
            let shorter = (0..=MAX_SHIFT)
                .filter_map(|shift| without_choice(&found.schedule, index, shift))
                .filter_map(|schedule| (self.play)(Request { schedules: Schedules::One(&schedule), store }).err())
                .find(|other| without_numbers(&other.fault) == fault);
            found = shorter.unwrap_or(found);
        }
        found
    }
}

/// Returns the schedule without the choice at `index`, and with the later choices moved `shift` positions earlier.
fn without_choice(schedule: &str, index: usize, shift: usize) -> Option<String> {
    let choices: Vec<&str> = schedule.split_whitespace().collect();
    let mut kept: Vec<String> = choices[..index].iter().map(|choice| (*choice).to_owned()).collect();
    for choice in &choices[index + 1..] {
        let (position, name) = choice.split_once('=')?;
        kept.push(format!("{}={name}", position.parse::<usize>().ok()?.checked_sub(shift)?));
    }
    Some(kept.join(" "))
}
