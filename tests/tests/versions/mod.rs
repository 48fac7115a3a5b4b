//! Saga versions and deploys.

pub mod continuation;
pub mod deploys;
pub mod fingerprints;
pub mod since_in_a_part;
