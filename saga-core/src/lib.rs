//! Typed sagas: workflows whose steps declare how their effects are undone, checked by the compiler.
//!
//! Applications should depend on `typed-sagas`, which re-exports this crate and documents its macros. Stores and
//! integrations depend on this crate directly.
//!
//! This crate has no logic. It defines the stable paths, and re-exports each item from the internal crate that
//! implements it.

#[doc(hidden)]
#[path = "private.rs"]
pub mod __private;
pub mod blobs;
pub mod contract;
pub mod decide;
pub mod definition;
pub mod hook;
#[cfg(feature = "http-no-provider")]
pub mod http;
pub mod inside;
pub mod journal;
mod legacy;
pub mod operator;
pub mod outbox;
pub mod participant;
#[cfg(feature = "schedules")]
pub mod schedule;
pub mod shards;
#[cfg(feature = "simulate")]
pub mod simulate;
pub mod state;
pub mod store;
#[cfg(feature = "testing")]
pub mod testing;
pub mod trace;

pub use contract::duration as time;
pub use legacy::StartHere;
#[doc(hidden)]
pub use legacy::{CancelAnswer, Found, Made, NotAStep, Site, SiteOn, StepTable, again, fallback, show_state};
pub use saga_engine::authoring::{
    Answers, AskedOf, Awaits, BodyFuture, Call, Classify, Done, Duplicate, Fence, Label, Labelled, Matching,
    OrDuplicate, Ordered, PlainFailure, Provides, Reply, Request, RunsOn, SagaType, SentTo, Shows, Signal, SignalWait,
    Start, Step, StepCx, StepOutput, UndoCx, UndoReason, answer_request, child, continue_as_new, new_uuid, now,
    publish_state, request, signal, since, sleep, sleep_until, start_detached, undo,
};
pub use saga_engine::client::progress::RunProgress;
#[cfg(feature = "schedules")]
pub use saga_engine::client::schedules::{NewSchedule, Schedule, ScheduleStatus};
pub use saga_engine::replay::{Replay, ReplayError, replay};
pub use saga_engine::{
    BuildError, CancelResult, Client, ClientError, CodecError, Engine, EngineBuilder, EngineStart, Handle, NameClash,
    Notifier, NotifyError, OutcomeOrReview, PayloadCodec, Resolution, RunOutcome, Sending, Settings, StartRun, Status,
    StepView, Uncommitted, all, first, join, undo_on_error,
};
pub use saga_engine::{
    ChildrenRunOn, DueReport, EngineHealth, HealthProblem, Incident, IncidentCause, IncidentNotifier, Registrar,
};
pub use saga_macros::{Environment, Failure, Signal, part, saga, step};
pub use saga_model::contract::{Breaker, Defaults, Limit, StepPolicy};
pub use saga_model::exchange::{
    CheckResult, DecodeError, EncodeError, Failure, FailureReport, Saga, StepError, StepErrorRecord, Unanswered,
};
pub use saga_model::journal::{Amount, RunContext};
pub use saga_model::journaled::Journaled;
pub use saga_model::key::KeyForm;
pub use saga_model::payload::{LARGEST_PAYLOAD, Payload, PayloadError};
pub use saga_model::run::{CallNumber, Priority, RunId, Timestamp};
pub use saga_store::Notice;
