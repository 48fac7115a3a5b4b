//! What operators do and arrange. Decides that a deed and its entry in the record are one transaction.

pub(crate) mod act;
pub(crate) mod arranged;
pub(crate) mod messages;
pub(crate) mod read;
pub(crate) mod record;
