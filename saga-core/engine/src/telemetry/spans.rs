//! The names and fields of the engine's spans.
//!
//! The short field names are part of the released API. The namespaced fields are for OpenTelemetry. They avoid the
//! prefix `saga.`, because log stores such as Elasticsearch cannot have both a string `saga` and an object `saga`.
//!
//! If any crate enables tracing's `log` feature, as sqlx does, the fields are evaluated even without a subscriber.

use super::trace::exported_name;
use saga_model::decide::{AttemptStart, Outcome};
use saga_model::journal::{Phase, Run};
use tracing::Span;
use tracing::field::{Empty, display};

/// Returns the span that covers a run while one worker drives it. `key` is the run's idempotency key.
pub(crate) fn of_run(run: &Run, key: &str) -> Span {
    let Run { id, saga, version, tenant, .. } = run;
    info_span!(
        "run",
        run = %id,
        saga,
        version,
        tenant,
        key,
        context = (!run.context().is_empty()).then(|| display(run.context())),
        otel.name = exported_name("run", saga),
        typed_sagas.run.id = %id,
        typed_sagas.run.key = key,
        typed_sagas.saga.name = saga,
        typed_sagas.saga.version = i64::from(*version),
        typed_sagas.tenant = tenant,
    )
}

/// The spans `step` and `attempt`. Both end when the outcome of the attempt is recorded.
pub(crate) struct AttemptSpans {
    pub(crate) attempt: Span,
    step: Span,
}

impl AttemptSpans {
    pub(crate) fn new(name: &'static str, start: AttemptStart, key: &str) -> AttemptSpans {
        let AttemptStart { call, phase, attempt } = start;
        let step = info_span!(
            "step",
            step = name,
            call = call.0,
            idempotency_key = key,
            otel.name = exported_name("step", name),
            typed_sagas.step.name = name,
            typed_sagas.step.call = i64::from(call.0),
            typed_sagas.step.idempotency_key = key,
            otel.status_code = Empty,
            "error.type" = Empty,
        );
        let operation = if phase == Phase::Forward { "attempt" } else { phase.name() };
        let attempt = info_span!(
            parent: &step,
            "attempt",
            phase = phase.name(),
            attempt,
            otel.name = exported_name(operation, name),
            typed_sagas.attempt.phase = phase.name(),
            typed_sagas.attempt.number = i64::from(attempt),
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
