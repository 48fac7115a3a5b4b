//! Explores one generated family, and shrinks the schedule of a finding.

use crate::prelude::Services;
use saga_core::RunsOn;
use saga_core::definition::Definition;
use saga_core::simulate::{Counterexample, Explore, Summary};
use saga_core::store::{ManualClock, OperatorStore, StoreFuture};
use std::fmt;
use std::sync::Arc;
use tokio::runtime::Handle;

type Played = Result<Summary, Box<Counterexample>>;

/// A root saga with its parts and the sagas that it starts.
#[derive(Debug)]
pub struct Family {
    /// The seed of its source.
    pub number: u64,
    /// Its steps, its sagas, and the call of the simulator.
    pub source: &'static str,
    /// The definition of the root saga.
    pub root: Definition,
    pub(crate) play: fn(Request<'_>) -> Played,
}

/// A store on which each schedule is played a second time, and must end as it does in memory.
#[derive(Clone)]
pub struct SecondStore {
    /// The runtime for the store's requests. It needs threads of its own.
    pub runtime: Handle,
    /// Opens an empty store that follows the clock.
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
    pub(crate) fn play<S: RunsOn<Services>>(self, exploration: Explore<S, Services>) -> Played {
        let mut exploration = exploration.everything().only_walks();
        if let Some(SecondStore { runtime, open }) = self.store.cloned() {
            exploration = exploration.also_on(runtime, move |clock| open(clock));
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

/// A fault or an event adds at most about this many places to a schedule.
const LONGEST_DETOUR: usize = 6;

impl Family {
    /// Plays this many random schedules. They are the same each time.
    ///
    /// # Errors
    /// The first schedule that breaks an invariant, shrunk.
    pub fn search(&self, walks: u64, store: Option<&SecondStore>) -> Result<Summary, Finding<'_>> {
        let schedules = Schedules::Random { count: walks, seed: self.number.rotate_left(32) };
        let played = (self.play)(Request { schedules, store });
        played.map_err(|found| Finding { family: self, found: self.shrink(found, store) })
    }

    /// Plays one schedule.
    ///
    /// # Errors
    /// If it breaks an invariant, or cannot be played.
    pub fn replay(&self, schedule: &str) -> Result<Summary, Finding<'_>> {
        let played = (self.play)(Request { schedules: Schedules::One(schedule), store: None });
        played.map_err(|found| Finding { family: self, found })
    }

    /// Removes choices for as long as the same invariant breaks.
    fn shrink(&self, mut found: Box<Counterexample>, store: Option<&SecondStore>) -> Box<Counterexample> {
        let without_numbers = |fault: &str| fault.replace(|character: char| character.is_ascii_digit(), "");
        let fault = without_numbers(&found.fault);
        for index in (0..found.schedule.split_whitespace().count()).rev() {
            let shorter = (0..=LONGEST_DETOUR)
                .filter_map(|shift| without(&found.schedule, index, shift))
                .filter_map(|schedule| (self.play)(Request { schedules: Schedules::One(&schedule), store }).err())
                .find(|other| without_numbers(&other.fault) == fault);
            found = shorter.unwrap_or(found);
        }
        found
    }
}

/// The schedule without the choice at `index`, and with the later ones `shift` places earlier.
fn without(schedule: &str, index: usize, shift: usize) -> Option<String> {
    let choices: Vec<&str> = schedule.split_whitespace().collect();
    let mut kept: Vec<String> = choices[..index].iter().map(|choice| (*choice).to_owned()).collect();
    for choice in &choices[index + 1..] {
        let (place, name) = choice.split_once('=')?;
        kept.push(format!("{}={name}", place.parse::<usize>().ok()?.checked_sub(shift)?));
    }
    Some(kept.join(" "))
}
