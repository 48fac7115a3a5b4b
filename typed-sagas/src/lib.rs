//! Sagas as ordinary `async fn`s. A saga is a workflow whose steps change several systems. Each step declares how to
//! undo its effect and whether it is safe to retry. The compiler rejects a missing undo or a wrong order of steps, and
//! the engine finishes or undoes every run, even after a crash.
//!
//! ```no_run
#![doc = include_str!("../examples/trip.rs")]
//! ```
//!
//! The [`prelude`] has most of what a typical program needs. [`Defaults::V1`] selects the recommended policies, under
//! which runs outlast an outage.
//!
//! # Write a saga
//!
//! | task | items |
//! | --- | --- |
//! | declare steps and sagas | [`macro@step`], [`macro@saga`], [`macro@part`], [`Saga`] |
//! | implement a step, its undo and its check | [`StepCx`], [`UndoCx`], [`StepOutput`], [`CheckResult`], [`derive@Environment`] |
//! | require that an earlier step has completed | [`Done`] |
//! | handle an effect that another run has made | [`Duplicate`] |
//! | call an HTTP service | the `http` module |
//! | classify and handle errors | [`derive@Failure`], [`PlainFailure`], [`Classify`], [`StepError`] |
//! | undo early | [`undo()`], [`undo_on_error!`] |
//! | wait | [`derive@Signal`], [`signal()`], [`SignalWait`], [`sleep()`], [`sleep_until()`], [`time`] |
//! | get the time or an ID | [`now()`], [`Timestamp`], [`new_uuid()`] |
//! | run branches concurrently | [`join!`], [`all!`], [`first!`] |
//! | start other runs, or the next turn | [`child()`], [`start_detached()`], [`continue_as_new()`] |
//! | talk to callers | [`publish_state()`], [`request()`], [`answer_request()`] |
//! | put urgent runs before bulk work | [`Priority`] |
//! | limit the load on a remote service | [`Limit`] |
//! | wait out an outage of a remote service | [`Breaker`] |
//!
//! # Run it
//!
//! | task | items |
//! | --- | --- |
//! | choose a store | [`MemoryStore`], `SqliteStore`, `PgStore`, `MySqlStore` |
//! | start a worker | [`Engine`], [`EngineBuilder`], [`Defaults`], [`Settings`], [`BuildError`], [`macro@main`] |
//! | register and tune a library | [`Registrar`], [`ChildrenRunOn`], [`StepPolicy`] |
//! | start runs | [`Client`], [`Start`], [`StartRun`], [`ClientError`] |
//! | wait for a run, signal it or cancel it | [`Handle`], [`RunId`], [`RunOutcome`], [`OutcomeOrReview`] |
//! | `match` on the state of a run | [`state`], [`Handle::state`], [`Client::runs_in_state`] |
//!
//! # Operate it
//!
//! | task | items |
//! | --- | --- |
//! | inspect and list runs | [`Status`], [`RunProgress`], [`RunState`], [`RunFilter`], [`RunQuery`], [`Label`], [`Page`] |
//! | decide reviews, and notify their owners | [`review`] |
//! | build tools with roles and an audit log | [`operator`] |
//! | change a saga while runs are open | [`since()`] |
//! | trace runs | [`trace`] |
//!
//! # Test it
//!
//! | task | items |
//! | --- | --- |
//! | call a step, run a body with stubs, or verify a declaration against a sandbox | the `testing` module |
//! | inject faults and operator actions | the `simulate` module |
//! | check new code against a recorded run | [`replay()`] |
//!
//! # Integrate it
//!
//! | task | items |
//! | --- | --- |
//! | encrypt or compress payloads | [`PayloadCodec`] |
//! | pass large inputs and outputs | [`blobs`] |
//! | exchange messages with other services | [`outbox`], [`participant`] |
//! | spread tenants over several stores | [`shards`] |
//! | implement a store | [`store`], [`inside`] |
//!
//! # Features
//!
//! | feature | enables |
//! | --- | --- |
//! | `sqlite` (default) | `SqliteStore`, which keeps runs in one file |
//! | `postgres` | `PgStore`, for workers on several machines |
//! | `postgres-tls` | encrypted connections to PostgreSQL |
//! | `mysql` | `MySqlStore`, for workers on several machines that share MySQL or MariaDB |
//! | `http` | the `http` module, a client for steps that classifies failures and sends the idempotency key |
//! | `sqlx` | `?` on a `sqlx::Error` in a step that returns [`PlainFailure`]; implied by `postgres` and `mysql` |
//! | `jiff`, `chrono`, `time` | that crate's times as a [`Timestamp`] and as labels |
//! | `schedules` | `Client::schedule`, `cron!` and the `schedule` module, which start runs at set times |
//! | `schemars` | `EngineBuilder::schema`, which validates tagged and untagged enums that arrive as JSON |
//! | `object-store` | `blobs::ObjectBlobs`, for large payloads in S3, Google Cloud Storage, Azure or a folder |
//! | `testing` | the `testing` module, for unit tests and contract tests; `simulate` enables it too |
//! | `simulate` | the `simulate` module, which tests a saga with faults and operator actions |
//! | `simulate-proxy` | `simulate::Network::proxy`, which injects faults into the requests of a real HTTP client |
//! | `api` | the `api` module, an HTTP API for scripts and services in other languages |
//! | `console` | the `console` module, a web console for operators |
//! | `console-oidc` | `console`, and login to it with OpenID Connect |
//! | `webhook` | the `webhook` module, which announces reviews and receives providers' reports |
//! | `webhook-axum` | an axum route for those reports |
//! | `nats` | the `nats` module, which publishes outbox messages to NATS |
//! | `conformance` | the test suite that a custom store must pass |
//!
//! `postgres-tls`, `mysql`, `http`, `console-oidc`, `webhook`, `webhook-axum` and `nats` enable the `ring` provider of
//! rustls. If your application uses another provider, append `-no-provider` to their names, as in `http-no-provider`.
//! The library uses the provider that the process has installed, or else the one that is enabled. sqlx selects its own
//! by feature, so `postgres-tls-no-provider` and `mysql-no-provider` need one of its TLS features.
#![cfg_attr(docsrs, feature(doc_cfg))]

#[doc(hidden)]
#[path = "private.rs"]
pub mod __private;
mod macros;
pub mod prelude;
pub mod review;

pub use macros::{Environment, Failure, Signal, main, part, saga, step};
#[doc(inline)]
pub use saga_core::__private::documented::{
    Failure, Signal, answer_request, child, continue_as_new, new_uuid, now, publish_state, request, signal, since,
    sleep, sleep_until, start_detached, undo,
};
#[doc(inline)]
pub use saga_core::contract::Retry;
#[doc(inline)]
pub use saga_core::decide::State as RunState;
#[doc(inline)]
pub use saga_core::store::{MemoryStore, Page, RunFilter, RunQuery};
#[doc(inline)]
pub use saga_core::{Breaker, ChildrenRunOn, Defaults, DueReport, EngineHealth, HealthProblem, Registrar, StepPolicy};
#[doc(inline)]
pub use saga_core::{
    BuildError, CheckResult, Classify, Client, ClientError, Done, Duplicate, Engine, EngineBuilder, Handle, Label,
    Limit, NameClash, OutcomeOrReview, PayloadCodec, PlainFailure, Priority, RunId, RunOutcome, RunProgress, Saga,
    Settings, SignalWait, Start, StartRun, Status, StepCx, StepError, StepOutput, Timestamp, UndoCx, all, blobs,
    contract, first, inside, join, operator, outbox, participant, replay, shards, state, store, time, trace,
    undo_on_error,
};
#[doc(inline)]
pub use saga_core::{RunContext, hook};

#[cfg(feature = "api")]
#[doc(inline)]
pub use saga_api as api;
#[cfg(feature = "console")]
#[doc(inline)]
pub use saga_console as console;
#[cfg(feature = "http-no-provider")]
#[doc(inline)]
pub use saga_core::http;
#[cfg(feature = "simulate")]
#[doc(inline)]
pub use saga_core::simulate;
#[cfg(feature = "testing")]
#[doc(inline)]
pub use saga_core::testing;
#[cfg(feature = "schedules")]
#[doc(inline)]
pub use saga_core::{Schedule, cron, schedule};
#[cfg(feature = "mysql-no-provider")]
#[doc(inline)]
pub use saga_mysql::{self as mysql, MySqlStore};
#[cfg(feature = "nats-no-provider")]
#[doc(inline)]
pub use saga_nats as nats;
#[cfg(feature = "postgres")]
#[doc(inline)]
pub use saga_postgres::{self as postgres, PgStore};
#[cfg(feature = "sqlite")]
#[doc(inline)]
pub use saga_sqlite::{self as sqlite, SqliteStore};
#[cfg(feature = "webhook-no-provider")]
#[doc(inline)]
pub use saga_webhook as webhook;

#[doc(inline)]
pub use saga_core::{
    Amount, Answers, AskedOf, Awaits, BodyFuture, Call, CallNumber, CancelResult, CodecError, DecodeError, EncodeError,
    EngineStart, FailureReport, Fence, Journaled, KeyForm, LARGEST_PAYLOAD, Labelled, Matching, Notice, Notifier,
    NotifyError, Ordered, Payload, PayloadError, Provides, Replay, ReplayError, Reply, Request, Resolution, RunsOn,
    SagaType, Sending, SentTo, Shows, Step, StepErrorRecord, StepView, Unanswered, Uncommitted, UndoReason, decide,
    definition, journal,
};

#[cfg(feature = "schedules")]
#[doc(inline)]
pub use saga_core::{NewSchedule, ScheduleStatus};

#[cfg(feature = "postgres")]
#[doc(inline)]
pub use saga_postgres::{PgOptions, PgTransaction};

#[cfg(feature = "sqlite")]
#[doc(inline)]
pub use saga_sqlite::{SqliteOptions, SqliteTransaction};

// Former names.
#[doc(hidden)]
pub use saga_core::{CancelAnswer, Found, Made, again, show_state};

#[doc(hidden)]
pub use saga_core::{NotAStep, Site, SiteOn, StartHere, StepTable, fallback};

// `#[saga]` identifies each built-in function by a marker type of the same name, so a user's `use` must import both the
// function and the type. Only a glob can export just the types. It also covers the functions, but the explicit
// re-exports above shadow those.
#[doc(hidden)]
pub use markers::*;

mod markers {
    pub use saga_core::{
        answer_request, child, continue_as_new, new_uuid, now, publish_state, request, signal, since, sleep,
        sleep_until, start_detached, undo,
    };
}
