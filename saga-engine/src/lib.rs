//! The engine of typed-sagas: the authoring API, the client, and the workers that execute runs.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.
#![allow(missing_docs, reason = "items that only other internal crates use")]

mod adoption;
mod alerts;
pub mod aloud;
pub mod amounts;
mod attempt;
pub mod authoring;
mod blocked;
pub mod body;
mod build;
pub mod children;
mod claims;
mod client;
pub mod codec;
mod completion;
mod decisions;
mod deduplication;
mod directives;
mod driver;
mod error;
mod expected;
mod handle;
pub mod inside;
mod key_scans;
mod large;
mod leases;
mod limits;
mod local_start;
mod looks;
mod notes;
mod notify;
pub mod quarantine;
mod random;
pub mod registry;
mod repeated_start;
pub mod replay;
mod requests;
mod rest;
#[cfg(feature = "schedules")]
pub mod schedules;
pub mod seal;
mod settings;
mod shared;
pub mod side_reviews;
mod skipped;
mod slots;
mod spans;
mod start;
pub mod status;
mod suspects;
pub mod telemetry;
pub mod trace;
mod unsent;
mod untyped_handle;
pub mod view;
mod wake;
mod worker;
mod writer;

#[cfg(feature = "simulate")]
pub use adoption::UntypedAdoption;
pub use adoption::{Adopted, Adopter, Adoption};
pub use alerts::Resolution;
pub use attempt::key_of;
pub use build::UntypedEngine;
pub use build::{BuildError, Engine, EngineBuilder};
#[cfg(feature = "simulate")]
pub use children::Beginning;
pub use client::Client;
#[cfg(feature = "simulate")]
pub use completion::Completion;
#[cfg(feature = "simulate")]
pub use driver::CreateResult;
pub use error::ClientError;
pub use error::ClientFuture;
pub use handle::{Handle, RunOutcome, Sending};
pub use inside::Uncommitted;
pub use local_start::EngineStart;
pub use notify::{Notifier, NotifyError};
pub use rest::OutcomeOrReview;
pub use seal::{CodecError, PayloadCodec};
pub use settings::Settings;
pub use start::StartOptions;
pub use start::StartRun;
pub use start::UntypedStart;
pub use status::Status;
pub use untyped_handle::CancelAnswer;
pub use view::StepView;
