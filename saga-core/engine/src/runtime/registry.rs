//! The sagas that an engine has registered, possibly in several versions.

use super::body::Body;
use super::findings::Finding;
use super::input_uses::InputUses;
use super::limits::Declared;
use crate::authoring::step_table::{AnyStep, BoundSteps, StepTable, Types};
use crate::authoring::{
    self, AfterUndo, Exclusive, Extras, Identity, Labels, RunsOn, SagaType, SignalShape, can_begin, identity_of,
};
use crate::storage::new_run;
use crate::sync::Mutex;
use saga_model::contract::{Breaker, Keep, KeyMemory, QuietPeriod, RaisedTimeout};
use saga_model::decide::{RetryDefaults, skip, steps_beside_a_pivot};
use saga_model::definition::notes::SinceCalls;
use saga_model::definition::{
    Definition, LimitNotes, NodeKind, OnceNotes, Origin, ResultShapes, Revealed, Revision, SignalNotes, States,
    StepNotes, StoredDefinition, Values,
};
use saga_model::exchange::{CallReaders, DecodeError};
use saga_model::journal::{Entry, RulesVersion, Run};
use saga_model::journaled::Journaled;
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::{Priority, RunId};
use saga_model::shape::{JsonShape, Schemas, ShapeOf};
use saga_store::{DefinitionRow, Store, StoreError};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

/// A registered saga, with its types erased.
#[derive(Clone)]
pub(crate) struct RegisteredSaga {
    /// The definition with the application's overrides.
    pub(crate) definition: &'static Definition,
    /// The longer timeouts of other workers.
    pub(crate) raised_timeouts: BTreeMap<String, RaisedTimeout>,
    pub(crate) has_configured_owner: bool,
    pub(crate) row: DefinitionRow,
    pub(crate) steps: BoundSteps,
    pub(crate) after_undo: Option<AfterUndo>,
    pub(crate) labels: Option<Labels>,
    pub(crate) priority: Option<Priority>,
    pub(super) label_names: &'static [&'static str],
    pub(super) input_uses: InputUses,
    pub(crate) has_parts: bool,
    pub(crate) keeps: &'static [Keep],
    pub(crate) states: Option<&'static States>,
    pub(crate) exclusive: Option<Exclusive>,
    /// Whether `exclusive` comes from a later version of the saga.
    pub(crate) inherits_exclusive: bool,
    /// The names of its steps whose output it never uses.
    pub(crate) unused_outputs: Vec<&'static str>,
    /// The names of its steps that have a limit.
    pub(crate) limited: Vec<&'static str>,
    /// The names of its steps that declare `once`.
    pub(crate) once: Vec<&'static str>,
    /// For each of those steps, a run that has claimed a key which the step no longer computes.
    pub(crate) changed_keys: Arc<BTreeMap<&'static str, Finding<RunId>>>,
    pub(super) revealed: Revealed,
    /// The signals that declare `ask`.
    pub(crate) asked: Vec<SignalShape>,
    pub(crate) build: fn(RunId, Payload) -> Body,
    /// Checks that the saga can deserialize these inputs.
    pub(crate) can_begin: fn(RunId, &Payload) -> Result<(), DecodeError>,
    /// Checks that the payload deserializes as the saga's output.
    pub(crate) can_be_output: fn(&Payload) -> Result<(), PayloadError>,
    /// Finds the parts of a run's input and error that the saga does not read.
    pub(crate) in_full: CallReaders,
    pub(super) input_shapes: fn() -> Vec<(&'static str, ShapeOf)>,
    pub(super) output_shape: ShapeOf,
    pub(super) error_shape: ShapeOf,
    pub(crate) signals: Vec<SignalShape>,
    /// The saga that `row` stands for. It distinguishes two with the same name, version and graph.
    pub(crate) identity: Identity,
    /// The versions that it continues.
    pub(crate) earlier: authoring::generated::Versions,
    pub(crate) types: Types,
    /// The calls of `since` in the version that `row` stands for.
    pub(crate) since: SinceCalls,
    /// Set if `row` has the fingerprint of other code, whose runs this entry continues.
    pub(crate) stored_revision: Option<Revision>,
}

impl RegisteredSaga {
    pub(crate) fn of<S: RunsOn<P>, P>(environment: Option<&Arc<P>>) -> RegisteredSaga {
        let mut steps = StepTable::new();
        S::register(&mut steps);
        let types = std::mem::take(&mut steps.types);
        let steps = steps.bind(environment);
        let signals = signals_of::<S>();
        let once = steps.names_with(|extras| extras.once.is_some());
        RegisteredSaga {
            definition: definition_of::<S>(),
            raised_timeouts: BTreeMap::new(),
            has_configured_owner: false,
            row: row_of::<S>(),
            changed_keys: no_findings(&once),
            unused_outputs: types.unused_outputs(),
            limited: steps.names_with(|extras| extras.limit.is_some()),
            once,
            steps,
            after_undo: S::AFTER_UNDO,
            labels: S::LABELS,
            priority: S::PRIORITY,
            build: Body::of::<S>,
            can_begin: can_begin::<S>,
            can_be_output: |output| output.read::<S::Output>().map(drop),
            in_full: authoring::full_saga_readers::<S>(),
            input_shapes: authoring::shapes::<S>,
            output_shape: S::Output::shape,
            error_shape: S::Error::shape,
            asked: asked(&signals),
            signals,
            label_names: S::LABEL_NAMES,
            input_uses: InputUses { parameters: S::INPUT_USES, steps: S::STEPS },
            revealed: S::revealed(),
            has_parts: S::HAS_PARTS,
            keeps: S::KEEPS,
            states: S::STATES,
            exclusive: S::ALONE,
            inherits_exclusive: false,
            identity: identity_of::<S>(),
            earlier: S::earlier_versions(),
            types,
            since: S::SINCE,
            stored_revision: None,
        }
    }

    pub(crate) fn body(&self, run: &Run) -> Body {
        let body = (self.build)(run.id, run.inputs.clone());
        if needs_history(run, self.definition.version, self.has_parts) {
            body.set_history(run);
        }
        if let Some(stored) = &self.stored_revision {
            body.set_part_versions(stored.parts.clone());
        } else if self.is_continued() {
            body.set_part_versions(self.since.part_versions());
        }
        body
    }

    /// Returns the revision of the runs that this entry executes.
    pub(crate) fn revision(&self) -> Revision {
        let continued = self.earlier.iter().map(|(old, ..)| *old).find(|old| old.version == self.row.version);
        self.stored_revision.clone().unwrap_or_else(|| Revision::of(continued.unwrap_or(self.definition), &self.since))
    }

    fn limits(&self) -> impl Iterator<Item = Declared> {
        let declared = |extras: &Extras| Some(Declared { limit: extras.limit?, has_keys: extras.limit_key.is_some() });
        self.steps.extras.values().filter_map(declared)
    }

    /// Returns the steps that have a circuit breaker.
    pub(crate) fn breakers(&self) -> impl Iterator<Item = (&'static str, Breaker)> {
        self.steps.extras.iter().filter_map(|(step, extras)| Some((*step, extras.breaker?)))
    }

    pub(crate) fn needs_store_id(&self) -> bool {
        let calls_new_uuid = self.definition.nodes.iter().any(|node| node.kind == NodeKind::NEW_UUID);
        let writes_barrier_rows =
            self.definition.steps().iter().any(|step| step.writes_in_a_transaction() && !step.is_transactional());
        calls_new_uuid || writes_barrier_rows
    }

    pub(crate) fn needs_registers(&self) -> bool {
        let any_step = |declares: fn(&Extras) -> bool| self.steps.extras.values().any(declares);
        self.declares_exclusive()
            || any_step(|extras| extras.limit.is_some())
            || any_step(|extras| extras.once.is_some())
            || any_step(|extras| extras.checkpoint.is_some())
            || any_step(|extras| extras.breaker.is_some())
    }

    /// Returns whether the saga has an `exclusive` key that is not inherited from a later version.
    fn declares_exclusive(&self) -> bool {
        self.exclusive.is_some() && !self.inherits_exclusive
    }

    /// Returns whether this entry executes the runs of an earlier version, which the saga takes over with `continues`.
    fn is_continued(&self) -> bool {
        self.row.version != self.definition.version
    }

    /// Returns whether this entry's own body started its runs.
    fn is_current(&self) -> bool {
        !self.is_continued() && self.stored_revision.is_none()
    }
}

/// Returns whether a body of this version needs the run's history. Without one, `since` is always true, and the journal
/// of a run with earlier rules may rely on that.
pub(crate) fn needs_history(run: &Run, version: u32, has_parts: bool) -> bool {
    let has_since_in_parts = has_parts && run.rules >= RulesVersion::SINCE_IN_PARTS;
    has_since_in_parts || run.version != version || !run.withdrawn().is_empty()
}

/// Stores the descriptions from `Registry::described`, merged with those already in the store.
pub async fn describe(store: &dyn Store, mut texts: Vec<(DefinitionRow, String)>) -> Result<(), StoreError> {
    for (row, text) in &mut texts {
        if let Some(merged) = store.described(row).await?.and_then(|stored| Values::merge(text, &stored)) {
            *text = merged;
        }
    }
    store.describe(texts).await
}

/// Returns the signals that a saga or one of its parts waits for.
pub fn signals_of<S: SagaType>() -> Vec<SignalShape> {
    [S::SIGNALS, &S::signals_of_parts()].concat()
}

/// Returns the signals that declare `ask`.
pub fn asked(signals: &[SignalShape]) -> Vec<SignalShape> {
    signals.iter().copied().filter(|signal| signal.form.ask.is_some()).collect()
}

/// Returns the definition of the saga `S`.
pub fn definition_of<S: SagaType>() -> &'static Definition {
    const { &S::DEFINITION }
}

pub(crate) fn row_of<S: SagaType>() -> DefinitionRow {
    DefinitionRow {
        saga: S::DEFINITION.name.to_owned(),
        version: S::DEFINITION.version,
        fingerprint: const { S::DEFINITION.fingerprint() },
    }
}

/// Returns an empty finding for each step. Inside the generic [`RegisteredSaga::of`], building this map would compile a
/// sort for every saga of a program.
fn no_findings(steps: &[&'static str]) -> Arc<BTreeMap<&'static str, Finding<RunId>>> {
    Arc::new(steps.iter().map(|step| (*step, Finding::default())).collect())
}

fn signal_notes(SignalShape { form, .. }: &SignalShape) -> SignalNotes {
    SignalNotes {
        remind: form.remind,
        two_people: form.two_people,
        is_request: form.is_request,
        is_asked: form.ask.is_some(),
        matching: form.matching.map(str::to_owned),
        docs: form.docs.iter().map(|&(path, doc)| (path.to_owned(), doc.to_owned())).collect(),
    }
}

fn step_notes(extras: &Extras) -> StepNotes {
    StepNotes {
        has_worth: extras.amount.is_some(),
        two_people_above: extras.two_people_above,
        link: extras.link.map(str::to_owned),
        once: extras.once.map(|once| OnceNotes { name: once.name.to_owned(), expression: once.source.to_owned() }),
    }
}

#[derive(Default)]
pub(crate) struct Registry {
    pub(crate) sagas: HashMap<DefinitionRow, Arc<RegisteredSaga>>,
    /// The revisions that the worker has taken over since its start. Only `get` and `rows` include them.
    pub(super) taken_over: Mutex<HashMap<DefinitionRow, Arc<RegisteredSaga>>>,
    /// The retry policies for the steps, undos and checks that declare none.
    pub(crate) retries: RetryDefaults,
    /// The paths that were passed to `EngineBuilder::moved_from`.
    pub(crate) earlier_paths: BTreeSet<String>,
    /// The schemas that were passed to `EngineBuilder::schema`.
    pub(crate) schemas: Schemas,
}

impl Registry {
    /// Adds a saga, which also serves the versions that it continues. Returns another that has its name and version.
    pub(crate) fn add(&mut self, registered: RegisteredSaga) -> Option<Identity> {
        let definition = registered.definition;
        for &(old, identity, since) in &registered.earlier {
            let row = new_run::row_of(old);
            // An earlier version keeps its runs if it is registered too. Otherwise its newest successor takes them.
            let yields = |other: &RegisteredSaga| other.is_continued() && other.definition.version < definition.version;
            if self.sagas.get(&row).is_none_or(|other| yields(other)) {
                self.sagas.insert(row.clone(), Arc::new(RegisteredSaga { row, identity, since, ..registered.clone() }));
            }
        }
        let conflict = self.conflict_with(&registered);
        self.sagas.insert(registered.row.clone(), Arc::new(registered));
        self.inherit_exclusive(definition.name);
        conflict
    }

    /// Returns a saga with the name and version of `new`, but with another fingerprint or another Rust type.
    fn conflict_with(&self, new: &RegisteredSaga) -> Option<Identity> {
        let has_other_type =
            |other: &RegisteredSaga| !other.is_continued() && other.identity.check_apart(new.identity, "saga").is_err();
        for other in self.sagas.values() {
            let is_same_version = other.row.saga == new.row.saga && other.row.version == new.row.version;
            if !is_same_version {
                continue;
            }
            if other.row != new.row || has_other_type(other) {
                return Some(other.identity);
            }
        }
        None
    }

    /// Copies a later version's `exclusive` to the versions that predate it, so that their open runs hold the key too.
    fn inherit_exclusive(&mut self, name: &str) {
        let rows: Vec<DefinitionRow> = self.sagas.keys().filter(|row| row.saga == name).cloned().collect();
        for row in rows {
            let later = self.later_exclusive(&row);
            // The `Arc`s are not shared yet during registration.
            if let Some(saga) = self.sagas.get_mut(&row).and_then(Arc::get_mut)
                && !saga.declares_exclusive()
            {
                saga.exclusive = later;
                saga.inherits_exclusive = later.is_some();
            }
        }
    }

    /// Returns the `exclusive` of the lowest version that declares one, among `row` and later versions.
    fn later_exclusive(&self, row: &DefinitionRow) -> Option<Exclusive> {
        let later = self.sagas.values().filter(|saga| saga.row.saga == row.saga && saga.row.version >= row.version);
        let declaring = later.filter(|saga| saga.declares_exclusive());
        declaring.min_by_key(|saga| (saga.row.version, saga.row.fingerprint.0))?.exclusive
    }

    /// Returns the `exclusive` that applies to the runs of a definition, even if this worker does not have that
    /// version.
    pub(crate) fn exclusive_of(&self, row: &DefinitionRow) -> Option<Exclusive> {
        self.get(row).map_or_else(|| self.later_exclusive(row), |saga| saga.exclusive)
    }

    /// Returns the names of the sagas whose `exclusive` has this name.
    pub(crate) fn with_key(&self, name: &str) -> BTreeSet<&'static str> {
        let sagas = self.sagas.values().filter(|saga| saga.exclusive.is_some_and(|(key, _)| key == name));
        sagas.map(|saga| saga.definition.name).collect()
    }

    /// Removes all limits, breakers and `once` keys, for an engine that sends no requests.
    pub(crate) fn without_limits_or_claims(mut self) -> Self {
        for saga in self.sagas.values_mut().filter_map(Arc::get_mut) {
            saga.limited.clear();
            saga.once.clear();
            for extras in saga.steps.extras.values_mut() {
                extras.breaker = None;
            }
        }
        self
    }

    pub(crate) fn wrapped(&self, wrap: &dyn Fn(Arc<dyn AnyStep>) -> Arc<dyn AnyStep>) -> Registry {
        let wrapped =
            |saga: &RegisteredSaga| Arc::new(RegisteredSaga { steps: saga.steps.wrapped(wrap), ..saga.clone() });
        let sagas = self.sagas.iter().map(|(row, saga)| (row.clone(), wrapped(saga))).collect();
        Registry {
            sagas,
            taken_over: Mutex::default(),
            retries: self.retries,
            earlier_paths: self.earlier_paths.clone(),
            schemas: self.schemas.clone(),
        }
    }

    pub(crate) fn get(&self, row: &DefinitionRow) -> Option<Arc<RegisteredSaga>> {
        self.sagas.get(row).cloned().or_else(|| self.taken_over.lock().get(row).cloned())
    }

    /// Returns the saga that executes the runs of a definition: its own, or a later version that continues it.
    pub(crate) fn serving(&self, definition: &'static Definition) -> Option<&RegisteredSaga> {
        self.sagas.get(&new_run::row_of(definition)).map(Arc::as_ref)
    }

    /// Returns all sagas, ordered by name and version.
    pub(crate) fn sorted(&self) -> impl Iterator<Item = &RegisteredSaga> {
        let mut sagas: Vec<&RegisteredSaga> = self.sagas.values().map(Arc::as_ref).collect();
        sagas.sort_by_key(|saga| (&saga.row.saga, saga.row.version, saga.is_current(), saga.row.fingerprint));
        sagas.into_iter()
    }

    /// Returns the definition of the first matching saga, by name and version.
    pub(crate) fn find(&self, matches: fn(&RegisteredSaga) -> bool) -> Option<&'static Definition> {
        let matching = self.sagas.values().filter(|saga| matches(saga));
        matching.map(|saga| saga.definition).min_by_key(|definition| (definition.name, definition.version))
    }

    /// Returns the highest version of a saga, `min_version` or later, that can deserialize these inputs.
    pub(crate) fn newest(&self, name: &str, min_version: u32, inputs: &Payload) -> Result<&RegisteredSaga, String> {
        let is_candidate = |saga: &&Arc<RegisteredSaga>| saga.row.saga == name && saga.row.version >= min_version;
        let mut versions: Vec<_> = self.sagas.values().filter(is_candidate).filter(|saga| saga.is_current()).collect();
        versions.sort_by_key(|saga| std::cmp::Reverse(saga.row.version));
        let mut reason = format!("a worker has only versions of `{name}` before v{min_version}");
        for saga in versions {
            match (saga.can_begin)(RunId(uuid::Uuid::nil()), inputs) {
                Ok(()) => return Ok(saga),
                Err(error) => reason = format!("`{name}` v{} cannot read the input: {error}", saga.row.version),
            }
        }
        Err(reason)
    }

    /// Returns a parent and one of its children that is not registered, if there is such a pair.
    pub(crate) fn missing_child(&self) -> Option<(&'static Definition, &'static Definition)> {
        let mut parents: Vec<&'static Definition> = self.sagas.values().map(|saga| saga.definition).collect();
        parents.sort_by_key(|parent| (parent.name, parent.version));
        let is_missing = |child: &&'static Definition| self.serving(child).is_none();
        parents.into_iter().find_map(|parent| Some((parent, parent.children().find(is_missing)?)))
    }

    /// Finds a child whose `continues` successor does not suit its parent. Returns the parent, successor and reason.
    pub(crate) fn unfit_child(&self) -> Option<(&'static Definition, &'static Definition, &'static str)> {
        let successor = |child| Some(self.serving(child).filter(|saga| saga.is_continued())?.definition);
        self.sorted().find_map(|parent| {
            let (child, reason) = parent.definition.broken_by_a_child(successor)?;
            Some((parent.definition, child, reason))
        })
    }

    /// Returns the earlier versions whose waiting runs must be woken after a deploy, each with the version taking over.
    pub(crate) fn to_wake(&self) -> Vec<(DefinitionRow, u32)> {
        let continued = self.sorted().filter(|saga| saga.is_continued());
        let affected = continued.filter(|saga| saga.definition.deadline.is_some() || !saga.asked.is_empty());
        affected.map(|saga| (saga.row.clone(), saga.definition.version)).collect()
    }

    /// Returns the latest version of each saga, which new runs use, in the order of their names.
    pub(crate) fn latest_versions(&self) -> Vec<&RegisteredSaga> {
        let mut latest = BTreeMap::new();
        for saga in self.sorted() {
            // The versions of a saga come in ascending order, so each replaces the one before it.
            latest.insert(saga.definition.name, saga);
        }
        latest.into_values().collect()
    }

    /// Returns the description of each definition, for tools that do not have the saga's code.
    pub(crate) fn described(&self, is_coded: bool) -> Vec<(DefinitionRow, String)> {
        self.sagas.values().filter_map(|saga| self.description(saga, is_coded)).collect()
    }

    pub(super) fn description(&self, saga: &RegisteredSaga, is_coded: bool) -> Option<(DefinitionRow, String)> {
        let definition = StoredDefinition { version: saga.row.version, ..StoredDefinition::of(saga.definition) };
        Some((saga.row.clone(), Values { is_coded, ..self.values(saga) }.beside(&definition)?))
    }

    /// Returns the shapes and declarations that a description adds to the graph.
    fn values(&self, saga: &RegisteredSaga) -> Values {
        let schemas = &self.schemas;
        let answer = |signal: &SignalShape| Some((signal.name.to_owned(), signal.answer_shape?(schemas)));
        let input: Vec<(String, JsonShape)> =
            (saga.input_shapes)().into_iter().map(|(name, shape)| (name.to_owned(), shape(schemas))).collect();
        let child =
            |child: &'static Definition| Some((child.name.to_owned(), (self.serving(child)?.output_shape)(schemas)));
        let children = saga.definition.children().filter_map(child);
        let signals = saga.signals.iter().map(|signal| (signal.name.to_owned(), (signal.shape)(schemas)));
        let limit_notes =
            |Declared { limit, has_keys }| (limit.name.to_owned(), LimitNotes { size: limit.into(), has_keys });
        let approvals = saga.definition.calls().filter(|(_, family)| family.has_approval);
        let writes = saga.definition.steps().into_iter().filter(|step| !step.is_read_only());
        let provisional = saga.definition.steps().into_iter().filter(|step| step.is_provisional());
        let is_skippable = |step: &&str| skip::is_skippable(saga.definition, saga.keeps, &saga.unused_outputs, step);
        // If another body has started the runs, it may have passed its parameters elsewhere, so they stay hidden.
        let unredacted_parameters =
            if saga.is_current() { saga.input_uses.unredacted(saga.definition) } else { BTreeSet::new() };
        Values {
            parameters: input.iter().map(|(name, _)| name.clone()).collect(),
            labels: saga.label_names.iter().map(|&name| name.to_owned()).collect(),
            priority: saga.priority,
            is_coded: false,
            origin: Some(Origin::new(saga.identity.path())),
            configured_owner: if saga.has_configured_owner { Some(saga.definition.owner.to_owned()) } else { None },
            revision: Some(saga.revision()),
            is_exclusive: Some(saga.exclusive.is_some()),
            success_edges: saga.definition.success_edges(),
            state_names: saga.states.map(States::names_by_node).unwrap_or_default(),
            unredacted_parameters,
            revealed: saga.revealed.clone(),
            continued_by: if saga.is_continued() { Some(saga.definition.version) } else { None },
            signal_notes: saga.signals.iter().map(|signal| (signal.name.to_owned(), signal_notes(signal))).collect(),
            step_notes: saga.steps.extras.iter().map(|(&name, extras)| (name.to_owned(), step_notes(extras))).collect(),
            limits: saga.limits().map(limit_notes).collect(),
            breakers: saga.breakers().map(|(_, breaker)| breaker.name.to_owned()).collect(),
            lasting: saga.definition.lasting_by_call(),
            staying_in_children: saga.definition.staying_in_children(),
            approvals: approvals.map(|(name, _)| name.to_owned()).collect(),
            provisional: provisional.map(|step| step.name.to_owned()).collect(),
            skippable: saga.unused_outputs.iter().copied().filter(is_skippable).map(str::to_owned).collect(),
            beside_pivot: steps_beside_a_pivot(saga.definition),
            input: JsonShape::parameters(input),
            outputs: saga.steps.shapes(schemas).chain(children).collect(),
            signals: Some(signals.collect()),
            results: Some(ResultShapes {
                output: (saga.output_shape)(schemas),
                error: (saga.error_shape)(schemas),
                answers: saga.signals.iter().filter_map(answer).collect(),
            }),
            started: Entry::started_template(saga.definition, saga.row.version, saga.row.fingerprint),
            quiet_periods: writes.clone().map(|step| (step.name.to_owned(), QuietPeriod::of(step))).collect(),
            raised_timeouts: writes
                .clone()
                .map(|step| (step.name.to_owned(), RaisedTimeout { timeout: step.longest_timeout(), lowered: None }))
                .chain(saga.raised_timeouts.clone())
                .collect(),
            keys: writes.filter_map(|step| Some((step.name.to_owned(), KeyMemory::of(step)?))).collect(),
        }
    }

    /// Returns the limits of all steps by name, or `None` if two different limits share a name.
    pub(crate) fn limits(&self) -> Option<BTreeMap<&'static str, Declared>> {
        let mut limits = BTreeMap::new();
        for declared in self.sagas.values().flat_map(|saga| saga.limits()) {
            let first = *limits.entry(declared.limit.name).or_insert(declared);
            if first != declared {
                return None;
            }
        }
        Some(limits)
    }

    /// Returns the breakers of all steps by name, or `None` if two different breakers share a name.
    pub(crate) fn breakers(&self) -> Option<BTreeMap<&'static str, Breaker>> {
        let mut breakers = BTreeMap::new();
        for (_, breaker) in self.sagas.values().flat_map(|saga| saga.breakers()) {
            let first = *breakers.entry(breaker.name).or_insert(breaker);
            if first != breaker {
                return None;
            }
        }
        Some(breakers)
    }

    pub(crate) fn has_once(&self) -> bool {
        self.sagas.values().any(|saga| !saga.once.is_empty())
    }

    pub(crate) fn with_amounts(&self) -> BTreeSet<&'static str> {
        let has_amounts =
            |saga: &&Arc<RegisteredSaga>| saga.steps.extras.values().any(|extras| extras.amount.is_some());
        self.sagas.values().filter(has_amounts).map(|saga| saga.definition.name).collect()
    }

    /// Returns the number of sagas, counting all versions of one as one.
    pub(crate) fn saga_count(&self) -> usize {
        self.sagas.keys().map(|row| &row.saga).collect::<BTreeSet<_>>().len()
    }

    pub(crate) fn rows(&self) -> Vec<DefinitionRow> {
        self.sorted().map(|saga| saga.row.clone()).chain(self.taken_over.lock().keys().cloned()).collect()
    }
}
