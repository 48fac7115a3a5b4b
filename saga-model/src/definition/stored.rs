//! The definition of a saga for programs that do not have its code: the console, the `saga` command, a worker with
//! another version. Workers leave it in the store.

use super::{Definition, Node, NodeKind, On, Returned};
use crate::contract::{Idempotency, Reversibility, StepContract};
use serde::{Deserialize, Serialize};

/// The definition of a saga as a value that can be stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredDefinition {
    /// The saga's name.
    pub saga: String,
    /// Its version.
    pub version: u32,
    /// The owner of reviews about steps that declare no owner.
    pub owner: String,
    /// The states; the first is the start.
    pub nodes: Vec<StoredNode>,
    /// The transitions.
    pub edges: Vec<StoredEdge>,
    /// What each of its steps and children declares.
    pub steps: Vec<Promise>,
    /// Whether one of its steps, or of its children's steps, has secret values. Then the input of the saga is masked,
    /// too.
    pub redacts: bool,
    /// Its diagram, as Mermaid text.
    pub mermaid: String,
}

/// One state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredNode {
    /// What happens here.
    pub shape: Shape,
    /// The words on it; of a step, its name.
    pub text: String,
}

/// What happens in a state, as far as a picture tells it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Shape {
    /// The beginning.
    Start,
    /// A step.
    Step,
    /// Another saga.
    Child,
    /// It waits.
    Wait,
    /// A value is drawn.
    Value,
    /// The flow divides or meets.
    Branch,
    /// The end: all steps applied.
    Completed,
    /// The end: undone.
    Refused,
    /// The end: one of both.
    Ended,
}

/// A transition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredEdge {
    /// The state it leaves.
    pub from: u16,
    /// The state it leads to.
    pub to: u16,
    /// Whether it is taken when a step is refused.
    pub refused: bool,
    /// The words on it.
    pub label: String,
}

/// What a step declares, as far as people need it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promise {
    /// The step.
    pub step: String,
    /// Whether its effect can be undone.
    pub reversibility: Reversibility,
    /// Whether it may be sent twice.
    pub idempotency: Idempotency,
    /// Whether it has a check, which looks up an unknown outcome.
    pub verifiable: bool,
    /// Whether it is declared `retriable`: it succeeds in the end, or a person decides.
    pub retriable: bool,
    /// Whether it is a saga of its own.
    pub child: bool,
    /// Whether decisions about it need a second person.
    pub two_people: bool,
    /// The owner of reviews about it; the saga's owner if none.
    pub owner: Option<String>,
    /// Which of its values are masked; `output` is what it returns.
    pub redacted: Vec<String>,
    /// Whether all of them are: those of a child one of whose steps masks something are what it hands on to them.
    pub masked: bool,
}

impl StoredDefinition {
    /// Makes the value from a definition.
    pub fn of(definition: &Definition) -> StoredDefinition {
        let (mut nodes, mut edges) = (Vec::new(), Vec::new());
        for (from, node) in definition.nodes.iter().enumerate() {
            nodes.push(drawn(definition, node));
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

    /// What the step with this name declares.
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

    /// Whether the value with this name may be shown.
    pub fn shows(&self, name: &str) -> bool {
        !self.masked && !self.redacted.iter().any(|redacted| redacted == name)
    }
}

fn drawn(definition: &Definition, node: &Node) -> StoredNode {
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
