//! Warnings about waits that never end or consume the wrong signal, and about unanswered requests.

use crate::definition::NodeKind;
use crate::definition::check::Checked;
use crate::definition::const_str::same_text;
use crate::definition::markers::{AGAIN, ANSWERS};
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::notes::{Note, noted};

#[doc(hidden)]
impl Checked {
    /// Returns whether a branch of the `join!` at `index` never returns `Ok`, although calls follow the `join!`.
    pub const fn never_joins(&self, index: usize) -> bool {
        self.has_an_endless_branch(self.node_range(index).0)
    }

    const fn has_an_endless_branch(&self, fork: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let ends = layout.ends_of(fork);
        let joins = definition.successors_of(ends, Follow::Done);
        let calls = nodes_where!(definition, NodeKind::Step(_) | NodeKind::Child { .. });
        let unreached = ends.without(definition.reach(NodeSet::one(fork), ends, Follow::Possible));
        definition.successors_of(unreached, Follow::Done).covers(joins)
            && definition.after(joins, Follow::Possible).without(layout.inside(fork)).meets(calls)
    }

    /// Returns whether a branch of a `join!` at `index` can fail before its first wait, while another waits forever.
    pub const fn waits_after_a_failure(&self, index: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let signals = nodes_where!(definition, NodeKind::Signal { .. });
        let mut joins = layout.forks.without(layout.races).without(layout.per_item).and(self.nodes(index));
        while let Some(join) = joins.pop() {
            let mut waits = noted!(self.notes, Note::Forever).and(layout.inside(join));
            while let Some(wait) = waits.pop() {
                let (others, outside) = (layout.other_branches(join, wait), NodeSet::ALL.without(layout.inside(join)));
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

    /// Returns whether a signal can fail one branch of an `all!` at `index`, while the others wait forever for theirs.
    pub const fn waits_after_a_rejection(&self, index: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let calls = nodes_where!(definition, NodeKind::Step(_) | NodeKind::Child { .. });
        let mut forks = layout.per_item.without(layout.races).and(self.nodes(index));
        while let Some(fork) = forks.pop() {
            let (waits, outside) =
                (noted!(self.notes, Note::Forever).and(layout.inside(fork)), NodeSet::ALL.without(layout.inside(fork)));
            if layout.concurrent_with(fork, layout.races).is_empty()
                && definition.reach(waits, outside.or(calls).or(layout.ends_of(fork)), Follow::Possible).meets(outside)
            {
                return true;
            }
        }
        false
    }

    /// Returns whether a wait at `index` could consume a signal that is meant for another branch.
    pub const fn shares_a_signal(&self, index: usize) -> bool {
        let (definition, layout, nodes) = (self.definition, &self.analysis.layout, self.nodes(index));
        let (waits, choosing) = (nodes_where!(definition, NodeKind::Signal { .. }), noted!(self.notes, Note::Chooses));
        let mut own = waits.and(nodes);
        while let Some(wait) = own.pop() {
            // A part reports the forks inside it. If two waits compete, only the later one is reported.
            let forks = layout.forks.without(nodes);
            let mut others = waits.and(layout.concurrent_with(wait, forks)).and(NodeSet::range(0, wait));
            while let Some(other) = others.pop() {
                let competes = other == wait || layout.concurrent_with(wait, forks.without(layout.per_item)).has(other);
                if competes
                    && same_text(self.signal(wait), self.signal(other))
                    && !(choosing.has(wait) && choosing.has(other))
                {
                    return true;
                }
            }
        }
        false
    }

    /// Returns whether a wait at `index` has a `.matching(..)` value that depends only on the arguments at `index`.
    pub const fn matches_a_value(&self, index: usize) -> bool {
        let (definition, nodes) = (self.definition, self.nodes(index));
        let sources = nodes_where!(
            definition,
            NodeKind::Step(_) | NodeKind::Child { .. } | NodeKind::Signal { .. } | NodeKind::Value(_) | NodeKind::Fork
        );
        let (start, stop) = (NodeSet::one(self.node_range(index).0), sources.or(NodeSet::ALL.without(nodes)));
        definition.reach(start, stop, Follow::Done).and(nodes).meets(noted!(self.notes, Note::Matches))
    }

    /// Returns whether a branch of a race consumes a signal at `index` and may still lose, after which the saga waits
    /// for that signal again.
    pub const fn may_lose_a_signal(&self, index: usize) -> bool {
        let (definition, layout, nodes) = (self.definition, &self.analysis.layout, self.nodes(index));
        let effects = nodes_where!(definition, NodeKind::Step(call) | NodeKind::Child { contract: call, .. } if call.is_compensable());
        let mut waits = nodes_where!(definition, NodeKind::Signal { .. }).and(nodes);
        while let Some(wait) = waits.pop() {
            let mut scope = wait;
            while let Some(race) = layout.scope_of(scope) {
                scope = race;
                // If a part contains both the race and the loop that repeats it, the part reports the warning.
                let end = NodeSet::one(layout.last_of(race));
                let is_reported =
                    nodes.has(race) && definition.reach(end, NodeSet::ALL.without(nodes), Follow::Possible).has(race);
                if layout.races.without(layout.per_item).has(race) && !is_reported {
                    let outside = NodeSet::ALL.without(layout.inside(race));
                    let work = definition.reach(NodeSet::one(wait), outside, Follow::Done).without(outside);
                    let later = definition.after(NodeSet::one(layout.last_of(race)), Follow::Possible);
                    let signals = nodes_where!(definition, NodeKind::Signal { .. });
                    let same =
                        nodes_where!(definition, NodeKind::Signal { name, .. } if same_text(name, self.signal(wait)));
                    if work.without(NodeSet::one(wait)).meets(effects.or(signals))
                        && later.meets(same.or(nodes_where!(definition, kind if kind.is_mark(AGAIN))))
                    {
                        return true;
                    }
                }
            }
        }
        false
    }

    /// Returns whether a request is received at `index`, and no path from there answers any request.
    pub const fn never_answers(&self, index: usize) -> bool {
        let mut requests = noted!(self.notes, Note::Request).and(self.nodes(index));
        while let Some(request) = requests.pop() {
            let answers = nodes_where!(self.definition, kind if kind.is_mark(ANSWERS));
            if !self.definition.after(NodeSet::one(request), Follow::Possible).meets(answers) {
                return true;
            }
        }
        false
    }
}
