//! The engine enforces what steps and sagas declare: `requires`, `provisional`, `keeps` and `once`.

pub mod containers;
pub mod duplicates;
pub mod guards;
pub mod items;
pub mod leftovers;
pub mod once;
pub mod once_lifetime;
pub mod once_waits;
pub mod replaced;
pub mod steps;
pub mod unseen;
