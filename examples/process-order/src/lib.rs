//! The order example: a saga with two transactional steps, a call to an unreliable payment service, and an outbox
//! message to the kitchen.
//!
//! Start with `order`, which is the saga. `payments` has the service and its client, `kitchen` consumes the outbox,
//! `shop` creates the tables, and `show` is a demo that runs everything as processes and kills them.

#[cfg(unix)]
mod databases;
pub mod kitchen;
pub mod order;
pub mod payments;
pub mod shop;
#[cfg(unix)]
pub mod show;
