//! Steps, a part and a saga for a payment provider. They need a [`Payments`] client in the engine's environment.
//!
//! Call [`secure()`] and [`capture()`] from your own saga, or [`register`] and start [`payment()`].
#![warn(missing_debug_implementations, clippy::pedantic)]

mod client;
mod error;
#[cfg(feature = "mock")]
pub mod mock;
mod parts;
mod sagas;
mod steps;
mod types;

pub use client::Payments;
pub use error::PaymentError;
pub use parts::secure;
pub use sagas::{payment, register};
pub use steps::{authorize, capture, refund};
pub use types::{FraudCheck, Payment};
