//! A stored definition, with the role of each node and the extent of each fork.
//!
//! Stored nodes have only a shape and a text. Those texts are frozen, so the roles can be derived from the definitions
//! of every release.

use crate::definition::{ANSWERS, SHOWS, Shape, StoredDefinition, StoredEdge};
use std::collections::{BTreeMap, BTreeSet};

/// The role of a node, or the operation that a journaled call performed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role<'a> {
    Step(&'a str),
    Child(&'a str),
    Signal(&'a str),
    Sleep,
    /// `now`, `new_uuid`, `publish_state` or `answer_request`, by the text of its node.
    Value(&'a str),
    Detached(&'a str),
    /// The undo of the named step, or of a step that the definition does not name.
    Undo(Option<&'a str>),
    /// The saga that starts after an unwind.
    AfterUndo,
    /// The node before the fork of a race.
    Race,
    Fork,
    BranchEnd,
    Joined,
    BlockFailed,
    Again,
    End(Shape),
    /// A node that leaves no trace in a journal, such as a condition.
    Silent,
}

impl Role<'_> {
    pub fn is_call(self) -> bool {
        use Role::{Child, Detached, Signal, Sleep, Step, Undo, Value};
        matches!(self, Step(_) | Child(_) | Signal(_) | Sleep | Value(_) | Detached(_) | Undo(_))
    }
}

/// The branches of one `join!`, `all!` or `first!`.
#[derive(Debug, Clone)]
pub struct Fork {
    /// The node at which the branches meet. Their nodes lie between the fork and this one.
    pub joined: usize,
    pub is_race: bool,
    /// Whether the only branch runs once for each item of a collection.
    pub is_per_item: bool,
    /// For each branch, the edges by which it can start.
    pub branches: Vec<Vec<usize>>,
}

#[derive(Debug)]
pub struct Graph<'a> {
    pub edges: &'a [StoredEdge],
    pub roles: Vec<Role<'a>>,
    /// The outgoing edges of each node.
    pub next: Vec<Vec<usize>>,
    /// The forks, by the node at which each starts.
    pub forks: BTreeMap<usize, Fork>,
    /// The edges that a refused step never takes. Empty for the definitions of earlier releases.
    pub success_edges: &'a BTreeSet<usize>,
}

impl<'a> Graph<'a> {
    pub fn of(definition: &'a StoredDefinition, success_edges: &'a BTreeSet<usize>) -> Graph<'a> {
        let count = definition.nodes.len();
        let mut next = vec![Vec::new(); count];
        for (index, edge) in definition.edges.iter().enumerate().filter(|(_, edge)| usize::from(edge.to) < count) {
            if let Some(leaving) = next.get_mut(usize::from(edge.from)) {
                leaving.push(index);
            }
        }
        let roles = definition.nodes.iter().zip(&next).map(|(node, next)| role(node.shape, &node.text, next)).collect();
        let mut graph = Graph { edges: &definition.edges, roles, next, forks: BTreeMap::new(), success_edges };
        graph.find_forks();
        graph
    }

    pub fn source(&self, edge: usize) -> usize {
        self.edges[edge].from.into()
    }

    pub fn target(&self, edge: usize) -> usize {
        self.edges[edge].to.into()
    }

    /// Returns the nodes to which the accepted edges lead from the start.
    pub fn reachable(&self, accepts: impl Fn(usize) -> bool) -> BTreeSet<usize> {
        let mut reached = BTreeSet::new();
        let mut pending = vec![0];
        while let Some(node) = pending.pop() {
            let edges = self.next.get(node).into_iter().flatten().filter(|edge| accepts(**edge));
            pending.extend(edges.map(|edge| self.target(*edge)).filter(|target| reached.insert(*target)));
        }
        reached
    }

    /// Nodes are in source order, so forks nest like brackets.
    fn find_forks(&mut self) {
        // A stack of the forks that are not joined yet, each with the nodes at which its branches end.
        let mut open: Vec<(usize, Vec<usize>)> = Vec::new();
        for node in 0..self.roles.len() {
            match (self.roles[node], open.last_mut()) {
                (Role::Fork, _) => open.push((node, Vec::new())),
                (Role::BranchEnd, Some((_, ends))) => ends.push(node),
                (Role::Joined, Some((fork, ends))) => {
                    let found = self.fork(*fork, ends, node);
                    self.forks.insert(*fork, found);
                    open.pop();
                }
                _ => {}
            }
        }
    }

    /// Describes the fork that starts at the node `fork`, and whose branches end at the nodes in `ends`.
    fn fork(&self, fork: usize, ends: &[usize], joined: usize) -> Fork {
        let is_race = fork > 0 && self.roles[fork - 1] == Role::Race;
        let shared_end = if let [end] = ends { *end } else { joined };
        // An *entry* is an edge from the fork into a branch. A branch can also end before its first node. Such a
        // *shortcut* does not tell which branch it belongs to, so it is added to all of them.
        let (entries, shortcuts): (Vec<usize>, Vec<usize>) =
            self.next[fork].iter().partition(|edge| (fork + 1..shared_end).contains(&self.target(**edge)));
        let mut branches: Vec<Vec<usize>> = match ends {
            [_] if is_race => self.branches_of_race(entries, fork, shared_end),
            [_] => vec![entries],
            _ => {
                let branch_of = |edge: &usize| ends.iter().position(|end| self.target(*edge) <= *end);
                let edges_of =
                    |branch| entries.iter().copied().filter(|edge| branch_of(edge) == Some(branch)).collect();
                (0..ends.len()).map(edges_of).collect()
            }
        };
        if branches.is_empty() {
            branches.push(Vec::new());
        }
        for edges in &mut branches {
            edges.extend(&shortcuts);
        }
        Fork { joined, is_race, is_per_item: branches.len() == 1, branches }
    }

    /// Groups the entries of a race by branch. Its branches share their end node, but no other. So an entry starts a
    /// new branch if its target lies beyond all nodes that the earlier entries reach.
    fn branches_of_race(&self, mut entries: Vec<usize>, fork: usize, end: usize) -> Vec<Vec<usize>> {
        entries.sort_by_key(|edge| self.target(*edge));
        let mut branches: Vec<Vec<usize>> = Vec::new();
        let mut last_reached = fork;
        for entry in entries {
            let mut node = self.target(entry);
            match branches.last_mut() {
                Some(branch) if node <= last_reached => branch.push(entry),
                _ => branches.push(vec![entry]),
            }
            last_reached = last_reached.max(node);
            while node <= last_reached {
                let inside = self.next[node].iter().map(|edge| self.target(*edge)).filter(|target| *target < end);
                last_reached = inside.fold(last_reached, usize::max);
                node += 1;
            }
        }
        branches
    }
}

fn role<'a>(shape: Shape, text: &'a str, next: &[usize]) -> Role<'a> {
    match (shape, text) {
        (Shape::Step, _) => Role::Step(text),
        (Shape::Child, _) => Role::Child(text),
        (Shape::Wait, _) => text.strip_prefix("wait for ").map_or(Role::Sleep, Role::Signal),
        (Shape::Completed | Shape::Refused | Shape::Ended, _) => Role::End(shape),
        (Shape::Branch, "side by side") => Role::Fork,
        (Shape::Branch, "") => Role::BranchEnd,
        (Shape::Branch, "all done") => Role::Joined,
        (Shape::Value, "losers are undone") => Role::Race,
        (Shape::Value, "undo on error") => Role::Silent,
        (Shape::Value, "undo the block") => Role::BlockFailed,
        (Shape::Value, "begin again") => Role::Again,
        (Shape::Value, "now" | "new_uuid" | SHOWS | ANSWERS) => Role::Value(text),
        (Shape::Value, "undo") => Role::Undo(None),
        (Shape::Value, _) if let Some(step) = text.strip_prefix("undo ") => Role::Undo(Some(step)),
        (Shape::Value, _) if let Some(saga) = text.strip_prefix("start ") => {
            if next.is_empty() {
                Role::AfterUndo
            } else {
                Role::Detached(saga)
            }
        }
        (Shape::Start | Shape::Branch | Shape::Value, _) => Role::Silent,
    }
}
