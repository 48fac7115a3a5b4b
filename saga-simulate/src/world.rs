//! The world outside: a ledger of effects by idempotency key.
//!
//! Decides what a well-behaved remote does: it de-duplicates by key where it is asked to, undoes what is there, and refuses what
//! arrives after its undo. Like a real one, it takes two forms of a key for two keys.
//!
//! The public methods take the text that a step sends. The simulator names a request by [`World::sent_as`], and its
//! own methods cover all forms of that key.

use saga_model::key::{KeyForm, KeyTarget};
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
    /// The long key and the target of each request whose step has run, by the simulator's name for it.
    requests: BTreeMap<String, (Arc<str>, KeyTarget)>,
    /// The short keys and UUIDs that steps have used, with the name of their request.
    aliases: BTreeMap<String, (String, KeyForm)>,
    /// Requests that the simulator has applied or reverted in place of a step. Every form of their keys finds them.
    in_any_form: BTreeSet<String>,
}

impl Ledger {
    /// The name of a request, and the other forms of its key that steps have used.
    fn texts<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let aliases = self.aliases.iter().filter(move |(_, (of, _))| of == name);
        std::iter::once(name).chain(aliases.map(|(text, _)| text.as_str()))
    }

    fn name_of<'a>(&'a self, text: &'a str) -> &'a str {
        self.aliases.get(text).map_or(text, |(name, _)| name)
    }

    fn effects_of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Effect> {
        self.texts(name).filter_map(|text| self.effects.get(text))
    }

    fn change_all(&mut self, name: &str, change: impl Fn(&mut Effect)) {
        for text in self.texts(name).map(str::to_owned).collect::<Vec<_>>() {
            change(self.effects.entry(text).or_default());
        }
    }

    /// The text under which the request was sent first.
    fn first_sent<'a>(&'a self, name: &'a str) -> &'a str {
        self.sent.iter().find(|text| self.name_of(text) == name).map_or(name, String::as_str)
    }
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

    /// Announces a key that a step is about to get, so that its other forms are recognised.
    pub(crate) fn announce(&self, key: &Arc<str>, target: KeyTarget) {
        let name = self.sent_as(key);
        self.0.locked().requests.entry(name).or_insert_with(|| (key.clone(), target));
    }

    /// The entry of the ledger for a text that a step uses. Other forms are only computed for a text that is new.
    fn entry_for(&self, ledger: &mut Ledger, text: &str) -> String {
        if !ledger.requests.contains_key(text) && !ledger.aliases.contains_key(text) {
            // The function of `.keys(..)` may have been written for long keys alone.
            let is_sent_as = |key: &str| {
                key == text || text.to_lowercase().contains(&key.to_lowercase()) && self.sent_as(key) == text
            };
            let alias = ledger.requests.iter().find_map(|(name, (key, target))| {
                let form =
                    [KeyForm::Short, KeyForm::Uuid].into_iter().find(|form| is_sent_as(&target.key_in(key, *form)));
                Some((text.to_owned(), (name.clone(), form?)))
            });
            ledger.aliases.extend(alias);
        }
        let name = ledger.name_of(text);
        if ledger.in_any_form.contains(name) { name } else { text }.to_owned()
    }

    /// An effect at a remote that de-duplicates by key. `false` if it was there already, or its undo came first.
    pub fn apply(&self, key: &str) -> bool {
        let mut ledger = self.ledger();
        let key = self.entry_for(&mut ledger, key);
        ledger.sent.push(key.clone());
        let effect = ledger.effects.entry(key).or_default();
        let new = effect.there == 0 && !effect.reverted;
        effect.there += u32::from(new);
        new
    }

    /// An effect at a remote that does not look at keys: each time once more.
    pub fn add(&self, key: &str) {
        let mut ledger = self.ledger();
        let key = self.entry_for(&mut ledger, key);
        ledger.sent.push(key.clone());
        ledger.effects.entry(key).or_default().there += 1;
    }

    /// Undoes the effect, however often it took place; later ones under that key are refused by [`World::apply`]. Whether
    /// there was one.
    pub fn revert(&self, key: &str) -> bool {
        let mut ledger = self.ledger();
        let key = self.entry_for(&mut ledger, key);
        let effect = ledger.effects.entry(key).or_default();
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
        let mut ledger = self.ledger();
        let key = self.entry_for(&mut ledger, key);
        ledger.effects.get(&key).map_or(0, |effect| effect.there)
    }

    /// The keys under which something is there.
    pub fn keys(&self) -> Vec<String> {
        let there = |(key, effect): (&String, &Effect)| (effect.there > 0).then(|| key.clone());
        self.ledger().effects.iter().filter_map(there).collect()
    }

    /// Whether the effect of a request is there, under any form of its key.
    pub(crate) fn has_effect(&self, name: &str) -> bool {
        self.count(name) > 0
    }

    /// How often the effect of a request is there, under all forms of its key.
    pub(crate) fn count(&self, name: &str) -> u32 {
        self.0.locked().effects_of(name).map(|effect| effect.there).sum()
    }

    /// The name of the request whose key a step has sent as this text.
    pub(crate) fn name_of(&self, text: &str) -> String {
        self.0.locked().name_of(text).to_owned()
    }

    /// The form in which the key of a request was sent.
    pub(crate) fn form_of(&self, name: &str) -> KeyForm {
        let ledger = self.0.locked();
        ledger.aliases.get(ledger.first_sent(name)).map_or(KeyForm::Long, |(_, form)| *form)
    }

    /// Whether steps have used the short form or the UUID of a request's key.
    pub(crate) fn has_alias(&self, name: &str) -> bool {
        self.0.locked().texts(name).count() > 1
    }

    /// From now on every form of its key finds the request, because no step has chosen one.
    pub(crate) fn accept_any_form(&self, name: &str) {
        self.0.locked().in_any_form.insert(name.to_owned());
    }

    /// Undoes the effect of a request in place of its undo.
    pub(crate) fn revert_any_form(&self, name: &str) {
        self.accept_any_form(name);
        self.0.locked().change_all(name, |effect| (effect.there, effect.reverted) = (0, true));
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
        self.0.locked().change_all(key, |effect| effect.there = 0);
    }

    /// It makes that effect after all, unless it was undone meanwhile.
    pub(crate) fn restore(&self, key: &str) {
        let mut ledger = self.0.locked();
        let text = ledger.first_sent(key).to_owned();
        let effect = ledger.effects.entry(text).or_default();
        effect.there = u32::from(!effect.reverted);
    }

    /// A copy without the effects under these keys.
    pub(crate) fn without(&self, keys: &[String]) -> World {
        let all = self.0.locked();
        let mut effects = all.effects.clone();
        effects.retain(|text, _| keys.iter().all(|key| key != all.name_of(text)));
        let (aliases, in_any_form) = (all.aliases.clone(), all.in_any_form.clone());
        let ledger = Mutex::new(Ledger { effects, aliases, in_any_form, ..Ledger::default() });
        World(Arc::new(Outside { ledger, form: self.0.form.clone() }))
    }

    /// How many requests were sent under this key, or one that begins with it.
    pub(crate) fn sent(&self, key: &str) -> u32 {
        let ledger = self.0.locked();
        ledger.sent.iter().filter(|sent| ledger.name_of(sent).starts_with(key)).count().try_into().unwrap_or(u32::MAX)
    }

    /// Whether somebody has undone what was sent under this key, or would have been.
    pub(crate) fn was_reverted(&self, key: &str) -> bool {
        self.0.locked().effects_of(key).any(|effect| effect.reverted)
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
        let ledger = self.0.locked();
        let effects = &ledger.effects;
        let nameless = |text: &'_ String| {
            let alias = ledger.aliases.get(text).map(|(name, form)| format!("{name} {form:?}"));
            let key = alias.as_ref().unwrap_or(text);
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
