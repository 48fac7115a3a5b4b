//! Type-erased declarations that are not in a saga's definition: its keys, limits and human-answered signals.

use saga_engine::authoring::{Alone, Extras, Once, RunsOn, SignalShape, StepTable};
use saga_engine::runtime::body::Body;
use saga_engine::runtime::registry::{asked, definition_of, signals_of};
use saga_model::contract::{Keep, Limit};
use saga_model::definition::{Definition, PartVersions};
use saga_model::payload::Payload;
use saga_model::run::RunId;
use std::collections::BTreeMap;

type BuildBody = fn(RunId, Payload) -> Body;

#[derive(Debug, Clone)]
pub(crate) struct Declarations {
    pub(crate) definition: &'static Definition,
    /// The earlier versions whose open runs this version takes over.
    pub(crate) continues: Vec<u32>,
    pub(crate) part_versions: PartVersions,
    pub(crate) alone: Option<Alone>,
    pub(crate) keeps: &'static [Keep],
    /// The business keys, by step name.
    pub(crate) once: BTreeMap<&'static str, Once>,
    /// The limits, by step name.
    pub(crate) limits: BTreeMap<&'static str, Limit>,
    /// The largest amount that an operator can act on without a second person's approval, by step name.
    pub(crate) two_people_above: BTreeMap<&'static str, u64>,
    /// The signals that a person sends by answering a review.
    pub(crate) asked: Vec<&'static str>,
    /// Builds the body. `None` unless the saga has parts or branches.
    pub(crate) body_with_compounds: Option<BuildBody>,
}

impl Declarations {
    pub(crate) fn of<S: RunsOn<P>, P>() -> Declarations {
        let mut steps = StepTable::<P>::new();
        S::register(&mut steps);
        let definition = definition_of::<S>();
        let body = (S::HAS_PARTS || definition.has_branches()).then_some(Body::of::<S> as BuildBody);
        Declarations {
            part_versions: S::SINCE.part_versions(),
            ..Declarations::new(
                definition,
                &S::continued(),
                S::ALONE,
                S::KEEPS,
                &steps.extras,
                &signals_of::<S>(),
                body,
            )
        }
    }

    /// Not generic, so that it is not compiled for each saga.
    fn new(
        definition: &'static Definition,
        continued: &[&Definition],
        alone: Option<Alone>,
        keeps: &'static [Keep],
        steps: &BTreeMap<&'static str, Extras>,
        signals: &[SignalShape],
        body_with_compounds: Option<BuildBody>,
    ) -> Declarations {
        let thresholds = steps.iter().filter_map(|(step, extras)| Some((*step, extras.two_people_above?)));
        Declarations {
            definition,
            continues: continued.iter().map(|old| old.version).collect(),
            part_versions: PartVersions::new(),
            alone,
            keeps,
            once: steps.iter().filter_map(|(step, extras)| Some((*step, extras.once?))).collect(),
            limits: steps.iter().filter_map(|(step, extras)| Some((*step, extras.limit?))).collect(),
            two_people_above: thresholds.collect(),
            asked: asked(signals).iter().map(|signal| signal.name).collect(),
            body_with_compounds,
        }
    }

    /// Whether a worker with this saga can execute runs of that name and version.
    pub(crate) fn runs(&self, saga: &str, version: u32) -> bool {
        self.definition.name == saga && (self.definition.version == version || self.continues.contains(&version))
    }
}
