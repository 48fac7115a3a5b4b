//! The names and fields of the engine's spans.
//!
//! The short field names are part of the released API. The namespaced fields are for OpenTelemetry. They avoid the
//! prefix `saga.`, because log stores such as Elasticsearch cannot have both a string `saga` and an object `saga`.
//!
//! If any crate enables tracing's `log` feature, as sqlx does, the fields are evaluated even without a subscriber.

use super::trace::{exported_name, has_propagator};
use saga_model::contract::Defaults;
use saga_model::decide::{AttemptStart, Outcome};
use saga_model::journal::{Phase, Run};
use saga_model::run::RunId;
use tracing::Span;
use tracing::field::{Empty, display};

/// The fields that an engine records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fields {
    /// Every field, under its short name and its name for OpenTelemetry.
    All,
    /// Only short names, and no field that is empty or follows from the others. A plain subscriber prints all fields of
    /// all spans on each line.
    Lean,
}

impl Fields {
    /// A process that exports traces has a propagator.
    pub(crate) fn of(defaults: Defaults) -> Fields {
        if defaults >= Defaults::V1 && !has_propagator() { Fields::Lean } else { Fields::All }
    }

    fn exported_name(self, operation: &str, subject: &str) -> Option<String> {
        match self {
            Fields::All => exported_name(operation, subject),
            Fields::Lean => None,
        }
    }

    /// Returns the value of a field that repeats another one under its name for OpenTelemetry.
    fn repeated<T>(self, value: T) -> Option<T> {
        match self {
            Fields::All => Some(value),
            Fields::Lean => None,
        }
    }

    /// Returns the value of a field that a lean span has only if it is not the usual one.
    fn unless_usual<T>(self, is_usual: bool, value: T) -> Option<T> {
        if self == Fields::All || !is_usual { Some(value) } else { None }
    }
}

/// Returns the span that covers a run while one worker drives it. `key` is the run's start key.
pub(crate) fn of_run(run: &Run, key: &str, fields: Fields) -> Span {
    let Run { id, saga, version, tenant, .. } = run;
    let context = if run.context().is_empty() { None } else { Some(display(run.context())) };
    // The start key of a run defaults to its ID.
    let has_default_key = fields == Fields::Lean && key.parse::<RunId>().ok() == Some(*id);
    info_span!(
        "run",
        run = %id,
        saga,
        version,
        tenant = fields.unless_usual(tenant.is_empty(), tenant),
        key = fields.unless_usual(has_default_key, key),
        context,
        otel.name = fields.exported_name("run", saga),
        typed_sagas.run.id = fields.repeated(display(id)),
        typed_sagas.run.key = fields.repeated(key),
        typed_sagas.saga.name = fields.repeated(saga),
        typed_sagas.saga.version = fields.repeated(i64::from(*version)),
        typed_sagas.tenant = fields.repeated(tenant),
    )
}

/// The spans `step` and `attempt`. Both end when the outcome of the attempt is recorded.
pub(crate) struct AttemptSpans {
    pub(crate) attempt: Span,
    step: Span,
}

impl AttemptSpans {
    /// The usual form of `key` is `run:call:step`.
    pub(crate) fn new(
        name: &'static str,
        start: AttemptStart,
        key: &str,
        has_usual_key: bool,
        fields: Fields,
    ) -> AttemptSpans {
        let AttemptStart { call, phase, attempt } = start;
        let step = info_span!(
            "step",
            step = name,
            call = call.0,
            idempotency_key = fields.unless_usual(has_usual_key, key),
            otel.name = fields.exported_name("step", name),
            typed_sagas.step.name = fields.repeated(name),
            typed_sagas.step.call = fields.repeated(i64::from(call.0)),
            typed_sagas.step.idempotency_key = fields.repeated(key),
            otel.status_code = Empty,
            "error.type" = Empty,
        );
        let operation = if phase == Phase::Forward { "attempt" } else { phase.name() };
        let attempt = info_span!(
            parent: &step,
            "attempt",
            phase = fields.unless_usual(phase == Phase::Forward, phase.name()),
            attempt,
            otel.name = fields.exported_name(operation, name),
            typed_sagas.attempt.phase = fields.repeated(phase.name()),
            typed_sagas.attempt.number = fields.repeated(i64::from(attempt)),
            otel.status_code = Empty,
            "error.type" = Empty,
        );
        AttemptSpans { attempt, step }
    }

    /// Marks the spans as failed unless the attempt succeeded. Omits the error message, which may quote a payload.
    pub(crate) fn record(&self, outcome: &Outcome) {
        if let Some(error_type) = outcome.error_type() {
            self.fail(error_type);
        }
    }

    pub(crate) fn fail(&self, error_type: &str) {
        for span in [&self.attempt, &self.step] {
            span.record("otel.status_code", "ERROR").record("error.type", error_type);
        }
    }
}
