//! The type-erased steps that an engine can run.

pub use super::step::AttemptResult;
use super::step::{AttemptEnd, Operation, OperationFuture};
use super::{Attempt, AttemptCx, DecodeError, EnvironmentOf, FindsEnvironment, Identity, InputReader, Step, StepCx};
use saga_model::contract::{Class, Idempotency, StepContract};
use saga_model::decide::Outcome;
use saga_model::definition::outline::Chain;
use saga_model::definition::{Definition, NodeKind};
use saga_model::exchange::Code;
use saga_model::journal::Phase;
use saga_model::journaled::Journaled;
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::{CallNumber, RunId};
#[cfg(feature = "testing")]
use saga_model::shape::ShapeOf;
use saga_model::shape::{JsonShape, Schemas};
use std::collections::BTreeMap;
use std::fmt;
use std::panic::Location;
use std::pin::Pin;
use std::sync::Arc;
use tokio::time::Instant;

/// The steps of one saga, for an engine with environment `P`. Filled by generated code.
pub struct StepTable<P> {
    steps: BTreeMap<&'static str, Bind<P>>,
    /// The optional declarations, for the steps that have any.
    #[doc(hidden)]
    pub extras: BTreeMap<&'static str, super::Extras>,
    pub(crate) types: Types,
}

/// The Rust types that a saga and its parts use.
#[derive(Clone, Default)]
pub(crate) struct Types {
    pub(crate) steps: Vec<Identity>,
    pub(crate) readers: Vec<saga_model::decide::StepReader>,
    /// The name of a step, for each of its `readers` that comes from a body which never uses its output.
    ignored_outputs: Vec<&'static str>,
    /// The children and the detached sagas.
    pub(crate) children: Vec<(&'static Definition, Identity)>,
    /// The parts, including nested ones.
    pub(crate) parts: Vec<(&'static Definition, Identity)>,
    /// Infers the shapes of each step's payloads, by step name.
    #[cfg(feature = "testing")]
    pub(crate) shapes: BTreeMap<&'static str, fn() -> PayloadShapes>,
}

/// The shapes of the values that a step or saga stores.
#[cfg(feature = "testing")]
pub(crate) struct PayloadShapes {
    pub(crate) inputs: Vec<(&'static str, ShapeOf)>,
    pub(crate) output: ShapeOf,
    pub(crate) error: ShapeOf,
}

impl Types {
    /// Returns the steps whose output neither the saga nor any of its parts uses.
    pub(crate) fn unused_outputs(&self) -> Vec<&'static str> {
        let mut unused = Vec::new();
        for name in &self.ignored_outputs {
            let callers = self.readers.iter().filter(|reader| reader.name == *name).count();
            let ignoring_callers = self.ignored_outputs.iter().filter(|other| *other == name).count();
            if ignoring_callers == callers && !unused.contains(name) {
                unused.push(*name);
            }
        }
        unused
    }

    pub(crate) fn parts_by_path(&self) -> impl Iterator<Item = (&'static str, &'static Definition)> {
        self.parts.iter().map(|(definition, identity)| (identity.path(), *definition))
    }
}

type Bind<P> = fn(Arc<P>) -> Arc<dyn AnyStep>;

/// The steps of one saga, bound to their environment. This erases the user's types, so the engine is compiled once
/// instead of in every program.
#[derive(Clone)]
pub(crate) struct BoundSteps {
    steps: BTreeMap<&'static str, Arc<dyn AnyStep>>,
    pub(crate) extras: BTreeMap<&'static str, super::Extras>,
}

/// The journaled data that an attempt needs.
#[derive(Debug, Clone)]
pub struct AttemptInput {
    pub(crate) inputs: Payload,
    pub(crate) evidence: Vec<(CallNumber, Payload)>,
    /// The recorded output of the step, which an undo receives.
    pub made: Option<Payload>,
}

/// An attempt in flight.
pub type AttemptFuture = Pin<Box<dyn Future<Output = AttemptEnd> + Send>>;

/// Wraps an attempt, which times out at the given time, in the engine's hooks.
pub type ApplyHooks = Arc<dyn Fn(AttemptFuture, Instant) -> AttemptFuture + Send + Sync>;

/// A type-erased step.
pub trait AnyStep: Send + Sync {
    /// Returns the step's declaration.
    fn contract(&self) -> &'static StepContract;
    /// Checks that the inputs can be deserialized. Called before they are journaled.
    fn can_read(&self, run: RunId, input: &AttemptInput) -> Result<(), DecodeError>;
    /// Checks that a manually entered value is a valid output of this step.
    fn can_be_output(&self, output: &Payload) -> Result<(), PayloadError>;
    /// Prepares one attempt of the step, its check or its undo.
    fn attempt(&self, phase: Phase, cx: AttemptCx, input: AttemptInput) -> AttemptFuture;
    /// Returns a step that applies the hooks of one attempt itself, if this one runs the user's code on another thread.
    /// The task-locals of a hook would not reach that code from the engine's task.
    fn with_hooks(&self, _: &ApplyHooks) -> Option<Arc<dyn AnyStep>> {
        None
    }
    /// Returns the shape of the output, for people who enter one manually.
    fn shape(&self, _: &Schemas) -> JsonShape {
        JsonShape::Any
    }
    /// Returns the source location of the step's declaration.
    fn place(&self) -> Option<&'static Location<'static>> {
        None
    }
}

impl<P> StepTable<P> {
    #[doc(hidden)]
    pub fn new() -> Self {
        StepTable { steps: BTreeMap::new(), extras: BTreeMap::new(), types: Types::default() }
    }

    pub(crate) fn add<S: Step<Lookup: FindsEnvironment<S::Env, P>>>(&mut self)
    where
        P: Send + Sync + 'static,
    {
        self.steps.insert(S::CONTRACT.name, bind_step::<S, P>);
        self.types.steps.push(Identity::of::<S>(S::CONTRACT.name));
        #[cfg(feature = "testing")]
        self.types.shapes.insert(S::CONTRACT.name, || PayloadShapes {
            inputs: InputReader::collect_shapes(|inputs| drop(Attempt::<S>::prepared(inputs, Operation::Read))),
            output: S::Output::shape,
            error: S::Error::shape,
        });
        self.types.readers.push(super::call::step_reader::<S>());
        self.extras.extend(S::EXTRAS.map(|extras| (S::CONTRACT.name, extras)));
    }

    /// Records that a body never uses the outputs of those of its `steps` that are at these positions.
    #[doc(hidden)]
    pub fn ignore_outputs(&mut self, steps: Chain<NodeKind>, positions: &[usize]) {
        let nodes = std::iter::successors(Some(&steps), |chain| chain.rest).flat_map(|chain| chain.here);
        for (position, node) in nodes.enumerate() {
            if let NodeKind::Step(contract) = node
                && positions.contains(&position)
            {
                self.types.ignored_outputs.push(contract.name);
            }
        }
    }

    /// Without an environment, the result has only the steps' declarations.
    pub(crate) fn bind(self, environment: Option<&Arc<P>>) -> BoundSteps {
        let steps =
            self.steps.into_iter().filter_map(|(name, bind)| Some((name, bind(environment?.clone())))).collect();
        BoundSteps { steps, extras: self.extras }
    }
}

impl BoundSteps {
    pub(crate) fn wrapped(&self, wrap: &dyn Fn(Arc<dyn AnyStep>) -> Arc<dyn AnyStep>) -> BoundSteps {
        BoundSteps {
            steps: self.steps.iter().map(|(name, step)| (*name, wrap(step.clone()))).collect(),
            extras: self.extras.clone(),
        }
    }

    pub(crate) fn names_with(&self, declares: fn(&super::Extras) -> bool) -> Vec<&'static str> {
        self.extras.iter().filter(|(_, extras)| declares(extras)).map(|(name, _)| *name).collect()
    }

    pub(crate) fn shapes(&self, schemas: &Schemas) -> impl Iterator<Item = (String, JsonShape)> {
        self.steps.iter().map(|(name, step)| ((*name).to_owned(), step.shape(schemas)))
    }

    pub(crate) fn contracts(&self) -> impl Iterator<Item = &'static StepContract> {
        self.steps.values().map(|step| step.contract())
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Arc<dyn AnyStep>> {
        self.steps.get(name)
    }
}

impl<P> fmt::Debug for StepTable<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.steps.keys()).finish()
    }
}

/// Binds a step to an environment, and erases its type.
pub fn bind_step<S, P>(environment: Arc<P>) -> Arc<dyn AnyStep>
where
    S: Step<Lookup: FindsEnvironment<S::Env, P>>,
    P: Send + Sync + 'static,
{
    Arc::new(Typed::<S, P>(Arc::new(Projection(environment, S::Lookup::find))))
}

struct Typed<S: Step, P>(Arc<Projection<P, S::Env>>);

/// The engine's environment, and the projection to the part that a step needs.
pub(super) struct Projection<P, E>(pub(super) Arc<P>, pub(super) fn(&P) -> &E);

impl<E, P: Send + Sync + 'static> EnvironmentOf<E> for Projection<P, E> {
    fn get(&self) -> &E {
        (self.1)(&self.0)
    }
}

impl<S: Step<Lookup: FindsEnvironment<S::Env, P>>, P: Send + Sync + 'static> AnyStep for Typed<S, P> {
    fn contract(&self) -> &'static StepContract {
        const { &S::CONTRACT }
    }

    fn can_read(&self, run: RunId, input: &AttemptInput) -> Result<(), DecodeError> {
        Attempt::<S>::prepared(&InputReader::new(run, &input.inputs, &input.evidence)?, Operation::Read).map(drop)
    }

    fn can_be_output(&self, output: &Payload) -> Result<(), PayloadError> {
        output.read::<S::Output>().map(drop)
    }

    fn shape(&self, schemas: &Schemas) -> JsonShape {
        S::Output::shape(schemas)
    }

    fn place(&self) -> Option<&'static Location<'static>> {
        let empty = Payload::from_bytes(*b"{}");
        Attempt::<S>::location(&InputReader::new(RunId(uuid::Uuid::nil()), &empty, &[]).ok()?)
    }

    fn attempt(&self, phase: Phase, cx: AttemptCx, input: AttemptInput) -> AttemptFuture {
        let contract = self.contract();
        let cx = context_for(phase, StepCx::new(self.0.clone(), cx), contract, S::EXTRAS);
        Box::pin(async move {
            let inputs = InputReader::new(cx.run(), &input.inputs, &input.evidence)?;
            let made = output_to_undo::<S::Output>(phase, &input)?;
            let act = match phase {
                Phase::Forward => Operation::Run(&cx),
                Phase::Check => Operation::Check(&cx),
                Phase::Undo => Operation::Undo(&cx, made.as_ref()),
            };
            let prepared = Attempt::<S>::prepared(&inputs, act)?;
            complete::<S::Env, S::Error>(phase, prepared, &cx, contract).await
        })
    }
}

// The next three functions are not generic over the step, so that steps with the same types share their machine code.

/// Configures the context of an attempt from the step's declaration.
fn context_for<Env>(
    phase: Phase,
    cx: StepCx<Env>,
    contract: &StepContract,
    extras: Option<super::Extras>,
) -> StepCx<Env> {
    let is_lookup = phase == Phase::Check || contract.is_read_only();
    // An undo declares no idempotency, and is retried under its key.
    let idempotency = if phase == Phase::Undo { Idempotency::ByKey } else { contract.idempotency };
    let checkpoint_type = extras.and_then(|extras| extras.checkpoint);
    cx.for_lookup(is_lookup).with_idempotency(idempotency).with_checkpoints(checkpoint_type, phase == Phase::Forward)
}

/// Returns the step's recorded output if the attempt is an undo.
fn output_to_undo<T: Journaled>(phase: Phase, input: &AttemptInput) -> Result<Option<T>, DecodeError> {
    let made = if phase == Phase::Undo { input.made.as_ref().map(Payload::read::<T>) } else { None };
    made.transpose().map_err(|source| DecodeError::Input { name: "the recorded output", source })
}

/// Awaits the user's function, and corrects its result by what the engine has seen of its requests.
async fn complete<Env, Error>(
    phase: Phase,
    prepared: OperationFuture<'_>,
    cx: &StepCx<Env>,
    contract: &StepContract,
) -> AttemptEnd {
    let Some(attempt) = prepared else { return Ok(missing(phase).into()) };
    let mut result = attempt.await?;
    // The outcome of a transactional step is that of its transaction.
    if !contract.is_transactional() {
        let view = cx.view();
        result.has_seen_write = view.possible_effects() > 0;
        result.basis = view.requests.basis_of::<Error>(result.basis);
        view.requests.correct(&mut result.outcome, &mut result.author, result.basis, phase, view.forms);
    }
    Ok(result)
}

pub(super) fn missing(phase: Phase) -> Outcome {
    let function = phase.name();
    let text = format!("the step has no {function}, or the {function} needs an output that is not known");
    Outcome::Failed(Code::Missing.report(Class::Refused, text), None)
}
