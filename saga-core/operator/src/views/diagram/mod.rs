//! The diagram of a saga, and the position of a run in it.
//!
//! A journal names each call, but not its node. `saga_model::paths` therefore finds every path through the graph that
//! explains the journal. A node or an edge counts as passed only if all those paths pass it.

mod labels;
mod marks;
mod possible;

pub use marks::{Here, Mark, Visit};

use saga_model::contract::Reversibility;
use saga_model::definition::{Shape, StoredDefinition, Values};
use saga_model::journal::Run;
use saga_model::paths::{Agreement, Fork, Graph, Role};
use saga_store::StoredEntry;
use std::collections::BTreeSet;

/// The graph of a saga, prepared for drawing.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Diagram {
    /// The nodes, in source order. The first is the start.
    pub nodes: Vec<Node>,
    /// The edges between them.
    pub edges: Vec<Edge>,
    /// Whether the diagram is of a run whose path was found. If not, it marks only calls with a unique name.
    pub is_traced: bool,
}

/// A node of a [`Diagram`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Node {
    /// The kind of the node.
    pub kind: Kind,
    /// The label. For a step or child, this is its name.
    pub text: String,
    /// The variant of the saga's state type that stands for this step, wait, child or part, if the saga has such a type.
    pub state: Option<String>,
    /// A short explanation, such as a step's reversibility; empty if there is none.
    pub caption: &'static str,
    /// The state of the run at this node.
    pub mark: Mark,
}

/// The kind of a [`Node`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// The start of the body.
    Start,
    /// A step.
    Step,
    /// A child saga.
    Child,
    /// A sleep, or a wait for a signal.
    Wait,
    /// A condition, a loop, a value or a marker.
    Control,
    /// The point at which concurrent branches start or meet.
    Gateway,
    /// An end that may complete the run.
    End,
    /// An end at which the run is undone.
    Refusal,
}

/// An edge of a [`Diagram`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Edge {
    /// The index of the source node.
    pub from: usize,
    /// The index of the target node.
    pub to: usize,
    /// The case in which the edge is taken, in words; empty if it has no label.
    pub label: String,
    /// The label as the saga's code has it.
    pub pattern: String,
    /// Whether the edge is taken when a step is refused.
    pub is_refusal: bool,
    /// Whether the journal proves that the run took it.
    pub is_taken: bool,
}

impl Diagram {
    /// Returns the diagram of a definition, without a run.
    pub fn of(definition: &StoredDefinition) -> Diagram {
        Diagram::described(definition, "")
    }

    /// Like [`Diagram::of`], with the names of the state type from the saga's stored description.
    #[doc(hidden)]
    pub fn described(definition: &StoredDefinition, description: &str) -> Diagram {
        let values = Values::read(description).unwrap_or_default();
        Diagram::build(definition, &values, &Graph::of(definition, &BTreeSet::new()), &[], &Agreement::default())
    }

    /// Returns the diagram of a run.
    #[doc(hidden)]
    pub fn of_run(
        definition: &StoredDefinition,
        values: &Values,
        run: &Run,
        entries: &[StoredEntry],
        children: &marks::ChildStates,
    ) -> Diagram {
        let graph = Graph::of(definition, &values.success_edges);
        let (marks, agreement) = marks::marks(&graph, run, entries, children);
        Diagram::build(definition, values, &graph, &marks, &agreement)
    }

    fn build(
        definition: &StoredDefinition,
        values: &Values,
        graph: &Graph<'_>,
        marks: &[Mark],
        agreement: &Agreement,
    ) -> Diagram {
        // These nodes only structure the graph. Their incoming edges lead to their successor instead.
        let successor = |node: usize| {
            let is_hidden = node > 0 && matches!(graph.roles[node], Role::BranchEnd | Role::Race);
            if is_hidden { graph.next[node].first().map(|edge| graph.target(*edge)) } else { None }
        };
        // An edge that the run has provably taken is always shown.
        let impossible_edges = &possible::impossible_edges(definition, graph) - &agreement.edges;
        let is_possible = |edge: usize| !impossible_edges.contains(&edge);
        // Also hide the nodes to which only impossible edges lead.
        let impossible_nodes = &graph.reachable(|_| true) - &graph.reachable(is_possible);
        let is_shown = |node: &usize| successor(*node).is_none() && !impossible_nodes.contains(node);
        let shown: Vec<usize> = (0..graph.roles.len()).filter(is_shown).collect();
        let node = |index: &usize| {
            let (kind, text, caption) = describe(definition, graph, *index);
            let state = values.state_names.get(index).cloned();
            Node { kind, text: text.to_owned(), state, caption, mark: marks.get(*index).cloned().unwrap_or_default() }
        };
        let edge = |index: &usize| {
            let stored = &graph.edges[*index];
            let from = graph.source(*index);
            let to = graph.target(*index);
            Some(Edge {
                from: shown.binary_search(&from).ok()?,
                to: shown.binary_search(&successor(to).unwrap_or(to)).ok()?,
                label: edge_label(graph, *index),
                pattern: stored.label.clone(),
                is_refusal: stored.refused,
                is_taken: agreement.edges.contains(index),
            })
        };
        let diagram = Diagram {
            nodes: shown.iter().map(node).collect(),
            edges: graph.next.iter().flatten().filter(|edge| is_possible(**edge)).filter_map(edge).collect(),
            is_traced: agreement.is_traced,
        };
        diagram.with_shared_ends()
    }

    /// Draws ends with the same text as one node. A body with three `return Err(..)` would otherwise have three nodes
    /// "undone and refused" side by side. The edges still show where the run has left the body.
    fn with_shared_ends(self) -> Diagram {
        let mut nodes: Vec<Node> = Vec::new();
        // The index in `nodes` for each of the former nodes.
        let mut indices = Vec::new();
        for node in self.nodes {
            let is_end = matches!(node.kind, Kind::End | Kind::Refusal);
            let is_same_end = |other: &Node| is_end && other.kind == node.kind && other.text == node.text;
            if let Some(index) = nodes.iter().position(is_same_end) {
                indices.push(index);
                if node.mark.visit.is_some() {
                    nodes[index].mark = node.mark;
                }
            } else {
                indices.push(nodes.len());
                nodes.push(node);
            }
        }
        let mut edges: Vec<Edge> = Vec::new();
        for edge in self.edges {
            let edge = Edge { from: indices[edge.from], to: indices[edge.to], ..edge };
            match edges.iter_mut().find(|other| other.looks_like(&edge)) {
                Some(same) => same.is_taken |= edge.is_taken,
                None => edges.push(edge),
            }
        }
        Diagram { nodes, edges, is_traced: self.is_traced }
    }
}

impl Node {
    /// Returns the name to draw: the variant of the saga's state type, or else the node's text.
    pub fn label(&self) -> &str {
        self.state.as_deref().unwrap_or(&self.text)
    }
}

impl Edge {
    fn looks_like(&self, other: &Edge) -> bool {
        let has_same_nodes = self.from == other.from && self.to == other.to;
        has_same_nodes && self.pattern == other.pattern && self.is_refusal == other.is_refusal
    }
}

fn edge_label(graph: &Graph<'_>, edge: usize) -> String {
    let from = graph.source(edge);
    let ends_branch = graph.roles[graph.target(edge)] == Role::BranchEnd;
    if ends_branch && graph.forks.get(&from).is_some_and(|fork| fork.is_per_item) {
        return "no items".to_owned();
    }
    let signal = if let Role::Signal(name) = graph.roles[from] { Some(name) } else { None };
    labels::in_words(&graph.edges[edge].label, signal)
}

/// Returns the kind, the label and the caption of a node.
fn describe<'a>(definition: &'a StoredDefinition, graph: &Graph<'_>, node: usize) -> (Kind, &'a str, &'static str) {
    let text = definition.nodes[node].text.as_str();
    match graph.roles[node] {
        _ if node == 0 => (Kind::Start, text, ""),
        Role::Step(name) => {
            let caption = definition.step(name).map_or("", |contract| match contract.reversibility {
                Reversibility::Compensable { .. } => "can be undone",
                Reversibility::Kept => "may remain",
                Reversibility::Irreversible => "irreversible",
                Reversibility::ReadOnly => "read-only",
            });
            (Kind::Step, text, caption)
        }
        Role::Child(_) => (Kind::Child, text, "child saga"),
        Role::Signal(_) | Role::Sleep => (Kind::Wait, text, ""),
        Role::Fork => match graph.forks.get(&node) {
            Some(Fork { is_per_item: true, is_race: true, .. }) => {
                (Kind::Gateway, "for each item", "losers are undone")
            }
            Some(Fork { is_per_item: true, .. }) => (Kind::Gateway, "for each item", ""),
            Some(Fork { is_race: true, .. }) => (Kind::Gateway, "race", "losers are undone"),
            _ => (Kind::Gateway, "in parallel", ""),
        },
        Role::Joined => match graph.forks.values().find(|fork| fork.joined == node && fork.is_race) {
            Some(race) => (Kind::Gateway, if race.is_per_item { "ended" } else { "first done" }, ""),
            // A branch can end by handling a refusal.
            None => (Kind::Gateway, "all ended", ""),
        },
        Role::End(Shape::Refused) => (Kind::Refusal, text, ""),
        Role::End(_) => (Kind::End, text, ""),
        _ => (Kind::Control, text, ""),
    }
}
