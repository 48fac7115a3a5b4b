//! The constructors that `saga-testing` needs to call steps and bodies without an engine.
//!
//! They are free functions, so that the public types get no methods that production code could call.

use super::attempt_view::Requests;
use super::reporter::Reporter;
use super::step_table::{AnyStep, AttemptInput, Projection, StepTable};
use super::{
    AttemptCx, Call, CancelFlag, Done, Fence, InputReader, RunsOn, SagaType, Start, Step, StepCx, UndoCx, UndoReason,
};
use crate::key_forms::AttemptForms;
use saga_model::contract::duration::LONGEST;
use saga_model::decide::Outcome;
use saga_model::exchange::{Author, Failure};
use saga_model::journal::{Cause, Phase, Run, RunContext};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId};
use saga_store::blobs::{BlobAccess, Blobs};
use saga_store::{NewRun, Store, StoreError, StoreFuture, Write};
use std::any::Any;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::time::Instant;

/// The values of an attempt's context that a test controls.
#[derive(Debug, Clone)]
pub struct TestAttempt {
    /// The run that makes the call.
    pub run: RunId,
    /// The run's tenant; empty if it has none.
    pub tenant: Arc<str>,
    /// The run's context.
    pub run_context: RunContext,
    /// The number of the call.
    pub call: CallNumber,
    /// The idempotency key of the step and its check.
    pub effect_key: String,
    /// The idempotency key of the undo.
    pub undo_key: String,
    /// The number of the attempt, starting at 1.
    pub attempt: u32,
    /// The time that the context reports as left.
    pub time_left: Duration,
    /// Whether the check trusts only a 404 or 410 that the user has described.
    pub needs_described_not_found: bool,
    /// The cancellation of the run.
    pub cancellation: Cancellation,
    /// The blob store of the run.
    pub blobs: Blobs,
    /// The progress and the checkpoint, which all attempts of the call share.
    pub reporter: Arc<Reporter>,
}

impl TestAttempt {
    /// Returns the idempotency key that the engine would use in this phase.
    pub fn key(&self, phase: Phase) -> String {
        if phase == Phase::Undo { self.undo_key.clone() } else { self.effect_key.clone() }
    }

    /// Creates the context of an attempt. A transactional step needs `store`.
    pub fn context(&self, phase: Phase, store: Option<Arc<TestStore>>) -> AttemptCx {
        let deadline = Instant::now() + self.time_left.min(LONGEST);
        let blobs = BlobAccess::new(self.blobs.clone(), None, self.run).in_transaction(store.is_some());
        let store: Arc<dyn Any + Send + Sync> = match store {
            Some(store) => store,
            None => Arc::new(()),
        };
        AttemptCx {
            run: self.run,
            tenant: self.tenant.clone(),
            context: self.run_context.clone(),
            call: self.call,
            key: self.key(phase).into(),
            effect_key: self.key(Phase::Forward).into(),
            attempt: self.attempt,
            fence: Fence { epoch: 1, deadline: deadline.into_std() },
            needs_described_not_found: phase == Phase::Check && self.needs_described_not_found,
            forms: Arc::default(),
            deadline,
            // Cancelling does not stop an undo.
            cancelled: if phase == Phase::Undo { Arc::default() } else { self.cancellation.0.clone() },
            span: tracing::Span::current(),
            store,
            store_id: None,
            encoding: Default::default(),
            blobs: Some(Arc::new(blobs)),
            reporter: self.reporter.clone(),
        }
    }
}

/// The cancellation flag that all attempts of a test share.
#[derive(Debug, Clone, Default)]
pub struct Cancellation(Arc<CancelFlag>);

impl Cancellation {
    /// Sets the flag, and wakes the attempts that wait for it.
    pub fn cancel(&self) {
        self.0.set();
    }
}

/// A substitute for the engine's store in a test of a transactional step.
///
/// A store commits a step's transaction only together with a journal entry, so the attempt needs a run of its own.
pub struct TestStore {
    run: NewRun,
    store: OnceLock<Arc<dyn Store>>,
}

impl TestStore {
    /// Prepares to create `run` in the store of the step's environment, before the step's transaction begins.
    pub fn new(run: NewRun) -> TestStore {
        TestStore { run, store: OnceLock::new() }
    }

    /// Returns the store in which the run was created, if it was.
    pub fn store(&self) -> Option<&dyn Store> {
        self.store.get().map(Arc::as_ref)
    }

    pub(super) fn create_run(&self, store: Arc<dyn Store>) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            if let Some(Err(refused)) = store.commit(vec![Write::Create(self.run.clone())]).await?.pop() {
                return Err(StoreError::Unavailable(format!("the store rejected the run of the test: {refused:?}")));
            }
            self.store.get_or_init(|| store);
            Ok(())
        })
    }
}

/// Lets a transactional attempt of a simulated worker use the store in its environment.
pub fn with_test_store(cx: AttemptCx, store: Arc<TestStore>) -> AttemptCx {
    AttemptCx { store, ..cx }
}

/// Creates the context of a step or a check. `find` selects the step's part of the environment.
pub fn step_cx<P: Send + Sync + 'static, E: 'static>(env: Arc<P>, find: fn(&P) -> &E, cx: AttemptCx) -> StepCx<E> {
    StepCx::new(Arc::new(Projection(env, find)), cx)
}

/// Marks a context as that of a check, whose requests have no effect.
pub fn check_cx<E>(cx: StepCx<E>) -> StepCx<E> {
    cx.for_lookup(true)
}

/// Converts a context to the type that an undo takes.
pub fn undo_cx<E>(cx: StepCx<E>) -> UndoCx<E> {
    cx.into_undo()
}

/// Creates evidence. Only `run` accepts it.
pub fn evidence<S: Step>(run: RunId, call: CallNumber, output: S::Output) -> Done<S> {
    super::evidence::recorded(run, call, output)
}

/// Returns the serialized inputs of a call, and the calls whose evidence it consumes.
pub fn call_inputs<S: Step>(call: Call<'_, S>) -> Result<(Payload, Vec<CallNumber>), String> {
    let inputs = call.into_inputs().ok_or("the call has already been polled")?;
    inputs.finish().map(|inputs| (inputs.payload, inputs.consumes)).map_err(|error| error.to_string())
}

/// Returns the serialized inputs of a start.
pub fn start_inputs<S: SagaType>(start: Start<S>) -> Result<Payload, String> {
    start.inputs().map_err(|error| error.to_string())
}

/// Returns the steps of a saga and of its parts, bound to an environment.
pub fn steps_of<S: RunsOn<P>, P>(environment: P) -> Vec<Arc<dyn AnyStep>> {
    let mut table = StepTable::new();
    S::register(&mut table);
    let steps = table.bind(Some(&Arc::new(environment)));
    steps.contracts().filter_map(|contract| steps.get(contract.name).cloned()).collect()
}

/// Collects the data of an attempt.
pub fn attempt_input(inputs: Payload, evidence: Vec<(CallNumber, Payload)>, made: Option<Payload>) -> AttemptInput {
    AttemptInput { inputs, evidence, made }
}

/// Returns the outcome of an attempt of `S` that sent no HTTP request and returned `error`.
pub fn step_failed<S: Step>(error: &S::Error) -> Outcome {
    let mut outcome = super::step::step_failed(error);
    if !S::CONTRACT.is_transactional() && !S::CONTRACT.is_read_only() {
        Requests::default().correct(
            &mut outcome,
            &mut Author::Application,
            error.__basis(),
            Phase::Forward,
            &AttemptForms::default(),
        );
    }
    outcome
}

/// Returns the name and the inputs of the `after_undo` saga that an undone run starts, if `S` declares one.
pub fn after_undo<S: SagaType>(run: &Run, cause: &Cause) -> Result<Option<(&'static str, Payload)>, String> {
    let Some(start) = S::AFTER_UNDO else { return Ok(None) };
    let inputs = InputReader::new(run.id, &run.inputs, &[]).map_err(|error| error.to_string())?;
    let error = if let Cause::Refused { error, .. } = cause { Some(error) } else { None };
    let next = start(&inputs, UndoReason::of(cause), error).map_err(|error| error.to_string())?;
    Ok(Some((next.saga, next.inputs.map_err(|error| error.to_string())?)))
}
