//! Warnings about waits that never end or consume the wrong signal, and about unanswered requests.
//!
//! Each `index` is a node of the body as written. If that node calls a part, it stands for all nodes of the part.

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
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let ends = layout.ends_of(fork);
        let joins = definition.successors_of(ends, Follow::Done);
        let calls = nodes_where!(definition, NodeKind::Step(_) | NodeKind::Child { .. });
        let unreached_ends = ends.without(definition.reach(NodeSet::one(fork), ends, Follow::Possible));
        let cannot_join = definition.successors_of(unreached_ends, Follow::Done).covers(joins);
        cannot_join && definition.after(joins, Follow::Possible).without(layout.inside(fork)).meets(calls)
    }

    /// Returns whether a branch of a `join!` at `index` can fail before its first wait, while another waits forever.
    pub const fn waits_after_a_failure(&self, index: usize) -> bool {
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let signals = nodes_where!(definition, NodeKind::Signal { .. });
        let mut joins = layout.forks.without(layout.races).without(layout.per_item).and(self.nodes(index));
        while let Some(join) = joins.pop() {
            let mut waits = noted!(self.notes, Note::Forever).and(layout.inside(join));
            while let Some(wait) = waits.pop() {
                let other_branches = layout.other_branches(join, wait);
                let outside = NodeSet::ALL.without(layout.inside(join));
                let other_starts = definition.successors(join, Follow::Possible).and(other_branches);
                let stop = outside.or(signals).or(layout.ends_of(join));
                // A race around the wait may end it.
                let waits_forever = layout.concurrent_with(wait, layout.races).is_empty();
                // A path that leaves the `join!` without passing the end of its branch is a failure.
                let outlasts_a_failure =
                    waits_forever && definition.reach(other_starts, stop, Follow::Possible).meets(outside);
                if outlasts_a_failure && !self.has_an_endless_branch(join) {
                    return true;
                }
            }
        }
        false
    }

    /// Returns whether a signal can fail one branch of an `all!` at `index`, while the others wait forever for theirs.
    pub const fn waits_after_a_rejection(&self, index: usize) -> bool {
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let calls = nodes_where!(definition, NodeKind::Step(_) | NodeKind::Child { .. });
        let mut forks = layout.per_item.without(layout.races).and(self.nodes(index));
        while let Some(fork) = forks.pop() {
            let waits = noted!(self.notes, Note::Forever).and(layout.inside(fork));
            let outside = NodeSet::ALL.without(layout.inside(fork));
            // A race around the `all!` may end the waits.
            let is_in_a_race = !layout.concurrent_with(fork, layout.races).is_empty();
            if is_in_a_race {
                continue;
            }
            let stop = outside.or(calls).or(layout.ends_of(fork));
            let can_fail_without_a_call = definition.reach(waits, stop, Follow::Possible).meets(outside);
            if can_fail_without_a_call {
                return true;
            }
        }
        false
    }

    /// Returns whether a wait at `index` could consume a signal that is meant for another branch.
    pub const fn shares_a_signal(&self, index: usize) -> bool {
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let nodes = self.nodes(index);
        let waits = nodes_where!(definition, NodeKind::Signal { .. });
        let choosing = noted!(self.notes, Note::Chooses);
        let mut waits_here = waits.and(nodes);
        while let Some(wait) = waits_here.pop() {
            // A part reports the forks inside it. If two waits compete, only the later one is reported.
            let forks = layout.forks.without(nodes);
            let mut others = waits.and(layout.concurrent_with(wait, forks)).and(NodeSet::range(0, wait));
            while let Some(other) = others.pop() {
                // In a fork with one branch for each item, a wait competes with its own copies.
                let competes = other == wait || layout.concurrent_with(wait, forks.without(layout.per_item)).has(other);
                if !competes || !same_text(self.signal(wait), self.signal(other)) {
                    continue;
                }
                let both_choose = choosing.has(wait) && choosing.has(other);
                if !both_choose {
                    return true;
                }
            }
        }
        false
    }

    /// Returns whether a wait at `index` has a `.matching(..)` value that depends only on the arguments at `index`.
    pub const fn matches_a_value(&self, index: usize) -> bool {
        let definition = self.definition;
        let nodes = self.nodes(index);
        // After one of these nodes, the value may depend on more than the arguments.
        let sources = nodes_where!(
            definition,
            NodeKind::Step(_) | NodeKind::Child { .. } | NodeKind::Signal { .. } | NodeKind::Value(_) | NodeKind::Fork
        );
        let start = NodeSet::one(self.node_range(index).0);
        let stop = sources.or(NodeSet::ALL.without(nodes));
        definition.reach(start, stop, Follow::Done).and(nodes).meets(noted!(self.notes, Note::Matches))
    }

    /// Returns whether a branch of a race consumes a signal at `index` and may still lose, after which the saga waits
    /// for that signal again.
    pub const fn may_lose_a_signal(&self, index: usize) -> bool {
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let nodes = self.nodes(index);
        let effects = nodes_where!(definition, NodeKind::Step(call) | NodeKind::Child { contract: call, .. } if call.is_compensable());
        let mut waits = nodes_where!(definition, NodeKind::Signal { .. }).and(nodes);
        while let Some(wait) = waits.pop() {
            // Examine each scope around the wait, from the inside out.
            let mut inner = wait;
            while let Some(scope) = layout.scope_of(inner) {
                inner = scope;
                let end = NodeSet::one(layout.last_of(scope));
                // If a part contains both the race and the loop that repeats it, the part reports the warning.
                let is_reported_by_part =
                    nodes.has(scope) && definition.reach(end, NodeSet::ALL.without(nodes), Follow::Possible).has(scope);
                let is_race = layout.races.without(layout.per_item).has(scope);
                if !is_race || is_reported_by_part {
                    continue;
                }
                let outside = NodeSet::ALL.without(layout.inside(scope));
                let rest_of_branch = definition.reach(NodeSet::one(wait), outside, Follow::Done).without(outside);
                let after_race = definition.after(end, Follow::Possible);
                let signals = nodes_where!(definition, NodeKind::Signal { .. });
                let same_signal =
                    nodes_where!(definition, NodeKind::Signal { name, .. } if same_text(name, self.signal(wait)));
                let may_still_lose = rest_of_branch.without(NodeSet::one(wait)).meets(effects.or(signals));
                if may_still_lose {
                    // The next turn of an endless saga counts as waiting again.
                    let next_turns = nodes_where!(definition, kind if kind.is_mark(AGAIN));
                    if after_race.meets(same_signal.or(next_turns)) {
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
