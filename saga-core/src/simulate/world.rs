//! The world outside: a ledger of effects by idempotency key.
//!
//! Decides what a well-behaved remote does: it de-duplicates by key where it is asked to, undoes what is there, and refuses what
//! arrives after its undo.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The key under which every simulated run is started, again and again if need be.
pub(crate) const KEY: &str = "simulated";

/// In which form steps send their keys.
pub(crate) type Form = Arc<dyn Fn(&str) -> String + Send + Sync>;

/// The ledger of one simulated run. Clones share it: hand one to the environment that your steps work in.
#[derive(Debug, Clone, Default)]
pub struct World(Arc<Outside>);

#[derive(Default)]
struct Outside {
    ledger: Mutex<Ledger>,
    form: Option<Form>,
}

impl Outside {
    fn locked(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Outside {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.ledger.fmt(f)
    }
}

#[derive(Debug, Default)]
struct Ledger {
    effects: BTreeMap<String, Effect>,
    asked: u64,
    /// The key of each request for an effect.
    sent: Vec<String>,
    speakers: BTreeSet<&'static str>,
    /// The attempts under way under each key, and whether two of them met.
    acts: BTreeMap<String, (u32, bool)>,
}

#[derive(Debug, Default, Clone, Copy, Hash)]
struct Effect {
    there: u32,
    reverted: bool,
    /// Requests that have not arrived.
    under_way: u32,
}

impl World {
    pub(crate) fn with(form: Option<Form>) -> World {
        World(Arc::new(Outside { form, ..Outside::default() }))
    }

    /// The key as the steps send it.
    pub(crate) fn sent_as(&self, key: &str) -> String {
        self.0.form.as_ref().map_or_else(|| key.to_owned(), |form| form(key))
    }

    /// Whether the steps send their keys in a form of their own.
    pub(crate) fn has_form(&self) -> bool {
        self.0.form.is_some()
    }

    /// An attempt sends something under this key from now on.
    pub(crate) fn begins(&self, key: &str) {
        let mut ledger = self.0.locked();
        let (under_way, met) = ledger.acts.entry(key.to_owned()).or_default();
        *under_way += 1;
        *met |= *under_way > 1;
    }

    /// It ended; whether it was alone all the time. A request that comes late is sent beside the next attempt.
    pub(crate) fn ends(&self, key: &str) -> bool {
        let mut ledger = self.0.locked();
        let (under_way, met) = ledger.acts.entry(key.to_owned()).or_default();
        *under_way = under_way.saturating_sub(1);
        let was_alone = !*met;
        *met &= *under_way > 0;
        was_alone
    }

    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        let mut ledger = self.0.locked();
        ledger.asked += 1;
        ledger
    }

    /// An effect at a remote that de-duplicates by key. `false` if it was there already, or its undo came first.
    pub fn apply(&self, key: &str) -> bool {
        let mut ledger = self.ledger();
        ledger.sent.push(key.to_owned());
        let effect = ledger.effects.entry(key.to_owned()).or_default();
        let new = effect.there == 0 && !effect.reverted;
        effect.there += u32::from(new);
        new
    }

    /// An effect at a remote that does not look at keys: each time once more.
    pub fn add(&self, key: &str) {
        let mut ledger = self.ledger();
        ledger.sent.push(key.to_owned());
        ledger.effects.entry(key.to_owned()).or_default().there += 1;
    }

    /// Undoes the effect, however often it took place; later ones under that key are refused by [`World::apply`]. Whether
    /// there was one.
    pub fn revert(&self, key: &str) -> bool {
        let mut ledger = self.ledger();
        let effect = ledger.effects.entry(key.to_owned()).or_default();
        let there = effect.there > 0;
        *effect = Effect { there: 0, reverted: true, ..*effect };
        there
    }

    /// Whether the effect is there.
    pub fn holds(&self, key: &str) -> bool {
        self.times(key) > 0
    }

    /// How often the effect is there.
    pub fn times(&self, key: &str) -> u32 {
        self.ledger().effects.get(key).map_or(0, |effect| effect.there)
    }

    /// The keys under which something is there.
    pub fn keys(&self) -> Vec<String> {
        let there = |(key, effect): (&String, &Effect)| (effect.there > 0).then(|| key.clone());
        self.ledger().effects.iter().filter_map(there).collect()
    }

    pub(crate) fn is_under_way(&self, key: &str) -> bool {
        self.0.locked().effects.get(key).is_some_and(|effect| effect.under_way > 0)
    }

    /// Whether any request has not arrived yet.
    pub(crate) fn has_requests_under_way(&self) -> bool {
        self.0.locked().effects.values().any(|effect| effect.under_way > 0)
    }

    /// The other side loses an effect that it has confirmed.
    pub(crate) fn lose(&self, key: &str) {
        self.0.locked().effects.entry(key.to_owned()).or_default().there = 0;
    }

    /// It makes that effect after all, unless it was undone meanwhile.
    pub(crate) fn restore(&self, key: &str) {
        let mut ledger = self.0.locked();
        let effect = ledger.effects.entry(key.to_owned()).or_default();
        effect.there = u32::from(!effect.reverted);
    }

    /// A copy without the effects under these keys.
    pub(crate) fn without(&self, keys: &[String]) -> World {
        let mut effects = self.0.locked().effects.clone();
        effects.retain(|key, _| !keys.contains(key));
        let ledger = Mutex::new(Ledger { effects, ..Ledger::default() });
        World(Arc::new(Outside { ledger, form: self.0.form.clone() }))
    }

    /// How many requests were sent under this key, or one that begins with it.
    pub(crate) fn sent(&self, key: &str) -> u32 {
        let ledger = self.0.locked();
        ledger.sent.iter().filter(|sent| sent.starts_with(key)).count().try_into().unwrap_or(u32::MAX)
    }

    /// Whether somebody has undone what was sent under this key, or would have been.
    pub(crate) fn was_reverted(&self, key: &str) -> bool {
        self.0.locked().effects.get(key).is_some_and(|effect| effect.reverted)
    }

    /// How often it was asked anything: tells whether a step speaks to this world at all.
    pub(crate) fn asked(&self) -> u64 {
        self.0.locked().asked
    }

    /// A request is on its way: a state in which it will arrive is not one in which it was lost.
    pub(crate) fn under_way(&self, key: &str) {
        let mut ledger = self.0.locked();
        ledger.effects.entry(key.to_owned()).or_default().under_way += 1;
    }

    pub(crate) fn arrives(&self, key: &str) {
        let mut ledger = self.0.locked();
        let effect = ledger.effects.entry(key.to_owned()).or_default();
        effect.under_way = effect.under_way.saturating_sub(1);
    }

    /// The step speaks to this world itself: nothing is entered on its behalf.
    pub(crate) fn speaks(&self, step: &'static str) {
        self.0.locked().speakers.insert(step);
    }

    pub(crate) fn is_spoken_to_by(&self, step: &str) -> bool {
        self.0.locked().speakers.contains(step)
    }

    /// What is there, without the names of these very runs.
    pub(crate) fn digest(&self, runs: &[String]) -> u64 {
        let effects = &self.0.locked().effects;
        let nameless = |key: &'_ String| {
            let known = runs.iter().enumerate().find_map(|(number, run)| Some((number, key.strip_prefix(&**run)?)));
            known.map_or_else(|| (None, key.clone()), |(number, rest)| (Some(number), rest.to_owned()))
        };
        let mut there: Vec<_> = effects.iter().map(|(key, effect)| (nameless(key), effect)).collect();
        there.sort_by(|left, right| left.0.cmp(&right.0));
        let mut hasher = DefaultHasher::new();
        there.hash(&mut hasher);
        hasher.finish()
    }
}
