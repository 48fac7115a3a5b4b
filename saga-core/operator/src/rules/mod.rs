//! Checks that both actions and views need. Each file states its rule first.

pub(crate) mod approval;
mod deployed;
pub(crate) mod family;
pub(crate) mod keys;
pub(crate) mod recovery;
pub(crate) mod restart;
pub(crate) mod retry;
pub(crate) mod validation;
