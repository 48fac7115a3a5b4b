//! The contexts that steps, checks and undos receive.

use super::attempt_view::{AttemptView, Requests};
use super::extras::CheckpointType;
use super::reporter::Reporter;
use crate::encoding::Encoding;
use crate::key_forms::{AttemptForms, KeyUse};
use saga_model::contract::Idempotency;
use saga_model::journal::RunContext;
use saga_model::key::{KeyForm, KeyTarget};
use saga_model::run::{CallNumber, RunId};
use saga_store::blobs::{Blob, BlobAccess, BlobError, BlobReader, BlobWriter};
use std::any::Any;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// The context of one attempt of a step or of its check. `E` is the step's environment.
///
/// An undo may take a `StepCx`, but [`UndoCx`] is safer: it prevents confusing the undo's key with the effect's key.
#[doc(alias = "ActivityContext")]
pub struct StepCx<E = ()> {
    /// The data lives in an `UndoCx`, so that an undo can borrow it as either context type.
    undo: UndoCx<E>,
}

/// The context of one attempt of an undo: `cx: &UndoCx<YourEnvironment>`.
///
/// Unlike [`StepCx`], it has no `key()` method. In an undo, [`StepCx::key`] returns the undo's own key, which is easy
/// to mistake for the key of the effect. Use [`UndoCx::effect_key`] to identify the effect.
#[doc(alias = "compensation")]
pub struct UndoCx<E = ()> {
    env: Arc<dyn EnvironmentOf<E>>,
    pub(super) attempt: AttemptCx,
    /// Shared with the context of a wrapped step.
    pub(super) requests: Arc<Requests>,
    /// The keys of the step (index 0) and of the undo (index 1), if the call must use the short or the UUID form
    /// instead of the long one. They are kept here so that `key()` can return a `&str`.
    replaced_keys: [OnceLock<Box<str>>; 2],
}

/// The output of a step, as its undo receives it.
#[derive(Debug)]
#[doc(alias = "Made")]
pub enum StepOutput<'a, T> {
    /// The step returned this output.
    Known(&'a T),
    /// The reply was lost, but the effect may exist. Identify it by [`UndoCx::effect_key`].
    Unknown,
}

impl<T> Clone for StepOutput<'_, T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for StepOutput<'_, T> {}

/// A type that an undo may take as its context.
#[diagnostic::on_unimplemented(
    message = "an undo cannot take `{Self}` as its context",
    label = "this undo has the wrong context type",
    note = "an undo is a plain `async fn`, not a step: write `async fn undo(cx: &UndoCx<{E}>, ..)`, with the step's \
         parameters, and then `made: StepOutput<'_, Output>`; an undo and its step share one environment, so if either \
         needs more, let both take the engine's whole environment"
)]
pub trait UndoContext<'a, E> {
    /// Converts the attempt's context to this type.
    fn of(cx: &'a StepCx<E>) -> Self;
}

impl<'a, E> UndoContext<'a, E> for &'a StepCx<E> {
    fn of(cx: &'a StepCx<E>) -> Self {
        cx
    }
}

impl<'a, E> UndoContext<'a, E> for &'a UndoCx<E> {
    fn of(cx: &'a StepCx<E>) -> Self {
        &cx.undo
    }
}

/// A type that a check may take as its context.
#[diagnostic::on_unimplemented(
    message = "a check cannot take `{Self}` as its context",
    label = "this check is not a plain function with the context of its step",
    note = "a check is a plain `async fn`, not a step: write `async fn find(cx: &StepCx<{E}>, ..) -> \
         Result<CheckResult<Output>, Error>`, with the step's parameters; a check and its step share one environment, so if \
         either needs more, let both take the engine's whole environment"
)]
pub trait CheckContext<'a, E> {
    /// Converts the attempt's context to this type.
    fn of(cx: &'a StepCx<E>) -> Self;
}

impl<'a, E> CheckContext<'a, E> for &'a StepCx<E> {
    fn of(cx: &'a StepCx<E>) -> Self {
        cx
    }
}

impl<'a, E> CheckContext<'a, E> for &'a UndoCx<E> {
    fn of(cx: &'a StepCx<E>) -> Self {
        &cx.undo
    }
}

/// A parameter type through which an undo can receive its step's output.
#[diagnostic::on_unimplemented(
    message = "an undo cannot receive its step's output as `{Self}`",
    label = "this undo's parameter does not match the step's output",
    note = "the reply may have been lost, so write `made: StepOutput<'_, {T}>`, or `made: Option<&{T}>`; with `needs = output` it is `made: &{T}`",
    note = "to take inputs without the output, name them in the step's attribute, as in `undo = refund(booking)`"
)]
pub trait UndoOutput<'a, T> {
    /// Converts the output, which is `None` if it is unknown.
    fn of(made: Option<&'a T>) -> Self;
}

impl<'a, T> UndoOutput<'a, T> for Option<&'a T> {
    fn of(made: Option<&'a T>) -> Self {
        made
    }
}

impl<'a, T> UndoOutput<'a, T> for StepOutput<'a, T> {
    fn of(made: Option<&'a T>) -> Self {
        made.map_or(StepOutput::Unknown, StepOutput::Known)
    }
}

/// Borrows a step's environment `E` and hides the type of the engine's whole environment.
pub(crate) trait EnvironmentOf<E>: Send + Sync {
    fn get(&self) -> &E;
}

/// A wrapper's environment, and the projection to that of the wrapped step.
struct Nested<E, I>(Arc<dyn EnvironmentOf<E>>, fn(&E) -> &I);

impl<E, I> EnvironmentOf<I> for Nested<E, I> {
    fn get(&self) -> &I {
        (self.1)(self.0.get())
    }
}

/// The fields of the context that do not depend on the environment.
#[derive(Debug, Clone)]
pub struct AttemptCx {
    /// The run that makes the call.
    pub run: RunId,
    pub(crate) tenant: Arc<str>,
    pub(crate) context: RunContext,
    /// The call that is attempted.
    pub call: CallNumber,
    /// The idempotency key of this attempt. An undo has its own.
    pub key: Arc<str>,
    /// The key under which the step sent its effect.
    pub effect_key: Arc<str>,
    /// The number of the attempt within its phase, starting at 1.
    pub attempt: u32,
    /// The lease under which the attempt is made.
    pub fence: Fence,
    /// See [`AttemptView::needs_described_not_found`].
    pub(crate) needs_described_not_found: bool,
    pub(crate) forms: Arc<AttemptForms>,
    pub(crate) deadline: Instant,
    pub(crate) cancelled: Arc<CancelFlag>,
    pub(crate) span: tracing::Span,
    /// The engine's store. A transactional step compares it with the store in its environment.
    pub(crate) store: Arc<dyn Any + Send + Sync>,
    /// The ID of that store, for a barrier row.
    pub(crate) store_id: Option<uuid::Uuid>,
    /// The engine's codec, for an output that is also stored in a barrier row.
    pub(crate) encoding: Encoding,
    /// The run's access to the blob store, if the engine has one.
    pub blobs: Option<Arc<BlobAccess>>,
    /// Takes the progress and the checkpoints of the attempt.
    pub reporter: Arc<Reporter>,
}

impl AttemptCx {
    /// The request that `effect_key` identifies.
    pub fn effect_target(&self) -> KeyTarget {
        KeyTarget::effect(self.run, self.call)
    }

    /// Restarts the timeout, for a request that the simulator delivers after its attempt has ended.
    #[must_use]
    pub fn with_timeout(self, timeout: Duration) -> AttemptCx {
        AttemptCx { deadline: Instant::now() + timeout, ..self }
    }

    /// Returns a context in which the simulator can run the function again, without changing what the attempt records.
    #[must_use]
    pub fn detached(&self) -> AttemptCx {
        let forms = Arc::new(self.forms.detached());
        let reporter = Arc::new(self.reporter.detached());
        AttemptCx { forms, reporter, ..self.clone() }
    }

    /// Records that the simulator rejects the attempt because an earlier request is in progress.
    pub fn note_conflict(&self) {
        self.forms.note_conflict();
    }

    /// The request that `key` identifies.
    pub fn target(&self) -> KeyTarget {
        KeyTarget { is_undo: self.key != self.effect_key, ..self.effect_target() }
    }
}

/// Set when the run is cancelled or the attempt's branch loses a race. Kept small because every attempt has one.
#[derive(Debug, Default)]
pub(crate) struct CancelFlag {
    is_set: AtomicBool,
    notify: Notify,
}

impl CancelFlag {
    pub(crate) fn set(&self) {
        self.is_set.store(true, Ordering::Release);
        self.notify.notify_waiters();
    }
}

/// A fencing token for the worker's lease on a run.
///
/// Send the epoch to the remote service, so that it can reject a late request from a worker that has lost the run.
///
#[doc = include_str!("../docs/leases.md")]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fence {
    /// Increases with each claim of the run. The remote service should reject an epoch below the highest it has seen.
    pub epoch: u64,
    /// The end of this worker's lease, unless the worker renews it. If its process ends, another worker on SQLite may
    /// continue the run before this time.
    pub deadline: std::time::Instant,
}

/// Never implemented. The bound produces a helpful error when an undo calls `key()` as a step would.
#[doc(hidden)]
#[diagnostic::on_unimplemented(
    message = "an undo has two keys",
    label = "ambiguous in an undo",
    note = "write `effect_key()` to name the effect of the step, or `undo_key()` for a request of the undo itself"
)]
pub trait HasOneKey {}

impl<E> UndoCx<E> {
    #[doc(hidden)]
    pub fn key(&self) -> &str
    where
        Self: HasOneKey,
    {
        self.undo_key()
    }

    #[doc(hidden)]
    pub fn key_in(&self, form: KeyForm) -> String
    where
        Self: HasOneKey,
    {
        self.undo_key_in(form)
    }

    #[doc(hidden)]
    pub fn view(&self) -> AttemptView<'_> {
        let key = &self.attempt.key;
        let target = self.attempt.target();
        AttemptView {
            key,
            effect_key: &self.attempt.effect_key,
            target,
            attempt: self.attempt.attempt,
            time_left: self.time_left(),
            needs_described_not_found: self.attempt.needs_described_not_found,
            requests: &self.requests,
            forms: &self.attempt.forms,
        }
    }

    /// Returns `key`, the long key of `target`, unless the call has used another form.
    fn read_key<'a>(&'a self, target: KeyTarget, key: &'a str) -> &'a str {
        match self.attempt.forms.choose(target.is_undo, KeyUse::Read, KeyForm::Long) {
            KeyForm::Long => key,
            form => self.replaced_keys[usize::from(target.is_undo)].get_or_init(|| target.key_in(key, form).into()),
        }
    }

    fn read_key_in(&self, target: KeyTarget, key: &str, form: KeyForm) -> String {
        target.key_in(key, self.attempt.forms.choose(target.is_undo, KeyUse::Read, form))
    }

    /// Returns the step's environment: your clients, pools and settings.
    pub fn env(&self) -> &E {
        self.env.get()
    }

    /// Returns the idempotency key that the step sent with its effect, in the form that it used. It is available even
    /// if the reply was lost.
    pub fn effect_key(&self) -> &str {
        self.read_key(self.attempt.effect_target(), &self.attempt.effect_key)
    }

    /// Returns the idempotency key of the undo's own request. It does not identify the step's effect.
    pub fn undo_key(&self) -> &str {
        self.read_key(self.attempt.target(), &self.attempt.key)
    }

    /// Returns [`UndoCx::effect_key`] in another key format. Use the format in which the step sent it.
    ///
    /// If the effect was imported with [`Engine::adopt`](crate::Engine::adopt), its key is returned unchanged.
    pub fn effect_key_in(&self, form: KeyForm) -> String {
        self.read_key_in(self.attempt.effect_target(), &self.attempt.effect_key, form)
    }

    /// Returns [`UndoCx::undo_key`] in another key format, for a service that does not accept the default.
    pub fn undo_key_in(&self, form: KeyForm) -> String {
        self.read_key_in(self.attempt.target(), &self.attempt.key, form)
    }

    /// See [`StepCx::mark_possible_effect`].
    #[doc(hidden)]
    pub fn mark_possible_effect(&self) {
        self.view().add_possible_effect();
    }

    /// Returns the ID of the run.
    pub fn run(&self) -> RunId {
        self.attempt.run
    }

    /// Returns the run's tenant, or an empty string if it has none.
    pub fn tenant(&self) -> &str {
        &self.attempt.tenant
    }

    /// Returns the run's context. See [`StepCx::context`].
    pub fn context(&self) -> &RunContext {
        &self.attempt.context
    }

    /// Returns the number of the call that is being undone.
    pub fn call(&self) -> CallNumber {
        self.attempt.call
    }

    /// Returns the number of this attempt, starting at 1.
    pub fn attempt(&self) -> u32 {
        self.attempt.attempt
    }

    /// Returns the fencing token, for a service that can reject late requests.
    pub fn fence(&self) -> Fence {
        self.attempt.fence
    }

    /// Returns the time until this attempt times out. The outcome of a timed-out attempt is unknown.
    pub fn time_left(&self) -> Duration {
        self.attempt.deadline.saturating_duration_since(Instant::now())
    }

    /// Returns this attempt's tracing span, whose fields include the run, the step and the attempt.
    pub fn span(&self) -> &tracing::Span {
        &self.attempt.span
    }

    /// Opens a blob for streaming. Each chunk is verified as it is read.
    ///
    /// # Errors
    /// Fails if the engine has no blob store, the blob store is unavailable, or the blob is missing or corrupt.
    pub async fn read_blob(&self, blob: &Blob) -> Result<BlobReader, BlobError> {
        BlobReader::open(self.attempt.blobs.clone(), blob).await
    }
}

impl<E> StepCx<E> {
    pub(crate) fn new(env: Arc<dyn EnvironmentOf<E>>, attempt: AttemptCx) -> StepCx<E> {
        StepCx { undo: UndoCx { env, attempt, requests: Arc::default(), replaced_keys: Default::default() } }
    }

    /// Marks the attempt as a check or a `read_only` step, whose requests have no effect.
    pub(crate) fn for_lookup(self, is_lookup: bool) -> StepCx<E> {
        self.configured(|requests| requests.is_lookup = is_lookup)
    }

    /// Sets up a new context, which shares nothing yet.
    fn configured(mut self, configure: impl FnOnce(&mut Requests)) -> StepCx<E> {
        if let Some(requests) = Arc::get_mut(&mut self.undo.requests) {
            configure(requests);
        }
        self
    }

    /// Returns a context for the same attempt, whose environment is a part of this one.
    pub(super) fn projected<I: 'static>(&self, find: fn(&E) -> &I) -> StepCx<I>
    where
        E: 'static,
    {
        let UndoCx { env, attempt, requests, replaced_keys } = &self.undo;
        let env = Arc::new(Nested(env.clone(), find));
        StepCx {
            undo: UndoCx {
                env,
                attempt: attempt.clone(),
                requests: requests.clone(),
                replaced_keys: replaced_keys.clone(),
            },
        }
    }

    #[doc(hidden)]
    pub fn view(&self) -> AttemptView<'_> {
        self.undo.view()
    }

    #[cfg(feature = "testing")]
    pub(super) fn into_undo(self) -> UndoCx<E> {
        self.undo
    }

    pub(crate) fn with_idempotency(self, idempotency: Idempotency) -> StepCx<E> {
        self.configured(|requests| requests.idempotency = Some(idempotency))
    }

    pub(super) fn attempt_cx(&self) -> &AttemptCx {
        &self.undo.attempt
    }

    /// Sets the declared type of checkpoints. Only the step itself saves them.
    pub(super) fn with_checkpoints(self, declared: Option<CheckpointType>, is_step: bool) -> StepCx<E> {
        self.configured(|requests| {
            requests.checkpoint_type = declared;
            requests.saves_checkpoints = is_step && declared.is_some();
        })
    }

    pub(super) fn as_undo(&self) -> &UndoCx<E> {
        &self.undo
    }

    pub(crate) fn store(&self) -> &(dyn Any + Send + Sync) {
        &*self.undo.attempt.store
    }

    /// Returns the step's environment: your clients, pools and settings.
    pub fn env(&self) -> &E {
        self.undo.env()
    }

    /// Returns the idempotency key of this call. Send it to the remote service, so that a retry takes effect only once.
    ///
    /// The key has the form `run:call:step` and is the same across attempts, restarts and workers. An undo has its own
    /// key. In a saga with branches, `call` can be a digest of the call's position instead of its number.
    pub fn key(&self) -> &str {
        self.undo.undo_key()
    }

    /// Returns the idempotency key that the step sent with its effect.
    ///
    /// Use it in an undo or a check to identify that effect. In the step itself it equals [`StepCx::key`].
    pub fn effect_key(&self) -> &str {
        self.undo.effect_key()
    }

    /// Returns [`StepCx::key`] in another key format, for a service that does not accept the default.
    ///
    /// Use this instead of truncating or hashing the key yourself. The result is distinct for every call and undo, and
    /// provider reports, reconciliation and search all recognize it. If the effect was imported with
    /// [`Engine::adopt`](crate::Engine::adopt), the remote service already knows its key, which is returned unchanged.
    pub fn key_in(&self, form: KeyForm) -> String {
        self.undo.undo_key_in(form)
    }

    /// Returns [`StepCx::effect_key`] in another key format. Use the format in which the step sent it.
    pub fn effect_key_in(&self, form: KeyForm) -> String {
        self.undo.effect_key_in(form)
    }

    /// Makes every later error of this attempt unknown, except an explicit refusal. Released programs call it.
    #[doc(hidden)]
    pub fn mark_possible_effect(&self) {
        self.undo.mark_possible_effect();
    }

    /// Returns the ID of the run.
    pub fn run(&self) -> RunId {
        self.undo.attempt.run
    }

    /// Returns the run's tenant, or an empty string if it has none.
    pub fn tenant(&self) -> &str {
        &self.undo.attempt.tenant
    }

    /// Returns the values that the run's start has set with [`StartRun::context`](crate::StartRun::context), such as
    /// the user: `cx.context().get("user")`. They are the same in every attempt, on every worker.
    pub fn context(&self) -> &RunContext {
        self.undo.context()
    }

    /// Returns the number of this call within the run.
    pub fn call(&self) -> CallNumber {
        self.undo.attempt.call
    }

    /// Returns the number of this attempt, starting at 1. A step, its check and its undo are counted separately.
    pub fn attempt(&self) -> u32 {
        self.undo.attempt.attempt
    }

    /// Returns the fencing token, for a service that can reject late requests.
    pub fn fence(&self) -> Fence {
        self.undo.attempt.fence
    }

    /// Returns the time until this attempt times out. The outcome of a timed-out attempt is unknown.
    pub fn time_left(&self) -> Duration {
        self.undo.attempt.deadline.saturating_duration_since(Instant::now())
    }

    /// Returns whether the run was cancelled, or this step's branch lost a race.
    ///
    /// The step may then return early, if it has sent nothing yet.
    ///
    /// It is always `false` in an undo, because cancelling does not stop an undo.
    pub fn is_cancelled(&self) -> bool {
        self.undo.attempt.cancelled.is_set.load(Ordering::Acquire)
    }

    /// Waits until [`StepCx::is_cancelled`] becomes `true`, which may never happen.
    pub async fn cancelled(&self) {
        // Register before checking the flag, so that a cancellation in between is not missed.
        let notify = self.undo.attempt.cancelled.notify.notified();
        if !self.is_cancelled() {
            notify.await;
        }
    }

    /// Returns this attempt's tracing span, whose fields include the run, the step and the attempt.
    pub fn span(&self) -> &tracing::Span {
        &self.undo.attempt.span
    }

    /// Opens a blob for streaming. Each chunk is verified as it is read.
    ///
    /// # Errors
    /// Fails if the engine has no blob store, the blob store is unavailable, or the blob is missing or corrupt.
    pub async fn read_blob(&self, blob: &Blob) -> Result<BlobReader, BlobError> {
        BlobReader::open(self.undo.attempt.blobs.clone(), blob).await
    }

    /// Creates a writer for a blob of any size.
    ///
    /// The blob belongs to this run and is removed with it, so writing one needs no undo.
    ///
    /// # Errors
    /// Fails if the engine has no blob store.
    pub fn write_blob(&self) -> Result<BlobWriter, BlobError> {
        self.undo.attempt.blobs.clone().map(BlobWriter::new).ok_or(BlobError::NotSet)
    }
}

impl<E> fmt::Debug for StepCx<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StepCx")
            .field("key", &self.undo.attempt.key)
            .field("attempt", &self.undo.attempt.attempt)
            .finish()
    }
}

impl<E> fmt::Debug for UndoCx<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("UndoCx").field("key", &self.attempt.key).field("attempt", &self.attempt.attempt).finish()
    }
}
