//! Puts the machine of each part into the place where a body calls it. The order rules, the fingerprint and the picture then see one machine.
//!
//! The states keep the order of the text, on which the rules about branches rely.

use super::flow::same_text;
use super::{Definition, Edge, LONGEST_BODY, Node, NodeKind, On, Returned};
use crate::contract::{Idempotency, Reversibility, StepContract};

const MOST_EDGES: usize = 4 * LONGEST_BODY;

/// Marks the call of a part. No module has this name.
const PART: StepContract = StepContract::plain("", "a part", Reversibility::ReadOnly, Idempotency::Idempotent);

/// The call of a part, in a machine as its author wrote it.
pub(crate) const fn part_node(definition: &'static Definition) -> NodeKind {
    NodeKind::Child { contract: &PART, definition }
}

impl Definition {
    /// The machine of the part that is called at this node.
    pub(super) const fn part_at(&self, index: usize) -> Option<&'static Definition> {
        match self.nodes[index].kind {
            NodeKind::Child { contract, definition } if same_text(contract.module, PART.module) => Some(definition),
            _ => None,
        }
    }

    /// How many states this node becomes.
    pub(super) const fn spliced_length(&self, index: usize) -> usize {
        match self.part_at(index) {
            Some(part) => part.nodes.len(),
            None => 1,
        }
    }

    /// The first of them.
    pub(super) const fn spliced_index(&self, index: usize) -> usize {
        let (mut spliced, mut node) = (0, 0);
        while node < index {
            spliced += self.spliced_length(node);
            node += 1;
        }
        spliced
    }
}

/// Room for a machine with its parts in place.
pub(crate) struct Spliced {
    nodes: [Node; LONGEST_BODY],
    edges: [Edge; MOST_EDGES],
    node_count: usize,
    edge_count: usize,
}

impl Spliced {
    pub(crate) const fn of(written: &Definition) -> Spliced {
        let mut spliced = Spliced {
            nodes: [Node { kind: NodeKind::Start, first: 0, edges: 0 }; LONGEST_BODY],
            edges: [Edge { to: 0, on: On::Any, label: "" }; MOST_EDGES],
            node_count: 0,
            edge_count: 0,
        };
        let mut index = 0;
        while index < written.nodes.len() {
            match written.part_at(index) {
                Some(part) => spliced.add_part(written, index, part),
                None => {
                    spliced.add_node(written.nodes[index].kind);
                    spliced.add_edges(written, index, None);
                }
            }
            index += 1;
        }
        spliced
    }

    /// The machine, with what `written` declares.
    pub(crate) const fn definition(&'static self, written: &Definition) -> Definition {
        Definition {
            nodes: self.nodes.split_at(self.node_count).0,
            edges: self.edges.split_at(self.edge_count).0,
            ..*written
        }
    }

    const fn add_part(&mut self, written: &Definition, call: usize, part: &Definition) {
        let (first, mut index) = (self.node_count as u16, 0);
        while index < part.nodes.len() {
            match part.nodes[index].kind {
                NodeKind::Start => self.add_node(NodeKind::Branch(part.name)),
                NodeKind::Return(returned) => {
                    self.add_node(NodeKind::Branch(match returned {
                        Returned::Ok => "returns Ok",
                        Returned::Err => "returns Err",
                        Returned::Either => "returns",
                    }));
                    self.add_edges(written, call, Some(returned));
                }
                kind => self.add_node(kind),
            }
            let (next, mut edge) = (part.next(index), 0);
            while edge < next.len() {
                self.add_edge(Edge { to: first + next[edge].to, ..next[edge] });
                edge += 1;
            }
            index += 1;
        }
    }

    /// The transitions that leave a node as it was written. For the end of a part: those that fit what it has `returned`.
    const fn add_edges(&mut self, written: &Definition, index: usize, returned: Option<Returned>) {
        let (next, mut edge) = (written.next(index), 0);
        while edge < next.len() {
            let Edge { to, on, label } = next[edge];
            let to = written.spliced_index(to as usize) as u16;
            match (returned, on) {
                (None, _) => self.add_edge(Edge { to, on, label }),
                (Some(Returned::Ok), On::Refused) | (Some(Returned::Err), On::Done) => {}
                (Some(_), _) => self.add_edge(Edge { to, on: On::Any, label }),
            }
            edge += 1;
        }
    }

    const fn add_node(&mut self, kind: NodeKind) {
        assert!(
            self.node_count < LONGEST_BODY,
            "with its parts, this body has more than 256 states: make one of them a child"
        );
        self.nodes[self.node_count] = Node { kind, first: self.edge_count as u16, edges: 0 };
        self.node_count += 1;
    }

    const fn add_edge(&mut self, edge: Edge) {
        assert!(
            self.edge_count < MOST_EDGES,
            "with its parts, this body has more than 1024 transitions: make one of them a child"
        );
        self.edges[self.edge_count] = edge;
        self.edge_count += 1;
        self.nodes[self.node_count - 1].edges += 1;
    }
}
