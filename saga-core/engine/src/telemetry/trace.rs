//! Propagates a [W3C trace context](https://www.w3.org/TR/trace-context/) through the store, so that one trace covers
//! the caller, every worker and every child of a run.
//!
//! The library creates `tracing` spans and depends on no particular tracer. A [`Propagator`] connects it to yours.

use saga_model::journal::Entry;
pub use saga_model::journal::TraceContext;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use tracing::Span;

/// Reads and sets the trace context of `tracing` spans, for example with the crate `tracing-opentelemetry`.
pub trait Propagator: Send + Sync + 'static {
    /// Returns the context of the current span, if it is part of a trace.
    fn current(&self) -> Option<TraceContext>;

    /// Makes `span` a child of `parent`. The span has not been entered yet.
    fn set_parent(&self, span: &Span, parent: &TraceContext);
}

static PROPAGATOR: OnceLock<Box<dyn Propagator>> = OnceLock::new();

/// The error from calling [`set_propagator`] a second time.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("this process has a propagator already: set it once, beside the tracing subscriber")]
#[non_exhaustive]
pub struct AlreadySet;

/// Sets the propagator of this process, for all its clients and engines. Without one, no context is stored.
///
/// Under `Defaults::V1`, spans have `otel.name` and the attributes `typed_sagas.*` only if a propagator is set.
///
/// # Errors
/// Fails if a propagator is already set.
pub fn set_propagator(propagator: impl Propagator) -> Result<(), AlreadySet> {
    PROPAGATOR.set(Box::new(propagator)).map_err(|_| AlreadySet)
}

pub(super) fn has_propagator() -> bool {
    PROPAGATOR.get().is_some()
}

static SHORT_SPAN_NAMES: AtomicBool = AtomicBool::new(false);

/// Exports this process's spans as `run`, `step` and `attempt`, as release 0.1.1 did. Call it before an engine starts.
///
/// By default, the field `otel.name` gives them names such as `run order` and `undo charge` in OpenTelemetry.
pub fn use_short_span_names() {
    SHORT_SPAN_NAMES.store(true, Ordering::Relaxed);
}

/// Returns the value of `otel.name`. Without one, exporters use the name of the `tracing` span.
pub(super) fn exported_name(operation: &str, subject: &str) -> Option<String> {
    if SHORT_SPAN_NAMES.load(Ordering::Relaxed) { None } else { Some([operation, " ", subject].concat()) }
}

/// Returns the trace context of the current span, if there is a propagator.
pub fn context() -> Option<TraceContext> {
    PROPAGATOR.get()?.current()
}

/// Returns the entry that links a run to the current trace.
pub(crate) fn current() -> Option<Entry> {
    Some(Entry::Traced { context: context()? })
}

/// Makes `span` a child of `parent`. Does nothing without a parent or a propagator.
pub fn join(span: &Span, parent: Option<&TraceContext>) {
    if let Some((propagator, parent)) = PROPAGATOR.get().zip(parent) {
        propagator.set_parent(span, parent);
    }
}
