//! Everything about a saga or part that its open runs depend on, for a lock file. It needs no environment.

use super::registry::{definition_of, signals_of};
use crate::authoring::step_table::{PayloadShapes, Types};
use crate::authoring::{Part, RunsOn, SignalShape, SiteOn, StepTable, definition_of_part, shapes};
use saga_model::definition::notes::SinceCalls;
use saga_model::definition::{Definition, Revision};
use saga_model::journaled::Journaled;
use saga_model::shape::JsonShape;
use std::collections::BTreeMap;

/// One version of a saga, or a part.
#[derive(Debug, Clone)]
pub struct Snapshot {
    /// The definition whose runs the snapshot describes.
    pub definition: &'static Definition,
    /// Whether a later version executes those runs.
    pub is_continued: bool,
    /// The calls.
    pub revision: Revision,
    /// The shapes of the stored values, by a title such as "the output of `hold`".
    pub payloads: BTreeMap<String, JsonShape>,
    /// The parts that it calls, each with its path.
    pub parts: Vec<(&'static str, &'static Definition)>,
}

impl Snapshot {
    /// Returns the snapshots of a saga, and of the versions that it continues.
    pub fn of_saga<S: RunsOn<P>, P>() -> Vec<Snapshot> {
        let mut table = StepTable::<P>::new();
        S::register(&mut table);
        let mut own = Snapshot::new(definition_of::<S>(), &S::SINCE, &table.types, &signals_of::<S>());
        own.add(
            "the saga",
            PayloadShapes { inputs: shapes::<S>(), output: S::Output::shape(), error: S::Error::shape() },
        );
        let continued = |definition| Snapshot {
            definition,
            is_continued: true,
            revision: Revision::of(definition, &S::SINCE),
            ..own.clone()
        };
        S::continued().into_iter().map(continued).chain([own.clone()]).collect()
    }

    /// Returns the snapshot of a part.
    pub fn of_part<T: Part + SiteOn<P>, P>() -> Snapshot {
        let mut table = StepTable::<P>::new();
        T::register(&mut table);
        Snapshot::new(definition_of_part::<T>(), &T::SINCE, &table.types, &T::signals())
    }

    fn new(definition: &'static Definition, since: &SinceCalls, types: &Types, signals: &[SignalShape]) -> Snapshot {
        let mut snapshot = Snapshot {
            definition,
            is_continued: false,
            revision: Revision::of(definition, since),
            payloads: signals
                .iter()
                .map(|signal| (format!("the signal `{}`", signal.name), (signal.shape)()))
                .collect(),
            parts: types.parts_by_path().collect(),
        };
        types.shapes.iter().for_each(|(step, shapes)| snapshot.add(&format!("`{step}`"), shapes()));
        snapshot
    }

    fn add(&mut self, owner: &str, PayloadShapes { inputs, output, error }: PayloadShapes) {
        let input = JsonShape::parameters(inputs.into_iter().map(|(name, shape)| (name.to_owned(), shape)));
        let shapes = [("input", input), ("output", output), ("error", error)];
        self.payloads.extend(shapes.map(|(kind, shape)| (format!("the {kind} of {owner}"), shape)));
    }
}
