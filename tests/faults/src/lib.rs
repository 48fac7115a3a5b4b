//! What tests of whole runs share: a remote that keeps a ledger and misbehaves as it is told, and a store with something
//! before it. Knows no saga and no test.

pub mod intercept;
pub mod kills;
mod people;
mod remote;
mod wait;

pub use people::person;
pub use remote::{Act, FakeRemote, Look, RemoteError, Sent};
