//! Two sagas whose remote calls can lose their replies, and the simulated services that they call.
//!
//! [`import`] imports records into three systems. [`billing`] collects invoices through a payment provider.

pub mod billing;
pub mod import;
pub mod services;
