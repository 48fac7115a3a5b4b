//! Finds open effects: effects that may be neither undone nor consumed when a turn ends or a compound fails.
//!
//! A compound is a part, `join!`, `all!` or `first!`. Unlike a step or a child, a compound can return `Err` and leave
//! the effects of its completed steps in place. Those steps may be in the failing branch or in a branch that succeeded.
//!
//! A step *consumes* an effect by taking its `Done<..>` by value. To *settle* an effect is to consume or undo it. A
//! *turn* is one execution of an endless saga's body, up to `continue_as_new`. A *pivot* is an irreversible step. A
//! *note* is a fact that the macro has recorded about the body, such as which effect an `undo` settles.

use super::Checked;
use super::layout::Layout;
use super::required::failed_block;
use crate::contract::StepContract;
use crate::definition::markers::AGAIN;
use crate::definition::node_set::{Follow, NodeSet};
use crate::definition::notes::{Calls, Note};
use crate::definition::{Definition, LONGEST_BODY, NodeKind, On, Returned};

/// The calls that may have an open effect at one node.
#[derive(Debug, Clone, Copy)]
struct Open {
    any: NodeSet,
    /// The subset that may have several effects, so that one undo is not enough.
    several: NodeSet,
}

impl Open {
    const NONE: Open = Open { any: NodeSet::NONE, several: NodeSet::NONE };

    const fn or(self, other: Open) -> Open {
        Open { any: self.any.or(other.any), several: self.several.or(other.several) }
    }

    const fn only(self, calls: NodeSet) -> Open {
        Open { any: self.any.and(calls), several: self.several.and(calls) }
    }

    const fn without(self, calls: NodeSet) -> Open {
        Open { any: self.any.without(calls), several: self.several.without(calls) }
    }

    /// Removes the one open effect of these calls. Does nothing if several are open, as an undo could target any.
    const fn without_one_of(self, calls: NodeSet) -> Open {
        if self.any.and(calls).len() == 1 && !self.several.meets(calls) { self.without(calls) } else { self }
    }
}

/// A part, or the branches of one fork.
#[derive(Debug, Clone, Copy)]
pub(super) struct Compound {
    pub(super) first: usize,
    pub(super) last: usize,
    /// An error leaves the compound on an edge from one of these nodes to one of `handlers`.
    pub(super) failing: NodeSet,
    pub(super) handlers: NodeSet,
}

#[derive(Debug, Clone, Copy)]
enum Mode {
    /// Searches from the start of the body. A path ends at a pivot, because nothing is undone after it.
    Turn,
    /// Searches from the start of a compound to its exits.
    Inside,
    /// Searches from the error exits of the compound that begins at this node. Later calls add no effects.
    AfterFailure(usize),
}

/// A forward data-flow analysis that computes the open effects at each node.
pub(super) struct Search<'a> {
    definition: &'a Definition,
    layout: &'a Layout,
    notes: &'a [Note],
    checked: &'a Checked,
    /// The nodes that are the `from` of a [`Note::Settles`].
    noted: NodeSet,
    mode: Mode,
    reached: NodeSet,
    open: [Open; LONGEST_BODY],
}

impl<'a> Search<'a> {
    const fn new(checked: &'a Checked, mode: Mode) -> Search<'a> {
        let definition = checked.definition;
        let layout = &checked.analysis.layout;
        let notes = checked.notes;
        let mut noted = NodeSet::NONE;
        let mut rest = notes;
        while let [note, others @ ..] = rest {
            if let Note::Settles { from, .. } = note {
                noted = noted.with(*from as usize);
            }
            rest = others;
        }
        Search {
            definition,
            layout,
            notes,
            checked,
            noted,
            mode,
            reached: NodeSet::NONE,
            open: [Open::NONE; LONGEST_BODY],
        }
    }

    pub(super) const fn of_turn(checked: &'a Checked) -> Search<'a> {
        let mut search = Search::new(checked, Mode::Turn);
        search.reached = NodeSet::one(0);
        search.run(0, checked.definition.nodes.len() - 1);
        search
    }

    /// Returns the calls whose effects may still need an undo at `end`, except calls of the steps in `keeps(..)`, and
    /// those that the body may settle out of the macro's sight.
    pub(super) const fn open_undos(&self, end: usize) -> NodeSet {
        let mut kept = NodeSet::NONE;
        let mut keeps = self.checked.keeps;
        let open = self.open[end].any;
        while let [keep, others @ ..] = keeps {
            kept = kept.or(self.layout.steps_named(self.definition, keep.step));
            keeps = others;
        }
        let mut open = open.without(self.layout.calls_of(kept, open));
        let mut hidden = self.layout.calls_of(self.layout.hidden, open);
        while let Some(call) = hidden.pop() {
            if !self.untracked_settling(call).is_empty() {
                open = open.without(NodeSet::one(call));
            }
        }
        open
    }

    /// Returns the later nodes that may settle the call's effect, although no note says so.
    pub(super) const fn untracked_settling(&self, call: usize) -> NodeSet {
        self.checked.settling(call).without(self.noted).and(self.definition.after(NodeSet::one(call), Follow::Done))
    }

    /// Returns whether the body may keep or repeat an effect of a failed compound. An effect without an undo is meant
    /// to stay, so it counts only if it is repeated. `repeats` is whether a second call would redo the same work.
    pub(super) const fn is_half_done(checked: &'a Checked, compound: &Compound, repeats: bool) -> bool {
        // First find the effects that are open inside the compound.
        let definition = checked.definition;
        let mut inside = Search::new(checked, Mode::Inside);
        inside.reached = NodeSet::one(compound.first);
        inside.run(compound.first, compound.last);
        // Then carry them over its error exits, and follow them through the rest of the body.
        let mut after = Search::new(checked, Mode::AfterFailure(compound.first));
        let mut failing = compound.failing.and(inside.reached);
        while let Some(from) = failing.pop() {
            let node = &definition.nodes[from];
            let mut edge = node.first as usize;
            while edge < (node.first + node.edges) as usize {
                let to = definition.edges[edge].to as usize;
                if compound.handlers.has(to)
                    && !after.fails_an_outer_fork(from, to)
                    && let Some(open) = inside.on_edge(from, edge)
                {
                    after.add(to, open);
                }
                edge += 1;
            }
        }
        after.run(0, definition.nodes.len() - 1);
        after.keeps_or_repeats(compound.first, repeats)
    }

    /// Evaluates a finished search after the failure of the compound whose first node is `compound`.
    const fn keeps_or_repeats(&self, compound: usize, repeats: bool) -> bool {
        let compensable = self.open_compensable_calls();
        let mut reached = self.reached;
        while let Some(node) = reached.pop() {
            let open = self.open[node].any;
            let kind = &self.definition.nodes[node].kind;
            let ends_turn = kind.is_mark(AGAIN);

            // An effect with an undo must be settled before it becomes final, and before the compound runs again.
            let may_succeed = matches!(kind, NodeKind::Return(Returned::Ok | Returned::Either));
            let makes_effects_final = may_succeed || ends_turn || self.layout.pivots.has(node);
            let must_be_settled = makes_effects_final || node == compound;
            if must_be_settled && open.meets(compensable) {
                return true;
            }

            // An effect without an undo may stay, but must not be made a second time.
            let lasting = open.without(compensable);
            let calls_again = kind.contract().is_some()
                && !self.layout.calls_of(NodeSet::one(self.layout.step_at(node)), lasting).is_empty();
            let may_run_again = ends_turn || calls_again;
            if repeats && may_run_again && !lasting.is_empty() {
                return true;
            }
        }
        false
    }

    /// Returns the compensable calls whose effects are open at any node that the search has reached.
    const fn open_compensable_calls(&self) -> NodeSet {
        let mut open = NodeSet::NONE;
        let mut reached = self.reached;
        while let Some(node) = reached.pop() {
            open = open.or(self.open[node].any);
        }
        let mut compensable = NodeSet::NONE;
        while let Some(call) = open.pop() {
            if matches!(self.definition.nodes[call].kind.contract(), Some(contract) if contract.is_compensable()) {
                compensable = compensable.with(call);
            }
        }
        compensable
    }

    /// Iterates over the nodes from `first` to `last` until it reaches a fixed point.
    const fn run(&mut self, first: usize, last: usize) {
        let mut changed = !self.reached.is_empty();
        while changed {
            changed = false;
            let mut index = first;
            while index <= last {
                let node = &self.definition.nodes[index];
                let mut edge = node.first as usize;
                let end = (node.first + node.edges) as usize;
                while edge < end && self.reached.has(index) {
                    let to = self.definition.edges[edge].to as usize;
                    let is_within = first <= to && to <= last;
                    if is_within
                        && let Some(open) = self.on_edge(index, edge)
                        && self.add(to, open)
                    {
                        let to_node = &self.definition.nodes[to];
                        let is_back_edge_with_successors = to <= index && to_node.edges > 0;
                        // A fork's error exits depend on its branch ends, but have lower indices: make another pass.
                        let is_branch_end = matches!(to_node.kind, NodeKind::BranchEnd);
                        changed |= is_back_edge_with_successors || is_branch_end;
                    }
                    edge += 1;
                }
                index += 1;
            }
        }
    }

    /// Merges `open` into the state of a node, and returns whether the state changed.
    const fn add(&mut self, node: usize, open: Open) -> bool {
        if matches!(self.mode, Mode::AfterFailure(_)) && open.any.is_empty() {
            return false;
        }
        let known = self.open[node];
        let is_known = self.reached.has(node) && known.any.covers(open.any) && known.several.covers(open.several);
        if is_known {
            return false;
        }
        self.reached = self.reached.with(node);
        self.open[node] = known.or(open);
        true
    }

    /// Returns the open effects after an edge, or `None` if the search does not follow it.
    const fn on_edge(&self, from: usize, edge: usize) -> Option<Open> {
        let to = self.definition.edges[edge].to as usize;
        let on = self.definition.edges[edge].on;
        let kind = &self.definition.nodes[from].kind;
        let before = self.open[from];
        let after = match kind {
            _ if matches!(on, On::Refused) && !kind.can_be_refused() => None,
            NodeKind::Step(contract) | NodeKind::Child { contract, .. } => self.after_call(from, contract, on),
            NodeKind::BranchEnd if !matches!(self.mode, Mode::AfterFailure(_)) => self.joined(from, to),
            NodeKind::Value(_) if let Some(block) = failed_block(self.layout, from) => {
                // A failed `undo_on_error!` block undoes its own effects. Those from before it began stay open.
                let inside = self.layout.inside(block);
                Some(before.without(inside).or(self.open[block].only(inside)))
            }
            _ => Some(before),
        };
        let Some(mut open) = after else { return None };
        if self.noted.has(from) {
            open = self.settled(from, to, open);
        }
        // Fall back to matching the undo by step name. Inside or after a compound, skip the fallback if the undo has a
        // note that matched no effect: that undo targets an effect from outside the compound.
        if let Some(name) = kind.undoes()
            && open.any.is(before.any)
            && (!self.noted.has(from) || matches!(self.mode, Mode::Turn))
        {
            open = open.without_one_of(self.calls_named(name, open));
        }
        if self.layout.forks.is_empty() {
            Some(open)
        } else if !matches!(self.mode, Mode::AfterFailure(_)) {
            Some(self.with_other_branches(from, to, open))
        } else if self.fails_an_outer_fork(from, to) {
            None
        } else {
            Some(open)
        }
    }

    /// Returns the open effects after a call with the outcome `on`, or `None` if the search ends there.
    const fn after_call(&self, call: usize, contract: &StepContract, on: On) -> Option<Open> {
        let kind = &self.definition.nodes[call].kind;
        let mut open = self.open[call];
        let is_counted = match self.mode {
            Mode::Turn if contract.is_irreversible() => {
                let is_past_pivot = matches!(on, On::Done) || contract.retriable;
                return if is_past_pivot { None } else { Some(open) };
            }
            Mode::Turn => kind.has_an_undo(),
            Mode::Inside => kind.has_an_undo() || kind.has_a_lasting_effect(),
            Mode::AfterFailure(_) => false,
        };
        if is_counted {
            // Do this even if the call is refused: the effect of its earlier execution may still exist.
            if open.any.has(call) {
                open.several = open.several.with(call);
            }
            if !matches!(on, On::Refused) {
                open.any = open.any.with(call);
            }
        }
        Some(open)
    }

    /// Returns the open effects after a join: those made by any branch, and earlier effects that no branch has undone.
    const fn joined(&self, end: usize, joined: usize) -> Option<Open> {
        let Some(fork) = self.layout.scope_of(end) else { return Some(self.open[end]) };
        let inside = self.layout.inside(fork);
        let mut ends = self.layout.ends_of(fork);
        let mut made = Open::NONE;
        let mut earlier = self.open[end].without(inside);
        while let Some(other) = ends.pop() {
            if self.definition.successors(other, Follow::Possible).has(joined) {
                if !self.reached.has(other) {
                    return None;
                }
                made = made.or(self.open[other].only(inside));
                earlier = earlier.only(self.open[other].any);
            }
        }
        if self.layout.per_item.has(fork) {
            made.several = made.any;
        }
        Some(made.or(earlier))
    }

    /// If a branch fails on this edge, adds the effects of its sibling branches. Skips races, whose losers are undone.
    const fn with_other_branches(&self, from: usize, to: usize, mut open: Open) -> Open {
        let mut enclosing = if self.layout.forks.has(from) { Some(from) } else { self.layout.scope_of(from) };
        while let Some(fork) = enclosing
            && !self.layout.contains(fork, to)
        {
            if self.layout.forks.without(self.layout.races).has(fork)
                && self.layout.is_error_exit(self.definition, fork, from, to)
            {
                let mut ends = self.layout.ends_of(fork).and(self.layout.other_branches(fork, from));
                while let Some(end) = ends.pop() {
                    open = open.or(self.open[end].only(self.layout.inside(fork)));
                }
                if self.layout.per_item.has(fork) {
                    open.several = open.several.or(open.any.and(self.layout.inside(fork)));
                }
            }
            enclosing = self.layout.scope_of(fork);
        }
        open
    }

    /// Returns whether the edge propagates the error to a fork that encloses the compound, which is checked separately.
    const fn fails_an_outer_fork(&self, from: usize, to: usize) -> bool {
        let Mode::AfterFailure(mut scope) = self.mode else { return false };
        while let Some(outer) = self.layout.scope_of(scope) {
            if self.layout.forks.has(outer) && self.layout.is_error_exit(self.definition, outer, from, to) {
                return true;
            }
            scope = outer;
        }
        false
    }

    /// Removes the effects that a [`Note::Settles`] rules out on the edge from `source` to `target`.
    const fn settled(&self, source: usize, target: usize, mut open: Open) -> Open {
        let mut notes = self.notes;
        while let [note, others @ ..] = notes {
            if let Note::Settles { from, to, calls, all } = *note
                && from as usize == source
                && to as usize == target
            {
                let calls = match calls {
                    Calls::At(call) => NodeSet::one(call as usize),
                    Calls::Field(..) => NodeSet::NONE,
                    Calls::Of(name) => self.calls_named(name, open),
                };
                open = if all { open.without(calls) } else { open.without_one_of(calls) };
            }
            notes = others;
        }
        open
    }

    const fn calls_named(&self, name: &str, open: Open) -> NodeSet {
        self.layout.calls_of(self.layout.steps_named(self.definition, name), open.any)
    }
}
