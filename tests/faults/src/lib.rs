//! What the tests of all crates share: a fake remote with a ledger, an interceptor for stores, worker processes, and waiting with a
//! time limit. Knows no saga and no test.

pub mod intercept;
pub mod kills;
mod people;
mod remote;
pub mod shop;
mod wait;
mod writes;

pub use people::person;
pub use remote::{Act, FakeRemote, Look, RemoteError, Sent};
pub use wait::poll_interval;
pub use writes::append_entry;
