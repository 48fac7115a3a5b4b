//! Outages of a service, in virtual time.

pub mod bank;
mod breakers;
mod incidents;
mod keeps_failing;
mod samples;
