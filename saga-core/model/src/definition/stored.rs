//! The stored form of a definition. Workers write it for programs that do not have the saga's code: the console, the
//! `saga` command, and workers with another version.

use super::{Definition, Node, NodeKind, On, Returned};
use crate::contract::{Idempotency, Reversibility, StepContract};
use serde::{Deserialize, Serialize};

/// A serializable description of a saga's definition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredDefinition {
    /// The saga's name.
    pub saga: String,
    /// The saga's version.
    pub version: u32,
    /// The owner of reviews about steps that declare no owner.
    pub owner: String,
    /// The nodes of the graph. The first is the start.
    pub nodes: Vec<StoredNode>,
    /// The edges of the graph.
    pub edges: Vec<StoredEdge>,
    /// The contracts of the steps and children.
    pub steps: Vec<Promise>,
    /// Whether a step of this saga or of a descendant redacts a value. If so, the saga's input is masked too.
    pub redacts: bool,
    /// The diagram, as Mermaid source.
    pub mermaid: String,
}

/// A node of a stored definition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredNode {
    /// The kind of the node.
    pub shape: Shape,
    /// The label of the node. For a step, this is its name.
    pub text: String,
}

/// The kind of a node in a diagram.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Shape {
    /// The start of the body.
    Start,
    /// A call of a step.
    Step,
    /// A call of a child saga.
    Child,
    /// A signal wait or a sleep.
    Wait,
    /// A journaled value, an undo, a marker or a detached start.
    Value,
    /// A point at which control flow splits or merges.
    Branch,
    /// An end at which the run has completed.
    Completed,
    /// An end at which the run is undone and refused.
    Refused,
    /// An end at which the run may be either completed or refused.
    Ended,
}

/// An edge of a stored definition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredEdge {
    /// The index of the source node.
    pub from: u16,
    /// The index of the target node.
    pub to: u16,
    /// Whether the edge is taken when a step is refused.
    pub refused: bool,
    /// The label of the edge; empty if it has none.
    pub label: String,
}

/// The parts of a step's contract that operator tools need.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promise {
    /// The name of the step.
    pub step: String,
    /// Whether its effect can be undone.
    pub reversibility: Reversibility,
    /// Whether it may be sent twice.
    pub idempotency: Idempotency,
    /// Whether it has a check, which looks up an unknown outcome.
    pub verifiable: bool,
    /// Whether it is declared `retriable`: it succeeds in the end, or a person decides.
    pub retriable: bool,
    /// Whether it is a child saga.
    pub child: bool,
    /// Whether decisions about it need a second person.
    pub two_people: bool,
    /// The owner of reviews about the step. If it is `None`, they go to the saga's owner.
    pub owner: Option<String>,
    /// The names of the masked values. `output` means the step's result.
    pub redacted: Vec<String>,
    /// Whether all values are masked. Set if a child's step redacts a value, which the child may receive or return.
    pub masked: bool,
}

impl StoredDefinition {
    /// Converts a definition to its stored form.
    pub fn of(definition: &Definition) -> StoredDefinition {
        let mut nodes = Vec::new();
        let mut edges = Vec::new();
        for (from, node) in definition.nodes.iter().enumerate() {
            nodes.push(stored_node(definition, node));
            edges.extend(definition.next(from).iter().map(|edge| StoredEdge {
                from: u16::try_from(from).unwrap_or(u16::MAX),
                to: edge.to,
                refused: edge.on == On::Refused,
                label: edge.label.to_owned(),
            }));
        }
        let promise = |step: &'static StepContract| Promise::of(step, definition.child(step.name));
        StoredDefinition {
            saga: definition.name.to_owned(),
            version: definition.version,
            owner: definition.owner.to_owned(),
            nodes,
            edges,
            steps: definition.steps().into_iter().map(promise).collect(),
            redacts: definition.redacts(),
            mermaid: definition.to_string(),
        }
    }

    /// Returns the contract of the step with this name.
    pub fn step(&self, name: &str) -> Option<&Promise> {
        self.steps.iter().find(|promise| promise.step == name)
    }
}

impl Promise {
    fn of(contract: &StepContract, child: Option<&Definition>) -> Promise {
        Promise {
            step: contract.name.to_owned(),
            reversibility: contract.reversibility,
            idempotency: contract.idempotency,
            verifiable: contract.verification.is_some(),
            retriable: contract.retriable,
            child: child.is_some(),
            two_people: contract.two_people,
            owner: contract.owner.map(str::to_owned),
            redacted: contract.redacted.iter().map(|&name| name.to_owned()).collect(),
            masked: child.is_some_and(Definition::redacts),
        }
    }

    /// Returns whether the value with this name may be displayed.
    pub fn shows(&self, name: &str) -> bool {
        !self.masked && !self.redacted.iter().any(|redacted| redacted == name)
    }
}

pub(super) fn stored_node(definition: &Definition, node: &Node) -> StoredNode {
    let (shape, text) = match node.kind {
        NodeKind::Start => (Shape::Start, format!("{} v{}", definition.name, definition.version)),
        NodeKind::Step(contract) => (Shape::Step, contract.name.to_owned()),
        NodeKind::Child { contract, .. } if node.kind.is_detached() => {
            (Shape::Value, format!("start {}", contract.name))
        }
        NodeKind::Child { contract, .. } => (Shape::Child, contract.name.to_owned()),
        NodeKind::Signal { name, .. } => (Shape::Wait, format!("wait for {name}")),
        NodeKind::Sleep => (Shape::Wait, "sleep".to_owned()),
        NodeKind::Value(_) => (Shape::Value, node.kind.value()),
        NodeKind::NotJournaled(name) => (Shape::Value, name.to_owned()),
        NodeKind::Branch(label) => (Shape::Branch, label.to_owned()),
        NodeKind::Fork => (Shape::Branch, "side by side".to_owned()),
        NodeKind::BranchEnd => (Shape::Branch, String::new()),
        NodeKind::Joined => (Shape::Branch, "all done".to_owned()),
        NodeKind::Return(Returned::Ok) => (Shape::Completed, "completed".to_owned()),
        NodeKind::Return(Returned::Err) => (Shape::Refused, "undone and refused".to_owned()),
        NodeKind::Return(Returned::Either) => (Shape::Ended, "completed, or undone and refused".to_owned()),
    };
    StoredNode { shape, text }
}
