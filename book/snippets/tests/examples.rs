//! The programs that the book shows, as one: each has a test that runs it, so what the book shows has happened. Built by themselves, each would bring the
//! library once more.
#![allow(missing_docs, reason = "they are written as their readers would write them")]

#[path = "../examples/beside.rs"]
pub mod beside;
#[path = "../examples/children.rs"]
pub mod children;
#[path = "../examples/console.rs"]
pub mod console;
#[path = "../examples/contract.rs"]
pub mod contract;
#[path = "../examples/detached.rs"]
pub mod detached;
#[path = "../examples/endless.rs"]
pub mod endless;
#[path = "../examples/errors.rs"]
pub mod errors;
#[path = "../examples/evidence.rs"]
pub mod evidence;
#[path = "../examples/first_of.rs"]
pub mod first_of;
#[path = "../examples/first_saga.rs"]
pub mod first_saga;
#[path = "../examples/outbox.rs"]
pub mod outbox;
#[path = "../examples/outcomes.rs"]
pub mod outcomes;
#[path = "../examples/own_transaction.rs"]
pub mod own_transaction;
#[path = "../examples/parts.rs"]
pub mod parts;
#[path = "../examples/payloads.rs"]
pub mod payloads;
#[path = "../examples/reviews.rs"]
pub mod reviews;
#[path = "../examples/schedules.rs"]
pub mod schedules;
#[path = "../examples/stopping.rs"]
pub mod stopping;
#[path = "../examples/stores.rs"]
pub mod stores;
#[path = "../examples/tenants.rs"]
pub mod tenants;
#[path = "../examples/transactional.rs"]
pub mod transactional;
#[path = "../examples/versions.rs"]
pub mod versions;
