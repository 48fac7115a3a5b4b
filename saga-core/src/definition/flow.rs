//! The order rules of a saga, decided from its machine alone: `compensable* pivot? retriable*`, and `requires` on every path.
//!
//! Source of the rule: Mehrotra, Rastogi, Korth, Silberschatz, "A transaction model for multidatabase systems", ICDCS 1992.
//! Everything here is a `const fn`, so that `#[saga]` can ask it while the user's crate compiles; it is also plain code that
//! tests call. It must not know where the nodes came from.

use super::{Definition, Edge, Node, NodeKind, On, Returned};
use crate::contract::{Reversibility, StepContract, StepName};

/// The largest number of states in one saga body. Larger bodies do not compile: split them.
pub const LONGEST_BODY: usize = 256;

/// What is wrong at one node. One node has at most one fault: the first that applies, in the order of the variants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// Nothing.
    None,
    /// Awaited, but neither a step nor a wait.
    NotJournaled,
    /// A wait with no end that was not declared `forever()`.
    EndlessWait,
    /// Two different steps of this saga have the same journal name.
    SameName,
    /// `requires(..)` is not met on every path; the index into the step's `requires`. `usize::MAX` stands for a deadline: its effect can be undone only for a
    /// time, and the saga may begin to undo it later.
    Missing(usize),
    /// An irreversible step in a branch, while those beside it may still be refused; or an effect or an answer that stays, in a branch that may lose a race.
    PivotBeside,
    /// A second pivot that can be refused after the first, whose node is named.
    SecondPivot(usize),
    /// A step that can be refused after the pivot, whose node is named.
    RefusableAfterPivot(usize),
    /// An `Err` returned after the pivot, whose node is named.
    ErrAfterPivot(usize),
    /// A returned expression after the pivot, whose node is named, that may be an `Err` for all that can be read.
    MaybeErrAfterPivot(usize),
}

/// What [`Fault::Missing`] names where a deadline is missing, or is too long.
pub(crate) const DEADLINE: usize = usize::MAX;

/// What holds when a node is reached, for every node of a body.
///
/// Plain numbers, because the compiler checks each element of an array of anything else when it stores a constant.
#[derive(Debug, Clone, Copy)]
pub struct Flow {
    /// The node of an irreversible step that may have completed before, or one of the two marks.
    pivot: [u16; LONGEST_BODY],
}

/// The node is not reached.
const UNREACHED: u16 = u16::MAX;
/// The node is reached, and no pivot may have completed before.
const NO_PIVOT: u16 = u16::MAX - 1;

impl Flow {
    /// Walks the machine to its fixed point. Loops feed back, branches join: one path past the pivot is enough.
    ///
    /// States come in the order of the text, so that one pass is enough unless a transition leads back. The compiler takes
    /// its time over each operation of a constant: this is written for few of them.
    pub const fn of(definition: &Definition) -> Flow {
        let (nodes, edges) = (definition.nodes, definition.edges);
        assert!(nodes.len() <= LONGEST_BODY, "this saga body has more than 256 states: split it");
        let mut pivot = [UNREACHED; LONGEST_BODY];
        pivot[0] = NO_PIVOT;
        let mut again = true;
        while again {
            again = false;
            let mut index = 0;
            while index < nodes.len() {
                let before = pivot[index];
                if before != UNREACHED {
                    let node = &nodes[index];
                    let [refused, otherwise] = after(definition, index, before);
                    let mut edge = node.first as usize;
                    let end = edge + node.edges as usize;
                    while edge < end {
                        let to = edges[edge].to as usize;
                        let after = if matches!(edges[edge].on, On::Refused) { refused } else { otherwise };
                        // The marks are above every node: a pivot wins over none, and that over not being reached.
                        if pivot[to] >= NO_PIVOT && after < pivot[to] {
                            pivot[to] = after;
                            again |= to <= index && nodes[to].edges > 0;
                        }
                        edge += 1;
                    }
                }
                index += 1;
            }
        }
        Flow { pivot }
    }

    /// What is wrong at node `index`.
    pub const fn fault(&self, definition: &Definition, index: usize) -> Fault {
        let nodes = definition.nodes;
        if index >= nodes.len() || self.pivot[index] == UNREACHED {
            return Fault::None;
        }
        match nodes[index].kind {
            NodeKind::NotJournaled(_) => Fault::NotJournaled,
            NodeKind::Child { definition: child, .. } if child.is_endless() && !nodes[index].kind.is_detached() => {
                Fault::NotJournaled
            }
            NodeKind::Signal { bounded: false, .. } => Fault::EndlessWait,
            NodeKind::Step(contract) | NodeKind::Child { contract, .. } => {
                match self.step_fault(definition, index, contract) {
                    Fault::None if definition.may_undo_too_late(&nodes[index].kind) => Fault::Missing(DEADLINE),
                    fault => fault,
                }
            }
            NodeKind::Value(_) if definition.told_before_an_undo(index).is_some() => Fault::PivotBeside,
            NodeKind::Value(_) => self.undo_fault(definition, index),
            NodeKind::Return(returned) => match (returned, self.pivot_before(index)) {
                (Returned::Err, Some(pivot)) => Fault::ErrAfterPivot(pivot),
                (Returned::Either, Some(pivot)) => Fault::MaybeErrAfterPivot(pivot),
                _ => Fault::None,
            },
            _ => Fault::None,
        }
    }

    /// What is given back is compensable, and nothing is given back behind the pivot.
    const fn undo_fault(&self, definition: &Definition, index: usize) -> Fault {
        let Some(undone) = definition.nodes[index].kind.undoes() else { return Fault::None };
        let mut node = 0;
        while node < definition.nodes.len() {
            if let NodeKind::Step(contract) = definition.nodes[node].kind
                && same_text(contract.name, undone)
                && !matches!(contract.reversibility, Reversibility::Compensable { .. })
            {
                return Fault::NotJournaled;
            }
            node += 1;
        }
        match self.pivot_before(index) {
            Some(pivot) => Fault::RefusableAfterPivot(pivot),
            None => Fault::None,
        }
    }

    const fn pivot_before(&self, index: usize) -> Option<usize> {
        let pivot = self.pivot[index];
        if pivot < NO_PIVOT { Some(pivot as usize) } else { None }
    }

    const fn step_fault(&self, definition: &Definition, index: usize, contract: &StepContract) -> Fault {
        let nodes = definition.nodes;
        let mut other = 0;
        while other < index {
            if let Some(earlier) = nodes[other].kind.contract()
                && same_text(earlier.name, contract.name)
                && !same_text(earlier.module, contract.module)
            {
                return Fault::SameName;
            }
            other += 1;
        }
        let mut required = 0;
        while required < contract.requires.len() {
            // What is no step has no name, and has been reported where it is required.
            let named = !contract.requires[required].name.is_empty();
            if named && !self.met_on_every_path(definition, index, contract.requires[required]) {
                return Fault::Missing(required);
            }
            required += 1;
        }
        if definition.would_outlive_its_branch(index) {
            return Fault::PivotBeside;
        }
        match self.pivot_before(index) {
            Some(pivot) if !contract.retriable && may_end_refused(definition, index) => {
                if contract.is_irreversible() {
                    Fault::SecondPivot(pivot)
                } else {
                    Fault::RefusableAfterPivot(pivot)
                }
            }
            None if contract.is_irreversible() && is_beside(nodes, index) => Fault::PivotBeside,
            _ => Fault::None,
        }
    }

    /// Whether `target` can only be reached through a completed `required`: looks for a path around it.
    const fn met_on_every_path(&self, definition: &Definition, target: usize, required: StepName) -> bool {
        let nodes = definition.nodes;
        let mut around = [false; LONGEST_BODY];
        let mut undo = 0;
        while undo < nodes.len() {
            // Behind its undo, the step has to be completed once more.
            around[undo] = match nodes[undo].kind.undoes() {
                Some(name) => {
                    self.pivot[undo] != UNREACHED && (same_text(name, required.name) || same_text(name, "undo"))
                }
                None => undo == 0,
            };
            undo += 1;
        }
        let mut beside = 0;
        while beside < nodes.len() {
            if around[beside] && nodes[beside].kind.undoes().is_some() {
                around = with_branches_beside(definition, beside, around);
            }
            beside += 1;
        }
        let mut changed = true;
        while changed {
            changed = false;
            let mut index = 0;
            while index < nodes.len() {
                if around[index] {
                    let node = &nodes[index];
                    let completes = match node.kind {
                        NodeKind::Step(contract) | NodeKind::Child { contract, .. } => {
                            same_text(contract.name, required.name) && same_text(contract.module, required.module)
                        }
                        _ => false,
                    };
                    let next = definition.next(index);
                    let mut edge = 0;
                    while edge < next.len() {
                        let on = next[edge].on;
                        let to = next[edge].to as usize;
                        let goes_around = !completes || !matches!(on, On::Done);
                        // All branches are gone through: one that completes it is enough.
                        let arrives =
                            !matches!(node.kind, NodeKind::BranchEnd) || all_around(nodes, definition, to, &around);
                        if goes_around && arrives && can_be_taken(node, on) && !around[to] {
                            around[to] = true;
                            changed = true;
                        }
                        edge += 1;
                    }
                }
                index += 1;
            }
        }
        !around[target]
    }
}

/// What stands in other branches than an undo may come behind it: nothing orders them. The first states of these branches are added.
const fn with_branches_beside(
    definition: &Definition,
    undo: usize,
    mut around: [bool; LONGEST_BODY],
) -> [bool; LONGEST_BODY] {
    let nodes = definition.nodes;
    let (mut depth, mut earlier) = (0, undo);
    while earlier > 0 {
        earlier -= 1;
        match nodes[earlier].kind {
            NodeKind::Joined if !matches!(nodes[earlier - 1].kind, NodeKind::Joined) => depth += 1,
            NodeKind::Fork if depth > 0 => depth -= 1,
            NodeKind::Fork => {
                let branches = definition.next(earlier);
                // Its own branch is the last that begins before it.
                let (mut own, mut branch) = (earlier, 0);
                while branch < branches.len() {
                    let first = branches[branch].to as usize;
                    if first <= undo && first > own {
                        own = first;
                    }
                    branch += 1;
                }
                branch = 0;
                while branch < branches.len() {
                    let first = branches[branch].to as usize;
                    if first != own {
                        around[first] = true;
                    }
                    branch += 1;
                }
            }
            _ => {}
        }
    }
    around
}

/// Whether a state stands in a branch: states come in the order of the text, and branches nest.
const fn is_beside(nodes: &[Node], index: usize) -> bool {
    let (mut depth, mut earlier) = (0, 0);
    while earlier < index {
        match nodes[earlier].kind {
            NodeKind::Fork => depth += 1,
            // There may be one for each way in which the branches ended together.
            NodeKind::Joined if !matches!(nodes[earlier - 1].kind, NodeKind::Joined) => depth -= 1,
            _ => {}
        }
        earlier += 1;
    }
    depth > 0
}

/// Whether every branch that ends in the state `joined` can end without what is looked for.
const fn all_around(nodes: &[Node], definition: &Definition, joined: usize, around: &[bool]) -> bool {
    let mut end = 0;
    while end < joined {
        if matches!(nodes[end].kind, NodeKind::BranchEnd) && !around[end] && leads_to(definition, end, joined) {
            return false;
        }
        end += 1;
    }
    true
}

const fn leads_to(definition: &Definition, node: usize, target: usize) -> bool {
    let next = definition.next(node);
    let mut edge = 0;
    while edge < next.len() {
        if next[edge].to as usize == target {
            return true;
        }
        edge += 1;
    }
    false
}

/// What holds behind a state where `before` holds: on the way out of a refusal, and on every other.
const fn after(definition: &Definition, index: usize, before: u16) -> [u16; 2] {
    match definition.nodes[index].kind {
        // A retriable step is never refused.
        NodeKind::Step(contract) | NodeKind::Child { contract, .. } => [
            if contract.retriable {
                UNREACHED
            } else if before == NO_PIVOT || may_end_refused(definition, index) {
                // Where there was a pivot before, the call itself is the fault: what follows from it is not one more.
                NO_PIVOT
            } else {
                before
            },
            if before == NO_PIVOT && contract.is_irreversible() { index as u16 } else { before },
        ],
        _ => [before, before],
    }
}

/// Whether the body may return an error because this call was refused. Where it goes on without it, a refusal does no harm, also behind the pivot.
const fn may_end_refused(definition: &Definition, call: usize) -> bool {
    let mut reached = [false; LONGEST_BODY];
    reached[call] = true;
    let mut changed = true;
    while changed {
        changed = false;
        let mut index = 0;
        while index < definition.nodes.len() {
            let next = if reached[index] { definition.next(index) } else { &[] };
            let mut edge = 0;
            while edge < next.len() {
                let Edge { to, on, .. } = next[edge];
                // An error of another call is that call's own.
                let from_the_refusal = if index == call { !matches!(on, On::Done) } else { !matches!(on, On::Refused) };
                if from_the_refusal && !reached[to as usize] {
                    if matches!(definition.nodes[to as usize].kind, NodeKind::Return(Returned::Err)) {
                        return true;
                    }
                    reached[to as usize] = true;
                    changed = true;
                }
                edge += 1;
            }
            index += 1;
        }
    }
    false
}

/// A retriable step is never refused: the edge of its `Err` leads nowhere.
const fn can_be_taken(node: &Node, on: On) -> bool {
    match (&node.kind, on) {
        (NodeKind::Step(contract) | NodeKind::Child { contract, .. }, On::Refused) => !contract.retriable,
        _ => true,
    }
}

/// `==` on texts is not yet available in constants.
pub(crate) const fn same_text(left: &str, right: &str) -> bool {
    let (left, right) = (left.as_bytes(), right.as_bytes());
    if left.len() != right.len() {
        return false;
    }
    let mut index = 0;
    while index < left.len() {
        if left[index] != right[index] {
            return false;
        }
        index += 1;
    }
    true
}
