//! Saga definitions: the graph of a saga's steps and waits, and its fingerprint.
//!
//! `#[saga]` derives a [`Definition`] constant from the body's control flow. The compile-time checks, the console's
//! diagram and the version check for open runs all use that value.

pub use crate::legacy::{Blueprint, BlueprintEdge, BlueprintNode};
pub use saga_model::definition::{
    Checked, Definition, Edge, Fault, Fingerprint, Flow, LONGEST_BODY, Node, NodeKind, On, Promise, Returned, Shape,
    StoredDefinition, StoredEdge, StoredNode, can_be_required, required,
};
