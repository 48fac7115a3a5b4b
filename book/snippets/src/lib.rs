//! Code that the book's snippets share: the services of a shop, their steps, the mock behind them, and test helpers.

mod harness;
mod mock;
mod operators;
mod shop;
mod steps;

pub use harness::{RunReport, run_in_shop, settings, wait_for_state};
pub use mock::{Act, ApiError, Mock};
pub use operators::{export_open_runs, operator};
pub use shop::{Carrier, Mail, PaymentId, Payments, ReservationId, Shop, TrackingNumber, Warehouse};
pub use steps::{charge, reserve, ship};
