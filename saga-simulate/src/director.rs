//! Says, at every place that a simulated run comes to, what happens there; remembers what was asked.
//!
//! Decides by a schedule, and beyond it as on a good day. Knows no store and no engine.

use super::choice::{Budget, Choice, Schedule};
use super::event::Kind;
use super::walk::{Known, Visited};
use saga_model::decide::Outcome;
use saga_model::journal::Phase;
use saga_model::run::{CallNumber, RunId};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// How a run is chosen beyond its schedule.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Beyond {
    /// The first option everywhere.
    GoodDay,
    /// Any option; seldom a fault.
    Chance(u64),
    /// This message, whenever it can come.
    Always(usize),
}

#[derive(Debug)]
struct Script {
    schedule: HashMap<usize, Choice>,
    beyond: Beyond,
    visited: Vec<Visited>,
    fault: Option<String>,
    dead: Vec<u32>,
    /// Until when a worker stands still, and a digest of what it will do then.
    frozen: HashMap<u32, (Instant, u64)>,
    /// The workers that stand still and are not replaced, each with the time at which it goes on.
    disconnected: Vec<(u32, Instant)>,
    cancelled: bool,
    /// The state from which everything was walked already.
    cut: Option<u64>,
    /// The states of this very run: whoever comes back to one goes round.
    states: HashSet<u64>,
    /// How often each message has arrived.
    arrived: HashMap<usize, usize>,
    /// The calls with whose attempts, in that phase, something went wrong that their own code had no part in.
    disturbed: HashSet<(RunId, CallNumber, Phase)>,
    /// What attempts came to, in the order of their ends, and who knows it: until it is written, the journal does not say.
    ended: Vec<(u32, RunId, CallNumber, Outcome)>,
    /// The steps that were attempted.
    tried: BTreeSet<&'static str>,
}

/// Shared by all that takes part in one run.
#[derive(Debug, Clone)]
pub(crate) struct Director {
    script: Arc<Mutex<Script>>,
    /// Something happened that the driver must look at.
    pub(crate) happened: Arc<Notify>,
    known: Option<(Known, Budget)>,
    first_new: usize,
}

impl Director {
    /// `known`, with the faults that are left beyond the schedule, ends a run that comes to a state from which all was walked.
    pub(crate) fn new(schedule: &Schedule, beyond: Beyond, known: Option<(Known, Budget)>) -> Director {
        let script = Script {
            schedule: schedule.0.iter().copied().collect(),
            beyond,
            visited: Vec::new(),
            fault: None,
            dead: Vec::new(),
            frozen: HashMap::new(),
            disconnected: Vec::new(),
            cancelled: false,
            cut: None,
            states: HashSet::new(),
            arrived: HashMap::new(),
            disturbed: HashSet::new(),
            ended: Vec::new(),
            tried: BTreeSet::new(),
        };
        let first_new = schedule.first_new();
        Director { script: Arc::new(Mutex::new(script)), happened: Arc::default(), known, first_new }
    }

    fn script(&self) -> MutexGuard<'_, Script> {
        self.script.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the next place is beyond the schedule: what comes before it was played before, and was in order.
    pub(crate) fn is_new_ground(&self) -> bool {
        self.script().visited.len() >= self.first_new
    }

    /// Whether somebody has to know in which state the next place is.
    pub(crate) fn asks_for_the_state(&self) -> bool {
        self.known.is_some() && self.is_new_ground()
    }

    /// Whether an event that counts against the bound can be chosen at the next place. Finding the possible ones takes
    /// time.
    pub(crate) fn may_play_an_event(&self) -> bool {
        let script = self.script();
        let number = script.visited.len();
        match script.schedule.get(&number) {
            Some(choice) => matches!(choice, Choice::Event(_)),
            None if matches!(script.beyond, Beyond::Chance(_)) => true,
            None => number >= self.first_new && self.known.as_ref().is_some_and(|(_, left)| left.events > 0),
        }
    }

    /// Whether the next place belongs to the exhaustive search.
    pub(crate) fn is_searching(&self) -> bool {
        let script = self.script();
        !matches!(script.beyond, Beyond::Chance(_)) && !script.schedule.contains_key(&script.visited.len())
    }

    /// What happens at this place. Never answers where the run need not be followed any further.
    pub(crate) async fn at(&self, place: String, options: Vec<Choice>, state: u64) -> Choice {
        match self.choose(place, options, state) {
            Some(choice) => choice,
            None => std::future::pending().await,
        }
    }

    /// The same, with `None` where the run need not be followed any further.
    pub(crate) fn choose(&self, place: String, options: Vec<Choice>, state: u64) -> Option<Choice> {
        let mut script = self.script();
        let number = script.visited.len();
        if script.cut.is_some() {
            return None;
        }
        if let Some((known, left)) = &self.known
            && number >= self.first_new
            && !matches!(script.beyond, Beyond::Chance(_))
            && (known.has(state, *left) || !script.states.insert(state))
        {
            script.cut = Some(state);
            self.happened.notify_one();
            return None;
        }
        let good = options.first().copied().unwrap_or(Choice::Go);
        let taken = match script.schedule.get(&number).copied() {
            Some(choice) if options.contains(&choice) => choice,
            Some(choice) => {
                let possible: Vec<String> = options.iter().map(Choice::to_string).collect();
                let words =
                    format!("`{number}={choice}` cannot happen at \"{place}\": possible are {}", possible.join(", "));
                script.fault.get_or_insert(words);
                self.happened.notify_one();
                good
            }
            None => match &mut script.beyond {
                Beyond::GoodDay => good,
                Beyond::Always(message) => {
                    let receive = Choice::Receive(*message);
                    if options.contains(&receive) { receive } else { good }
                }
                Beyond::Chance(state) => {
                    let luck = next(state);
                    let any = options[(next(state) % options.len().max(1) as u64) as usize];
                    // Places without faults are few, so their events get a better chance.
                    let odds = if options.iter().all(|option| option.price().faults == 0) { 3 } else { 8 };
                    if any.is_free() || luck.is_multiple_of(odds) { any } else { good }
                }
            },
        };
        script.cancelled |= taken == Choice::Cancel;
        let message = match taken {
            Choice::Post(message) | Choice::Receive(message) => Some(message),
            Choice::Event(event) if matches!(event.kind, Kind::Answer | Kind::AnswerLate) => Some(event.number()),
            _ => None,
        };
        if let Some(message) = message {
            *script.arrived.entry(message).or_default() += 1;
        }
        script.visited.push(Visited { place, options, taken, state });
        Some(taken)
    }

    pub(crate) fn has_frozen_a_worker(&self) -> bool {
        self.script().visited.iter().any(|visited| matches!(visited.taken, Choice::Freeze | Choice::Disconnect))
    }

    /// Something goes wrong with an attempt that its own code has no part in.
    pub(crate) fn disturbs(&self, call: (RunId, CallNumber, Phase)) {
        self.script().disturbed.insert(call);
    }

    pub(crate) fn has_disturbed(&self, call: (RunId, CallNumber, Phase)) -> bool {
        self.script().disturbed.contains(&call)
    }

    /// An attempt of this call begins: what came of the one before is written.
    pub(crate) fn begins(&self, step: &'static str, run: RunId, call: CallNumber) {
        let mut script = self.script();
        script.tried.insert(step);
        script.ended.retain(|(_, known, other, _)| (*known, *other) != (run, call));
    }

    pub(crate) fn ends(&self, worker: u32, run: RunId, call: CallNumber, outcome: &Outcome) {
        self.script().ended.push((worker, run, call, outcome.clone()));
    }

    pub(crate) fn tried(&self) -> BTreeSet<&'static str> {
        self.script().tried.clone()
    }

    /// What the last attempts of this run came to, as far as anybody still knows it.
    pub(crate) fn ended(&self, run: RunId) -> Vec<(CallNumber, Outcome)> {
        let script = self.script();
        let known = script.ended.iter().filter(|(worker, of, ..)| *of == run && !script.dead.contains(worker));
        known.map(|(_, _, call, outcome)| (*call, outcome.clone())).collect()
    }

    /// Whether nothing at all went wrong from outside.
    pub(crate) fn is_good_day(&self) -> bool {
        self.script().visited.iter().all(|visited| visited.taken.is_free())
    }

    /// Whether an event has happened that counts against the bound.
    pub(crate) fn has_played_an_event(&self) -> bool {
        self.script().visited.iter().any(|visited| visited.taken.price().events > 0)
    }

    /// The worker has stopped cleanly.
    pub(crate) fn retire(&self, worker: u32) {
        self.script().dead.push(worker);
    }

    /// A rule was broken. The first is kept: what follows may be its consequence.
    pub(crate) fn fault(&self, words: String) {
        self.script().fault.get_or_insert(words);
        self.happened.notify_one();
    }

    pub(crate) fn found(&self) -> Option<String> {
        self.script().fault.clone()
    }

    pub(crate) fn visited(&self) -> Vec<Visited> {
        self.script().visited.clone()
    }

    /// Whether the run came to a state from which all was walked.
    pub(crate) fn is_cut(&self) -> bool {
        self.cut_at().is_some()
    }

    pub(crate) fn cut_at(&self) -> Option<u64> {
        self.script().cut
    }

    /// How often a message has arrived.
    pub(crate) fn times(&self, message: usize) -> usize {
        self.script().arrived.get(&message).copied().unwrap_or(0)
    }

    pub(crate) fn count(&self) -> usize {
        self.script().visited.len()
    }

    /// Whether somebody has cancelled already: twice tells nothing new.
    pub(crate) fn was_cancelled(&self) -> bool {
        self.script().cancelled
    }

    /// The worker is gone, and whoever asks on its behalf never hears an answer.
    pub(crate) async fn die<T>(&self, worker: u32) -> T {
        self.script().dead.push(worker);
        self.happened.notify_one();
        std::future::pending().await
    }

    /// The worker stands still, with something in its hands.
    pub(crate) fn freeze(&self, worker: u32, length: Duration, holding: u64) {
        self.script().frozen.insert(worker, (Instant::now() + length, holding));
        self.happened.notify_one();
    }

    /// Like [`Director::freeze`], but no other worker takes its place.
    pub(crate) fn disconnect(&self, worker: u32, length: Duration) {
        self.script().disconnected.push((worker, Instant::now() + length));
        self.freeze(worker, length, 0);
    }

    /// Returns a disconnected worker, and the time at which it goes on.
    pub(crate) fn take_disconnected(&self) -> Option<(u32, Instant)> {
        self.script().disconnected.pop()
    }

    /// What those hold in their hands who stand still: they will go on with it, unlike the dead.
    pub(crate) fn held(&self) -> Vec<u64> {
        let script = self.script();
        let mut held: Vec<u64> =
            script.frozen.values().filter(|(until, _)| *until > Instant::now()).map(|(_, holding)| *holding).collect();
        held.sort_unstable();
        held
    }

    /// Passes at once unless the worker is dead or stands still.
    pub(crate) async fn gate(&self, worker: u32) {
        loop {
            let (dead, until) = {
                let script = self.script();
                (script.dead.contains(&worker), script.frozen.get(&worker).map(|(until, _)| *until))
            };
            if dead {
                return std::future::pending().await;
            }
            match until.filter(|until| *until > Instant::now()) {
                Some(until) => tokio::time::sleep_until(until).await,
                None => return,
            }
        }
    }

    /// Whether the worker could take a run up now.
    pub(crate) fn is_well(&self, worker: u32) -> bool {
        let script = self.script();
        !script.dead.contains(&worker) && script.frozen.get(&worker).is_none_or(|(until, _)| *until <= Instant::now())
    }
}

/// SplitMix64: small, and the same everywhere.
fn next(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut z = *state;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}
