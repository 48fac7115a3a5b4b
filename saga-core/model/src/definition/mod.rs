//! Saga definitions: the control-flow graph of a body, with the contract of every step.
//!
//! `#[saga]` derives the graph from the body and emits it as a constant. The compile-time checks, the console's diagram
//! and the fingerprint that protects open runs all use this one value.

mod check;
pub(crate) mod const_str;
mod continues;
mod family;
mod fingerprint;
mod flow;
mod keeps;
mod markers;
mod mermaid;
mod node_set;
#[doc(hidden)]
pub mod notes;
#[doc(hidden)]
mod origin;
pub mod outline;
mod parts;
mod reach;
mod revision;
mod states;
mod stored;
mod values;

#[doc(hidden)]
pub use check::PartSummary;
pub use check::{Checked, can_be_required, required};
pub use family::Lasting;
pub use fingerprint::Fingerprint;
#[cfg(feature = "fuzzing")]
pub use flow::DEADLINE;
pub use flow::{Fault, Flow};
pub use markers::{ANSWERS, SHOWS, SINCE};
pub use node_set::LONGEST_BODY;
pub(crate) use node_set::{Follow, NodeSet};
pub use origin::Origin;
pub use parts::{Spliced, SplicedNotes, part_node};
pub use revision::{Difference, PartVersions, Revision};
pub use states::{CallVariant, States};
pub use stored::{Promise, Shape, StoredDefinition, StoredEdge, StoredNode};
pub use values::{LimitNotes, OnceNotes, ResultShapes, Revealed, SignalNotes, StepNotes, Values};

use crate::contract::{Reversibility, StepContract};
use core::time::Duration;
use std::collections::BTreeSet;

/// The control-flow graph and the settings of a saga. `#[saga]` generates it as `SagaType::DEFINITION`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Definition {
    /// The saga's name in the journal: the name of the function.
    pub name: &'static str,
    /// The version, which the author increments whenever the body changes in a way that open runs cannot replay.
    pub version: u32,
    /// The owner of reviews about steps that declare no owner.
    pub owner: &'static str,
    /// The time limit for forward progress, counted from the start of the run.
    pub deadline: Option<Duration>,
    /// The nodes of the graph. The first is the start.
    pub nodes: &'static [Node],
    /// The edges of the graph, grouped by the node that they leave.
    pub edges: &'static [Edge],
}

/// A node of the graph.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Node {
    /// The operation at this node.
    pub kind: NodeKind,
    /// The index of the node's first outgoing edge in [`Definition::edges`].
    pub first: u16,
    /// The number of outgoing edges.
    pub edges: u16,
}

/// The operation at a node.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum NodeKind {
    /// The start of the body; always node 0.
    Start,
    /// A step is called.
    Step(&'static StepContract),
    /// Another saga runs as a child, or detached if the reversibility of its contract is `Kept`.
    Child {
        /// The contract of the saga, as if it were a step.
        contract: &'static StepContract,
        /// The definition of the saga.
        definition: &'static Definition,
    },
    /// A signal is awaited.
    Signal {
        /// The signal type's name.
        name: &'static str,
        /// `true` if the wait has a timeout or is explicitly `forever()`. `false` is a compile error.
        bounded: bool,
    },
    /// The body sleeps.
    Sleep,
    /// A node whose name says what it is. `now` and `new_uuid` generate a journaled value. A name with a space is a
    /// marker, such as `begin again`. Any other name is the step that is undone here, or `undo` if that is unknown.
    Value(&'static str),
    /// Control flow splits or merges: `if`, `match`, or the head or end of a loop.
    Branch(&'static str),
    /// Concurrent branches start, one for each outgoing edge.
    Fork,
    /// A branch of a fork ends with `Ok`.
    BranchEnd,
    /// All branches of a fork have ended with `Ok`.
    Joined,
    /// The body returns.
    Return(Returned),
    /// An awaited future that is neither a step nor a wait, which is always an error. The string selects the message:
    /// `saga`, `part` or `again` (for `continue_as_new`) if one of those is misused, and empty for any other future.
    NotJournaled(&'static str),
}

impl NodeKind {
    /// Returns the time within which the undo of this node must start, or `None` if there is no limit. This is the
    /// step's undo window, minus the timeout of one attempt.
    pub const fn undone_within(&self) -> Option<Duration> {
        match self {
            NodeKind::Step(contract) => match contract.undone_within() {
                Some(within) => Some(within.saturating_sub(contract.timeout)),
                None => None,
            },
            NodeKind::Child { definition, .. } if !self.is_detached() => definition.undone_within(),
            _ => None,
        }
    }

    /// Returns the contract of the step or child that is called here.
    pub const fn contract(&self) -> Option<&'static StepContract> {
        match self {
            NodeKind::Step(contract) | NodeKind::Child { contract, .. } => Some(*contract),
            _ => None,
        }
    }

    const fn is_detached(&self) -> bool {
        matches!(self, NodeKind::Child { contract: StepContract { reversibility: Reversibility::Kept, .. }, .. })
    }

    /// Clears the `bounded` flag of a wait. Generated code calls this if the wait has neither a timeout nor `forever`.
    pub const fn endless(self) -> NodeKind {
        match self {
            NodeKind::Signal { name, .. } => NodeKind::Signal { name, bounded: false },
            other => other,
        }
    }
}

/// The result that a body returns at one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Returned {
    /// `Ok(..)`.
    Ok,
    /// `Err(..)`, or `?`.
    Err,
    /// Any other expression. The checks assume that it may be an error.
    Either,
}

/// An edge of the graph.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Edge {
    /// The index of the target node.
    pub to: u16,
    /// The condition under which the edge is taken.
    pub on: On,
    /// The label in a diagram: the pattern of a match arm, `else`, or an empty string.
    pub label: &'static str,
}

/// The condition under which an edge is taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum On {
    /// Always, or under a condition that is known only at run time.
    Any,
    /// The step completed.
    Done,
    /// The step returned `Err`, so its effect is known not to exist.
    Refused,
}

impl Definition {
    /// Returns the outgoing edges of a node, or an empty slice if the node does not exist.
    pub const fn next(&self, node: usize) -> &'static [Edge] {
        if node >= self.nodes.len() {
            return &[];
        }
        let Node { first, edges, .. } = self.nodes[node];
        self.edges.split_at(first as usize).1.split_at(edges as usize).0
    }

    /// Returns the indices of the edges that only a successful step takes.
    #[doc(hidden)]
    pub fn success_edges(&self) -> BTreeSet<usize> {
        (0..self.edges.len()).filter(|edge| self.edges[*edge].on == On::Done).collect()
    }

    /// Returns whether a step of this saga or of a descendant redacts a value.
    pub fn redacts(&self) -> bool {
        self.steps().iter().any(|step| !step.redacted.is_empty()) || self.children().any(Definition::redacts)
    }

    /// Finds a step of this saga or of a descendant that redacts one of `names`. Returns the step and that name.
    #[doc(hidden)]
    pub const fn redactor_of(&self, names: &[&str]) -> Option<(&'static str, &'static str)> {
        let mut node = 0;
        while node < self.nodes.len() {
            match self.nodes[node].kind {
                NodeKind::Child { definition, .. } if let Some(found) = definition.redactor_of(names) => {
                    return Some(found);
                }
                NodeKind::Step(step) => {
                    let mut index = 0;
                    while let Some(name) = step.redacted_name(index) {
                        if const_str::is_among(name, names) {
                            return Some((step.name, name));
                        }
                        index += 1;
                    }
                }
                _ => {}
            }
            node += 1;
        }
        None
    }

    /// Returns whether the body has concurrent branches.
    pub fn has_branches(&self) -> bool {
        self.nodes.iter().any(|node| matches!(node.kind, NodeKind::Fork))
    }

    const fn has_mark(&self, mark: &str) -> bool {
        let mut node = 0;
        let count = self.nodes.len();
        while node < count
            && !matches!(self.nodes[node].kind, NodeKind::Value(name) if const_str::same_text(name, mark))
        {
            node += 1;
        }
        node < count
    }

    /// Returns whether the body can call `continue_as_new`.
    pub const fn is_endless(&self) -> bool {
        self.has_mark(markers::AGAIN)
    }

    /// Returns whether the body can withdraw calls: those of a losing race branch, or of an `undo_on_error!` block.
    pub(crate) const fn has_races(&self) -> bool {
        self.has_mark(markers::RACE) || self.has_mark(markers::BLOCK)
    }

    /// Returns the name of the step or child that a node calls, or an empty string for any other node.
    const fn name_at(&self, node: usize) -> &'static str {
        match self.nodes[node].kind {
            NodeKind::Step(contract) | NodeKind::Child { contract, .. } => contract.name,
            _ => "",
        }
    }

    /// Returns whether this saga or a descendant has an irreversible step.
    pub const fn has_pivot(&self) -> bool {
        let mut node = 0;
        while node < self.nodes.len() {
            if let Some(contract) = self.nodes[node].kind.contract()
                && contract.is_irreversible()
            {
                return true;
            }
            node += 1;
        }
        false
    }

    /// Returns the distinct contracts of all steps and children, in the order of their first call.
    pub fn steps(&self) -> Vec<&'static StepContract> {
        let mut steps: Vec<&'static StepContract> = Vec::new();
        for node in self.nodes {
            if let Some(contract) = node.kind.contract()
                && !node.kind.is_detached()
                && !steps.iter().any(|known| known.id() == contract.id())
            {
                steps.push(contract);
            }
        }
        steps
    }

    /// Returns the shortest [`NodeKind::undone_within`] of any node: the time within which an unwind must start.
    pub const fn undone_within(&self) -> Option<Duration> {
        let mut shortest: Option<Duration> = None;
        let mut node = 0;
        while node < self.nodes.len() {
            if let Some(here) = self.nodes[node].kind.undone_within()
                && !matches!(shortest, Some(known) if known.as_nanos() <= here.as_nanos())
            {
                shortest = Some(here);
            }
            node += 1;
        }
        shortest
    }

    /// Returns whether the saga's deadline may trigger the undo of this node after its undo window has closed.
    #[doc(hidden)]
    pub const fn may_undo_too_late(&self, kind: &NodeKind) -> bool {
        match (kind.undone_within(), self.deadline) {
            (None, _) => false,
            (Some(_), None) => true,
            (Some(within), Some(deadline)) => deadline.as_nanos() > within.as_nanos(),
        }
    }

    /// Returns the contract of the step or child with this journal name.
    pub fn step(&self, name: &str) -> Option<&'static StepContract> {
        self.nodes
            .iter()
            .find_map(|node| node.kind.contract().filter(|contract| contract.name == name && !node.kind.is_detached()))
    }

    /// Returns the definition of the child with this name.
    pub fn child(&self, name: &str) -> Option<&'static Definition> {
        self.children().find(|child| child.name == name)
    }

    /// Returns the definitions of the children and detached sagas, once for each node that starts one.
    pub fn children(&self) -> impl Iterator<Item = &'static Definition> {
        self.nodes.iter().filter_map(|node| match node.kind {
            NodeKind::Child { definition, .. } => Some(definition),
            _ => None,
        })
    }

    /// Returns whether the body waits for the signal with this name.
    #[doc(hidden)]
    pub const fn waits_for(&self, signal: &str) -> bool {
        let mut node = 0;
        while node < self.nodes.len()
            && !matches!(self.nodes[node].kind, NodeKind::Signal { name, .. } if const_str::same_text(name, signal))
        {
            node += 1;
        }
        node < self.nodes.len()
    }

    /// Returns the distinct names of the signals that the body waits for.
    pub fn signals(&self) -> Vec<&'static str> {
        let mut names: Vec<&'static str> = Vec::new();
        for node in self.nodes {
            if let NodeKind::Signal { name, .. } = node.kind
                && !names.contains(&name)
            {
                names.push(name);
            }
        }
        names
    }
}
