//! What operators do and arrange. Decides that a deed and its entry in the record are one transaction.

mod act;
mod arranged;
mod messages;
mod read;
mod record;

pub(crate) use act::{act, change_review, removable, remove};
pub(crate) use messages::{NEXT_NUMBER, settle, undelivered};
pub(crate) use read::{batch, batches, count, describe, described, machines, paused, questions};
pub(crate) use record::read as audit;
