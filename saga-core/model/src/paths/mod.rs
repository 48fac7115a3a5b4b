//! Finds the paths through a saga's graph that explain a journal.
//!
//! A journal names each call, but not its node. The console's diagram and a run's typed state both need that node, and
//! both get it from [`agreement`].

mod calls;
mod graph;
mod machine;
mod search;

pub use calls::{Call, Operation, calls};
pub use graph::{Fork, Graph, Role};
pub use search::{Agreement, Ending, agreement, by_name};
