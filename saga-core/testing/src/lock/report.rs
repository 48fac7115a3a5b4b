//! Compares a lock file with the code. The calls are judged by the rule that a starting engine applies.
//!
//! An *item* is a saga version, a part or a step. Its keys and stored values are listed by *title*, such as "the `once`
//! key of `hold`". A `once` or `exclusive` key also has a *name*, and *samples*: its values for sample inputs, which
//! stand for its type. The *short form* of `once` declares no name of its own.

use super::file::{Entries, Entry, Item};
use saga_engine::runtime::snapshot::Snapshot;
use saga_model::shape::{JsonShape, Loss};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;

/// The differences between a lock file and the code. `Display` lists them, each breaking one with its remedy.
#[derive(Debug, Clone)]
pub struct LockReport {
    changes: BTreeMap<Item, Vec<Change>>,
}

#[derive(Debug, Clone)]
enum Change {
    Compatible(String),
    Breaking(String),
    /// Breaking even without open runs, because the claims of a `once` key outlive their runs.
    IgnoresClaims(String),
    /// Breaking even without open runs, because one step's claim would hold back another step.
    SharesClaims(String),
}

impl LockReport {
    pub(super) fn of(locked: &Entries, code: &BTreeMap<Item, Snapshot>) -> LockReport {
        let mut added = code.clone();
        added.retain(|item, _| locked.items.iter().all(|entry| entry.item != *item));
        let mut changes = BTreeMap::from_iter(
            added.keys().map(|item| (item.clone(), vec![Change::Compatible("it is new".to_owned())])),
        );
        for entry in &locked.items {
            let mut found = match code.get(&entry.item) {
                Some(snapshot) => compare(entry, snapshot),
                None => vec![removal(entry, &added)],
            };
            found.extend(lost_keys(entry, code, &added));
            let later = added.iter().filter(|(item, _)| is_later_version(item, &entry.item)).map(|(_, new)| new);
            let versions = Vec::from_iter(code.get(&entry.item).into_iter().chain(later));
            found.extend(changed_keys(entry, &versions));
            changes.insert(entry.item.clone(), found);
        }
        for (item, snapshot) in code {
            let old = locked.items.iter().find(|entry| entry.item == *item);
            changes.entry(item.clone()).or_default().extend(fragile_keys(old, snapshot));
            let has_later_version = code.keys().any(|other| is_later_version(other, item));
            if matches!(item, Item::Saga { .. }) && !has_later_version {
                changes.entry(item.clone()).or_default().extend(condition_that_is_never_true(old, snapshot));
            }
        }
        for (item, change) in newly_shared_keys(locked, code) {
            changes.entry(item).or_default().push(change);
        }
        changes.retain(|_, found| !found.is_empty());
        LockReport { changes }
    }

    /// Returns whether the file matches the code.
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    /// Returns whether open runs would keep an engine from starting or be quarantined, their keys would be ignored, or
    /// two steps would share a `once` key by accident.
    pub fn is_breaking(&self) -> bool {
        self.changes.values().flatten().any(|change| !matches!(change, Change::Compatible(_)))
    }

    pub(super) fn ignores_claims(&self) -> bool {
        self.changes.values().flatten().any(|change| matches!(change, Change::IgnoresClaims(_)))
    }

    pub(super) fn shares_claims(&self) -> bool {
        self.changes.values().flatten().any(|change| matches!(change, Change::SharesClaims(_)))
    }
}

fn is_later_version(item: &Item, than: &Item) -> bool {
    match (item, than) {
        (Item::Saga { name, .. }, Item::Saga { name: other, .. }) => name == other && item > than,
        _ => false,
    }
}

/// A `once` key that is declared without a name of its own.
struct ShortForm<'a> {
    item: &'a Item,
    title: &'a str,
    name: &'a String,
    step: &'static str,
}

/// Finds each new `once` key that has the same name as the key of another step, where both use the short form.
///
/// A key that the file already has is not reported, because the test of unchanged code must keep passing.
fn newly_shared_keys(locked: &Entries, code: &BTreeMap<Item, Snapshot>) -> Vec<(Item, Change)> {
    let mut short_forms = Vec::new();
    for (item, snapshot) in code {
        let has_later_version = code.keys().any(|other| is_later_version(other, item));
        if has_later_version {
            continue;
        }
        for (title, name) in &snapshot.keys {
            if let Some(&step) = snapshot.short_forms.get(title) {
                short_forms.push(ShortForm { item, title, name, step });
            }
        }
    }
    let mut changes = Vec::new();
    for &ShortForm { item, title, name, step } in &short_forms {
        let is_new = locked.items.iter().all(|entry| entry.keys.get(title) != Some(name));
        let namesake = short_forms.iter().find(|other| other.name == name && other.step != step);
        if is_new && let Some(ShortForm { step: other, .. }) = namesake {
            let text = format!(
                "{title} is `{name}`, like that of `{other}`, so only one of the two is sent for each value: write \
                 `once(name = value)`"
            );
            changes.push((item.clone(), Change::SharesClaims(text)));
        }
    }
    changes
}

fn is_once(title: &str) -> bool {
    title.starts_with(Snapshot::ONCE_KEY)
}

/// Classifies a change after which new runs no longer see this key of earlier runs.
fn broken_key(title: &str, text: String) -> Change {
    if is_once(title) { Change::IgnoresClaims(text) } else { Change::Breaking(text) }
}

/// Returns the titles under which `new` still has the key that `old` lists under `title`. The key's name must be the
/// same, but its title can differ.
fn successors<'a>(old: &Entry, title: &'a str, new: &'a Snapshot) -> Vec<&'a str> {
    let Some(name) = old.keys.get(title) else {
        // A `limit_key` has no name, and no state that outlasts its step.
        return if new.key_samples.contains_key(title) { vec![title] } else { Vec::new() };
    };
    match new.keys.get(title) {
        Some(key) if key == name => vec![title],
        Some(_) => Vec::new(),
        // It may have moved to a step of another name.
        None => {
            let is_new = |other: &str| is_once(other) == is_once(title) && !old.keys.contains_key(other);
            let moved = new.keys.iter().filter(|&(other, key)| key == name && is_new(other));
            moved.map(|(other, _)| other.as_str()).collect()
        }
    }
}

/// Finds the keys that have kept their names, but lack one of their sample values in one of the item's `versions`.
fn changed_keys(old: &Entry, versions: &[&Snapshot]) -> Vec<Change> {
    let mut changes = Vec::new();
    for (title, samples) in &old.key_samples {
        let is_lost_in = |new: &Snapshot, sample: &Value| {
            let has_sample = |other: &&str| new.key_samples.get(*other).is_some_and(|values| values.contains(sample));
            let titles = successors(old, title, new);
            !titles.is_empty() && !titles.iter().any(has_sample)
        };
        if let Some(lost) = samples.iter().find(|sample| versions.iter().any(|new| is_lost_in(new, sample))) {
            let text = format!(
                "{title} no longer has values such as `{lost}`, so earlier runs do not block new ones: compute it with \
                 its earlier type"
            );
            changes.push(broken_key(title, text));
        }
    }
    changes
}

/// Advises against each new key that a later change of a type could break.
fn fragile_keys(old: Option<&Entry>, new: &Snapshot) -> Vec<Change> {
    let is_new = |title: &str| new.keys.contains_key(title) && old.is_none_or(|old| !old.keys.contains_key(title));
    let mut changes = Vec::new();
    for (title, samples) in new.key_samples.iter().filter(|(title, _)| is_new(title)) {
        // Only an enum or an `Option` gives a key a second sample.
        if samples.len() > 1 || samples.iter().any(has_object) {
            changes.push(Change::Compatible(format!(
                "{title} depends on a struct, an enum or an `Option`, and can break when that type changes. Unless it \
                 is already in use, build it from text, integers and UUIDs"
            )));
        }
    }
    changes
}

/// Points out a new `since` that asks for a later version than the saga has. Only a part without a `version` can have
/// one. It is compatible, because a part that several sagas share may leave the choice to each of them.
fn condition_that_is_never_true(old: Option<&Entry>, saga: &Snapshot) -> Option<Change> {
    let needed = saga.revision.highest_saga_condition()?;
    let is_known = old.is_some_and(|old| old.revision.highest_saga_condition() == Some(needed));
    if needed <= saga.version || is_known {
        return None;
    }
    Some(Change::Compatible(format!(
        "`since(cx, {needed})` is never true, even in new runs: its part has no `version`, so it refers to this saga's. \
         Declare `#[part(version = {needed})]`, or raise the version of the saga"
    )))
}

fn has_object(value: &Value) -> bool {
    value.is_object() || value.as_array().is_some_and(|items| items.iter().any(has_object))
}

/// Finds the keys that the item, or a new version of it, no longer has. Those of a removed item may be anywhere.
fn lost_keys(old: &Entry, code: &BTreeMap<Item, Snapshot>, added: &BTreeMap<Item, Snapshot>) -> Vec<Change> {
    let mut changes = Vec::new();
    for (title, name) in &old.keys {
        let has_key = |new: &Snapshot| !successors(old, title, new).is_empty();
        let is_kept = match code.get(&old.item) {
            Some(new) => has_key(new),
            None => code.values().any(has_key),
        };
        if !is_kept || added.iter().any(|(item, new)| is_later_version(item, &old.item) && !has_key(new)) {
            let text = format!("{title} is no longer `{name}`, so earlier runs do not block new ones: restore it");
            changes.push(broken_key(title, text));
        }
    }
    changes
}

/// Judges an item that the file has and the code lacks.
fn removal(entry: &Entry, added: &BTreeMap<Item, Snapshot>) -> Change {
    if let Item::Saga { .. } = entry.item {
        let text = "it is gone: keep it registered until its runs have ended, or name it in `continues`; after a rename, \
                    declare the old name with `name = \"..\"`";
        return Change::Breaking(text.to_owned());
    }
    let is_same = |new: &Snapshot| new.keys == entry.keys && compare(entry, new).is_empty();
    match added.iter().find(|(item, snapshot)| matches!(item, Item::Part(_)) && is_same(snapshot)) {
        Some((item, _)) => Change::Compatible(format!("it is now {item}")),
        None => Change::Breaking("it is gone: after a rename, declare the old name with `name = \"..\"`".to_owned()),
    }
}

/// Lists the changes of an item that both the file and the code have.
fn compare(old: &Entry, new: &Snapshot) -> Vec<Change> {
    let version = if matches!(old.item, Item::Saga { .. }) { Some(new.version) } else { None };
    if let Err(difference) = new.revision.can_replace(&old.revision, version) {
        // Stop here: the comparison of the shapes would report a renamed input a second time.
        return vec![Change::Breaking(difference.located_in(new.parts.iter().copied()).to_string())];
    }
    let mut changes = changed_calls(old, new);
    changes.extend(changed_evidence(old, new));
    changes.extend(new_once_keys(old, new));
    changes.extend(changed_stored_values(old, new));
    changes
}

/// Describes how the calls differ, given that the new revision can replace the old one.
fn changed_calls(old: &Entry, new: &Snapshot) -> Vec<Change> {
    let mut changes = Vec::new();
    for (part, version) in &new.revision.parts {
        if old.revision.parts.get(part) == Some(version) {
            continue;
        }
        changes.push(Change::Compatible(format!(
            "the part `{part}` has version {version}. During the deploy and after a rollback, the runs that started \
             with it wait for this code"
        )));
    }
    if changes.is_empty() && new.revision != old.revision {
        changes.push(Change::Compatible("the control flow has changed, but it makes the same calls".to_owned()));
    }
    for saga in new.revision.started_sagas().difference(&old.revision.started_sagas()) {
        changes.push(Change::Compatible(format!(
            "it starts `{saga}`. An engine needs that saga too: it does not start unless it registers it, as \
             `saga_with_children` does"
        )));
    }
    changes
}

/// Finds the steps that consume other evidence than before.
fn changed_evidence(old: &Entry, new: &Snapshot) -> Vec<Change> {
    let mut changes = Vec::new();
    for step in new.revision.steps().intersection(&old.revision.steps()) {
        if old.consumes.as_ref().is_some_and(|consumes| consumes.get(*step) != new.consumes.get(*step)) {
            changes.push(Change::Breaking(format!(
                "the step `{step}` consumes other evidence: restore its `Done<..>` and `&Done<..>` parameters, or add a \
                 step with a new name, and choose between the two with `since`"
            )));
        }
    }
    changes
}

fn new_once_keys(old: &Entry, new: &Snapshot) -> Vec<Change> {
    let mut changes = Vec::new();
    for title in new.keys.keys().filter(|title| is_once(title) && !old.keys.contains_key(*title)) {
        changes.push(Change::Compatible(format!(
            "{title} is new. The effects of earlier runs have no claims unless they had a key of this name, so a new run \
             can repeat them: see \"Claiming earlier effects\" in the book"
        )));
    }
    changes
}

/// Compares the shapes of the stored values, and lists the keys and values that are new.
fn changed_stored_values(old: &Entry, new: &Snapshot) -> Vec<Change> {
    let mut changes = Vec::new();
    let mut added = Vec::from_iter(new.keys.keys().filter(|title| !old.keys.contains_key(*title)).map(String::as_str));
    for (title, shape) in &new.payloads {
        match old.shapes.get(title) {
            Some(stored) if stored != shape => changes.extend(compare_shapes(title, stored, shape)),
            Some(_) => {}
            None => added.push(title.as_str()),
        }
    }
    if !added.is_empty() {
        changes.push(Change::Compatible(format!("it also stores {}", added.join(", "))));
    }
    changes
}

/// A changed type is breaking if the new code cannot read the old values. The reverse only delays runs, or quarantines
/// them after a rollback.
fn compare_shapes(title: &str, old: &JsonShape, new: &JsonShape) -> Vec<Change> {
    let unread_by_new = new.losses(old);
    if !unread_by_new.is_empty() {
        let breaking = |loss: &Loss| Change::Breaking(format!("in {title}, {}: {}", loss.change, loss.remedy));
        return unread_by_new.iter().map(breaking).collect();
    }
    let unread_by_old = Vec::from_iter(old.losses(new).into_iter().map(|loss| loss.change));
    if unread_by_old.is_empty() {
        return vec![Change::Compatible(format!("{title} has changed"))];
    }
    vec![Change::Compatible(format!(
        "{title} has changed. For old workers, {}. During the deploy, they leave runs with such a value to new workers. \
         After a rollback, those runs wait, and are then quarantined",
        unread_by_old.join(", and ")
    ))]
}

impl fmt::Display for LockReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (item, changes) in &self.changes {
            writeln!(f, "{item}")?;
            for change in changes {
                match change {
                    Change::Compatible(text) => writeln!(f, "  compatible: {text}")?,
                    Change::Breaking(text) | Change::IgnoresClaims(text) | Change::SharesClaims(text) => {
                        writeln!(f, "  BREAKING: {text}")?
                    }
                }
            }
        }
        Ok(())
    }
}
