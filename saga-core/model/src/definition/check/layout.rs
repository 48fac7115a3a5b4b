//! The structure of a definition: which nodes call the same step, and how branches and blocks nest.
//!
//! A *fork* starts concurrent branches, and a *race* is a fork whose losing branches are undone. A *step* is identified
//! by the first node that calls it.
//!
//! A scope is a fork or an `undo_on_error!` block. Nodes are in source order, so each scope is a range of nodes: from
//! the fork to its last `Joined`, or from the block's first marker to its last. `Layout` uses arrays of integers to
//! save compile time: when the compiler stores a constant, it validates each element of any other array.

use crate::contract::{StepContract, StepName};
use crate::definition::const_str::{is_among, same_text};
use crate::definition::markers::{BLOCK, BLOCK_FAILED, RACE};
use crate::definition::node_set::{Follow, NodeSet};
use crate::definition::notes::{Calls, Note};
use crate::definition::{Definition, LONGEST_BODY, NodeKind};

const NONE: u16 = u16::MAX;
const SLOTS: usize = 2 * LONGEST_BODY;

/// Decodes an element of the arrays in [`Layout`], where [`NONE`] stands for no node.
const fn node(number: u16) -> Option<usize> {
    if number == NONE { None } else { Some(number as usize) }
}

#[derive(Debug, Clone, Copy)]
pub(in crate::definition) struct Layout {
    /// The first node of the innermost scope around each node. A scope's first node belongs to the scope around it.
    scope: [u16; LONGEST_BODY],
    /// For the first node of a scope, its last node.
    last: [u16; LONGEST_BODY],
    /// For each node, the first node of its branch within its innermost scope.
    branch: [u16; LONGEST_BODY],
    /// For a call, the first node that calls the same step. That node represents the step.
    step: [u16; LONGEST_BODY],
    /// For a step, the next step that has the same name but a different module.
    next_same_name: [u16; LONGEST_BODY],
    /// A hash table from a name to its first step.
    by_name: [u16; SLOTS],
    /// For an `undo` node that does not name its step, the step according to a [`Note::Undoes`].
    undone: [u16; LONGEST_BODY],
    /// The calls that come after a call of another step with the same name.
    pub(super) name_clashes: NodeSet,
    /// The steps that have a [`Note::Hides`].
    pub(super) hidden: NodeSet,
    pub(super) forks: NodeSet,
    pub(super) races: NodeSet,
    pub(super) blocks: NodeSet,
    /// The forks with one branch for each item of a collection.
    pub(super) per_item: NodeSet,
    pub(super) branch_ends: NodeSet,
    pub(super) pivots: NodeSet,
    pub(super) has_requirements: bool,
}

impl Layout {
    pub(in crate::definition) const fn of(definition: &Definition) -> Layout {
        let nodes = definition.nodes;
        let none = [NONE; LONGEST_BODY];
        let mut layout = Layout {
            scope: none,
            last: none,
            branch: none,
            step: none,
            next_same_name: none,
            by_name: [NONE; SLOTS],
            undone: none,
            name_clashes: NodeSet::NONE,
            hidden: NodeSet::NONE,
            forks: NodeSet::NONE,
            races: NodeSet::NONE,
            blocks: NodeSet::NONE,
            per_item: NodeSet::NONE,
            branch_ends: NodeSet::NONE,
            pivots: NodeSet::NONE,
            has_requirements: false,
        };
        let mut index = 0;
        let mut scope = NONE;
        let count = nodes.len();
        while index < count {
            layout.scope[index] = scope;
            if scope != NONE {
                layout.add_to_branch(definition, index, scope as usize);
            }
            let kind = &nodes[index].kind;
            match kind {
                NodeKind::Step(contract) | NodeKind::Child { contract, .. } => {
                    layout.add_call(definition, index, contract);
                    layout.has_requirements |= contract.requirement(0).is_some();
                    if contract.is_irreversible() {
                        layout.pivots = layout.pivots.with(index);
                    }
                }
                NodeKind::Fork => {
                    layout.forks = layout.forks.with(index);
                    if index > 0 && nodes[index - 1].kind.is_mark(RACE) {
                        layout.races = layout.races.with(index);
                    }
                    // The scope extends to the end of the body until `close` finds its last node.
                    scope = index as u16;
                    layout.last[index] = count as u16 - 1;
                }
                NodeKind::BranchEnd => layout.branch_ends = layout.branch_ends.with(index),
                // There may be one `Joined` for each combination of branch outcomes.
                NodeKind::Joined if index + 1 < count && matches!(nodes[index + 1].kind, NodeKind::Joined) => {}
                NodeKind::Joined if scope != NONE => scope = layout.close(scope as usize, index),
                NodeKind::Value(_) if kind.is_mark(BLOCK) => {
                    layout.blocks = layout.blocks.with(index);
                    // The scope extends to the end of the body until `close` finds its last node.
                    scope = index as u16;
                    layout.last[index] = count as u16 - 1;
                }
                NodeKind::Value(_) if scope != NONE && kind.is_mark(BLOCK_FAILED) => {
                    scope = layout.close(scope as usize, index);
                }
                _ => {}
            }
            index += 1;
        }
        layout
    }

    pub(super) const fn add_notes(&mut self, definition: &Definition, mut notes: &'static [Note]) {
        while let [note, others @ ..] = notes {
            match *note {
                Note::Undoes(undo, Calls::At(call)) => self.undone[undo as usize] = self.step[call as usize],
                Note::Undoes(undo, Calls::Of(name)) if let Some(step) = self.steps_named(definition, name).first() => {
                    self.undone[undo as usize] = step as u16;
                }
                Note::Hides(Calls::At(call)) if let Some(step) = node(self.step[call as usize]) => {
                    self.hidden = self.hidden.with(step)
                }
                Note::Hides(Calls::Of(name)) => self.hidden = self.hidden.or(self.steps_named(definition, name)),
                _ => {}
            }
            notes = others;
        }
    }

    /// Returns the steps whose evidence one of `steps` consumes, directly or through other steps.
    pub(super) const fn consumed_by(&self, definition: &Definition, mut steps: NodeSet) -> NodeSet {
        let mut consumed = NodeSet::NONE;
        while let Some(step) = steps.pop() {
            let mut index = 0;
            while let NodeKind::Step(contract) = definition.nodes[step].kind
                && let Some(name) = contract.consumed(index)
            {
                let new = self.steps_named(definition, name).without(consumed);
                steps = steps.or(new);
                consumed = consumed.or(new);
                index += 1;
            }
        }
        consumed
    }

    /// Returns the step that this `undo` undoes, if a note identifies it.
    pub(super) const fn noted_step(&self, undo: usize) -> Option<usize> {
        node(self.undone[undo])
    }

    /// Records the branch of the node `index`, whose innermost scope begins at the node `scope`.
    const fn add_to_branch(&mut self, definition: &Definition, index: usize, scope: usize) {
        // Find the previous node of the same scope. If a nested scope ends just before `index`, that is its first node.
        let mut previous = index - 1;
        while previous != scope && self.scope[previous] as usize != scope {
            previous = self.scope[previous] as usize;
        }
        let starts_branch = match definition.nodes[index].kind {
            _ if previous == scope => true,
            NodeKind::BranchEnd => false,
            NodeKind::Joined => true,
            // The branches of a race may share one end.
            _ if self.races.has(scope) => definition.successors(scope, Follow::Possible).has(index),
            _ => self.branch_ends.has(previous),
        };
        self.branch[index] = if starts_branch { index as u16 } else { self.branch[previous] };
    }

    /// Ends a scope at the node `last`, and returns the scope around it.
    const fn close(&mut self, scope: usize, last: usize) -> u16 {
        self.last[scope] = last as u16;
        // A fork over a collection, such as `all!`, has only one branch in the graph, which stands for every item.
        let ends = self.ends_of(scope);
        if let Some(end) = ends.first()
            && ends.len() == 1
            && self.branch[end] as usize == scope + 1
        {
            self.per_item = self.per_item.with(scope);
        }
        self.scope[scope]
    }

    /// Records which step the node `index` calls. If no earlier node calls that step, this node will represent it.
    const fn add_call(&mut self, definition: &Definition, index: usize, contract: &StepContract) {
        let slot = self.slot(definition, contract.name);
        self.step[index] = index as u16;
        let Some(mut step) = node(self.by_name[slot]) else {
            self.by_name[slot] = index as u16;
            return;
        };
        let first = step;
        // Versions of one child may have different functions.
        let functions: &[&str] =
            if matches!(definition.nodes[index].kind, NodeKind::Step(_)) { &[contract.function().1] } else { &[] };
        // Walk the list of the steps with this name. If none of them is this step, append it, which ends the loop.
        while !is_declared_as(definition, step, contract.module, functions) {
            if self.next_same_name[step] == NONE {
                self.next_same_name[step] = index as u16;
            }
            step = self.next_same_name[step] as usize;
        }
        self.step[index] = step as u16;
        if self.next_same_name[first] != NONE {
            self.name_clashes = self.name_clashes.with(index);
        }
    }

    /// Returns the slot of `by_name` that has this name, or else the free slot for it. Uses linear probing.
    const fn slot(&self, definition: &Definition, name: &str) -> usize {
        let mut slot = 0;
        let mut bytes = name.as_bytes();
        while let [byte, rest @ ..] = bytes {
            slot = (slot * 131 + *byte as usize * 7) % SLOTS;
            bytes = rest;
        }
        while self.by_name[slot] != NONE && !same_text(definition.name_at(self.by_name[slot] as usize), name) {
            slot = (slot + 1) % SLOTS;
        }
        slot
    }

    /// Returns the node that represents the step of this call.
    pub(super) const fn step_at(&self, call: usize) -> usize {
        self.step[call] as usize
    }

    /// Returns the steps with this name, from any module.
    pub(super) const fn steps_named(&self, definition: &Definition, name: &str) -> NodeSet {
        let mut steps = NodeSet::NONE;
        let mut step = self.by_name[self.slot(definition, name)];
        while step != NONE {
            steps = steps.with(step as usize);
            step = self.next_same_name[step as usize];
        }
        steps
    }

    /// Finds the step `id` that the step at `call` requires.
    pub(super) const fn find_step(&self, definition: &Definition, call: usize, id: StepName) -> Option<usize> {
        let Some(contract) = definition.nodes[call].kind.contract() else { return None };
        let mut step = self.by_name[self.slot(definition, id.name)];
        while step != NONE && !is_declared_as(definition, step as usize, id.module, contract.required_functions()) {
            step = self.next_same_name[step as usize];
        }
        node(step)
    }

    /// Returns the subset of `nodes` that call one of `steps`.
    pub(super) const fn calls_of(&self, steps: NodeSet, mut nodes: NodeSet) -> NodeSet {
        let mut calls = NodeSet::NONE;
        while let Some(call) = nodes.pop() {
            if self.step[call] != NONE && steps.has(self.step[call] as usize) {
                calls = calls.with(call);
            }
        }
        calls
    }

    pub(super) const fn scope_of(&self, index: usize) -> Option<usize> {
        node(self.scope[index])
    }

    pub(super) const fn last_of(&self, scope: usize) -> usize {
        self.last[scope] as usize
    }

    /// Returns the nodes of a scope, except its first.
    pub(super) const fn inside(&self, scope: usize) -> NodeSet {
        NodeSet::range(scope + 1, self.last[scope] as usize)
    }

    pub(super) const fn contains(&self, scope: usize, index: usize) -> bool {
        scope < index && index <= self.last[scope] as usize
    }

    /// Returns the ends of a fork's branches, without those of nested forks.
    pub(super) const fn ends_of(&self, fork: usize) -> NodeSet {
        let mut candidates = self.branch_ends.and(self.inside(fork));
        let mut ends = NodeSet::NONE;
        while let Some(end) = candidates.pop() {
            if self.scope[end] as usize == fork {
                ends = ends.with(end);
            }
        }
        ends
    }

    /// Returns the nodes of an enclosing fork that may run concurrently with `index`.
    pub(super) const fn other_branches(&self, fork: usize, mut index: usize) -> NodeSet {
        if index == fork || self.per_item.has(fork) {
            return self.inside(fork);
        }
        // If the node is in a nested scope, go up to the node that begins that scope directly in the fork.
        while self.scope[index] as usize != fork {
            index = self.scope[index] as usize;
        }
        // Find the range of that node's own branch. All other nodes of the fork are concurrent with it.
        let first = self.branch[index];
        let mut last = index;
        while last < self.last[fork] as usize {
            let next = last + 1;
            let starts_another_branch = self.scope[next] as usize == fork && self.branch[next] != first;
            if starts_another_branch {
                break;
            }
            last = next;
        }
        self.inside(fork).without(NodeSet::range(first as usize, last))
    }

    /// Returns the nodes that may run concurrently with `index`. Only the enclosing forks in `forks` are considered.
    pub(super) const fn concurrent_with(&self, index: usize, forks: NodeSet) -> NodeSet {
        let mut others = NodeSet::NONE;
        let mut scope = self.scope[index];
        while scope != NONE {
            if forks.has(scope as usize) {
                others = others.or(self.other_branches(scope as usize, index));
            }
            scope = self.scope[scope as usize];
        }
        others
    }

    /// Returns whether this edge leaves the fork because a branch has failed.
    pub(super) const fn is_error_exit(&self, definition: &Definition, fork: usize, from: usize, to: usize) -> bool {
        let is_joined = matches!(definition.nodes[from].kind, NodeKind::Joined) && self.scope[from] as usize == fork;
        if is_joined {
            return false;
        }
        let starts_inside = from == fork || self.contains(fork, from);
        starts_inside && !self.contains(fork, to)
    }

    /// Returns the outermost scope that may undo this node's effect while the run continues: a race, or an
    /// `undo_on_error!` block that can still fail.
    pub(in crate::definition) const fn revoking_scope(&self, definition: &Definition, index: usize) -> Option<usize> {
        let mut found = None;
        let mut enclosing = self.scope[index];
        while enclosing != NONE {
            let scope = enclosing as usize;
            let may_undo = if self.blocks.has(scope) {
                self.can_fail_after(definition, scope, index)
            } else {
                self.races.has(scope)
            };
            if may_undo {
                found = Some(scope);
            }
            enclosing = self.scope[scope];
        }
        found
    }

    /// Returns whether an `undo_on_error!` block can still fail once its node `index` has completed: later on the same
    /// path, or in a concurrent branch inside the block.
    pub(super) const fn can_fail_after(&self, definition: &Definition, block: usize, index: usize) -> bool {
        let inside = self.inside(block);
        let failed = self.last_of(block);
        let others = self.concurrent_with(index, self.forks.and(inside));
        let next = definition.successors(index, Follow::Done).or(others.without(self.branch_ends));
        definition.reach(next, NodeSet::ALL.without(inside), Follow::Possible).has(failed)
    }
}

/// Returns whether the step at `call` is one of these functions of the module. An empty list matches any function.
const fn is_declared_as(definition: &Definition, call: usize, module: &str, functions: &[&str]) -> bool {
    let Some(contract) = definition.nodes[call].kind.contract() else { return false };
    same_text(contract.module, module) && (functions.is_empty() || is_among(contract.function().1, functions))
}
