//! The shapes of what a saga reads from outside, beside its [`StoredDefinition`] and in the same JSON: its input,
//! signals, and what people may type as the result of a step.
//!
//! Unlike a blueprint they may change while the fingerprint stays, so they are read again before anything is refused.

use super::{Lasting, StoredDefinition};
use crate::contract::KeyMemory;
use crate::shape::JsonShape;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The shapes of the values of a saga.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Values {
    /// Its parameters, as one object.
    pub input: JsonShape,
    /// What its steps and children return, by name.
    pub outputs: BTreeMap<String, JsonShape>,
    /// The signals for which it waits, by name; none if an older version of this library wrote it.
    #[serde(default)]
    pub signals: Option<BTreeMap<String, JsonShape>>,
    /// How long the keys of its steps are remembered, by the step's name.
    #[serde(default)]
    pub keys: BTreeMap<String, KeyMemory>,
    /// The fields of a run's first entry that follow from the definition, for a start in SQL.
    #[serde(default)]
    pub started: serde_json::Value,
    /// The names of its parameters, in their order.
    #[serde(default)]
    pub parameters: Vec<String>,
    /// The names of its labels.
    #[serde(default)]
    pub labels: Vec<String>,
    /// Whether its workers encode payloads.
    #[serde(default)]
    pub is_coded: bool,
    /// By the name of the signal.
    #[serde(default)]
    pub signal_notes: BTreeMap<String, SignalNotes>,
    /// By the name of the step, for those that have any.
    #[serde(default)]
    pub step_notes: BTreeMap<String, StepNotes>,
    /// The steps and children that may have an effect which nothing undoes.
    #[serde(default)]
    pub lasting: BTreeMap<String, Lasting<String>>,
    /// The steps of its descendants whose effects stay.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub staying_in_children: BTreeSet<String>,
    /// The steps that declare `approval`, and the children in whose family one does.
    #[serde(default)]
    pub approvals: BTreeSet<String>,
    /// The highest version whose code has described these runs, if that continues theirs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub continued_by: Option<u32>,
}

/// What the type of a signal says for people.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SignalNotes {
    /// The interval between reminders of a review that asks for the signal.
    pub remind: Option<Duration>,
    /// Whether an answer needs a second person.
    pub two_people: bool,
    /// The field by which waits choose.
    pub matching: Option<String>,
    /// The doc comments of the type, its variants and its fields, in their order, each with its path: the names, with
    /// dots between them.
    pub docs: Vec<(String, String)>,
}

/// What a step says for people.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct StepNotes {
    /// Whether the step declares `worth(..)`.
    pub has_worth: bool,
    /// The amount above which a decision needs a second person.
    pub two_people_above: Option<u64>,
    /// The URL template of the effect at the remote service.
    pub link: Option<String>,
}

/// A definition as a worker leaves it in the store.
#[derive(Serialize)]
struct Described<'a> {
    #[serde(flatten)]
    blueprint: &'a StoredDefinition,
    values: &'a Values,
}

impl Values {
    /// The text for the store; none if it cannot be written.
    pub fn beside(&self, blueprint: &StoredDefinition) -> Option<String> {
        serde_json::to_string(&Described { blueprint, values: self }).ok()
    }

    /// The text that replaces `stored`. If a later version has described the runs, they may have reached its steps and
    /// waits, so what only that version has is kept.
    pub fn merge(own: &str, stored: &str) -> Option<String> {
        fn fill<T>(own: &mut BTreeMap<String, T>, mut later: BTreeMap<String, T>) {
            later.append(own);
            *own = later;
        }
        let mut values = Values::read(own)?;
        let later = Values::read(stored).filter(|stored| stored.continued_by > values.continued_by)?;
        fill(&mut values.outputs, later.outputs);
        fill(values.signals.get_or_insert_default(), later.signals.unwrap_or_default());
        fill(&mut values.keys, later.keys);
        fill(&mut values.signal_notes, later.signal_notes);
        fill(&mut values.step_notes, later.step_notes);
        values.lasting.extend(later.lasting);
        values.staying_in_children.extend(later.staying_in_children);
        values.approvals.extend(later.approvals);
        Values { continued_by: later.continued_by, ..values }.beside(&serde_json::from_str(stored).ok()?)
    }

    /// Those in such a text; none if an older version of this library wrote it, or one that knows other shapes.
    pub fn read(machine: &str) -> Option<Values> {
        #[derive(Deserialize)]
        struct Known {
            values: Values,
        }
        serde_json::from_str(machine).ok().map(|Known { values }| values)
    }
}
