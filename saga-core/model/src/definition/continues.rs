//! The check for `continues`: the new version must be able to replay the journal of any open run of the old one.
//!
//! It walks both graphs in lockstep, and compares the calls that a journal records. It checks structure, not values:
//! only a replay detects a condition that now chooses a different branch.

use super::check::{Layout, is_loop};
use super::const_str::{Text, same_text, starts_with};
use super::markers::{AGAIN, BLOCK, SINCE};
use super::node_set::{Follow, NodeSet, nodes_where};
use super::{Definition, LONGEST_BODY, NodeKind, Returned};

const MAX_PAIRS: usize = 4 * LONGEST_BODY;
const NONE: usize = usize::MAX;

#[derive(Clone, Copy)]
enum Exit {
    Outcome(Follow),
    /// The branch of a fork with this number.
    Branch(usize),
}

/// The compatibility of a definition with the open runs of an earlier version.
enum Comparison<'a> {
    Compatible,
    /// Compatible, but the new version adds an effect or a signal wait at a point where the old one could end.
    Appends,
    /// Two consecutive nodes of the earlier version. In the new version, the second cannot follow the first.
    Incompatible(&'a NodeKind, &'a NodeKind),
}

impl Definition {
    /// Returns whether this version adds an effect or a signal wait where `old` could end. Used by generated code.
    #[doc(hidden)]
    pub const fn appends_to(&self, old: &Definition) -> bool {
        matches!(self.compare(old), Comparison::Appends)
    }

    /// Fails compilation unless the open runs of `old` can continue in this definition. Used by generated code.
    #[doc(hidden)]
    #[track_caller]
    pub const fn continues(&self, old: &Definition) {
        assert!(
            same_text(self.name, old.name),
            "a saga continues an earlier version of itself\nhelp: both need the same function name, or the same `name = \"..\"`"
        );
        assert!(
            old.version < self.version,
            "a saga continues an earlier version of itself\nhelp: give this one a higher `version`"
        );
        let Comparison::Incompatible(from, to) = self.compare(old) else { return };
        if self.has_name_clash_with(to) {
            let rest = " is not the same function as in the earlier version\nnote: open runs may have its inputs and \
                        output in their journals\nhelp: call the same step in both versions, or give the new one another \
                        name\nhelp: after upgrading a library, call the step of its new release in both versions";
            append_name(Text::of(&[]), to).and(&[rest]).report()
        }
        let text =
            append_name(Text::of(&["an open run of the earlier version could not continue\nnote: after "]), from);
        let rest = ", which this body does not call there\nhelp: put new calls inside `if since(cx, VERSION).await`, and keep \
                    removed ones inside `if !since(cx, VERSION).await`";
        append_name(text.and(&[" it may have reached "]), to).and(&[rest]).report()
    }

    /// Fails compilation with `message` unless the earlier version's signature contains `part`. Used by generated code.
    #[doc(hidden)]
    #[track_caller]
    pub const fn signature_has(signature: &str, part: &str, message: &str) {
        let (signature, part) = (signature.as_bytes(), part.as_bytes());
        let (mut start, mut same) = (0, 0);
        while same < part.len() {
            assert!(start + part.len() <= signature.len(), "{}", message);
            (start, same) = if signature[start + same] == part[same] { (start, same + 1) } else { (start + 1, 0) };
        }
    }

    /// Finds a child whose newer version would invalidate this saga's compile-time checks. Returns that version and the
    /// reason. `serving` takes the child's definition as compiled, and returns the version that `continues` it, if any.
    #[doc(hidden)]
    pub fn broken_by_a_child(
        &self,
        serving: impl Fn(&'static Definition) -> Option<&'static Definition>,
    ) -> Option<(&'static Definition, &'static str)> {
        self.nodes.iter().enumerate().find_map(|(index, node)| {
            let NodeKind::Child { definition, .. } = node.kind else { return None };
            let new = serving(definition).filter(|_| !node.kind.is_detached())?;
            let (before, after) = (definition.family(), new.family());
            if after.has_pivot && !before.has_pivot {
                return Some((new, "has an irreversible step, and the parent must be able to undo its child"));
            }
            let outlives = after.lasting.is_some() && Layout::of(self).revoking_scope(self, index).is_some();
            outlives.then_some((new, "has an effect without an undo, and the parent's branch may lose a race"))
        })
    }

    /// Returns whether this definition calls a different step that has the same name as the step at `node`.
    const fn has_name_clash_with(&self, node: &NodeKind) -> bool {
        let NodeKind::Step(theirs) = node else { return false };
        let same_name = nodes_where!(self, NodeKind::Step(ours) if same_text(ours.name, theirs.name));
        let Some(call) = same_name.first() else { return false };
        matches!(self.nodes[call].kind, NodeKind::Step(ours) if !same_text(ours.module, theirs.module) || !same_text(ours.function().1, theirs.function().1))
    }

    /// Checks that this definition can make every sequence of calls that `old` can make.
    const fn compare<'a>(&self, old: &'a Definition) -> Comparison<'a> {
        let (ours, theirs) = (Traces::of(self, true), Traces::of(old, true));
        let (theirs_with_items, equivalents) =
            (Traces::of(old, false), self.equivalents(old, ours.calls, theirs.calls));
        // Each pair holds a node of the old graph, the nodes of the new graph that the same calls lead to, and the
        // index of the previous pair for that old node.
        let mut pairs = [(0, NodeSet::one(0), NONE); MAX_PAIRS];
        let mut latest = [NONE; LONGEST_BODY];
        // Caches, because the arms of a `match` in a loop all lead to the same nodes.
        let mut compared = [(NodeSet::NONE, NodeSet::NONE); 2];
        let mut followed = [(NodeSet::NONE, NodeSet::NONE); 2];
        // `pairs[done..known]` is the queue of a breadth-first search.
        let (mut known, mut done, mut appends) = (1, 0, false);
        while done < known {
            let (from, nodes, _) = pairs[done];
            let kind = &old.nodes[from].kind;
            let is_fork = matches!(kind, NodeKind::Fork);
            let exits = if is_fork { old.next(from).len() } else { 1 + kind.can_be_refused() as usize };
            let mut number = 0;
            while number < exits {
                let exit = match number {
                    _ if is_fork => Exit::Branch(number),
                    0 => Exit::Outcome(Follow::Done),
                    _ => Exit::Outcome(Follow::Refused),
                };
                // The slot in the caches: 0 after a completed call, and 1 after a refused one.
                let side = number % 2;
                number += 1;
                let next = if !is_fork && followed[side].0.is(nodes) {
                    followed[side].1
                } else {
                    ours.after(self, nodes, exit)
                };
                if !is_fork {
                    followed[side] = (nodes, next);
                }
                // If both versions have a loop, assume that it iterates. Only a replay shows whether both skip it.
                let traces = if next.meets(ours.loops) { &theirs_with_items } else { &theirs };
                let mut targets = traces.after(old, NodeSet::one(from), exit);
                if targets.meets(theirs.ends) && !next.meets(ours.ends) {
                    appends |= self.leads_to_work(next.and(ours.calls));
                }
                targets = targets.and(theirs.calls);
                if compared[side].0.is(targets) && compared[side].1.is(next) {
                    continue;
                }
                compared[side] = (targets, next);
                // Each call that the old version can make next needs an equivalent here. Queue the pairs that are new.
                while let Some(to) = targets.pop() {
                    let (matching, mut seen) = (next.and(equivalents[to]), latest[to]);
                    if matching.is_empty() {
                        return Comparison::Incompatible(kind, &old.nodes[to].kind);
                    }
                    while seen != NONE && !pairs[seen].1.is(matching) {
                        seen = pairs[seen].2;
                    }
                    if seen == NONE {
                        assert!(
                            known < MAX_PAIRS,
                            "these versions have too many paths to compare\nhelp: remove `continues`, and register both"
                        );
                        (pairs[known], latest[to]) = ((to, matching, latest[to]), known);
                        known += 1;
                    }
                }
            }
            done += 1;
        }
        if appends { Comparison::Appends } else { Comparison::Compatible }
    }

    /// Returns whether an effect or a signal wait is among these nodes, or reachable from them.
    const fn leads_to_work(&self, nodes: NodeSet) -> bool {
        let effects = nodes_where!(self, kind if kind.has_an_undo() || kind.is_detached() || kind.family().has_pivot);
        self.reach(nodes, NodeSet::NONE, Follow::Done).meets(effects.or(nodes_where!(self, NodeKind::Signal { .. })))
    }

    /// Returns, for each old node in `theirs`, the new nodes in `ours` that a journal cannot distinguish from it.
    const fn equivalents(&self, old: &Definition, mut ours: NodeSet, mut theirs: NodeSet) -> [NodeSet; LONGEST_BODY] {
        const SLOTS: usize = 2 * LONGEST_BODY;
        let mut table = [(0, NodeSet::NONE); SLOTS];
        while let Some(node) = ours.pop() {
            let hash = self.trace_of(node);
            let slot = slot_of(&table, hash);
            table[slot] = (hash, table[slot].1.with(node));
        }
        let mut equivalents = [NodeSet::NONE; LONGEST_BODY];
        while let Some(node) = theirs.pop() {
            equivalents[node] = table[slot_of(&table, old.trace_of(node))].1;
        }
        equivalents
    }

    /// Hashes the information that a node records in a journal.
    const fn trace_of(&self, node: usize) -> u64 {
        use super::fingerprint::{of_call, text};
        match &self.nodes[node].kind {
            kind @ NodeKind::Fork => of_call(kind) ^ self.nodes[node].edges as u64,
            NodeKind::Signal { name, .. } => of_call(&NodeKind::Signal { name, bounded: true }),
            // Constant evaluation cannot compare the steps' types, so require the same module and function.
            kind @ NodeKind::Step(step) => text(text(of_call(kind), step.module), step.function().1),
            kind => of_call(kind),
        }
    }
}

const fn slot_of(table: &[(u64, NodeSet)], hash: u64) -> usize {
    let mut slot = (hash >> 16) as usize % table.len();
    while table[slot].0 != hash && !table[slot].1.is_empty() {
        slot = (slot + 1) % table.len();
    }
    slot
}

/// A definition reduced to the nodes that a journal records, with the recorded nodes that can follow each node.
struct Traces {
    calls: NodeSet,
    /// The heads of `for` and `while` loops.
    loops: NodeSet,
    /// The nodes at which the body returns `Ok` or ends its turn.
    ends: NodeSet,
    /// For each node, the first calls and ends that are reachable from it, and the loop heads on the way.
    next: [NodeSet; LONGEST_BODY],
    /// Like `next`, for an edge that enters a loop.
    entering: [NodeSet; LONGEST_BODY],
}

impl Traces {
    /// Computes the traces. Unless `may_skip_loops` is set, assumes that each loop has at least one iteration.
    const fn of(definition: &Definition, may_skip_loops: bool) -> Traces {
        let none = [NodeSet::NONE; LONGEST_BODY];
        let mut traces =
            Traces { calls: NodeSet::NONE, loops: NodeSet::NONE, ends: NodeSet::NONE, next: none, entering: none };
        // First classify the nodes. A silent node, such as an `if`, leaves nothing in a journal.
        let (mut silent, mut silent_count, mut node) = ([0; LONGEST_BODY], 0, definition.nodes.len());
        while node > 0 {
            node -= 1;
            let is_silent = match &definition.nodes[node].kind {
                NodeKind::Return(Returned::Err) => continue,
                kind if matches!(kind, NodeKind::Return(_)) || kind.is_mark(AGAIN) => {
                    (traces.ends, traces.next[node]) = (traces.ends.with(node), NodeSet::one(node));
                    continue;
                }
                kind @ NodeKind::Value(_) => kind.is_mark(SINCE) || kind.is_mark(BLOCK),
                NodeKind::Branch(label) if is_loop(label) && !starts_with(label, "loop") => {
                    (traces.loops, traces.next[node]) = (traces.loops.with(node), NodeSet::one(node));
                    true
                }
                kind => matches!(kind, NodeKind::Branch(_)),
            };
            if is_silent {
                (silent[silent_count], silent_count) = (node, silent_count + 1);
            } else {
                (traces.calls, traces.next[node]) = (traces.calls.with(node), NodeSet::one(node));
            }
        }
        // Then give each silent node the calls and ends of its successors, until nothing changes.
        traces.entering = traces.next;
        let mut changed = true;
        while changed {
            changed = false;
            let mut number = 0;
            while number < silent_count {
                let node = silent[number];
                let (mut edges, mut next) = (definition.next(node), traces.next[node]);
                let mut entering = traces.entering[node];
                // The first edge of a loop's head leads into its body.
                let mut is_entry = true;
                while let [edge, others @ ..] = edges {
                    let reached = traces.along(node, edge.to as usize);
                    next = next.or(reached);
                    if is_entry || may_skip_loops || !traces.loops.has(node) {
                        entering = entering.or(reached);
                    }
                    (edges, is_entry) = (others, false);
                }
                changed |= !next.is(traces.next[node]) || !entering.is(traces.entering[node]);
                (traces.next[node], traces.entering[node]) = (next, entering);
                number += 1;
            }
        }
        traces
    }

    const fn along(&self, from: usize, to: usize) -> NodeSet {
        if from < to { self.entering[to] } else { self.next[to] }
    }

    const fn after(&self, definition: &Definition, mut nodes: NodeSet, exit: Exit) -> NodeSet {
        let mut next = NodeSet::NONE;
        while let Some(node) = nodes.pop() {
            let (edges, is_call) = (definition.next(node), definition.nodes[node].kind.contract().is_some());
            let mut successors = match exit {
                Exit::Branch(number) => NodeSet::one(edges[number].to as usize),
                Exit::Outcome(follow) if is_call => definition.successors(node, follow),
                Exit::Outcome(_) => {
                    definition.successors(node, Follow::Done).or(definition.successors(node, Follow::Refused))
                }
            };
            while let Some(to) = successors.pop() {
                next = next.or(self.along(node, to));
            }
        }
        next
    }
}

const fn append_name(text: Text, node: &NodeKind) -> Text {
    match node {
        NodeKind::Step(contract) | NodeKind::Child { contract, .. } => text.and(&["`", contract.name, "`"]),
        NodeKind::Signal { name, .. } => text.and(&["the wait for `", name, "`"]),
        NodeKind::Value(name) => text.and(&["`", name, "`"]),
        NodeKind::Start => text.and(&["its start"]),
        NodeKind::Sleep => text.and(&["a sleep"]),
        NodeKind::Fork => text.and(&["the beginning of branches"]),
        _ => text.and(&["the end of a branch"]),
    }
}
