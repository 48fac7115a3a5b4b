//! Typed sagas: work whose steps change several systems, as an ordinary `async fn`. Each step declares how its effect is undone and whether it may
//! be sent twice. The compiler refuses a forgotten undo or a wrong order, and the engine finishes or undoes every run, also after a crash.
//!
//! ```no_run
#![doc = include_str!("../examples/trip.rs")]
//! ```
//!
//! # Where to look
//!
//! | for | see |
//! | --- | --- |
//! | steps and sagas | [`macro@step`], [`macro@saga`] and [`macro@part`], with all their properties |
//! | what a step is given, and gives | [`StepCx`], [`Done`], [`Found`], [`derive@Failure`], [`PlainFailure`] |
//! | what a saga may await | steps, [`signal()`], [`sleep()`], [`sleep_until()`], [`now()`], [`new_uuid()`], [`child()`], [`start_detached()`], [`again()`], [`join!`], [`all`], [`first!`] |
//! | what a saga tells others | [`show_state()`], [`request()`], [`answer_request()`] |
//! | running sagas | [`Engine`], [`Client`], [`Handle`], [`Settings`] |
//! | looking after runs | [`operator`], and the `saga` command |
//! | limits for the other side | [`Limit`] |
//! | a new version under open runs | [`since()`], [`replay()`] |
//! | one trace for a run | [`trace`] |
//! | large inputs and outputs | [`blobs`] |
//! | messages to others | [`outbox`], [`participant`] |
//!
//! # Features
//!
//! | feature | gives |
//! | --- | --- |
//! | `sqlite` (default) | `SqliteStore`: runs in one file |
//! | `postgres` | `PgStore`: runs that workers on many machines share |
//! | `postgres-tls` | encrypted connections to PostgreSQL |
//! | `schedules` | `Client::schedule`, `cron!` and the module `schedule`: runs that start by the calendar |
//! | `object-store` | `blobs::ObjectBlobs`: large payloads in S3, Google Cloud Storage, Azure or a folder |
//! | `simulate` | the module `simulate`: a test plays faults and operator actions against a saga |
//! | `console` | the module `console`: web pages for operators |
//! | `webhook` | the module `webhook`: tells people that a run needs their decision, and receives what a provider reports |
//! | `webhook-axum` | that receiver as a route of axum |
//! | `nats` | the module `nats`: messages of an outbox go to NATS |
//! | `conformance` | the suite that a store of your own must pass |
#![cfg_attr(docsrs, feature(doc_cfg))]

mod macros;

pub use macros::{Environment, Failure, Signal, main, part, saga, step};
// What the macros write, and former names. The names below go first.
#[doc(inline)]
pub use saga_core::__private::documented::{
    Failure, Signal, again, answer_request, child, new_uuid, now, request, show_state, signal, since, sleep,
    sleep_until, start_detached, undo,
};
#[doc(inline)]
pub use saga_core::Resolution;
#[cfg(feature = "simulate")]
#[doc(inline)]
pub use saga_core::simulate;
#[doc(inline)]
pub use saga_core::store::MemoryStore;
#[doc(hidden)]
pub use saga_core::*;
#[doc(inline)]
pub use saga_core::{
    Amount, Answers, AskedOf, Awaits, BodyFuture, BuildError, Call, CallNumber, CancelAnswer, Client, ClientError,
    CodecError, DecodeError, Done, EncodeError, Engine, EngineBuilder, EngineStart, FailureReport, Fence, Found,
    Handle, Journaled, KeyForm, LARGEST_PAYLOAD, Label, Labelled, Limit, Made, Matching, Notice, Notifier, NotifyError,
    Ordered, OutcomeOrReview, Payload, PayloadCodec, PayloadError, PlainFailure, Provides, Replay, ReplayError, Reply,
    Request, RunId, RunOutcome, RunsOn, Saga, SagaType, Sending, SentTo, Settings, Shows, SignalWait, Start, StartRun,
    Status, Step, StepCx, StepError, StepErrorRecord, StepView, Timestamp, Unanswered, Uncommitted, UndoCx, UndoReason,
    all, blobs, contract, decide, definition, first, inside, join, journal, operator, outbox, participant, replay,
    shards, store, time, trace, undo_on_error,
};

#[cfg(feature = "console")]
#[doc(inline)]
pub use saga_console as console;
#[cfg(feature = "schedules")]
#[doc(inline)]
pub use saga_core::{NewSchedule, Schedule, ScheduleStatus, cron, schedule};
#[cfg(feature = "nats")]
#[doc(inline)]
pub use saga_nats as nats;
#[cfg(feature = "postgres")]
#[doc(inline)]
pub use saga_postgres::{self as postgres, PgOptions, PgStore, PgTransaction};
#[cfg(feature = "sqlite")]
#[doc(inline)]
pub use saga_sqlite::{self as sqlite, SqliteOptions, SqliteStore, SqliteTransaction};
#[cfg(feature = "webhook")]
#[doc(inline)]
pub use saga_webhook as webhook;

/// Runs a program on a runtime of its own: what `#[typed_sagas::main]` writes.
///
/// # Panics
/// When the system gives no threads.
#[doc(hidden)]
#[allow(clippy::expect_used, reason = "a program without threads cannot begin")]
pub fn block_on<T>(program: impl Future<Output = T>) -> T {
    __private::speak_up();
    tokio::runtime::Runtime::new().expect("the runtime gets its threads from the system").block_on(program)
}
