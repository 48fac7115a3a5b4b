//! The context that a step's function gets: its environment, its key, its time limit and its fence.

use saga_model::key::{KeyForm, KeyTarget};
use saga_model::run::{CallNumber, RunId};
use saga_store::blobs::{Blob, BlobAccess, BlobError, BlobReader, BlobWriter};
use std::any::Any;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// The context of one attempt: the engine gives it to a step's function and to its check. An undo may take it too; [`UndoCx`] is safer there.
/// `E` is the step's environment.
pub struct StepCx<E = ()> {
    /// The same, as an undo sees it.
    undo: UndoCx<E>,
}

/// The context of one attempt of an undo: `cx: &UndoCx<YourEnvironment>`.
///
/// It has the key of the effect, [`UndoCx::effect_key`], and no `key()`: a [`StepCx`] has both, and in an undo its `key()` is that of the undo itself, which
/// names no effect.
pub struct UndoCx<E = ()> {
    env: Arc<dyn EnvironmentOf<E>>,
    attempt: AttemptCx,
}

/// What an undo knows of the output of its step.
#[derive(Debug)]
pub enum Made<'a, T> {
    /// The output.
    Known(&'a T),
    /// The reply was lost. The effect may be there all the same: undo it by [`UndoCx::effect_key`].
    Unknown,
}

impl<T> Clone for Made<'_, T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Made<'_, T> {}

/// What an undo may take as its context.
#[diagnostic::on_unimplemented(
    message = "an undo cannot take `{Self}` as its context",
    label = "this undo has another context",
    note = "an undo is a plain `async fn`, not a step: write `async fn undo(cx: &UndoCx<{E}>, ..)`, with what the step takes, and then `made: Made<'_, Output>`; an undo and its step work in the same environment, so if it needs more, let both take the engine's whole one"
)]
pub trait UndoContext<'a, E> {
    /// The context in that form.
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

/// What a check may take as its context.
#[diagnostic::on_unimplemented(
    message = "a check cannot take `{Self}` as its context",
    label = "this check is no plain function with the context of its step",
    note = "a check is a plain `async fn`, not a step: write `async fn find(cx: &StepCx<{E}>, ..) -> Result<Found<Output>, Error>`, with what the step takes; a check and its step work in the same environment, so if it needs more, let both take the engine's whole one"
)]
pub trait CheckContext<'a, E> {
    /// The context in that form.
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

/// What an undo may take for the output of its step.
#[diagnostic::on_unimplemented(
    message = "an undo cannot take `{Self}` for what its step made",
    label = "the last parameter of this undo is not what the step made",
    note = "the reply may have been lost, so write `made: Made<'_, {T}>`, or `made: Option<&{T}>`; with `needs = output` it is `made: &{T}`"
)]
pub trait UndoOutput<'a, T> {
    /// The output in that form.
    fn of(made: Option<&'a T>) -> Self;
}

impl<'a, T> UndoOutput<'a, T> for Option<&'a T> {
    fn of(made: Option<&'a T>) -> Self {
        made
    }
}

impl<'a, T> UndoOutput<'a, T> for Made<'a, T> {
    fn of(made: Option<&'a T>) -> Self {
        made.map_or(Made::Unknown, Made::Known)
    }
}

/// Hands out a borrowed environment; hides the type of the whole.
pub(crate) trait EnvironmentOf<E>: Send + Sync {
    fn get(&self) -> &E;
}

/// The part of the context that does not depend on the environment.
#[derive(Debug, Clone)]
pub struct AttemptCx {
    /// The run that makes the call.
    pub run: RunId,
    pub(crate) tenant: Arc<str>,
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
    pub(crate) deadline: Instant,
    pub(crate) cancelled: Arc<CancelFlag>,
    pub(crate) span: tracing::Span,
    pub(crate) store: StoreRef,
    /// The run's access to the blob store, if the engine has one.
    pub blobs: Option<Arc<BlobAccess>>,
}

impl AttemptCx {
    /// The request that `effect_key` identifies.
    pub fn effect_target(&self) -> KeyTarget {
        KeyTarget::effect(self.run, self.call)
    }

    /// The request that `key` identifies.
    pub fn target(&self) -> KeyTarget {
        KeyTarget { is_undo: self.key != self.effect_key, ..self.effect_target() }
    }
}

/// Whether a cancel of the run was accepted while an attempt goes on. Most never hear of one: it is small.
#[derive(Debug, Default)]
pub(crate) struct CancelFlag {
    is: AtomicBool,
    notify: Notify,
}

impl CancelFlag {
    pub(crate) fn set(&self) {
        self.is.store(true, Ordering::Release);
        self.notify.notify_waiters();
    }
}

/// Where the run is kept, for a step that works in the same place. What that is, only the engine knows.
#[derive(Clone)]
pub(crate) struct StoreRef(pub(crate) Arc<dyn Any + Send + Sync>);

impl StoreRef {
    pub(crate) fn get(&self) -> &(dyn Any + Send + Sync) {
        &*self.0
    }
}

impl fmt::Debug for StoreRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Home")
    }
}

/// Proves that this worker may still act for the run. Send the epoch to the other side: it can then refuse the late request of a worker that
/// has lost the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fence {
    /// Each claim of the run raises it. The other side should refuse an epoch that is smaller than one it has seen.
    pub epoch: u64,
    /// The end of this worker's lease, unless the worker renews it.
    pub deadline: std::time::Instant,
}

/// Of a context with one key. An undo has two, and says so where somebody asks it for `key()` as in a step.
#[doc(hidden)]
#[diagnostic::on_unimplemented(
    message = "an undo has two keys: write `effect_key()` to name the effect of the step, or `undo_key()` for a request of the undo itself",
    label = "which of the two?"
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

    /// The environment of the step: your clients, pools and settings.
    pub fn env(&self) -> &E {
        self.env.get()
    }

    /// The key under which the step sent its effect, also where its reply was lost.
    pub fn effect_key(&self) -> &str {
        &self.attempt.effect_key
    }

    /// The idempotency key of the undo itself, for a service that wants one with each request. It names no effect.
    pub fn undo_key(&self) -> &str {
        &self.attempt.key
    }

    /// [`UndoCx::effect_key`] in another form. Use the form in which the step sent it. The key of an adopted effect is
    /// returned unchanged.
    pub fn effect_key_in(&self, form: KeyForm) -> String {
        self.attempt.effect_target().key_in(&self.attempt.effect_key, form)
    }

    /// [`UndoCx::undo_key`] in another form, for a service that does not accept the long one.
    pub fn undo_key_in(&self, form: KeyForm) -> String {
        self.attempt.target().key_in(&self.attempt.key, form)
    }

    /// The ID of the run.
    pub fn run(&self) -> RunId {
        self.attempt.run
    }

    /// The tenant of the run; empty if it has none.
    pub fn tenant(&self) -> &str {
        &self.attempt.tenant
    }

    /// The number of the call that is undone.
    pub fn call(&self) -> CallNumber {
        self.attempt.call
    }

    /// The number of this attempt: 1 for the first.
    pub fn attempt(&self) -> u32 {
        self.attempt.attempt
    }

    /// The fence of this attempt, for a system that can refuse late requests.
    pub fn fence(&self) -> Fence {
        self.attempt.fence
    }

    /// The time that this attempt has left. After that, its outcome counts as unknown.
    pub fn time_left(&self) -> Duration {
        self.attempt.deadline.saturating_duration_since(Instant::now())
    }

    /// The tracing span of this attempt. It has the run, the step and the attempt as fields.
    pub fn span(&self) -> &tracing::Span {
        &self.attempt.span
    }

    /// Begins to read a blob, one checked piece at a time.
    ///
    /// # Errors
    /// When the engine has no blob store, that does not answer, or the blob is missing or damaged.
    pub async fn read_blob(&self, blob: &Blob) -> Result<BlobReader, BlobError> {
        BlobReader::open(self.attempt.blobs.clone(), blob).await
    }
}

impl<E> StepCx<E> {
    pub(crate) fn new(env: Arc<dyn EnvironmentOf<E>>, attempt: AttemptCx) -> StepCx<E> {
        StepCx { undo: UndoCx { env, attempt } }
    }

    /// Where the run is kept.
    pub(crate) fn store(&self) -> &StoreRef {
        &self.undo.attempt.store
    }

    /// The environment of the step: your clients, pools and settings.
    pub fn env(&self) -> &E {
        self.undo.env()
    }

    /// The idempotency key of this call. Send it to the other side, so that it carries out a repeated request only once. It is `run:call:step`,
    /// the same for all attempts, restarts and workers. An undo has its own key.
    pub fn key(&self) -> &str {
        &self.undo.attempt.key
    }

    /// The key under which the step sent its effect. Use it in an undo or a check to name that effect. In the step itself it is the same as
    /// [`StepCx::key`].
    pub fn effect_key(&self) -> &str {
        &self.undo.attempt.effect_key
    }

    /// [`StepCx::key`] in another form, for a service that does not accept the long one. Use it instead of truncating or
    /// hashing the key: it is distinct for every call and undo, and reports, reconciliation and search resolve it.
    ///
    /// The key of an adopted effect is returned unchanged, because the other side knows the effect by it.
    pub fn key_in(&self, form: KeyForm) -> String {
        self.undo.undo_key_in(form)
    }

    /// [`StepCx::effect_key`] in another form. Use the form in which the step sent it.
    pub fn effect_key_in(&self, form: KeyForm) -> String {
        self.undo.effect_key_in(form)
    }

    /// The ID of the run.
    pub fn run(&self) -> RunId {
        self.undo.attempt.run
    }

    /// The tenant of the run; empty if it has none.
    pub fn tenant(&self) -> &str {
        &self.undo.attempt.tenant
    }

    /// The number of this call in the run.
    pub fn call(&self) -> CallNumber {
        self.undo.attempt.call
    }

    /// The number of this attempt: 1 for the first.
    pub fn attempt(&self) -> u32 {
        self.undo.attempt.attempt
    }

    /// The fence of this attempt, for a system that can refuse late requests.
    pub fn fence(&self) -> Fence {
        self.undo.attempt.fence
    }

    /// The time that this attempt has left. After that, its outcome counts as unknown.
    pub fn time_left(&self) -> Duration {
        self.undo.attempt.deadline.saturating_duration_since(Instant::now())
    }

    /// Whether somebody has cancelled the run. Always `false` in an undo: a cancel does not stop an undo.
    pub fn is_cancelled(&self) -> bool {
        self.undo.attempt.cancelled.is.load(Ordering::Acquire)
    }

    /// Waits until somebody cancels the run. If nobody does, it never returns.
    pub async fn cancelled(&self) {
        // Listens before it looks: what is said in between is heard.
        let notify = self.undo.attempt.cancelled.notify.notified();
        if !self.is_cancelled() {
            notify.await;
        }
    }

    /// The tracing span of this attempt. It has the run, the step and the attempt as fields.
    pub fn span(&self) -> &tracing::Span {
        &self.undo.attempt.span
    }

    /// Begins to read a blob, one checked piece at a time.
    ///
    /// # Errors
    /// When the engine has no blob store, that does not answer, or the blob is missing or damaged.
    pub async fn read_blob(&self, blob: &Blob) -> Result<BlobReader, BlobError> {
        BlobReader::open(self.undo.attempt.blobs.clone(), blob).await
    }

    /// Begins to write a blob of any size. It belongs to this run and is removed with it, so writing one is no effect that needs an undo.
    ///
    /// # Errors
    /// When the engine has no blob store.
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
