//! The simulated remote services: a ledger of effects by idempotency key.
//!
//! Like a well-behaved service, the world can deduplicate by key, and refuses a request that arrives after its undo. It
//! treats the long, short and UUID *forms* of a key (`KeyForm`) as different keys.
//!
//! The public methods take the key as a step sends it. The crate-private methods cover all forms of a key, and identify
//! it by the request's *name*: the long form, transformed by [`World::sent_as`].

use super::names::StepPath;
use super::record::hash;
use super::resources::{Resources, WRITER, Writer};
use saga_model::journal::Phase;
use saga_model::key::{KeyForm, KeyTarget};
use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The start key of the explored run, which makes a retried start idempotent.
pub(crate) const KEY: &str = "simulated";

/// The function passed to `.keys(..)`, which transforms a key as the steps do. It is unrelated to `KeyForm`.
pub(crate) type Form = Arc<dyn Fn(&str) -> String + Send + Sync>;

/// The effects that exist in the simulated services, by idempotency key or by record ID.
///
/// Clones share the same state. Put one in your steps' environment.
///
#[doc = include_str!("docs/world.md")]
#[derive(Debug, Clone, Default)]
pub struct World(Arc<Shared>);

#[derive(Default)]
struct Shared {
    ledger: Mutex<Ledger>,
    form: Option<Form>,
    /// The values of [`World::state`].
    states: Arc<Mutex<Vec<Arc<dyn Any + Send + Sync>>>>,
}

impl Shared {
    fn locked(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.ledger.fmt(f)
    }
}

#[derive(Debug, Default)]
struct Ledger {
    effects: BTreeMap<String, Effect>,
    resources: Resources,
    /// The requests whose effect the simulator has assumed, without knowing its record.
    assumed: BTreeSet<String>,
    accesses: u64,
    /// The keys passed to `apply` and `add`, in call order.
    sent: Vec<String>,
    /// The steps that use the world themselves, so that the simulator models no effects for them.
    users: BTreeSet<StepPath>,
    /// The steps that have called [`World::send`] or [`World::query`].
    network_users: BTreeSet<StepPath>,
    /// The number of attempts in flight under each key, and whether any of them overlapped.
    attempts: BTreeMap<String, (u32, bool)>,
    /// For each request whose step has run, its long key and target, by the request's name.
    requests: BTreeMap<String, (Arc<str>, KeyTarget)>,
    /// The short keys and UUIDs that steps have used, with the name of their request.
    aliases: BTreeMap<String, (String, KeyForm)>,
    /// The requests whose effect was applied or reverted by the simulator, not by a step. Any form of the key matches.
    in_any_form: BTreeSet<String>,
    /// The kinds of request that have reached a mock, by long key.
    deliveries: BTreeMap<String, BTreeSet<u64>>,
}

impl Ledger {
    /// Returns the running attempt, if `text` is the ID of a record instead of a key.
    fn writer_of(&self, text: &str) -> Option<Writer> {
        if self.is_known_key(text) || self.effects.contains_key(text) {
            return None;
        }
        let writer = WRITER.try_with(Writer::clone).ok()?;
        // If the step has promised to send its key, an unknown text is a wrong key and not a new record.
        if writer.is_keyed && !self.resources.knows(text) {
            return None;
        }
        Some(writer)
    }

    /// Whether `text` is the name of a request, or another form of its key that a step has used.
    fn is_known_key(&self, text: &str) -> bool {
        self.requests.contains_key(text) || self.aliases.contains_key(text)
    }

    /// Like [`Ledger::writer_of`], and counts the request. A check must not write, so its ID stays an unknown key.
    fn send(&mut self, text: &str) -> Option<Writer> {
        let writer = self.writer_of(text).filter(|writer| writer.phase != Phase::Check);
        match &writer {
            Some(writer) => {
                if self.resources.starts_request(writer) {
                    self.sent.push(writer.own.clone());
                }
            }
            None => self.sent.push(text.to_owned()),
        }
        writer
    }

    /// Returns the name of a request, and the other formats of its key that steps have used.
    fn key_forms<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let aliases = self.aliases.iter().filter(move |(_, (request, _))| request == name);
        std::iter::once(name).chain(aliases.map(|(text, _)| text.as_str()))
    }

    /// Returns the name of the request if `text` is a short key or a UUID, and otherwise `text` itself.
    fn name_of<'a>(&'a self, text: &'a str) -> &'a str {
        self.aliases.get(text).map_or(text, |(name, _)| name)
    }

    fn effects_of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Effect> {
        self.key_forms(name).filter_map(|text| self.effects.get(text))
    }

    /// Changes the effect of a request under each form of its key.
    fn change_all(&mut self, name: &str, change: impl Fn(&mut Effect)) {
        for text in self.key_forms(name).map(str::to_owned).collect::<Vec<_>>() {
            change(self.effects.entry(text).or_default());
        }
    }

    /// Returns the key under which the request was first sent.
    fn first_sent<'a>(&'a self, name: &'a str) -> &'a str {
        self.sent.iter().find(|text| self.name_of(text) == name).map_or(name, String::as_str)
    }
}

#[derive(Debug, Default, Clone, Copy, Hash)]
struct Effect {
    count: u32,
    reverted: bool,
    /// The number of requests that have not arrived yet.
    in_flight: u32,
}

impl Effect {
    fn revert(&mut self) {
        self.count = 0;
        self.reverted = true;
    }
}

impl World {
    pub(crate) fn with(form: Option<Form>) -> World {
        World(Arc::new(Shared { form, ..Shared::default() }))
    }

    /// Returns the key as the steps send it.
    pub(crate) fn sent_as(&self, key: &str) -> String {
        self.0.form.as_ref().map_or_else(|| key.to_owned(), |form| form(key))
    }

    pub(crate) fn has_form(&self) -> bool {
        self.0.form.is_some()
    }

    pub(crate) fn start_attempt(&self, key: &str) {
        let mut ledger = self.0.locked();
        let (in_flight, overlapped) = ledger.attempts.entry(key.to_owned()).or_default();
        *in_flight += 1;
        if *in_flight > 1 {
            *overlapped = true;
        }
    }

    /// Records the end of an attempt. Returns `false` if it overlapped another one, as a late request can.
    pub(crate) fn end_attempt(&self, key: &str) -> bool {
        let mut ledger = self.0.locked();
        let (in_flight, overlapped) = ledger.attempts.entry(key.to_owned()).or_default();
        *in_flight = in_flight.saturating_sub(1);
        let had_no_overlap = !*overlapped;
        if *in_flight == 0 {
            *overlapped = false;
        }
        had_no_overlap
    }

    /// Locks the ledger on behalf of a step, and counts the access.
    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        let mut ledger = self.0.locked();
        ledger.accesses += 1;
        ledger
    }

    /// Registers a key before a step receives it, so that its other forms are recognised.
    pub(crate) fn announce(&self, key: &Arc<str>, target: KeyTarget) {
        let name = self.sent_as(key);
        self.0.locked().requests.entry(name).or_insert_with(|| (key.clone(), target));
    }

    /// Locks the ledger, and returns it with the map key under which the effects of `text` are stored. If `text` is
    /// unknown, first checks whether it is the short form or the UUID of a known key.
    fn entry_for(&self, text: &str) -> (MutexGuard<'_, Ledger>, String) {
        let mut ledger = self.ledger();
        if !ledger.is_known_key(text)
            && let Some(alias) = self.find_alias(&ledger, text)
        {
            ledger.aliases.insert(text.to_owned(), alias);
        }
        let name = ledger.name_of(text);
        let key = if ledger.in_any_form.contains(name) { name.to_owned() } else { text.to_owned() };
        (ledger, key)
    }

    /// If `text` is the short form or the UUID of a known key, returns the name of that request, and the form.
    fn find_alias(&self, ledger: &Ledger, text: &str) -> Option<(String, KeyForm)> {
        let is_sent_as_text = |key: &str| {
            if key == text {
                return true;
            }
            // The function passed to `.keys(..)` may assume a long key. Pass it another form only if `text` contains
            // that form.
            text.to_lowercase().contains(&key.to_lowercase()) && self.sent_as(key) == text
        };
        for (name, (long_key, target)) in &ledger.requests {
            for form in [KeyForm::Short, KeyForm::Uuid] {
                if is_sent_as_text(&target.key_in(long_key, form)) {
                    return Some((name.clone(), form));
                }
            }
        }
        None
    }

    /// Applies an effect at a service that deduplicates by key.
    ///
    /// Returns `false` if the effect already exists or has been reverted.
    pub fn apply(&self, key: &str) -> bool {
        let (mut ledger, key) = self.entry_for(key);
        if let Some(writer) = ledger.send(&key) {
            return ledger.resources.apply(&writer, &key);
        }
        let effect = ledger.effects.entry(key).or_default();
        let is_new = effect.count == 0 && !effect.reverted;
        if is_new {
            effect.count = 1;
        }
        is_new
    }

    /// Applies an effect at a service that ignores keys. Each call adds another effect.
    pub fn add(&self, key: &str) {
        let (mut ledger, key) = self.entry_for(key);
        if let Some(writer) = ledger.send(&key) {
            return ledger.resources.add(&writer, &key);
        }
        ledger.effects.entry(key).or_default().count += 1;
    }

    /// Removes all effects under this key, and makes [`World::apply`] refuse the key afterwards.
    ///
    /// Returns whether an effect existed.
    pub fn revert(&self, key: &str) -> bool {
        let (mut ledger, key) = self.entry_for(key);
        if let Some(writer) = ledger.writer_of(&key) {
            if ledger.assumed.contains(&writer.step) {
                ledger.change_all(&writer.step, Effect::revert);
            }
            return ledger.resources.revert(&writer, &key);
        }
        let effect = ledger.effects.entry(key).or_default();
        let existed = effect.count > 0;
        effect.revert();
        existed
    }

    /// Returns whether an effect exists under this key.
    pub fn holds(&self, key: &str) -> bool {
        self.times(key) > 0
    }

    /// Returns how many effects exist under this key.
    pub fn times(&self, key: &str) -> u32 {
        let (ledger, key) = self.entry_for(key);
        match ledger.effects.get(&key) {
            Some(effect) => effect.count,
            None => ledger.resources.times(&key),
        }
    }

    /// Returns the keys under which an effect exists, and the IDs of the existing records.
    pub fn keys(&self) -> Vec<String> {
        let ids = self.resources(|resources| resources.ids());
        self.effect_keys().into_iter().chain(ids).collect()
    }

    pub(crate) fn resources<T>(&self, access: impl FnOnce(&mut Resources) -> T) -> T {
        access(&mut self.0.locked().resources)
    }

    /// Returns `writer` for one more delivery of its request.
    pub(crate) fn delivery(&self, writer: Writer) -> Writer {
        Writer { delivery: Some(self.resources(Resources::next_delivery)), ..writer }
    }

    pub(crate) fn effect_keys(&self) -> Vec<String> {
        let existing = |(key, effect): (&String, &Effect)| if effect.count > 0 { Some(key.clone()) } else { None };
        self.ledger().effects.iter().filter_map(existing).collect()
    }

    /// Returns this schedule's value of type `T`, and creates it on first use.
    ///
    /// Keep a mock's state here to examine it in [`Explore::check`](crate::Explore::check), for example to compare
    /// amounts. The search does not read this state: it takes two executions to be equal if their journals, effects and
    /// requests are.
    pub fn state<T: Default + Send + Sync + 'static>(&self) -> Arc<T> {
        let mut states = self.0.states.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(state) = states.iter().find_map(|state| state.clone().downcast::<T>().ok()) {
            return state;
        }
        let state = Arc::new(T::default());
        states.push(state.clone());
        state
    }

    #[cfg(feature = "http")]
    pub(crate) fn note_delivery(&self, key: &str, kind: u64) {
        self.0.locked().deliveries.entry(key.to_owned()).or_default().insert(kind);
    }

    /// Whether the effect of a request exists, under any format of its key.
    pub(crate) fn has_effect(&self, name: &str) -> bool {
        self.count(name) > 0
    }

    pub(crate) fn count(&self, name: &str) -> u32 {
        let ledger = self.0.locked();
        let by_record_id = ledger.resources.count(name);
        let by_key: u32 = ledger.effects_of(name).map(|effect| effect.count).sum();
        by_record_id.max(by_key)
    }

    /// Returns the name of the request whose key a step has sent as `text`.
    pub(crate) fn name_of(&self, text: &str) -> String {
        self.0.locked().name_of(text).to_owned()
    }

    /// Returns the form of the key with which the request was first sent.
    pub(crate) fn form_of(&self, name: &str) -> KeyForm {
        let ledger = self.0.locked();
        ledger.aliases.get(ledger.first_sent(name)).map_or(KeyForm::Long, |(_, form)| *form)
    }

    /// Whether steps have used the short form or the UUID of a request's key.
    pub(crate) fn has_alias(&self, name: &str) -> bool {
        self.0.locked().key_forms(name).count() > 1
    }

    /// Lets every form of the key match the request. A modelled step runs no code, so it never chooses a form.
    pub(crate) fn accept_any_form(&self, name: &str) {
        self.0.locked().in_any_form.insert(name.to_owned());
    }

    /// Records an effect that the simulator has inferred from a mock's response.
    #[cfg(feature = "http")]
    pub(crate) fn add_inferred(&self, name: &str) {
        self.accept_any_form(name);
        self.0.locked().effects.entry(name.to_owned()).or_default().count += 1;
    }

    /// Reverts the effect of a request on behalf of its undo.
    pub(crate) fn revert_any_form(&self, name: &str) {
        self.accept_any_form(name);
        self.resources(|resources| resources.undo(name));
        self.0.locked().change_all(name, Effect::revert);
    }

    pub(crate) fn is_in_flight(&self, key: &str) -> bool {
        self.0.locked().effects.get(key).is_some_and(|effect| effect.in_flight > 0)
    }

    pub(crate) fn has_requests_in_flight(&self) -> bool {
        self.0.locked().effects.values().any(|effect| effect.in_flight > 0)
    }

    /// Removes the effect of a request without an undo, so its key does not count as reverted.
    pub(crate) fn lose(&self, key: &str) {
        self.resources(|resources| resources.lose(key));
        self.0.locked().change_all(key, |effect| effect.count = 0);
    }

    /// Removes the effect of a request and any record of its undo, as the restore of a database does.
    pub(crate) fn erase(&self, key: &str) {
        self.lose(key);
        self.0.locked().change_all(key, |effect| effect.reverted = false);
    }

    /// Recreates a lost effect, unless it has been reverted.
    pub(crate) fn restore(&self, key: &str) {
        let mut ledger = self.0.locked();
        if ledger.resources.restore(key) {
            return;
        }
        ledger.assumed.insert(key.to_owned());
        let text = ledger.first_sent(key).to_owned();
        let effect = ledger.effects.entry(text).or_default();
        effect.count = if effect.reverted { 0 } else { 1 };
    }

    /// Returns a copy of the world without the effects of the requests with these names.
    pub(crate) fn without(&self, keys: &[String]) -> World {
        let original = self.0.locked();
        let mut effects = original.effects.clone();
        effects.retain(|text, _| keys.iter().all(|key| key != original.name_of(text)));
        let aliases = original.aliases.clone();
        let in_any_form = original.in_any_form.clone();
        let resources = original.resources.without(keys);
        let ledger = Mutex::new(Ledger { effects, resources, aliases, in_any_form, ..Ledger::default() });
        World(Arc::new(Shared { ledger, form: self.0.form.clone(), states: self.0.states.clone() }))
    }

    /// Returns how many requests were sent under a name that starts with `key`.
    pub(crate) fn sent(&self, key: &str) -> u32 {
        let ledger = self.0.locked();
        let count = ledger.sent.iter().filter(|sent| ledger.name_of(sent).starts_with(key)).count();
        count.try_into().unwrap_or(u32::MAX)
    }

    /// Whether this key was reverted, even if it had no effect.
    pub(crate) fn was_reverted(&self, key: &str) -> bool {
        let ledger = self.0.locked();
        ledger.resources.was_undone(key) || ledger.effects_of(key).any(|effect| effect.reverted)
    }

    /// Counts the calls of the public methods, to detect whether a step uses the world.
    pub(crate) fn accesses(&self) -> u64 {
        self.0.locked().accesses
    }

    /// Records a request in flight, so that the state differs from one in which the request was lost.
    pub(crate) fn mark_in_flight(&self, key: &str) {
        self.0.locked().effects.entry(key.to_owned()).or_default().in_flight += 1;
    }

    pub(crate) fn mark_arrived(&self, key: &str) {
        let mut ledger = self.0.locked();
        let effect = ledger.effects.entry(key.to_owned()).or_default();
        effect.in_flight = effect.in_flight.saturating_sub(1);
    }

    /// Records that the step uses the world itself, so that no effects are modelled for it.
    pub(crate) fn add_user(&self, step: StepPath) {
        self.0.locked().users.insert(step);
    }

    pub(crate) fn is_used_by(&self, step: StepPath) -> bool {
        self.0.locked().users.contains(&step)
    }

    pub(crate) fn add_network_user(&self, step: StepPath) {
        self.0.locked().network_users.insert(step);
    }

    pub(crate) fn is_network_user(&self, step: StepPath) -> bool {
        self.0.locked().network_users.contains(&step)
    }

    /// Hashes the effects, with run IDs replaced by their positions.
    pub(crate) fn digest(&self, runs: &[String]) -> u64 {
        let ledger = self.0.locked();
        let normalized = |text: &'_ String| {
            let alias = ledger.aliases.get(text).map(|(name, form)| format!("{name} {form:?}"));
            let key = alias.as_ref().unwrap_or(text);
            for (position, run) in runs.iter().enumerate() {
                if let Some(rest) = key.strip_prefix(run.as_str()) {
                    return (Some(position), rest.to_owned());
                }
            }
            (None, key.clone())
        };
        let mut entries: Vec<_> = ledger.effects.iter().map(|(key, effect)| (normalized(key), effect)).collect();
        entries.sort_by(|left, right| left.0.cmp(&right.0));
        let deliveries: BTreeMap<_, _> =
            ledger.deliveries.iter().map(|(key, kinds)| (normalized(key), kinds)).collect();
        hash((entries, deliveries, ledger.resources.digest(normalized)))
    }
}
