//! Bit sets of nodes, and graph searches over them. With a set, one pass over a definition covers all steps at once.

use super::{Definition, NodeKind, On};

/// The largest number of nodes ("states" in error messages) in one saga body. Larger bodies do not compile: split them.
pub const LONGEST_BODY: usize = 256;

/// One bit for each node: nodes 0 to 127 in the first field, and 128 to 255 in the second.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NodeSet(u128, u128);

impl NodeSet {
    pub(crate) const NONE: NodeSet = NodeSet(0, 0);
    pub(super) const ALL: NodeSet = NodeSet(u128::MAX, u128::MAX);

    pub(crate) const fn one(node: usize) -> NodeSet {
        if node < 128 { NodeSet(1 << node, 0) } else { NodeSet(0, 1 << (node - 128)) }
    }

    /// The nodes from `first` to `last`, both included.
    pub(super) const fn range(first: usize, last: usize) -> NodeSet {
        NodeSet::below(last + 1).without(NodeSet::below(first))
    }

    const fn below(node: usize) -> NodeSet {
        match node {
            ..128 => NodeSet((1 << node) - 1, 0),
            128..256 => NodeSet(u128::MAX, (1 << (node - 128)) - 1),
            _ => NodeSet::ALL,
        }
    }

    pub(super) const fn with(self, node: usize) -> NodeSet {
        if node < 128 { NodeSet(self.0 | 1 << node, self.1) } else { NodeSet(self.0, self.1 | 1 << (node - 128)) }
    }

    pub(crate) const fn or(self, other: NodeSet) -> NodeSet {
        NodeSet(self.0 | other.0, self.1 | other.1)
    }

    pub(crate) const fn and(self, other: NodeSet) -> NodeSet {
        NodeSet(self.0 & other.0, self.1 & other.1)
    }

    pub(crate) const fn without(self, other: NodeSet) -> NodeSet {
        NodeSet(self.0 & !other.0, self.1 & !other.1)
    }

    pub(super) const fn has(self, node: usize) -> bool {
        let shifted = if node < 128 { self.0 >> node } else { self.1 >> (node - 128) };
        shifted & 1 == 1
    }

    pub(super) const fn is(self, other: NodeSet) -> bool {
        self.0 == other.0 && self.1 == other.1
    }

    pub(crate) const fn is_empty(self) -> bool {
        (self.0 | self.1) == 0
    }

    /// Returns whether the sets have a node in common.
    pub(super) const fn meets(self, other: NodeSet) -> bool {
        ((self.0 & other.0) | (self.1 & other.1)) != 0
    }

    /// Returns whether every node of `other` is in this set.
    pub(super) const fn covers(self, other: NodeSet) -> bool {
        ((other.0 & !self.0) | (other.1 & !self.1)) == 0
    }

    pub(super) const fn len(self) -> u32 {
        self.0.count_ones() + self.1.count_ones()
    }

    pub(super) const fn first(mut self) -> Option<usize> {
        self.pop()
    }

    pub(crate) fn iter(mut self) -> impl Iterator<Item = usize> {
        std::iter::from_fn(move || self.pop())
    }

    /// Removes and returns the lowest node.
    pub(super) const fn pop(&mut self) -> Option<usize> {
        if self.0 != 0 {
            let node = self.0.trailing_zeros() as usize;
            self.0 &= self.0 - 1;
            Some(node)
        } else if self.1 != 0 {
            let node = self.1.trailing_zeros() as usize;
            self.1 &= self.1 - 1;
            Some(128 + node)
        } else {
            None
        }
    }
}

impl FromIterator<usize> for NodeSet {
    fn from_iter<I: IntoIterator<Item = usize>>(nodes: I) -> NodeSet {
        nodes.into_iter().fold(NodeSet::NONE, NodeSet::with)
    }
}

/// The edges that a search follows.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Follow {
    /// All edges that a run can take.
    Possible,
    /// The edges that can be taken if the call completes.
    Done,
    /// The edges that can be taken if the call is refused.
    Refused,
}

impl NodeKind {
    /// A `retriable` step is never refused, and neither is an undo.
    pub(super) const fn can_be_refused(&self) -> bool {
        matches!(self, NodeKind::Step(contract) | NodeKind::Child { contract, .. } if !contract.retriable)
    }
}

impl Definition {
    pub(super) const fn successors(&self, node: usize, follow: Follow) -> NodeSet {
        let node = &self.nodes[node];
        let mut edge = node.first as usize;
        let mut next = NodeSet::NONE;
        while edge < (node.first + node.edges) as usize {
            let is_followed = match (follow, self.edges[edge].on) {
                (Follow::Done, On::Refused) | (Follow::Refused, On::Done) => false,
                (Follow::Possible, On::Refused) => node.kind.can_be_refused(),
                _ => true,
            };
            if is_followed {
                next = next.with(self.edges[edge].to as usize);
            }
            edge += 1;
        }
        next
    }

    pub(crate) const fn successors_of(&self, mut nodes: NodeSet, follow: Follow) -> NodeSet {
        let mut next = NodeSet::NONE;
        while let Some(node) = nodes.pop() {
            next = next.or(self.successors(node, follow));
        }
        next
    }

    /// Returns `from` and all nodes that are reachable from it. Nodes in `stop` are included, but not expanded.
    pub(crate) const fn reach(&self, from: NodeSet, stop: NodeSet, follow: Follow) -> NodeSet {
        let mut reached = from;
        let mut open = from.without(stop);
        while let Some(node) = open.pop() {
            let new = self.successors(node, follow).without(reached);
            reached = reached.or(new);
            open = open.or(new.without(stop));
        }
        reached
    }

    /// Returns `to`, and all nodes of `within` that can reach it without leaving `within`.
    pub(super) const fn leading_to(&self, to: NodeSet, within: NodeSet, follow: Follow) -> NodeSet {
        let mut leading = to;
        let mut changed = true;
        while changed {
            changed = false;
            let mut node = self.nodes.len();
            while node > 0 {
                node -= 1;
                if within.has(node) && !leading.has(node) && self.successors(node, follow).meets(leading) {
                    leading = leading.with(node);
                    changed = true;
                }
            }
        }
        leading
    }

    /// Returns the nodes that are reachable from `nodes` by at least one edge. `follow` applies only to the first edge.
    pub(crate) const fn after(&self, nodes: NodeSet, follow: Follow) -> NodeSet {
        self.reach(self.successors_of(nodes, follow), NodeSet::NONE, Follow::Possible)
    }
}

/// Returns the nodes of a definition whose kind matches a pattern.
macro_rules! nodes_where {
    ($definition:expr, $kind:pat $(if $guard:expr)?) => {{
        let mut found = $crate::definition::node_set::NodeSet::NONE;
        let mut node = 0;
        let count = $definition.nodes.len();
        while node < count {
            if matches!(&$definition.nodes[node].kind, $kind $(if $guard)?) {
                found = found.with(node);
            }
            node += 1;
        }
        found
    }};
}
pub(super) use nodes_where;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_inclusive_in_both_halves() {
        for (first, last) in [(0, 0), (0, 255), (127, 128), (128, 128), (5, 127), (200, 255)] {
            let mut range = NodeSet::range(first, last);
            let nodes: Vec<usize> = std::iter::from_fn(|| range.pop()).collect();
            assert_eq!(nodes, (first..=last).collect::<Vec<_>>());
        }
    }
}
