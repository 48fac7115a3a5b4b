//! The steps an engine can run, with their types erased: payloads in, outcomes out.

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
    /// Of those that have any.
    #[doc(hidden)]
    pub extras: BTreeMap<&'static str, super::Extras>,
}

/// Gives a step its environment.
type Bind<P> = fn(Arc<P>) -> Arc<dyn AnyStep>;

/// The steps of one saga, each with its environment. No type of the user appears from here on, so the engine is compiled once, and
/// not again in each program.
#[derive(Clone)]
pub(crate) struct BoundSteps {
    steps: BTreeMap<&'static str, Arc<dyn AnyStep>>,
    pub(crate) extras: BTreeMap<&'static str, super::Extras>,
}

/// What one attempt works on.
#[derive(Debug)]
pub struct AttemptInput {
    pub(crate) inputs: Payload,
    pub(crate) evidence: Vec<(CallNumber, Payload)>,
    /// The recorded output of the step, which an undo receives.
    pub made: Option<Payload>,
}

/// An attempt in flight. It fails if the journaled inputs cannot be deserialized.
pub type AttemptFuture = Pin<Box<dyn Future<Output = Result<AttemptResult, DecodeError>> + Send>>;

/// What an attempt brought, and, where its effect is in a transaction, what commits that.
pub struct AttemptResult {
    /// The result of the step, check or undo.
    pub outcome: Outcome,
    /// Commits the open transaction of a transactional step. Dropping it rolls back.
    pub commit: Option<Commit>,
    /// Where the store failed, and not the step.
    pub store_failed: Option<StoreFailure>,
}

impl From<Outcome> for AttemptResult {
    fn from(outcome: Outcome) -> Self {
        AttemptResult { outcome, commit: None, store_failed: None }
    }
}

/// A step whose types are hidden.
pub trait AnyStep: Send + Sync {
    /// Returns the step's declaration.
    fn contract(&self) -> &'static StepContract;
    /// Whether the inputs can be read back: asked before they are journaled.
    fn can_read(&self, run: saga_model::run::RunId, material: &AttemptInput) -> Result<(), DecodeError>;
    /// Whether a person's text is an output of this step.
    fn can_be_output(&self, output: &Payload) -> Result<(), PayloadError>;
    /// Prepares one attempt of the step, its check or its undo.
    fn attempt(&self, phase: Phase, cx: AttemptCx, material: AttemptInput) -> AttemptFuture;
    /// The shape of its output, for people who type one.
    fn shape(&self) -> JsonShape {
        JsonShape::Any
    }
    /// Where it is declared.
    fn place(&self) -> Option<&'static Location<'static>> {
        None
    }
}

impl<P> StepTable<P> {
    #[doc(hidden)]
    pub fn new() -> Self {
        StepTable { steps: BTreeMap::new(), extras: BTreeMap::new() }
    }

    /// Adds a step.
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
    /// The same steps, each inside a wrapper.
    pub(crate) fn wrapped(&self, wrap: &dyn Fn(Arc<dyn AnyStep>) -> Arc<dyn AnyStep>) -> BoundSteps {
        BoundSteps {
            steps: self.steps.iter().map(|(name, step)| (*name, wrap(step.clone()))).collect(),
            extras: self.extras.clone(),
        }
    }

    /// The names of those that have a limit.
    pub(crate) fn limited(&self) -> Vec<&'static str> {
        self.extras.iter().filter(|(_, extras)| extras.limit.is_some()).map(|(name, _)| *name).collect()
    }

    /// The shapes of their outputs, by name.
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

/// The engine's whole environment, seen as the part that a step needs.
struct Whole<P, E>(Arc<P>, fn(&P) -> &E);

impl<E, P: Send + Sync + 'static> EnvironmentOf<E> for Whole<P, E> {
    fn get(&self) -> &E {
        (self.1)(&self.0)
    }
}

impl<S: Step<Lookup: FindsEnvironment<S::Env, P>>, P: Send + Sync + 'static> AnyStep for Typed<S, P> {
    fn contract(&self) -> &'static StepContract {
        const { &S::CONTRACT }
    }

    fn can_read(&self, run: saga_model::run::RunId, material: &AttemptInput) -> Result<(), DecodeError> {
        Attempt::<S>::prepared(&InputReader::new(run, &material.inputs, &material.evidence)?, Operation::Read).map(drop)
    }

    fn can_be_output(&self, output: &Payload) -> Result<(), PayloadError> {
        output.read::<S::Output>().map(drop)
    }

    fn shape(&self) -> JsonShape {
        S::Output::shape()
    }

    fn place(&self) -> Option<&'static Location<'static>> {
        let nothing = Payload::from_bytes(*b"{}");
        let inputs = InputReader::new(saga_model::run::RunId(uuid::Uuid::nil()), &nothing, &[]);
        inputs.ok().and_then(|inputs| Attempt::<S>::place(&inputs))
    }

    fn attempt(&self, phase: Phase, cx: AttemptCx, material: AttemptInput) -> AttemptFuture {
        let cx = StepCx::new(Arc::new(Whole(self.0.clone(), S::Lookup::find)), cx);
        Box::pin(async move {
            let inputs = InputReader::new(cx.run(), &material.inputs, &material.evidence)?;
            let made = match &material.made {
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
                Some(attempt) => attempted(attempt.await),
                None => Ok(missing(phase).into()),
            }
        })
    }
}

fn attempted(OperationResult { answered, commit }: OperationResult) -> Result<AttemptResult, DecodeError> {
    let store_failed = match &answered {
        StepReply::StoreFailed(when, ..) => Some(*when),
        _ => None,
    };
    let outcome = match answered {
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

/// The code of an output that cannot be journaled.
pub const UNRECORDABLE: &str = "unrecordable_output";

/// The effect is there, but its output cannot be kept: for all that the journal can prove, the outcome is unknown.
pub(crate) fn unrecordable(error: &PayloadError) -> Outcome {
    let words = match error {
        // JSON has no such numbers.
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
    Outcome::Failed(FailureReport::internal(Class::Unknown, UNRECORDABLE, words), None)
}

fn missing(phase: Phase) -> Outcome {
    let what = phase.name();
    let text = format!("the step has no {what}, or the {what} needs an output that is not known");
    Outcome::Failed(FailureReport::internal(Class::Refused, "missing", text), None)
}
