//! The Rust path that a worker stores with the description of a saga.

use serde::{Deserialize, Serialize};

/// The place of a saga in a worker's code. It only serves a log line: a path changes with every rename of a package or
/// a module, so it does not identify a saga.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Origin {
    /// The Rust path of the saga.
    pub path: String,
    /// A worker of 0.1.3 may share the store, in a deploy or after a rollback. It needs this list of environment types
    /// to read the description. It takes a saga whose list is empty for its own, whatever the path.
    #[serde(default)]
    environments: Vec<String>,
}

impl Origin {
    /// Returns the origin of the saga at `path`.
    pub fn new(path: &str) -> Origin {
        Origin { path: path.to_owned(), environments: Vec::new() }
    }
}
