//! The checked machine of a saga as a value: its states, transitions, waits and the class of every step.
//!
//! Decides what the shape of a saga is and what its fingerprint covers. Knows contracts; knows no journal and no run.
//! `#[saga]` reads the control flow of the body and writes this as a constant; the compile-time rules, the console's
//! picture and the guard of running instances all read the same value.

mod check;
pub(crate) mod const_str;
mod continued_child;
mod continues;
mod family;
mod fingerprint;
mod flow;
mod markers;
mod mermaid;
mod node_set;
#[doc(hidden)]
pub mod notes;
#[doc(hidden)]
pub mod outline;
mod parts;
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
pub use parts::{Spliced, SplicedNotes, part_node};
pub use stored::{Promise, Shape, StoredDefinition, StoredEdge, StoredNode};
pub use values::{SignalNotes, StepNotes, Values};

use crate::contract::{Reversibility, StepContract};
use core::time::Duration;

/// A saga's machine. `#[saga]` writes it; `SagaType::DEFINITION` is where it is found.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Definition {
    /// The saga's name in the journal: the name of the function.
    pub name: &'static str,
    /// Raised by its author whenever the body changes in a way that running instances cannot follow.
    pub version: u32,
    /// Who is asked when evidence runs out and the step names nobody.
    pub owner: &'static str,
    /// How long forward work may go on, counted from the start.
    pub deadline: Option<Duration>,
    /// The states; the first is the start.
    pub nodes: &'static [Node],
    /// The transitions, those of each state together.
    pub edges: &'static [Edge],
}

/// One state of the machine.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Node {
    /// What happens here.
    pub kind: NodeKind,
    /// Its first transition among those of the definition.
    pub first: u16,
    /// How many leave it.
    pub edges: u16,
}

/// What happens in a state.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum NodeKind {
    /// The beginning; always node 0.
    Start,
    /// A step is called.
    Step(&'static StepContract),
    /// Another saga runs as a child of this one; or detached, if its contract says that it stays.
    Child {
        /// What that promises, in the words of a step.
        contract: &'static StepContract,
        /// Its machine.
        definition: &'static Definition,
    },
    /// A signal is awaited.
    Signal {
        /// The signal type's name.
        name: &'static str,
        /// Whether the wait ends by itself (`within`) or was declared endless (`forever`).
        bounded: bool,
    },
    /// Time passes.
    Sleep,
    /// A journaled value is drawn: `now` or `new_uuid`. Any other name is that of the step whose effect is undone here,
    /// or `undo` where that cannot be told. A name with a space marks a place, such as `begin again`.
    Value(&'static str),
    /// The flow divides or meets: `if`, `match`, the head or the end of a loop.
    Branch(&'static str),
    /// Branches begin here, each behind one transition; they go on side by side.
    Fork,
    /// One of these branches came to its end with `Ok`.
    BranchEnd,
    /// All of them did.
    Joined,
    /// The body returns.
    Return(Returned),
    /// Something that the macro let through but that is neither a step nor a wait: the name of a saga, or nothing.
    /// Always a fault.
    NotJournaled(&'static str),
}

impl NodeKind {
    /// How soon an undo of what happens here has to begin, if it can be undone only for a time: one attempt has to fit
    /// into that.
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

    /// The promise of what is called here: a step's, or a child's.
    pub const fn contract(&self) -> Option<&'static StepContract> {
        match self {
            NodeKind::Step(contract) | NodeKind::Child { contract, .. } => Some(*contract),
            _ => None,
        }
    }

    /// Whether another saga starts here that goes on by itself.
    const fn is_detached(&self) -> bool {
        matches!(self, NodeKind::Child { contract: StepContract { reversibility: Reversibility::Kept, .. }, .. })
    }

    /// The same wait without an end. Used by generated code where neither `within` nor `forever` is said.
    pub const fn endless(self) -> NodeKind {
        match self {
            NodeKind::Signal { name, .. } => NodeKind::Signal { name, bounded: false },
            other => other,
        }
    }
}

/// What a body returns at one place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Returned {
    /// `Ok(..)`.
    Ok,
    /// `Err(..)`, or `?`.
    Err,
    /// An expression that does not say: the check assumes that it may be an error.
    Either,
}

/// A transition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Edge {
    /// The node it leads to.
    pub to: u16,
    /// When it is taken.
    pub on: On,
    /// The words on the arrow: an arm's pattern, `else`, or nothing.
    pub label: &'static str,
}

/// When a transition is taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum On {
    /// Always, or by a condition that only the running body knows.
    Any,
    /// The step completed.
    Done,
    /// The step is known not to be applied: `Err`.
    Refused,
}

impl Definition {
    /// The transitions that leave a state; none where there is no such state.
    pub const fn next(&self, node: usize) -> &'static [Edge] {
        if node >= self.nodes.len() {
            return &[];
        }
        let Node { first, edges, .. } = self.nodes[node];
        self.edges.split_at(first as usize).1.split_at(edges as usize).0
    }

    /// Whether a step of it, or of a child of it, masks something.
    pub fn redacts(&self) -> bool {
        self.steps().iter().any(|step| !step.redacted.is_empty()) || self.children().any(Definition::redacts)
    }

    /// A step of it, or of a child of it, that redacts a value with one of these names; and that name.
    const fn redactor_of(&self, names: &[&str]) -> Option<(&'static str, &'static str)> {
        let mut node = 0;
        while node < self.nodes.len() {
            match self.nodes[node].kind {
                NodeKind::Child { definition, .. } if let Some(found) = definition.redactor_of(names) => {
                    return Some(found);
                }
                NodeKind::Step(step) => {
                    let mut redacted = step.redacted;
                    while let [name, others @ ..] = redacted {
                        if const_str::is_among(name, names) {
                            return Some((step.name, *name));
                        }
                        redacted = others;
                    }
                }
                _ => {}
            }
            node += 1;
        }
        None
    }

    /// Whether branches may go on side by side.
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

    /// Whether its body can call `again`.
    pub const fn is_endless(&self) -> bool {
        self.has_mark(markers::AGAIN)
    }

    /// Whether its body can withdraw calls: those of a branch that loses a race, or of an `undo_on_error!` block.
    pub(crate) const fn has_races(&self) -> bool {
        self.has_mark(markers::RACE) || self.has_mark(markers::BLOCK)
    }

    /// The name of the step or child that is called at a node; empty for any other node.
    const fn name_at(&self, node: usize) -> &'static str {
        match self.nodes[node].kind {
            NodeKind::Step(contract) | NodeKind::Child { contract, .. } => contract.name,
            _ => "",
        }
    }

    /// Whether there is an irreversible step in it, or in a child of it.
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

    /// The contracts of all steps and children, each once, in the order in which they first appear.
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

    /// How soon an undo of all that it did has to begin, counted from its start, where one of its steps can be undone
    /// only for a time.
    pub const fn undone_within(&self) -> Option<Duration> {
        let (mut shortest, mut node): (Option<Duration>, usize) = (None, 0);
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

    /// Whether this effect may still be there, with its time for an undo over, when the deadline of the saga has it
    /// undone.
    #[doc(hidden)]
    pub const fn may_undo_too_late(&self, kind: &NodeKind) -> bool {
        match (kind.undone_within(), self.deadline) {
            (None, _) => false,
            (Some(_), None) => true,
            (Some(within), Some(deadline)) => deadline.as_nanos() > within.as_nanos(),
        }
    }

    /// The contract of the step, or of the child, with this journal name.
    pub fn step(&self, name: &str) -> Option<&'static StepContract> {
        self.nodes
            .iter()
            .find_map(|node| node.kind.contract().filter(|contract| contract.name == name && !node.kind.is_detached()))
    }

    /// The machine of the child with this name.
    pub fn child(&self, name: &str) -> Option<&'static Definition> {
        self.children().find(|child| child.name == name)
    }

    /// The machines of its children, once for each place where one begins.
    pub fn children(&self) -> impl Iterator<Item = &'static Definition> {
        self.nodes.iter().filter_map(|node| match node.kind {
            NodeKind::Child { definition, .. } => Some(definition),
            _ => None,
        })
    }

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

    /// The names of the signals that it waits for, each once.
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
