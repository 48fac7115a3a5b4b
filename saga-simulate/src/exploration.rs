//! Plays a saga in all the ways in which things can go wrong: those with up to so many faults, then random ones.
//!
//! Decides what a walk answers. Knows the saga as a [`Cast`] only, so that it is compiled once and not again for each saga.

use super::cast::Cast;
use super::choice::{Budget, Choice, Schedule};
use super::coverage;
use super::director::{Beyond, Director};
use super::drive::{MOST_PLACES, PlayResult, Played, Production, family};
use super::events::adoption::Adoptable;
use super::report::{Counterexample, Summary};
use super::runs::effect_key;
use super::setup::Setup;
use super::verdict::End;
use super::walk::Walk;
use saga_model::definition::Definition;
use std::collections::{BTreeSet, HashSet};
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

/// So many schedules are played before what they came to is looked at.
const BATCH: usize = 64;

/// A saga that is to be explored.
pub(crate) struct Exploration(Production);

impl std::ops::Deref for Exploration {
    type Target = Production;
    fn deref(&self) -> &Production {
        &self.0
    }
}

impl Exploration {
    pub(crate) fn new(cast: Arc<dyn Cast>, setup: Setup) -> Exploration {
        let mut production = Production { cast, setup, adoptable: Adoptable::default() };
        // An adoption needs the outputs of the steps, and only a run can tell them.
        if production.setup.events.is_some()
            && production.setup.starter.is_a_program()
            && let PlayResult::Rest(end) = production.play(&Schedule::default(), Beyond::GoodDay, None).end
        {
            production.adoptable = Adoptable::of(&end.run, production.cast.definition());
        }
        Exploration(production)
    }

    /// Runs the simulation.
    ///
    /// # Errors
    /// The shortest schedule that breaks a condition.
    pub(crate) fn run(&self) -> Result<Summary, Box<Counterexample>> {
        let began = Instant::now();
        let mut summary = Summary::default();
        if !self.setup.only_walks {
            self.all_messages_end()?;
        }
        let mut walk = Walk::new(Budget { faults: self.setup.faults, events: self.setup.events.unwrap_or(0) });
        let mut tried: BTreeSet<&str> = BTreeSet::new();
        // The first one by itself: where it fails, nothing else is of interest.
        let mut most = usize::from(!self.setup.only_walks);
        loop {
            let batch = walk.next(most);
            most = BATCH;
            if batch.is_empty() {
                break;
            }
            let played = side_by_side(batch.len(), |number| {
                let waiting = &batch[number];
                let known = Some((walk.known.clone(), walk.left(waiting)));
                self.play(&waiting.schedule, Beyond::GoodDay, known)
            });
            for (waiting, played) in batch.iter().zip(played) {
                tried.extend(&played.tried);
                count_events(&mut summary, &played);
                let seen = walk.see(waiting, &played.visited, played.cut);
                let end = if seen.is_whole() { self.judged(&waiting.schedule, played)? } else { None };
                walk.leads(seen, end);
                summary.played += 1;
                if summary.played > self.setup.most {
                    let fault = format!("more than {} schedules: allow more, or fewer faults", self.setup.most);
                    return Err(Counterexample::unplayable(fault));
                }
            }
        }
        (summary.ends, summary.states) = walk.ends();
        summary.schedules = summary.ends.values().fold(0, |all, times| all.saturating_add(*times));
        summary.pruned = summary.schedules.saturating_sub(summary.played);
        let mut met = HashSet::new();
        let random = usize::try_from(self.setup.walks).unwrap_or(usize::MAX);
        for begin in (0..random).step_by(BATCH) {
            let played = side_by_side(BATCH.min(random - begin), |number| {
                let chance = Beyond::Chance(self.setup.seed.wrapping_add((begin + number) as u64));
                // Never cut short; the states are counted.
                let known = (!self.setup.only_walks).then(Default::default);
                self.compared(self.play(&Schedule::default(), chance, known))
            });
            for played in played {
                tried.extend(&played.tried);
                met.extend(
                    played
                        .visited
                        .iter()
                        .map(|visited| visited.state)
                        .filter(|state| !walk.known.has(*state, Budget::default())),
                );
                let schedule = differing(&played);
                self.count(&mut summary, &schedule, played)?;
            }
        }
        summary.states += if self.setup.only_walks { 0 } else { met.len() };
        let family = family(self.cast.definition());
        let all = family.values().copied().flat_map(Definition::steps).map(|step| step.name);
        let is_missing = |step: &&str| !tried.contains(step) && !family.contains_key(step);
        summary.never_ran = all.filter(is_missing).collect::<BTreeSet<_>>().into_iter().collect();
        summary.skipped = coverage::skipped(&*self.cast, &self.setup, &summary.events);
        summary.took = began.elapsed();
        Ok(summary)
    }

    /// Runs one schedule, as a [`Counterexample`] gives it.
    ///
    /// # Errors
    /// As [`Explore::run`]; also if a fault of the schedule cannot happen at its place, or the run never reaches that place.
    pub(crate) fn replay(&self, schedule: &str) -> Result<Summary, Box<Counterexample>> {
        let mut summary = Summary::default();
        let schedule: Schedule = schedule.parse().map_err(Counterexample::unplayable)?;
        let played = self.compared(self.play(&schedule, Beyond::GoodDay, None));
        let places = played.visited.len();
        self.count(&mut summary, &schedule, played)?;
        summary.skipped = coverage::skipped(&*self.cast, &self.setup, &summary.events);
        // What is never come to shows nothing: the saga changed, or the number is wrong.
        match schedule.0.iter().find(|(place, _)| *place >= places) {
            Some((place, choice)) => Err(Counterexample::unplayable(format!(
                "`{place}={choice}` never happens: this schedule comes to {places} places, from 0 on"
            ))),
            None => Ok(summary),
        }
    }

    /// Plays the schedule once more on the test's other store, if it has one. A different end is a violation.
    fn compared(&self, played: Played) -> Played {
        let (Some(store), PlayResult::Rest(end)) = (&self.setup.other_store, &played.end) else { return played };
        let other = self.play_on(Some(store), Director::new(&differing(&played), Beyond::GoodDay, None));
        let (expected, found) = (
            words(end),
            match &other.end {
                PlayResult::Rest(end) => words(end),
                PlayResult::Violation(fault) => fault.clone(),
                PlayResult::KnownState | PlayResult::Endless => "no end".to_owned(),
            },
        );
        if expected == found {
            return played;
        }
        let fault = format!("the stores differ:\n  in memory: {expected}\n  the other: {found}");
        Played { end: PlayResult::Violation(fault), ..played }
    }

    /// Counts a schedule that was played to its end.
    fn count(&self, summary: &mut Summary, schedule: &Schedule, played: Played) -> Result<(), Box<Counterexample>> {
        (summary.schedules, summary.played) = (summary.schedules.saturating_add(1), summary.played + 1);
        count_events(summary, &played);
        if let Some(end) = self.judged(schedule, played)? {
            *summary.ends.entry(end).or_default() += 1;
        }
        Ok(())
    }

    /// The end of a schedule in words, if it was played to its end.
    fn judged(&self, schedule: &Schedule, played: Played) -> Result<Option<String>, Box<Counterexample>> {
        let fault = match played.end {
            PlayResult::Rest(end) => return Ok(Some(words(&end))),
            PlayResult::KnownState => return Ok(None),
            PlayResult::Violation(fault) => fault,
            PlayResult::Endless => format!(
                "the run does not come to rest within {MOST_PLACES} places: a loop has no end, or too many turns to be \
                 walked; start it with fewer of them"
            ),
        };
        Err(Box::new(Counterexample::new(fault, schedule, played.visited)))
    }

    /// Looks for a message that the saga waits for again whenever it has come: there is no end to what would have to be walked.
    fn all_messages_end(&self) -> Result<(), Box<Counterexample>> {
        for (number, message) in self.setup.messages.iter().enumerate().filter(|(_, message)| message.times.is_none()) {
            let played = self.play(&Schedule::default(), Beyond::Always(number), None);
            if matches!(played.end, PlayResult::Endless) {
                let (name, number) = (message.name, number + 1);
                return Err(Counterexample::unplayable(format!(
                    "`{name}`, message {number}, may come any number of times, and the saga waits for it each time: say how often it comes at \
                     most, with `.times(2)` behind that `.signal(..)`"
                )));
            }
        }
        Ok(())
    }
}

fn count_events(summary: &mut Summary, played: &Played) {
    let names = played.visited.iter().filter_map(|visited| match visited.taken {
        Choice::Event(event) => Some(event.name()),
        _ => None,
    });
    for name in names.collect::<BTreeSet<_>>() {
        *summary.events.entry(name).or_default() += 1;
    }
}

/// Plays so many schedules, as many at a time as there are processors; what became of them, in their order.
fn side_by_side(count: usize, play: impl Fn(usize) -> Played + Sync) -> Vec<Played> {
    let next = AtomicUsize::new(0);
    let play_some = || {
        let numbers =
            std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed)).take_while(|number| *number < count);
        numbers.map(|number| (number, play(number))).collect::<Vec<_>>()
    };
    let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
    let mut played = std::thread::scope(|scope| {
        let others: Vec<_> = (1..processors.min(count)).map(|_| scope.spawn(play_some)).collect();
        let mut played = play_some();
        for other in others {
            played.extend(other.join().unwrap_or_else(|panicked| std::panic::resume_unwind(panicked)));
        }
        played
    });
    played.sort_by_key(|(number, _)| *number);
    played.into_iter().map(|(_, played)| played).collect()
}

/// The schedule of a run that chance has chosen.
fn differing(played: &Played) -> Schedule {
    let places = played.visited.iter().enumerate();
    let other = |(place, visited): (usize, &super::walk::Visited)| {
        (visited.options.first() != Some(&visited.taken)).then_some((place, visited.taken))
    };
    Schedule(places.filter_map(other).collect::<Vec<(usize, Choice)>>())
}

/// An end in words: the state, what is asked, and what is there; then the same of each child.
fn words(end: &End) -> String {
    let mut words = alone(end);
    for child in &end.children {
        words.push_str(&format!("; {} {}", child.run.saga, alone(child)));
    }
    words
}

fn alone(end: &End) -> String {
    let asked = end.review.as_ref().map(|review| format!(" ({})", review.reason.name())).unwrap_or_default();
    let there: Vec<String> = end
        .run
        .steps()
        .filter(|(call, _)| end.world.has_effect(&end.world.sent_as(&effect_key(&end.run, *call))))
        .map(|(_, step)| step.step.clone())
        .collect();
    let there = if there.is_empty() { "nothing".to_owned() } else { there.join(", ") };
    let state = if end.run.next_turn.is_some() { "began again" } else { end.state.name() };
    format!("{state}{asked}, there: {there}")
}
