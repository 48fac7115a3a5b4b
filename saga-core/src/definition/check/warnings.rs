//! The conditions of the warnings that follow from the flow of a definition. `#[saga]` has their texts, because only a
//! macro can emit a warning. Each takes a node as it was written, so the call of a part stands for all nodes of the part.

use super::Checked;
use super::giving_up::latest;
use super::open::{Compound, Search};
use super::required::is_loop;
use crate::contract::{DEFAULT_TIMEOUT, Idempotency, Reversibility, StepContract};
use crate::definition::marks::{AGAIN, ANSWERS};
use crate::definition::notes::{Note, noted};
use crate::definition::states::{Follow, States, nodes_where};
use crate::definition::text::same_text;
use crate::definition::{Definition, NodeKind, Returned};

impl Checked {
    /// Whether there is no error. Nothing is reported on top of one.
    pub(crate) const fn may_warn(&self) -> bool {
        !self.is_incomplete && self.broken.or(self.open_turns).is_empty()
    }

    /// Whether the body may keep or repeat what the part or fork at `index` has done before it failed.
    pub(crate) const fn is_half_done(&self, index: usize, repeats: bool) -> bool {
        let Some(compound) = self.compound(index) else { return false };
        Search::is_half_done(self.definition, &self.analysis.layout, self.notes, &compound, repeats)
    }

    /// Whether the call, the part or the branches at `index` have an effect that no undo removes.
    pub(crate) const fn stays(&self, index: usize) -> bool {
        let (first, last) = match self.compound(index) {
            Some(compound) => (compound.first, compound.last),
            None => self.span(index),
        };
        nodes_where!(self.definition, kind if kind.family().lasting.is_some()).meets(States::range(first, last))
    }

    /// Whether `undo_on_error!` is a remedy there.
    pub(crate) const fn can_be_undone(&self, index: usize) -> bool {
        !self.stays(index)
    }

    /// Whether the block at `index` undoes an effect before it has made one, and the saga may go on after it has failed.
    pub(crate) const fn undoes_an_outer_effect(&self, index: usize) -> bool {
        let (definition, layout, block) = (self.definition, &self.analysis.layout, self.span(index).0);
        let (inside, ends) = (layout.inside(block), nodes_where!(definition, NodeKind::Return(Returned::Ok)));
        let own = nodes_where!(definition, kind if kind.has_an_undo()).and(inside);
        let after_its_own = definition.reach(own, States::ALL.without(inside), Follow::Possible);
        let mut undos = nodes_where!(definition, kind if kind.undoes().is_some()).and(inside).without(after_its_own);
        while let Some(undo) = undos.pop() {
            if layout.can_fail_after(definition, block, undo) {
                return definition.after(States::one(layout.last_of(block)), Follow::Possible).meets(ends);
            }
        }
        false
    }

    /// Whether a compound that has failed may leave the effect of this call.
    pub(super) const fn is_left_by_a_failure(&self, call: usize) -> bool {
        let count = match &self.written {
            Some((written, _)) => written.nodes.len(),
            None => self.definition.nodes.len(),
        };
        let mut index = 0;
        while index < count {
            if matches!(self.compound(index), Some(compound) if compound.first < call && call <= compound.last)
                && self.is_half_done(index, false)
            {
                return true;
            }
            index += 1;
        }
        false
    }

    const fn compound(&self, index: usize) -> Option<Compound> {
        let ((first, last), layout) = (self.span(index), &self.analysis.layout);
        if let (Some(part), Some((written, offsets))) = (self.part_at(index), &self.written) {
            let (mut returns, mut failing) =
                (nodes_where!(part, NodeKind::Return(Returned::Err | Returned::Either)), States::NONE);
            while let Some(node) = returns.pop() {
                failing = failing.with(first + node);
            }
            let (mut next, mut handlers) = (written.successors(index, Follow::Refused), States::NONE);
            while let Some(node) = next.pop() {
                handlers = handlers.with(offsets.first(node));
            }
            return Some(Compound { first, last, failing, handlers });
        }
        if !layout.forks.has(first) {
            return None;
        }
        let (last, mut end) = (layout.last_of(first), layout.last_of(first));
        while matches!(self.definition.nodes[end].kind, NodeKind::Joined) {
            end -= 1;
        }
        Some(Compound {
            first,
            last,
            failing: States::range(first, end),
            handlers: States::ALL.without(layout.inside(first)),
        })
    }

    /// Whether a step of the `undo_on_error!` block at `index` can be refused after another one has completed, and the
    /// block never fails then.
    pub(crate) const fn never_undoes(&self, index: usize) -> bool {
        self.hides_a_refusal(self.span(index).0)
    }

    pub(super) const fn hides_a_refusal(&self, block: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let inside = layout.inside(block);
        let refusable = nodes_where!(definition, kind if kind.can_be_refused() && kind.has_an_undo()).and(inside);
        let (mut calls, mut has_a_later_one) =
            (nodes_where!(definition, kind if kind.has_an_undo()).and(inside), false);
        while let Some(call) = calls.pop() {
            if layout.can_fail_after(definition, block, call) {
                return false;
            }
            let beside = layout.concurrent_with(call, layout.forks.and(inside));
            let next = definition.successors(call, Follow::Done).or(beside);
            has_a_later_one |= definition.reach(next, States::ALL.without(inside), Follow::Possible).meets(refusable);
        }
        // The block may undo by itself.
        has_a_later_one && !nodes_where!(definition, kind if kind.undoes().is_some()).meets(inside)
    }

    /// Whether a branch of the `join!` at `index` never returns `Ok`, although calls follow the `join!`.
    pub(crate) const fn never_joins(&self, index: usize) -> bool {
        self.has_an_endless_branch(self.span(index).0)
    }

    const fn has_an_endless_branch(&self, fork: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let ends = layout.ends_of(fork);
        let joins = self.successors_of(ends);
        let calls = nodes_where!(definition, NodeKind::Step(_) | NodeKind::Child { .. });
        let unreached = ends.without(definition.reach(States::one(fork), ends, Follow::Possible));
        self.successors_of(unreached).covers(joins)
            && definition.after(joins, Follow::Possible).without(layout.inside(fork)).meets(calls)
    }

    /// Whether a branch of a `join!` here can fail before it has waited for anything, while another one waits without a limit.
    pub(crate) const fn waits_after_a_failure(&self, index: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let signals = nodes_where!(definition, NodeKind::Signal { .. });
        let mut joins = layout.forks.without(layout.races).without(layout.per_item).and(self.nodes(index));
        while let Some(join) = joins.pop() {
            let mut waits = noted!(self.notes, Note::Forever).and(layout.inside(join));
            while let Some(wait) = waits.pop() {
                let (others, outside) = (layout.other_branches(join, wait), States::ALL.without(layout.inside(join)));
                let first = definition.successors(join, Follow::Possible).and(others);
                let stop = outside.or(signals).or(layout.ends_of(join));
                // A race around the wait may end it.
                if layout.concurrent_with(wait, layout.races).is_empty()
                    && definition.reach(first, stop, Follow::Possible).meets(outside)
                    && !self.has_an_endless_branch(join)
                {
                    return true;
                }
            }
        }
        false
    }

    /// Whether a branch of an `all!` here can fail on the signal for which each of them waits without a limit.
    pub(crate) const fn waits_after_a_rejection(&self, index: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let calls = nodes_where!(definition, NodeKind::Step(_) | NodeKind::Child { .. });
        let mut forks = layout.per_item.without(layout.races).and(self.nodes(index));
        while let Some(fork) = forks.pop() {
            let (waits, outside) =
                (noted!(self.notes, Note::Forever).and(layout.inside(fork)), States::ALL.without(layout.inside(fork)));
            if layout.concurrent_with(fork, layout.races).is_empty()
                && definition.reach(waits, outside.or(calls).or(layout.ends_of(fork)), Follow::Possible).meets(outside)
            {
                return true;
            }
        }
        false
    }

    /// Whether every turn starts an endless saga here, before it has learned anything new.
    pub(crate) const fn detaches_in_each_turn(&self, index: usize) -> bool {
        let (definition, start) = (self.definition, States::one(0));
        let ends = nodes_where!(definition, kind if kind.is_mark(AGAIN));
        let signals = nodes_where!(definition, NodeKind::Signal { .. });
        let news = nodes_where!(definition, NodeKind::Step(step) if step.is_read_only()).or(signals);
        let endless = nodes_where!(definition, kind @ NodeKind::Child { definition: saga, .. } if kind.is_detached() && saga.is_endless());
        let mut starts = endless.and(self.nodes(index)).and(definition.reach(start, news, Follow::Done));
        while let Some(node) = starts.pop() {
            if !definition.reach(start, States::one(node), Follow::Possible).meets(ends) {
                return true;
            }
        }
        false
    }

    const fn successors_of(&self, mut nodes: States) -> States {
        let mut next = States::NONE;
        while let Some(node) = nodes.pop() {
            next = next.or(self.definition.successors(node, Follow::Done));
        }
        next
    }

    /// The nodes that a run reaches if no call is refused.
    const fn without_refusals(&self) -> States {
        let (definition, start) = (self.definition, States::one(0));
        // There is a `Joined` for each way in which the branches may end together.
        let ends = self.analysis.layout.branch_ends.without(definition.reach(start, States::NONE, Follow::Done));
        let joined = self.successors_of(ends);
        definition.reach(start, joined, Follow::Done).without(joined)
    }

    /// Whether a call here has completed in a loop that retries, and then repeats it. A loop retries if it goes round only
    /// after a refusal, or if the macro says that it `is_a_retry`.
    pub(crate) const fn is_retried_after_completion(&self, index: usize, is_a_retry: bool) -> bool {
        let effects =
            nodes_where!(self.definition, kind if kind.has_an_undo() || kind.is_detached() || kind.family().has_pivot);
        self.outlasts_an_iteration(effects, index, is_a_retry)
    }

    /// Whether a compensable step here stays when a search goes on to its next item. The flow cannot tell what a child or
    /// a race has found, nor on which path a part has returned, so only a step counts that is always called.
    pub(crate) const fn is_kept_by_a_search(&self, index: usize) -> bool {
        let (definition, layout, nodes) = (self.definition, &self.analysis.layout, self.nodes(index));
        let (first, outside) = (States::one(self.span(index).0), States::ALL.without(nodes));
        let mut steps = latest(nodes_where!(definition, NodeKind::Step(step) if step.is_compensable()).and(nodes));
        let mut certain = States::NONE;
        while let Some(step) = steps.pop() {
            if layout.concurrent_with(step, layout.races).is_empty()
                && !definition.reach(first, outside.with(step), Follow::Done).meets(outside)
            {
                certain = certain.with(step);
            }
        }
        // Such a retry has a warning of its own.
        self.outlasts_an_iteration(certain, index, true) && !self.is_retried_after_completion(index, false)
    }

    const fn outlasts_an_iteration(&self, effects: States, index: usize, is_a_retry: bool) -> bool {
        let (definition, happy) = (self.definition, self.without_refusals());
        let heads = nodes_where!(definition, NodeKind::Branch(label) if is_loop(label));
        // A part reports its own loops, and its own failure has another warning.
        let heads = if self.is_half_done(index, true) { States::NONE } else { heads.without(self.nodes(index)) };
        let mut calls = effects.and(happy).and(self.nodes(index));
        while let Some(call) = calls.pop() {
            let (mut heads, next) = (heads.and(States::range(0, call)), definition.successors(call, Follow::Done));
            while let Some(head) = heads.pop() {
                let stop = States::range(0, head).or(States::ALL.without(happy));
                if (is_a_retry || !definition.reach(next, stop, Follow::Done).has(head))
                    && Search::lasting(definition, &self.analysis.layout, self.notes, call, head).has(head)
                {
                    return true;
                }
            }
        }
        false
    }

    /// Whether the turn ends here only because of a refusal after an irreversible step, and the next turn repeats that
    /// step: it has the same input, or no input avoids the step.
    pub(crate) const fn retries_a_pivot(&self, index: usize, has_same_input: bool) -> bool {
        let (definition, happy) = (self.definition, self.without_refusals());
        let (mut pivots, ends) =
            (self.analysis.layout.pivots.and(happy), nodes_where!(definition, kind if kind.is_mark(AGAIN)));
        while let Some(pivot) = pivots.pop() {
            let next = definition.successors(pivot, Follow::Done);
            if definition.reach(next, States::NONE, Follow::Possible).meets(self.nodes(index))
                && !definition.reach(next, States::ALL.without(happy), Follow::Done).meets(ends)
                && (has_same_input
                    || !definition.reach(States::one(0), States::one(pivot), Follow::Possible).meets(self.nodes(index)))
            {
                return true;
            }
        }
        false
    }

    /// Whether a pivot is called for each item, and the turn ends at `index` whatever its results are, unless the saga does.
    pub(crate) const fn repeats_all_items(&self, index: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let again = nodes_where!(definition, kind if kind.is_mark(AGAIN));
        let calls = nodes_where!(definition, NodeKind::Step(_) | NodeKind::Child { .. } | NodeKind::Signal { .. });
        let ends = nodes_where!(definition, NodeKind::Return(Returned::Ok));
        let mut pivots = latest(layout.pivots.and(nodes_where!(definition, kind if kind.can_be_refused())));
        while let Some(pivot) = pivots.pop() {
            if !layout.concurrent_with(pivot, layout.per_item).is_empty()
                && definition.after(States::one(pivot), Follow::Refused).meets(self.nodes(index))
                && definition
                    .reach(definition.successors(pivot, Follow::Done), calls.or(again), Follow::Done)
                    .meets(ends)
            {
                return !self.retries_a_pivot(index, true);
            }
        }
        false
    }

    /// Whether every path to the end of the turn at `index` has completed an effect that stays, and that another end of
    /// the turn follows too. The macro asks this where only that other end advances a counter.
    pub(crate) const fn repeats_the_turn(&self, index: usize, other: usize) -> bool {
        let (definition, end) = (self.definition, self.span(index).0);
        let kept = Search::of_turn(definition, &self.analysis.layout, self.notes).open_effects(end);
        let effects = nodes_where!(definition, kind if kind.is_detached()).or(self.analysis.layout.pivots).or(kept);
        let mut effects = latest(effects.and(States::range(0, end)));
        while let Some(effect) = effects.pop() {
            if self.has_completed_at(effect, end)
                && definition.after(States::one(effect), Follow::Done).meets(self.nodes(other))
            {
                return true;
            }
        }
        false
    }

    /// Whether a detached saga with a final effect is started here, and this saga may still be refused or time out.
    pub(crate) const fn detaches_too_early(&self, index: usize) -> bool {
        let (definition, pivots) = (self.definition, self.analysis.layout.pivots);
        let errors = nodes_where!(definition, NodeKind::Return(Returned::Err));
        // A saga that only reads and starts others has no deal that could fail half-way.
        let stakes = nodes_where!(definition, NodeKind::Step(call) | NodeKind::Child { contract: call, .. } if call.is_compensable());
        let waits = nodes_where!(definition, NodeKind::Signal { .. });
        let mut nodes = self.nodes(index);
        while let Some(node) = nodes.pop() {
            if definition.nodes[node].kind.family().starts_a_final_effect {
                let beside = self.analysis.layout.concurrent_with(node, self.analysis.layout.forks);
                let later = definition.after(States::one(node), Follow::Done).or(definition.reach(
                    beside,
                    States::NONE,
                    Follow::Possible,
                ));
                let may_time_out = definition.deadline.is_some()
                    && later.meets(waits)
                    && !stakes.is_empty()
                    && self.analysis.pivots.at(node).is_none();
                if may_time_out || later.meets(errors) && (!stakes.is_empty() || later.meets(waits.or(pivots))) {
                    return true;
                }
            }
        }
        false
    }

    /// Whether the turn that ends here is followed by the same turn, or by turns without an end, with no wait in between.
    pub(crate) const fn spins(&self, index: usize, has_same_input: bool) -> bool {
        let (definition, end) = (self.definition, self.span(index).0);
        let ends = nodes_where!(definition, kind if kind.is_mark(AGAIN));
        let can_complete = definition
            .reach(States::one(0), ends, Follow::Possible)
            .meets(nodes_where!(definition, NodeKind::Return(Returned::Ok | Returned::Either)));
        let waits = nodes_where!(definition, NodeKind::Signal { .. } | NodeKind::Sleep);
        let children = nodes_where!(definition, kind @ NodeKind::Child { .. } if !kind.is_detached());
        let waits = waits.or(children);
        let after_a_wait = definition.after(waits, Follow::Possible);
        let (start, end_itself) = (States::one(0), States::one(end));
        let retries_at_once = has_same_input
            && definition.reach(start, waits, Follow::Possible).meets(end_itself)
            && !definition.reach(start, waits, Follow::Done).meets(ends);
        if retries_at_once {
            return true;
        }
        if after_a_wait.has(end) || can_complete && !has_same_input {
            return false;
        }
        // A saga that waits only when it has found no work is right.
        let effects = nodes_where!(definition, NodeKind::Step(call) | NodeKind::Child { contract: call, .. } if !call.is_read_only());
        !after_a_wait.meets(ends) || !definition.after(effects, Follow::Done).has(end)
    }

    /// Whether a wait here could take a signal that is meant for another branch.
    pub(crate) const fn shares_a_signal(&self, index: usize) -> bool {
        let (definition, layout, nodes) = (self.definition, &self.analysis.layout, self.nodes(index));
        let (waits, choosing) = (nodes_where!(definition, NodeKind::Signal { .. }), noted!(self.notes, Note::Chooses));
        let mut own = waits.and(nodes);
        while let Some(wait) = own.pop() {
            // A part reports its own branches. Of two waits, the later one is reported.
            let forks = layout.forks.without(nodes);
            let mut others = waits.and(layout.concurrent_with(wait, forks)).and(States::range(0, wait));
            while let Some(other) = others.pop() {
                let is_rival = other == wait || layout.concurrent_with(wait, forks.without(layout.per_item)).has(other);
                if is_rival
                    && same_text(self.signal(wait), self.signal(other))
                    && !(choosing.has(wait) && choosing.has(other))
                {
                    return true;
                }
            }
        }
        false
    }

    /// Whether a wait here matches a value that can only come from its arguments, or from those of its part.
    pub(crate) const fn matches_a_value(&self, index: usize) -> bool {
        let (definition, nodes) = (self.definition, self.nodes(index));
        let sources = nodes_where!(
            definition,
            NodeKind::Step(_) | NodeKind::Child { .. } | NodeKind::Signal { .. } | NodeKind::Value(_) | NodeKind::Fork
        );
        let first =
            definition.reach(States::one(self.span(index).0), sources.or(States::ALL.without(nodes)), Follow::Done);
        first.and(nodes).meets(noted!(self.notes, Note::Matches))
    }

    /// Whether a branch of a race takes a signal here and may still lose, and the saga then waits for that signal again.
    pub(crate) const fn may_lose_a_signal(&self, index: usize) -> bool {
        let (definition, layout, nodes) = (self.definition, &self.analysis.layout, self.nodes(index));
        let effects = nodes_where!(definition, NodeKind::Step(call) | NodeKind::Child { contract: call, .. } if call.is_compensable());
        let mut waits = nodes_where!(definition, NodeKind::Signal { .. }).and(nodes);
        while let Some(wait) = waits.pop() {
            let mut scope = wait;
            while let Some(race) = layout.scope_of(scope) {
                scope = race;
                // A part reports a race that it repeats itself.
                let end = States::one(layout.last_of(race));
                let is_reported =
                    nodes.has(race) && definition.reach(end, States::ALL.without(nodes), Follow::Possible).has(race);
                if layout.races.without(layout.per_item).has(race) && !is_reported {
                    let outside = States::ALL.without(layout.inside(race));
                    let work = definition.reach(States::one(wait), outside, Follow::Done).without(outside);
                    let later = definition.after(States::one(layout.last_of(race)), Follow::Possible);
                    let signals = nodes_where!(definition, NodeKind::Signal { .. });
                    let same =
                        nodes_where!(definition, NodeKind::Signal { name, .. } if same_text(name, self.signal(wait)));
                    if work.without(States::one(wait)).meets(effects.or(signals))
                        && later.meets(same.or(nodes_where!(definition, kind if kind.is_mark(AGAIN))))
                    {
                        return true;
                    }
                }
            }
        }
        false
    }

    /// Whether a request is taken here, and no path answers one afterwards.
    pub(crate) const fn never_answers(&self, index: usize) -> bool {
        let mut requests = noted!(self.notes, Note::Request).and(self.nodes(index));
        while let Some(request) = requests.pop() {
            let answers = nodes_where!(self.definition, kind if kind.is_mark(ANSWERS));
            if !self.definition.after(States::one(request), Follow::Possible).meets(answers) {
                return true;
            }
        }
        false
    }
}

/// What the warnings about the call of a step ask of a part instead. Used by generated code.
#[derive(Debug, Clone, Copy)]
pub struct PartSummary {
    /// It calls a step that is compensable or irreversible.
    pub has_an_effect: bool,
    /// It calls an irreversible step.
    pub has_a_pivot: bool,
    /// It calls a step whose effect may be there although the step has failed.
    pub may_be_there_twice: bool,
    /// It calls only `read_only` steps, and never waits.
    pub only_reads: bool,
    /// It may return an error.
    pub can_fail: bool,
    /// It waits for a signal.
    pub awaits_a_signal: bool,
    /// The longest [`PartSummary::timeout_of`] among its steps.
    pub longest_timeout: u128,
}

impl PartSummary {
    /// The `timeout` that a step declares, in microseconds; 0 if it has the default.
    pub const fn timeout_of(step: &StepContract) -> u128 {
        if step.timeout.as_micros() == DEFAULT_TIMEOUT.as_micros() { 0 } else { step.timeout.as_micros() }
    }

    /// Summarizes the machine of a part.
    pub const fn of(part: &Definition) -> PartSummary {
        let effects = nodes_where!(part, NodeKind::Step(call) | NodeKind::Child { contract: call, .. } if call.is_compensable() || call.is_irreversible());
        let unknown = nodes_where!(part, NodeKind::Step(step) if matches!((step.reversibility, step.idempotency), (Reversibility::Kept, Idempotency::NotIdempotent)));
        let reads = nodes_where!(part, NodeKind::Step(step) if step.is_read_only());
        let calls =
            nodes_where!(part, NodeKind::Step(_) | NodeKind::Child { .. } | NodeKind::Signal { .. } | NodeKind::Sleep);
        let errors = nodes_where!(part, NodeKind::Return(Returned::Err | Returned::Either));
        let (mut steps, mut longest_timeout) = (calls, 0);
        while let Some(node) = steps.pop() {
            if let NodeKind::Step(step) = part.nodes[node].kind
                && Self::timeout_of(step) > longest_timeout
            {
                longest_timeout = Self::timeout_of(step);
            }
        }
        PartSummary {
            longest_timeout,
            has_an_effect: !effects.is_empty(),
            has_a_pivot: part.has_pivot(),
            may_be_there_twice: !unknown.is_empty(),
            only_reads: reads.covers(calls) && !reads.is_empty(),
            can_fail: part.reach(States::one(0), States::NONE, Follow::Possible).meets(errors),
            awaits_a_signal: !nodes_where!(part, NodeKind::Signal { .. }).is_empty(),
        }
    }
}
