//! Saga versions and deploys.

pub mod continuation;
pub mod deploys;
pub mod fingerprints;
