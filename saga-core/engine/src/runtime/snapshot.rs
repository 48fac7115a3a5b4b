//! Everything about a saga or part that its open runs depend on, for a lock file. It needs no environment.

use super::registry::RegisteredSaga;
use crate::authoring::generated::PartOn;
use crate::authoring::step_table::{PayloadShapes, Types};
use crate::authoring::{Extras, InputReader, KeyOf, Part, SignalShape, SiteOn, Step, StepTable, definition_of_part};
use saga_model::contract::StepContract;
use saga_model::definition::notes::SinceCalls;
use saga_model::definition::{Definition, Edge, Node, NodeKind, On, Revision};
use saga_model::exchange::catch_panic;
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_model::shape::{JsonShape, Schemas};
use serde_json::Value;
use std::collections::BTreeMap;

/// One version of a saga, a part or a step.
#[derive(Debug, Clone, PartialEq)]
pub struct Snapshot {
    /// Its name in the store.
    pub name: &'static str,
    /// The version whose runs the snapshot describes. A later one may execute them.
    pub version: u32,
    /// The calls.
    pub revision: Revision,
    /// The shapes of the stored values, by a title such as "the output of `hold`".
    pub payloads: BTreeMap<String, JsonShape>,
    /// The names of the `once` and `exclusive` keys, by a title such as "the `once` key of `hold`".
    pub keys: BTreeMap<String, String>,
    /// The values that those keys and each `limit_key` have for sample inputs, by title. They stand for a key's type,
    /// which the expression alone does not show. A key is missing if it can read none of the samples.
    pub key_samples: BTreeMap<String, Vec<Value>>,
    /// For each `once` key without a name of its own, by title: the step that has declared it.
    pub short_forms: BTreeMap<String, &'static str>,
    /// The steps whose evidence each step consumes, by name. A step that consumes none is not listed.
    pub consumes: BTreeMap<String, Vec<String>>,
    /// The parts that it calls, each with its path.
    pub parts: Vec<(&'static str, &'static Definition)>,
}

impl Snapshot {
    /// The start of the title of a `once` key.
    pub const ONCE_KEY: &str = "the `once` key of";

    pub(crate) fn of_saga(saga: &RegisteredSaga) -> Snapshot {
        let mut snapshot = Snapshot::new(
            saga.definition,
            Some(saga.row.version),
            saga.revision(),
            &saga.types,
            &saga.steps.extras,
            &saga.signals,
        );
        let inputs = (saga.input_shapes)();
        let output = saga.output_shape;
        let error = saga.error_shape;
        snapshot.add("the saga", PayloadShapes { inputs, output, error });
        if let Some((name, value)) = saga.exclusive {
            let title = "the `exclusive` key";
            snapshot.keys.insert(title.to_owned(), name.to_owned());
            snapshot.sample_key(title, "the saga", |inputs| serde_json::from_str(&value(inputs).ok()?).ok());
        }
        snapshot
    }

    /// Returns the snapshot of a part.
    pub fn of_part<T: Part + PartOn<P>, P>() -> Snapshot {
        let mut table = StepTable::<P>::new();
        T::register(&mut table);
        let definition = definition_of_part::<T>();
        Snapshot::new(definition, None, Revision::of(definition, &T::SINCE), &table.types, &table.extras, &T::signals())
    }

    /// Returns the snapshot of a step, as that of a part which only calls it.
    pub fn of_step<S: Step + SiteOn<P>, P>() -> Snapshot {
        let mut table = StepTable::<P>::new();
        S::register(&mut table);
        let nodes =
            const { &[Node { kind: NodeKind::Start, first: 0, edges: 1 }, Node { kind: S::NODE, first: 1, edges: 0 }] };
        let edges = &[Edge { to: 1, on: On::Any, label: "" }];
        let caller = Definition { name: S::CONTRACT.name, version: 1, owner: "", deadline: None, nodes, edges };
        Snapshot::new(&caller, None, Revision::of(&caller, &SinceCalls::NONE), &table.types, &table.extras, &[])
    }

    fn new(
        definition: &Definition,
        saga_version: Option<u32>,
        revision: Revision,
        types: &Types,
        extras: &BTreeMap<&str, Extras>,
        signals: &[SignalShape],
    ) -> Snapshot {
        // The key of a step that only open runs call protects no new run.
        let current = Vec::from_iter(extras.iter().filter(|(step, _)| !revision.is_retired(step, saga_version)));
        let consumed = |step: &StepContract| {
            let steps = Vec::from_iter((0..).map_while(|index| step.consumed(index)).map(str::to_owned));
            if steps.is_empty() { None } else { Some((step.name.to_owned(), steps)) }
        };
        let mut snapshot = Snapshot {
            name: definition.name,
            version: saga_version.unwrap_or(definition.version),
            revision,
            payloads: signals
                .iter()
                .map(|signal| (format!("the signal `{}`", signal.name), (signal.shape)(Schemas::FOR_LOCK_FILES)))
                .collect(),
            keys: BTreeMap::new(),
            key_samples: BTreeMap::new(),
            short_forms: BTreeMap::new(),
            consumes: definition.steps().into_iter().filter_map(consumed).collect(),
            parts: types.parts_by_path().collect(),
        };
        types.shapes.iter().for_each(|(step, shapes)| snapshot.add(&format!("`{step}`"), shapes()));
        for (step, extras) in extras {
            if let Some(checkpoint) = extras.checkpoint {
                let shape = (checkpoint.shape)(Schemas::FOR_LOCK_FILES);
                snapshot.payloads.insert(format!("the checkpoint of `{step}`"), shape);
            }
        }
        for (step, extras) in current {
            snapshot.add_keys(step, extras);
        }
        snapshot
    }

    fn add_keys(&mut self, step: &str, extras: &Extras) {
        let owner = format!("`{step}`");
        if let Some(once) = extras.once {
            let title = format!("{} {owner}", Snapshot::ONCE_KEY);
            self.sample_key(&title, &owner, |inputs| value_of(once.value, inputs));
            self.short_forms.extend(once.short_form_of.map(|declaring| (title.clone(), declaring)));
            self.keys.insert(title, once.name.to_owned());
        }
        if let Some(key) = extras.limit_key {
            self.sample_key(&format!("the `limit_key` of {owner}"), &owner, |inputs| value_of(key, inputs));
        }
    }

    /// Records the distinct values of a key for the samples of its owner's input.
    fn sample_key(&mut self, title: &str, owner: &str, key: impl Fn(&InputReader<'_>) -> Option<Value>) {
        let samples = self.payloads.get(&format!("the input of {owner}")).map(JsonShape::samples);
        for sample in samples.unwrap_or_default() {
            let inputs = Payload::from_bytes(sample.to_string().into_bytes());
            let compute = || key(&InputReader::new(RunId(uuid::Uuid::nil()), &inputs, &[]).ok()?);
            let Some(value) = catch_panic(compute).flatten() else { continue };
            let values = self.key_samples.entry(title.to_owned()).or_default();
            if !values.contains(&value) {
                values.push(value);
            }
        }
    }

    fn add(&mut self, owner: &str, PayloadShapes { inputs, output, error }: PayloadShapes) {
        let schemas = Schemas::FOR_LOCK_FILES;
        let input = JsonShape::parameters(inputs.into_iter().map(|(name, shape)| (name.to_owned(), shape(schemas))));
        let shapes = [("input", input), ("output", output(schemas)), ("error", error(schemas))];
        self.payloads.extend(shapes.map(|(kind, shape)| (format!("the {kind} of {owner}"), shape)));
    }
}

/// Returns the value of a step's key. The engine equates a single integer with its text.
fn value_of(key: KeyOf, inputs: &InputReader<'_>) -> Option<Value> {
    let value: Value = serde_json::from_slice(key(inputs).ok()?.ok()?.bytes()).ok()?;
    Some(if value.is_i64() || value.is_u64() { Value::String(value.to_string()) } else { value })
}
