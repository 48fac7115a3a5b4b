//! Reports in which a provider states whether an effect was applied.

pub mod attempts;
pub mod outcomes;
