//! Carries a [W3C trace context](https://www.w3.org/TR/trace-context/) through the store, so that one trace spans the caller, every worker and every child of a run.
//!
//! The library makes `tracing` spans and knows no tracer. A [`Propagator`] connects the two.

use saga_model::journal::Entry;
pub use saga_model::journal::TraceContext;
use std::sync::OnceLock;
use tracing::Span;

/// Reads and sets the trace of `tracing` spans, for example with the crate `tracing-opentelemetry`.
pub trait Propagator: Send + Sync + 'static {
    /// The context of the current span, if it is part of a trace.
    fn current(&self) -> Option<TraceContext>;

    /// Makes a span, which nobody has entered yet, a child of this context.
    fn set_parent(&self, span: &Span, parent: &TraceContext);
}

static PROPAGATOR: OnceLock<Box<dyn Propagator>> = OnceLock::new();

/// The process has a propagator already.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("this process has a propagator already: set it once, beside the tracing subscriber")]
#[non_exhaustive]
pub struct AlreadySet;

/// Sets the propagator of this process, for all its clients and engines. Without one, no context is stored.
///
/// # Errors
/// When it was set before.
pub fn set_propagator(propagator: impl Propagator) -> Result<(), AlreadySet> {
    PROPAGATOR.set(Box::new(propagator)).map_err(|_| AlreadySet)
}

/// The entry that makes a run part of the current trace.
pub(crate) fn current() -> Option<Entry> {
    Some(Entry::Traced { context: PROPAGATOR.get()?.current()? })
}

/// Makes `span` a child of `parent`. Does nothing without a parent or a propagator.
pub fn join(span: &Span, parent: Option<&TraceContext>) {
    if let Some((propagator, parent)) = PROPAGATOR.get().zip(parent) {
        propagator.set_parent(span, parent);
    }
}
