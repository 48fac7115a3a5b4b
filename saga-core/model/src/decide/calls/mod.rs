//! The calls of the body: replaying those in the journal, starting new ones, and driving waits, races and children.

pub(crate) mod children;
pub(crate) mod deadline;
pub(crate) mod declarations;
pub(crate) mod identities;
pub(crate) mod new_calls;
pub(crate) mod races;
pub(crate) mod requests;
pub(crate) mod waits;
