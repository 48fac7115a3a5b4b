//! What people met in production, played against every store, with one worker and with three. A file for each kind of fault;
//! the list that the book shows stands beside the tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod again;
mod cancel;
mod children;
mod contention;
mod ends;
mod features;
mod harness;
mod leases;
mod operators;
mod order;
mod outcomes;
mod payloads;
mod recovery;
mod registry;
mod replayed;
mod signals;
mod steps;
mod table;
mod time;
mod undo;
mod unseen;
mod unsent;
mod versions;
