//! The check for `continues`: the new version must be able to replay the journal of any open run of the old one.
//!
//! It walks both graphs in lockstep, and compares the calls that a journal records. It checks structure, not values:
//! only a replay detects a condition that now chooses a different branch.
//!
//! For example, if the old version calls `reserve` and then `charge`, an open run may have both in its journal. The new
//! version must then be able to call `charge` directly after `reserve`.

use super::check::{Layout, is_loop};
use super::const_str::{Text, same_text, starts_with};
use super::markers::{AGAIN, BLOCK, SINCE};
use super::node_set::{Follow, NodeSet, nodes_where};
use super::{Definition, LONGEST_BODY, NodeKind, Returned};

const MAX_PAIRS: usize = 4 * LONGEST_BODY;
const NONE: usize = usize::MAX;

/// A way in which a run leaves a node.
#[derive(Clone, Copy)]
enum Exit {
    /// The call at the node completes, or is refused.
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

/// A state of the search: the nodes that one sequence of calls leads to, in both versions.
#[derive(Clone, Copy)]
struct Pair {
    old_node: usize,
    new_nodes: NodeSet,
    /// The index of the previous pair with the same `old_node`, or [`NONE`].
    previous: usize,
}

/// The latest results of the search. They often repeat, because all arms of a `match` in a loop lead to the same nodes.
#[derive(Clone, Copy)]
struct Cache {
    /// The nodes of the new version that were last left by a call's outcome, and the nodes that follow them.
    followed_from: NodeSet,
    followed_to: NodeSet,
    /// The successors in each version that were last compared.
    compared_old: NodeSet,
    compared_new: NodeSet,
}

impl Cache {
    const EMPTY: Cache = Cache {
        followed_from: NodeSet::NONE,
        followed_to: NodeSet::NONE,
        compared_old: NodeSet::NONE,
        compared_new: NodeSet::NONE,
    };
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
        let signature = signature.as_bytes();
        let part = part.as_bytes();
        let mut start = 0;
        let mut matched = 0;
        while matched < part.len() {
            assert!(start + part.len() <= signature.len(), "{}", message);
            if signature[start + matched] == part[matched] {
                matched += 1;
            } else {
                start += 1;
                matched = 0;
            }
        }
    }

    /// Finds a child whose newer version would invalidate this saga's compile-time checks. Returns that version and the
    /// reason. `serving` takes the child's definition as compiled, and returns the version that `continues` it, if any.
    #[doc(hidden)]
    pub fn broken_by_a_child(
        &self,
        serving: impl Fn(&'static Definition) -> Option<&'static Definition>,
    ) -> Option<(&'static Definition, &'static str)> {
        for (index, node) in self.nodes.iter().enumerate() {
            let NodeKind::Child { definition, .. } = node.kind else { continue };
            let Some(new) = serving(definition) else { continue };
            if node.kind.is_detached() {
                continue;
            }
            let old_family = definition.family();
            let new_family = new.family();
            if new_family.has_pivot && !old_family.has_pivot {
                return Some((new, "has an irreversible step, and the parent must be able to undo its child"));
            }
            if new_family.lasting.is_some() && Layout::of(self).revoking_scope(self, index).is_some() {
                return Some((new, "has an effect without an undo, and the parent's branch may lose a race"));
            }
        }
        None
    }

    /// Returns whether this definition calls a different step that has the same name as the step at `node`.
    const fn has_name_clash_with(&self, node: &NodeKind) -> bool {
        let NodeKind::Step(theirs) = node else { return false };
        let same_name = nodes_where!(self, NodeKind::Step(ours) if same_text(ours.name, theirs.name));
        let Some(call) = same_name.first() else { return false };
        let NodeKind::Step(ours) = self.nodes[call].kind else { return false };
        !same_text(ours.module, theirs.module) || !same_text(ours.function().1, theirs.function().1)
    }

    /// Checks that this definition can make every sequence of calls that `old` can make.
    ///
    /// This is a breadth-first search over [`Pair`]s. It is a single function because each function call counts against
    /// the compiler's limit for constant evaluation.
    const fn compare<'a>(&self, old: &'a Definition) -> Comparison<'a> {
        let new_traces = Traces::of(self, Loops::MayBeSkipped);
        let old_traces = Traces::of(old, Loops::MayBeSkipped);
        let old_traces_with_items = Traces::of(old, Loops::RunAtLeastOnce);
        let equivalents = self.equivalents(old, new_traces.calls, old_traces.calls);

        // The search begins with the start nodes of both versions. `pairs[done..known]` is its queue.
        let mut pairs = [Pair { old_node: 0, new_nodes: NodeSet::one(0), previous: NONE }; MAX_PAIRS];
        let mut known = 1;
        let mut done = 0;
        // For each old node, the index of its latest pair. `Pair::previous` leads to the earlier ones.
        let mut latest_pair = [NONE; LONGEST_BODY];
        let mut caches = [Cache::EMPTY; 2];
        let mut appends = false;

        while done < known {
            let Pair { old_node, new_nodes, .. } = pairs[done];
            let kind = &old.nodes[old_node].kind;
            let is_fork = matches!(kind, NodeKind::Fork);
            let exit_count = if is_fork { old.next(old_node).len() } else { 1 + kind.can_be_refused() as usize };
            let mut exit_number = 0;
            while exit_number < exit_count {
                let exit = match exit_number {
                    _ if is_fork => Exit::Branch(exit_number),
                    0 => Exit::Outcome(Follow::Done),
                    _ => Exit::Outcome(Follow::Refused),
                };
                // A completed call uses the first cache, and a refused call uses the second.
                let cache = &mut caches[exit_number % 2];
                exit_number += 1;

                // Take this exit in the new version.
                let new_next = if is_fork {
                    new_traces.after(self, new_nodes, exit)
                } else {
                    if !cache.followed_from.is(new_nodes) {
                        cache.followed_from = new_nodes;
                        cache.followed_to = new_traces.after(self, new_nodes, exit);
                    }
                    cache.followed_to
                };

                // Take it in the old version. If both versions have a loop here, assume that it iterates. Only a replay
                // shows whether both skip it.
                let traces = if new_next.meets(new_traces.loops) { &old_traces_with_items } else { &old_traces };
                let old_next = traces.after(old, NodeSet::one(old_node), exit);

                let only_old_can_end = old_next.meets(old_traces.ends) && !new_next.meets(new_traces.ends);
                if only_old_can_end {
                    appends |= self.leads_to_work(new_next.and(new_traces.calls));
                }

                let mut old_calls = old_next.and(old_traces.calls);
                if cache.compared_old.is(old_calls) && cache.compared_new.is(new_next) {
                    continue;
                }
                cache.compared_old = old_calls;
                cache.compared_new = new_next;

                // Each call that the old version can make next needs an equivalent in the new version.
                while let Some(old_call) = old_calls.pop() {
                    let new_calls = new_next.and(equivalents[old_call]);
                    if new_calls.is_empty() {
                        return Comparison::Incompatible(kind, &old.nodes[old_call].kind);
                    }
                    // Queue the pair, unless the search has already found it.
                    let mut existing = latest_pair[old_call];
                    while existing != NONE && !pairs[existing].new_nodes.is(new_calls) {
                        existing = pairs[existing].previous;
                    }
                    if existing == NONE {
                        assert!(
                            known < MAX_PAIRS,
                            "these versions have too many paths to compare\nhelp: remove `continues`, and register both"
                        );
                        pairs[known] =
                            Pair { old_node: old_call, new_nodes: new_calls, previous: latest_pair[old_call] };
                        latest_pair[old_call] = known;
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

/// Returns the slot of `hash` in a hash table with linear probing, or the empty slot in which it belongs.
const fn slot_of(table: &[(u64, NodeSet)], hash: u64) -> usize {
    let mut slot = (hash >> 16) as usize % table.len();
    while table[slot].0 != hash && !table[slot].1.is_empty() {
        slot = (slot + 1) % table.len();
    }
    slot
}

/// The assumption about the number of iterations of each `for` and `while` loop.
#[derive(Clone, Copy)]
enum Loops {
    MayBeSkipped,
    RunAtLeastOnce,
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
    const fn of(definition: &Definition, loops: Loops) -> Traces {
        let may_skip_loops = matches!(loops, Loops::MayBeSkipped);
        let none = [NodeSet::NONE; LONGEST_BODY];
        let mut traces =
            Traces { calls: NodeSet::NONE, loops: NodeSet::NONE, ends: NodeSet::NONE, next: none, entering: none };
        // First classify the nodes. A silent node, such as an `if`, leaves nothing in a journal.
        let mut silent = [0; LONGEST_BODY];
        let mut silent_count = 0;
        let mut node = definition.nodes.len();
        while node > 0 {
            node -= 1;
            let is_silent = match &definition.nodes[node].kind {
                NodeKind::Return(Returned::Err) => continue,
                kind if matches!(kind, NodeKind::Return(_)) || kind.is_mark(AGAIN) => {
                    traces.ends = traces.ends.with(node);
                    traces.next[node] = NodeSet::one(node);
                    continue;
                }
                kind @ NodeKind::Value(_) => kind.is_mark(SINCE) || kind.is_mark(BLOCK),
                NodeKind::Branch(label) if is_loop(label) && !starts_with(label, "loop") => {
                    traces.loops = traces.loops.with(node);
                    traces.next[node] = NodeSet::one(node);
                    true
                }
                kind => matches!(kind, NodeKind::Branch(_)),
            };
            if is_silent {
                silent[silent_count] = node;
                silent_count += 1;
            } else {
                traces.calls = traces.calls.with(node);
                traces.next[node] = NodeSet::one(node);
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
                let mut edges = definition.next(node);
                let mut next = traces.next[node];
                let mut entering = traces.entering[node];
                // The first edge of a loop's head leads into its body.
                let mut is_entry = true;
                while let [edge, others @ ..] = edges {
                    let reached = traces.along(node, edge.to as usize);
                    next = next.or(reached);
                    let skips_a_required_loop = !is_entry && !may_skip_loops && traces.loops.has(node);
                    if !skips_a_required_loop {
                        entering = entering.or(reached);
                    }
                    edges = others;
                    is_entry = false;
                }
                changed |= !next.is(traces.next[node]) || !entering.is(traces.entering[node]);
                traces.next[node] = next;
                traces.entering[node] = entering;
                number += 1;
            }
        }
        traces
    }

    /// Returns the nodes that an edge leads to. Only a forward edge enters a loop: a back edge repeats it.
    const fn along(&self, from: usize, to: usize) -> NodeSet {
        if from < to { self.entering[to] } else { self.next[to] }
    }

    /// Returns the calls, ends and loop heads that come next if a run leaves one of `nodes` by `exit`.
    const fn after(&self, definition: &Definition, mut nodes: NodeSet, exit: Exit) -> NodeSet {
        let mut next = NodeSet::NONE;
        while let Some(node) = nodes.pop() {
            let edges = definition.next(node);
            let is_call = definition.nodes[node].kind.contract().is_some();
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
