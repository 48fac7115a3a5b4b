//! Items that the macros' generated code and `typed-sagas` use. They can change in any release.

pub use saga_engine::authoring::barrier::lock as lock_barrier;
pub use saga_engine::authoring::requests::answer_shape;
pub use saga_engine::authoring::transaction::{Begin, NoTransaction, Open, Worked, begin};
pub use saga_engine::authoring::{
    AfterUndo, All, AmountOf, AnyStart, Attempt, Begun, Body, Branch, Branches, CheckContext, CheckpointType, Compound,
    Exclusive, Extras, FindsEnvironment, Given, Input, InputReader, InputWriter, Join, Labels, Machine, More,
    NoEnvironment, NotAStep, Once, Order, Part, ProvidedEnvironment, Race, Reading, SignalForm, SignalShape, Site,
    SiteOn, StepTable, Steps, StepsOn, UndoContext, UndoOutput, WholeNumber, WithParts, compared, consumed, continued,
    fallback, generated, items, lent, needed, nodes, owned, text, undo_error,
};
pub use saga_engine::client::state::generated as state;
pub use saga_engine::telemetry::terminal::speak_up;
#[cfg(feature = "schedules")]
pub use saga_macros::checked_cron;
pub use saga_model::contract::Keep;
pub use saga_model::definition::{PartSummary, Revealed, notes, outline};
pub use saga_model::exchange::Basis;
pub use saga_model::shape::{JsonShape, ShapeOf};

/// Returns the `HttpFailure` that `error` is. The engine cannot name that type, because the HTTP client depends on it.
pub fn http_failure(error: &(dyn std::error::Error + 'static)) -> Option<crate::PlainFailure> {
    #[cfg(feature = "http-no-provider")]
    if let Some(failure) = error.downcast_ref::<crate::http::HttpFailure>() {
        return Some(crate::PlainFailure::of(failure));
    }
    #[cfg(not(feature = "http-no-provider"))]
    let _ = error;
    None
}

/// Returns a function that passes an error on to a `?` in a step's body, and shows its type to the engine.
pub fn watch_error<E, Env>(cx: &crate::StepCx<Env>) -> impl FnOnce(E) -> E {
    move |error| {
        // `TypeId` would reject an error that borrows, such as that of a poisoned mutex.
        let name = std::any::type_name::<E>();
        // The HTTP client knows whether its request was sent, whatever the step makes of its failure.
        #[cfg(feature = "http-no-provider")]
        if name == std::any::type_name::<crate::http::HttpFailure>() {
            return error;
        }
        cx.view().note_propagated_error(name);
        error
    }
}

/// Re-exports of traits and functions without the derive macros and marker types that share their names, so that
/// `typed-sagas` can document each item separately.
pub mod documented {
    pub use saga_engine::authoring::Signal;
    pub use saga_engine::authoring::requests::{answer_request, publish_state, request};
    pub use saga_engine::authoring::waits::{
        child, continue_as_new, new_uuid, now, signal, since, sleep, sleep_until, start_detached, undo,
    };
    pub use saga_model::exchange::Failure;
}
