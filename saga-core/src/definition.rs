//! The checked machine of a saga as a value: its states, transitions, waits and the class of every step.
//!
//! Decides what the shape of a saga is and what its fingerprint covers. Knows contracts; knows no journal and no run.
//! `#[saga]` reads the control flow of the body and writes this as a constant; the compile-time rules, the console's
//! picture and the guard of running instances all read the same value.

#[allow(deprecated, reason = "released names")]
pub use crate::legacy::{Blueprint, BlueprintEdge, BlueprintNode};
pub use saga_model::definition::{
    Checked, Definition, Edge, Fault, Fingerprint, Flow, LONGEST_BODY, Node, NodeKind, On, Promise, Returned, Shape,
    StoredDefinition, StoredEdge, StoredNode, can_be_required, required,
};
