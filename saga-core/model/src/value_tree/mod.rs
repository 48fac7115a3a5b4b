//! Compares journaled values by their meaning under the current Rust types.
//!
//! A value is deserialized and serialized into a [`ValueTree`]. That fills in defaults, resolves aliases and drops
//! unknown fields. Unlike JSON, the tree tells a hash set from a list, and the name of a field from the key of a map.

mod serializer;
mod tree;

pub use tree::ValueTree;
pub(crate) use tree::{Key, Segment};
