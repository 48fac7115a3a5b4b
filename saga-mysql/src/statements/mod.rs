//! The SQL for everything that the kernel asks of a backend.

mod changes;
pub(crate) mod claim;
mod filter;
mod load;
pub(crate) mod messages;
mod mutation;
mod query;
mod select;
mod transaction;
pub(crate) mod workers;

pub(crate) use query::{STATE_INDEX, orphans};
pub(crate) use transaction::{Tx, now};
