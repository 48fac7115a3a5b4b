//! The type-erased steps that an engine can run.

use super::step::Commit;
use super::{
    Attempt, AttemptCx, DecodeError, EnvironmentOf, FailureReport, FindsEnvironment, InputReader, Operation,
    OperationResult, Step, StepCx, StepReply, StoreFailure,
};
use saga_model::contract::{Class, StepContract};
use saga_model::decide::Outcome;
use saga_model::journal::Phase;
use saga_model::journaled::Journaled;
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::CallNumber;
use saga_model::shape::JsonShape;
use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::marker::PhantomData;
use std::panic::Location;
use std::pin::Pin;
use std::sync::Arc;

/// The steps of one saga, for an engine with environment `P`. Filled by generated code.
pub struct StepTable<P> {
    steps: BTreeMap<&'static str, Bind<P>>,
    /// The optional declarations, for the steps that have any.
    #[doc(hidden)]
    pub extras: BTreeMap<&'static str, super::Extras>,
}

/// Binds a step to the engine's environment.
type Bind<P> = fn(Arc<P>) -> Arc<dyn AnyStep>;

/// The steps of one saga, bound to their environment. This erases the user's types, so the engine is compiled once
/// instead of in every program.
#[derive(Clone)]
pub(crate) struct BoundSteps {
    steps: BTreeMap<&'static str, Arc<dyn AnyStep>>,
    pub(crate) extras: BTreeMap<&'static str, super::Extras>,
}

/// The journaled data that an attempt needs.
#[derive(Debug)]
pub struct AttemptInput {
    pub(crate) inputs: Payload,
    pub(crate) evidence: Vec<(CallNumber, Payload)>,
    /// The recorded output of the step, which an undo receives.
    pub made: Option<Payload>,
}

/// An attempt in flight. It fails if the journaled inputs cannot be deserialized.
pub type AttemptFuture = Pin<Box<dyn Future<Output = Result<AttemptResult, DecodeError>> + Send>>;

/// The outcome of an attempt, and its transaction if it has one.
pub struct AttemptResult {
    /// The result of the step, check or undo.
    pub outcome: Outcome,
    /// Commits the open transaction of a transactional step. Dropping it rolls back.
    pub commit: Option<Commit>,
    /// Set if the failure was the store's and not the step's.
    pub store_failed: Option<StoreFailure>,
}

impl From<Outcome> for AttemptResult {
    fn from(outcome: Outcome) -> Self {
        AttemptResult { outcome, commit: None, store_failed: None }
    }
}

/// A type-erased step.
pub trait AnyStep: Send + Sync {
    /// Returns the step's declaration.
    fn contract(&self) -> &'static StepContract;
    /// Checks that the inputs can be deserialized. Called before they are journaled.
    fn can_read(&self, run: saga_model::run::RunId, input: &AttemptInput) -> Result<(), DecodeError>;
    /// Checks that a manually entered value is a valid output of this step.
    fn can_be_output(&self, output: &Payload) -> Result<(), PayloadError>;
    /// Prepares one attempt of the step, its check or its undo.
    fn attempt(&self, phase: Phase, cx: AttemptCx, input: AttemptInput) -> AttemptFuture;
    /// Returns the shape of the output, for people who enter one manually.
    fn shape(&self) -> JsonShape {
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
        StepTable { steps: BTreeMap::new(), extras: BTreeMap::new() }
    }

    pub(crate) fn add<S: Step<Lookup: FindsEnvironment<S::Env, P>>>(&mut self)
    where
        P: Send + Sync + 'static,
    {
        self.steps.insert(S::CONTRACT.name, |environment| Arc::new(Typed::<S, P>(environment, PhantomData)));
        self.extras.extend(S::EXTRAS.map(|extras| (S::CONTRACT.name, extras)));
    }

    pub(crate) fn bind(self, environment: &Arc<P>) -> BoundSteps {
        let steps = self.steps.into_iter().map(|(name, bind)| (name, bind(environment.clone()))).collect();
        BoundSteps { steps, extras: self.extras }
    }
}

impl BoundSteps {
    /// Returns the steps with `wrap` applied to each.
    pub(crate) fn wrapped(&self, wrap: &dyn Fn(Arc<dyn AnyStep>) -> Arc<dyn AnyStep>) -> BoundSteps {
        BoundSteps {
            steps: self.steps.iter().map(|(name, step)| (*name, wrap(step.clone()))).collect(),
            extras: self.extras.clone(),
        }
    }

    /// Returns the names of the steps that have a limit.
    pub(crate) fn limited(&self) -> Vec<&'static str> {
        self.extras.iter().filter(|(_, extras)| extras.limit.is_some()).map(|(name, _)| *name).collect()
    }

    /// Returns the name and output shape of each step.
    pub(crate) fn shapes(&self) -> impl Iterator<Item = (String, JsonShape)> {
        self.steps.iter().map(|(name, step)| ((*name).to_owned(), step.shape()))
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

struct Typed<S, P>(Arc<P>, PhantomData<fn() -> S>);

/// The engine's environment, and the projection to the part that a step needs.
struct Projection<P, E>(Arc<P>, fn(&P) -> &E);

impl<E, P: Send + Sync + 'static> EnvironmentOf<E> for Projection<P, E> {
    fn get(&self) -> &E {
        (self.1)(&self.0)
    }
}

impl<S: Step<Lookup: FindsEnvironment<S::Env, P>>, P: Send + Sync + 'static> AnyStep for Typed<S, P> {
    fn contract(&self) -> &'static StepContract {
        const { &S::CONTRACT }
    }

    fn can_read(&self, run: saga_model::run::RunId, input: &AttemptInput) -> Result<(), DecodeError> {
        Attempt::<S>::prepared(&InputReader::new(run, &input.inputs, &input.evidence)?, Operation::Read).map(drop)
    }

    fn can_be_output(&self, output: &Payload) -> Result<(), PayloadError> {
        output.read::<S::Output>().map(drop)
    }

    fn shape(&self) -> JsonShape {
        S::Output::shape()
    }

    fn place(&self) -> Option<&'static Location<'static>> {
        let empty = Payload::from_bytes(*b"{}");
        let inputs = InputReader::new(saga_model::run::RunId(uuid::Uuid::nil()), &empty, &[]);
        inputs.ok().and_then(|inputs| Attempt::<S>::location(&inputs))
    }

    fn attempt(&self, phase: Phase, cx: AttemptCx, input: AttemptInput) -> AttemptFuture {
        let cx = StepCx::new(Arc::new(Projection(self.0.clone(), S::Lookup::find)), cx);
        Box::pin(async move {
            let inputs = InputReader::new(cx.run(), &input.inputs, &input.evidence)?;
            let made = match &input.made {
                Some(made) if phase == Phase::Undo => Some(
                    made.read::<S::Output>()
                        .map_err(|source| DecodeError::Input { name: "the recorded output", source })?,
                ),
                _ => None,
            };
            let act = match phase {
                Phase::Forward => Operation::Run(&cx),
                Phase::Check => Operation::Check(&cx),
                Phase::Undo => Operation::Undo(&cx, made.as_ref()),
            };
            match Attempt::<S>::prepared(&inputs, act)? {
                Some(attempt) => into_attempt_result(attempt.await),
                None => Ok(missing(phase).into()),
            }
        })
    }
}

fn into_attempt_result(OperationResult { reply, commit }: OperationResult) -> Result<AttemptResult, DecodeError> {
    let store_failed = match &reply {
        StepReply::StoreFailed(when, ..) => Some(*when),
        _ => None,
    };
    let outcome = match reply {
        StepReply::Done(output) => Outcome::Done(output),
        StepReply::Undone => Outcome::Undone,
        StepReply::Found(found) => Outcome::Found(found),
        StepReply::Failed(report, error, Some(wait)) if report.class != Class::Refused => {
            Outcome::Deferred(report, error, wait)
        }
        StepReply::Failed(report, error, _) | StepReply::StoreFailed(_, report, error) => {
            Outcome::Failed(report, error)
        }
        StepReply::Unrecordable(error) => unrecordable(&error),
        StepReply::OtherStore => return Err(DecodeError::OtherStore),
    };
    Ok(AttemptResult { outcome, commit, store_failed })
}

/// The error code for an output that cannot be journaled.
pub const UNRECORDABLE: &str = "unrecordable_output";

/// Returns an unknown outcome: the effect exists, but the journal cannot prove it without the output.
pub(crate) fn unrecordable(error: &PayloadError) -> Outcome {
    let message = match error {
        // The usual cause is an infinite number or a NaN, which JSON cannot represent.
        PayloadError::Decode { .. } => {
            let hint = if ["field `", "variant"].iter().any(|word| error.to_string().contains(word)) {
                ""
            } else {
                ", as an infinite number or a NaN cannot"
            };
            format!("the step answered, but its output cannot be read back{hint}: {error}")
        }
        _ => format!("the step answered, but {error}"),
    };
    Outcome::Failed(FailureReport::internal(Class::Unknown, UNRECORDABLE, message), None)
}

fn missing(phase: Phase) -> Outcome {
    let function = phase.name();
    let text = format!("the step has no {function}, or the {function} needs an output that is not known");
    Outcome::Failed(FailureReport::internal(Class::Refused, "missing", text), None)
}
