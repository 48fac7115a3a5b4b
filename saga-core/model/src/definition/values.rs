//! The metadata that is stored in the same JSON as a [`StoredDefinition`]. It mainly holds the shapes of the values
//! that come from outside a saga: its input, its signals, and the step results that operators may enter.
//!
//! The metadata can change while the fingerprint stays the same, so a reader reloads it before rejecting any input.

use super::{Lasting, Origin, Revision, StoredDefinition};
use crate::contract::{KeyMemory, LimitSize, QuietPeriod, RaisedTimeout};
use crate::run::Priority;
use crate::shape::JsonShape;
use crate::shape::basic::BasicShape;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The shapes of a saga's values, and other metadata that the fingerprint does not cover.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Values {
    /// The shape of the parameters, as one object.
    #[serde(skip)]
    pub input: JsonShape,
    /// The shapes of the outputs of the steps and children, by name.
    #[serde(skip)]
    pub outputs: BTreeMap<String, JsonShape>,
    /// The shapes of the signals, by name; `None` if an older version of this library wrote the metadata.
    #[serde(skip)]
    pub signals: Option<BTreeMap<String, JsonShape>>,
    /// The shapes of the values that a run gives to its callers; `None` if an older version of this library wrote the
    /// metadata.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "if_known")]
    pub results: Option<ResultShapes>,
    /// The retention of idempotency keys, by step name.
    #[serde(default)]
    pub keys: BTreeMap<String, KeyMemory>,
    /// The quiet periods of the steps that have an effect, by name.
    #[serde(default, alias = "settle_windows")]
    pub quiet_periods: BTreeMap<String, QuietPeriod>,
    /// The longest timeout under which each step with an effect may have been sent, by step name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub raised_timeouts: BTreeMap<String, RaisedTimeout>,
    /// Whether the saga has an `exclusive` key; `None` if an older version of this library wrote the metadata.
    #[serde(default)]
    pub is_exclusive: Option<bool>,
    /// The template of a run's first entry, used to start a run from SQL.
    #[serde(default)]
    pub started: serde_json::Value,
    /// The priority that the saga declares.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub priority: Option<Priority>,
    /// The names of the parameters, in order.
    #[serde(default)]
    pub parameters: Vec<String>,
    /// The names of the saga's labels.
    #[serde(default)]
    pub labels: Vec<String>,
    /// Whether the saga's workers encode payloads with a codec.
    #[serde(default)]
    pub is_coded: bool,
    /// The operator metadata of each signal, by name.
    #[serde(default)]
    pub signal_notes: BTreeMap<String, SignalNotes>,
    /// The operator metadata of the steps that have any, by name.
    #[serde(default)]
    pub step_notes: BTreeMap<String, StepNotes>,
    /// The limits of the steps, by the name of the limit.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub limits: BTreeMap<String, LimitNotes>,
    /// The names of the steps' circuit breakers.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub breakers: BTreeSet<String>,
    /// The steps and children that may have an effect that no undo removes.
    #[serde(default)]
    pub lasting: BTreeMap<String, Lasting<String>>,
    /// The descendants' steps whose effects may stay.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub staying_in_children: BTreeSet<String>,
    /// The steps that declare `approval`, and the children that have such a step themselves or in a descendant.
    #[serde(default)]
    pub approvals: BTreeSet<String>,
    /// The steps that declare `provisional`. Definitions of earlier releases do not say.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub provisional: BTreeSet<String>,
    /// The steps that an operator may skip after a refusal.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub skippable: BTreeSet<String>,
    /// The `retriable` steps that can run concurrently with an irreversible call. Definitions of earlier releases do
    /// not say.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub beside_pivot: BTreeSet<String>,
    /// The indices of the edges that only a successful step takes. A stored edge does not tell this.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub success_edges: BTreeSet<usize>,
    /// The names of the variants of the saga's state type, by node. Empty if it has no state type.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub state_names: BTreeMap<usize, String>,
    /// The parameters that provably never reach a redacted input of a step. Empty if the saga redacts nothing.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unredacted_parameters: BTreeSet<String>,
    /// The values that the saga lists in `reveal(..)`.
    #[serde(default, skip_serializing_if = "Revealed::is_empty")]
    pub revealed: Revealed,
    /// The highest saga version that `continues` this version and has written this metadata, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub continued_by: Option<u32>,
    /// The saga's path in the worker that wrote this metadata; `None` if an older version of this library wrote it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// The owner with which the application has replaced the declared one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub configured_owner: Option<String>,
    /// The calls of the code that has this fingerprint, even if other code has written the rest of the metadata. `None`
    /// if an older version of this library wrote it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<Revision>,
}

/// The shapes of the values that a run gives to its callers.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ResultShapes {
    /// The output of a completed run.
    pub output: JsonShape,
    /// The error of a refused run.
    pub error: JsonShape,
    /// The answer to each request, by the name of the request.
    pub answers: BTreeMap<String, JsonShape>,
}

/// A later release may store shapes that this one does not know. They must not make the other metadata unreadable.
fn if_known<'de, D: serde::Deserializer<'de>>(json: D) -> Result<Option<ResultShapes>, D::Error> {
    Ok(serde_json::from_str(Box::<RawValue>::deserialize(json)?.get()).ok())
}

/// The values of a run that are shown although one of its steps redacts a value.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Revealed {
    /// The output or the error.
    pub result: bool,
    /// The answers to requests.
    pub answers: bool,
    /// The latest published state.
    pub published_state: bool,
    /// The parameters, by their stored names.
    pub parameters: Vec<String>,
}

impl Revealed {
    /// Returns whether nothing is revealed.
    pub fn is_empty(&self) -> bool {
        *self == Revealed::default()
    }
}

/// The metadata of a signal type for operator tools.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SignalNotes {
    /// The interval between reminders of a review that asks for the signal.
    pub remind: Option<Duration>,
    /// Whether an answer needs a second person.
    pub two_people: bool,
    /// Whether the run answers the signal. Definitions of earlier releases do not say.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_request: bool,
    /// Whether a review asks a person for the signal. Definitions of earlier releases do not say.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_asked: bool,
    /// The field that waits match on.
    pub matching: Option<String>,
    /// The doc comments of the type, its variants and its fields, in declaration order, with their dotted paths.
    pub docs: Vec<(String, String)>,
}

/// The metadata of a step for operator tools.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct StepNotes {
    /// Whether the step declares `amount(..)`.
    pub has_worth: bool,
    /// The amount above which a decision needs a second person.
    pub two_people_above: Option<u64>,
    /// The URL template of the effect at the remote service.
    pub link: Option<String>,
    /// The step's `once` key. Definitions of earlier releases do not say.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub once: Option<OnceNotes>,
}

/// A step's `once(name = expression)`. A journal has only the digest of the expression's value.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct OnceNotes {
    /// The name of the key.
    pub name: String,
    /// The source text that computes the value from the step's inputs.
    pub expression: String,
}

/// The metadata of a limit for operator tools.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct LimitNotes {
    /// The size that the worker's code gives it.
    pub size: LimitSize,
    /// Whether its steps declare `limit_key`.
    pub has_keys: bool,
}

#[derive(Serialize)]
struct Described<'a> {
    #[serde(flatten)]
    definition: &'a StoredDefinition,
    values: Stored<'a>,
}

/// The metadata as it is stored. It has each shape twice: in the basic form that the SQL functions and all releases
/// read, and in the exact form under a key that they ignore.
#[derive(Serialize)]
struct Stored<'a> {
    #[serde(flatten)]
    basic: Shapes<BasicShape>,
    #[serde(flatten)]
    rest: &'a Values,
    exact_shapes: Shapes<JsonShape>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Shapes<S> {
    input: S,
    outputs: BTreeMap<String, S>,
    signals: Option<BTreeMap<String, S>>,
}

impl<S> Shapes<S> {
    fn map<T>(self, convert: impl Fn(S) -> T) -> Shapes<T> {
        let all =
            |shapes: BTreeMap<String, S>| shapes.into_iter().map(|(name, shape)| (name, convert(shape))).collect();
        Shapes { input: convert(self.input), outputs: all(self.outputs), signals: self.signals.map(all) }
    }
}

impl Values {
    /// Serializes the definition and this metadata for the store. Returns `None` if serialization fails.
    pub fn beside(&self, definition: &StoredDefinition) -> Option<String> {
        let exact = Shapes { input: self.input.clone(), outputs: self.outputs.clone(), signals: self.signals.clone() };
        let values = Stored { basic: exact.clone().map(|shape| (&shape).into()), rest: self, exact_shapes: exact };
        serde_json::to_string(&Described { definition, values }).ok()
    }

    /// Merges the metadata `own` with `stored`, which applies to the same runs. Returns `None` if `own` can replace it.
    ///
    /// If a later saga version wrote `stored`, the entries that only it has are kept, because runs may have reached
    /// that version's steps and waits. A parameter that `stored` hides stays hidden: the fingerprint does not cover the
    /// arguments of steps, so an earlier body may have passed it to a redacted input.
    pub fn merge(own: &str, stored: &str) -> Option<String> {
        /// Adds the entries that only `later` has.
        fn fill<T>(own: &mut BTreeMap<String, T>, mut later: BTreeMap<String, T>) {
            later.append(own);
            *own = later;
        }
        let mut values = Values::read(own)?;
        let later = Values::read(stored).unwrap_or_default();
        let is_stored_by_later_version = later.continued_by > values.continued_by;
        if !is_stored_by_later_version {
            let hides_no_more = values.unredacted_parameters.is_subset(&later.unredacted_parameters);
            if hides_no_more {
                return None;
            }
            values.unredacted_parameters.retain(|name| later.unredacted_parameters.contains(name));
            let own_definition: StoredDefinition = serde_json::from_str(own).ok()?;
            return values.beside(&own_definition);
        }
        fill(&mut values.outputs, later.outputs);
        fill(values.signals.get_or_insert_default(), later.signals.unwrap_or_default());
        fill(&mut values.keys, later.keys);
        fill(&mut values.quiet_periods, later.quiet_periods);
        fill(&mut values.raised_timeouts, later.raised_timeouts);
        fill(&mut values.signal_notes, later.signal_notes);
        fill(&mut values.step_notes, later.step_notes);
        fill(&mut values.limits, later.limits);
        values.breakers.extend(later.breakers);
        values.lasting.extend(later.lasting);
        values.staying_in_children.extend(later.staying_in_children);
        values.approvals.extend(later.approvals);
        values.provisional.extend(later.provisional);
        values.revealed = later.revealed;
        values.skippable = later.skippable;
        values.beside_pivot = later.beside_pivot;
        // The graph is that of the later version, whose body may also redact other values.
        values.success_edges = later.success_edges;
        values.state_names = later.state_names;
        values.unredacted_parameters = BTreeSet::new();
        values.continued_by = later.continued_by;
        let later_definition: StoredDefinition = serde_json::from_str(stored).ok()?;
        values.beside(&later_definition)
    }

    /// Extracts the metadata from the stored JSON. Returns `None` if it is absent, or has shapes that this version of
    /// the library does not know.
    pub fn read(json: &str) -> Option<Values> {
        #[derive(Deserialize)]
        struct Known<'a> {
            #[serde(borrow)]
            values: &'a RawValue,
        }
        #[derive(Deserialize)]
        struct Exact {
            exact_shapes: Shapes<JsonShape>,
        }
        let json = serde_json::from_str::<Known<'_>>(json).ok()?.values.get();
        // An earlier release stores no exact shapes, and a later one may store formats that this one does not know.
        let Shapes { input, outputs, signals } = match serde_json::from_str(json) {
            Ok(Exact { exact_shapes }) => exact_shapes,
            Err(_) => serde_json::from_str::<Shapes<BasicShape>>(json).ok()?.map(JsonShape::from),
        };
        Some(Values { input, outputs, signals, ..serde_json::from_str(json).ok()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shape::Format;
    use serde_json::json;

    #[test]
    fn exact_shapes_from_a_later_release_fall_back_to_the_basic_ones() {
        let read = |format: &str| {
            let exact = json!({"input": {"formatted": format}, "outputs": {}});
            let stored = json!({"values": {"input": {"text": null}, "outputs": {}, "exact_shapes": exact}});
            Values::read(&stored.to_string()).unwrap().input
        };
        assert_eq!((read("uuid"), read("iban")), (JsonShape::Formatted(Format::Uuid), JsonShape::Text(None)));
    }

    #[test]
    fn the_settle_windows_of_release_0_1_3_are_read_as_quiet_periods() {
        let minute = json!({"secs": 60, "nanos": 0});
        let windows = json!({"book": {"declared": minute}, "pay": {"timeout": minute}});
        let stored = json!({"values": {"input": {"text": null}, "outputs": {}, "settle_windows": windows}});
        let periods = Values::read(&stored.to_string()).unwrap().quiet_periods;
        assert_eq!((periods["book"].settle.as_secs(), periods["pay"].timeout.as_secs()), (60, 60));
    }
}
