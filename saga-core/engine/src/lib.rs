//! The engine of typed-sagas: the authoring API, the client, and the workers that execute runs.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.
//!
//! `saga-model` decides what a run does next. This crate does it: it calls steps, waits, and makes each result durable
//! through a `saga-store` backend. Each module uses only those below it in this table.
//!
//! | module | contents |
//! | --- | --- |
//! | `engine` | [`Engine`] and its builder; starting runs on the local worker; adoption |
//! | [`replay`] | replays exported journals against a saga's body, for tests |
//! | `worker` | background loops: leases, limits, breakers, notifications, and the periodic jobs of `housekeeping` |
//! | `driver` | executes one leased run: decide, persist, attempt, record |
//! | [`client`] | [`Client`] and [`Handle`]: starting, signalling and cancelling runs; decisions; status |
//! | [`runtime`] | in-process state: registered sagas, leases, slots, queues |
//! | [`storage`] | encodes entries and payloads, loads journals, groups writes into commits |
//! | [`telemetry`] | metrics, spans, trace propagation |
//! | [`authoring`] | the types that steps and saga bodies use, and the support code of the macros |

#[macro_use]
mod logging;

pub mod authoring;
pub mod client;
mod driver;
pub mod encoding;
mod engine;
mod key_forms;
pub mod replay;
pub mod runtime;
pub mod storage;
mod sync;
pub mod telemetry;
mod wakeups;
mod worker;

pub use authoring::NameClash;
pub use client::Client;
pub use client::error::{ClientError, ClientFuture};
pub use client::handle::{Handle, RunOutcome, Sending};
pub use client::inside::Uncommitted;
pub use client::outcome_or_review::OutcomeOrReview;
pub use client::start::{StartOptions, StartRun, UntypedStart};
pub use client::status::Status;
pub use client::step_view::StepView;
pub use client::untyped_handle::CancelResult;
pub use driver::CreateResult;
pub use encoding::{CodecError, PayloadCodec};
pub use engine::adoption::{Adopted, Adopter, Adoption, UntypedAdoption};
pub use engine::build_error::BuildError;
pub use engine::builder::EngineBuilder;
pub use engine::builder::registration::{ChildrenRunOn, Registrar};
#[cfg(feature = "simulate")]
pub use engine::builder::simulation::Declarations;
#[doc(hidden)]
pub use engine::builder::validate_retry;
pub use engine::health::{EngineHealth, HealthProblem};
pub use engine::local_start::EngineStart;
pub use engine::{Engine, UntypedEngine};
pub use runtime::completion::Completion;
pub use runtime::settings::Settings;
pub use saga_store::DueReport;
pub use storage::new_run::PreparedRun;
pub use worker::alerts::Resolution;
pub use worker::notifier::{Incident, IncidentCause, IncidentNotifier, Notifier, NotifyError};
