//! The tests of backlogs, breakers, counts, restores, keys, transactions and the outbox that every SQL store must pass.
//!
//! The test binary of each store includes this module. Its module `database` adapts the driver. Tests of one database's
//! own behaviour stay in that store's crate.

mod backlog;
mod breakers;
mod caller_transactions;
mod counts;
mod dead_letters;
mod deadlocks;
pub(crate) mod messages;
pub(crate) mod outbox;
mod recovery;
mod relay;
pub(crate) mod restores;
pub(crate) mod start_keys;
mod steps;
mod typed_states;
