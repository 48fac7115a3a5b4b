//! Saga versions and deploys.

pub mod continuation;
pub mod deploys;
pub mod fingerprints;
pub mod library;
pub mod library_releases;
pub mod lock_file;
pub mod locked_keys;
pub mod locked_types;
pub mod release_advice;
pub mod since_in_a_part;
