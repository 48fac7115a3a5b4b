//! The rule of a version that continues another: wherever an open run of the old one may be, the new body can have come
//! the same way.
//!
//! It walks both machines side by side, and compares the calls that a journal records. It proves shapes, not values: a
//! condition that chooses another branch than before is found by a replay.

use super::check::is_loop;
use super::const_str::{Text, same_text, starts_with};
use super::markers::{AGAIN, BLOCK, SINCE};
use super::node_set::{Follow, NodeSet, nodes_where};
use super::{Definition, LONGEST_BODY, NodeKind, Returned};

/// So many pairs of places are followed.
const MOST: usize = 4 * LONGEST_BODY;
const NONE: usize = usize::MAX;

/// One way out of a state.
#[derive(Clone, Copy)]
enum Way {
    Outcome(Follow),
    /// The branch of a fork with this number.
    Branch(usize),
}

/// How a machine fits the open runs of an earlier one.
enum Comparison<'a> {
    Fits,
    /// It fits, and where those runs could have ended, they now have to make an effect or wait for a signal.
    Appends,
    /// Two places of the earlier one, one after the other, of which it has only the first.
    Misfit(&'a NodeKind, &'a NodeKind),
}

impl Definition {
    /// Whether the open runs of `old` get a new effect or wait at their end. Used by generated code.
    #[doc(hidden)]
    pub const fn appends_to(&self, old: &Definition) -> bool {
        matches!(self.compare(old), Comparison::Appends)
    }

    /// Ends the compilation unless the open runs of `old` can go on in this machine. Used by generated code.
    #[doc(hidden)]
    #[track_caller]
    pub const fn continues(&self, old: &Definition) {
        assert!(
            same_text(self.name, old.name),
            "a saga continues an earlier version of itself: both functions need the same name"
        );
        assert!(
            old.version < self.version,
            "a saga continues an earlier version of itself: give this one a higher `version`"
        );
        let Comparison::Misfit(from, to) = self.compare(old) else { return };
        if self.has_a_namesake_of(to) {
            let rest = " is another function than in the earlier version, whose open runs may have its inputs and output \
                        in their journals: call the same step in both versions, or give the new one another name";
            named(Text::of(&[]), to).and(&[rest]).report()
        }
        let text = named(Text::of(&["an open run of the earlier version could not continue: after "]), from);
        let rest = ", which this body does not call there. Put new calls inside `if since(cx, VERSION).await`, and keep \
                    removed ones inside `if !since(cx, VERSION).await`";
        named(text.and(&[" it may have reached "]), to).and(&[rest]).report()
    }

    /// Ends the compilation with `message` unless the signature of the earlier version contains `part`. Used by
    /// generated code.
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

    /// Whether this machine calls another step under the name of that one.
    const fn has_a_namesake_of(&self, place: &NodeKind) -> bool {
        let NodeKind::Step(theirs) = place else { return false };
        let mut state = 0;
        while state < self.nodes.len() {
            if let NodeKind::Step(ours) = self.nodes[state].kind
                && same_text(ours.name, theirs.name)
            {
                return !same_text(ours.module, theirs.module);
            }
            state += 1;
        }
        false
    }

    const fn compare<'a>(&self, old: &'a Definition) -> Comparison<'a> {
        let (ours, theirs) = (Traces::of(self, true), Traces::of(old, true));
        let (theirs_with_items, alike) = (Traces::of(old, false), self.alike(old, ours.calls, theirs.calls));
        // A place of the old machine, all places of this one that the same calls lead to, and the previous pair of that
        // place.
        let mut pairs = [(0, NodeSet::one(0), NONE); MOST];
        let mut latest = [NONE; LONGEST_BODY];
        // The arms of a `match` in a loop all lead to the same places.
        let mut compared = [(NodeSet::NONE, NodeSet::NONE); 2];
        let mut followed = [(NodeSet::NONE, NodeSet::NONE); 2];
        let (mut known, mut done, mut appends) = (1, 0, false);
        while done < known {
            let (from, places, _) = pairs[done];
            let kind = &old.nodes[from].kind;
            let is_fork = matches!(kind, NodeKind::Fork);
            let ways = if is_fork { old.next(from).len() } else { 1 + kind.can_be_refused() as usize };
            let mut number = 0;
            while number < ways {
                let way = match number {
                    _ if is_fork => Way::Branch(number),
                    0 => Way::Outcome(Follow::Done),
                    _ => Way::Outcome(Follow::Refused),
                };
                let side = number % 2;
                number += 1;
                let next = if !is_fork && followed[side].0.is(places) {
                    followed[side].1
                } else {
                    ours.after(self, places, way)
                };
                if !is_fork {
                    followed[side] = (places, next);
                }
                // Where both versions have a loop, a replay has to tell whether both skip it for the same values.
                let traces = if next.meets(ours.loops) { &theirs_with_items } else { &theirs };
                let mut targets = traces.after(old, NodeSet::one(from), way);
                if targets.meets(theirs.ends) && !next.meets(ours.ends) {
                    appends |= self.leads_to_work(next.and(ours.calls));
                }
                targets = targets.and(theirs.calls);
                if compared[side].0.is(targets) && compared[side].1.is(next) {
                    continue;
                }
                compared[side] = (targets, next);
                while let Some(to) = targets.pop() {
                    let (fitting, mut seen) = (next.and(alike[to]), latest[to]);
                    if fitting.is_empty() {
                        return Comparison::Misfit(kind, &old.nodes[to].kind);
                    }
                    while seen != NONE && !pairs[seen].1.is(fitting) {
                        seen = pairs[seen].2;
                    }
                    if seen == NONE {
                        assert!(
                            known < MOST,
                            "these versions have too many paths to compare: remove `continues`, and register both"
                        );
                        (pairs[known], latest[to]) = ((to, fitting, latest[to]), known);
                        known += 1;
                    }
                }
            }
            done += 1;
        }
        if appends { Comparison::Appends } else { Comparison::Fits }
    }

    /// Whether an effect or a wait for a signal is among these places, or after them.
    const fn leads_to_work(&self, places: NodeSet) -> bool {
        let effects = nodes_where!(self, kind if kind.has_an_undo() || kind.is_detached() || kind.family().has_pivot);
        self.reach(places, NodeSet::NONE, Follow::Done).meets(effects.or(nodes_where!(self, NodeKind::Signal { .. })))
    }

    /// For each of `theirs`, those of `ours` that a journal cannot tell from it.
    const fn alike(&self, old: &Definition, mut ours: NodeSet, mut theirs: NodeSet) -> [NodeSet; LONGEST_BODY] {
        const SLOTS: usize = 2 * LONGEST_BODY;
        let mut table = [(0, NodeSet::NONE); SLOTS];
        while let Some(place) = ours.pop() {
            let hash = self.trace_of(place);
            let slot = slot_of(&table, hash);
            table[slot] = (hash, table[slot].1.with(place));
        }
        let mut alike = [NodeSet::NONE; LONGEST_BODY];
        while let Some(place) = theirs.pop() {
            alike[place] = table[slot_of(&table, old.trace_of(place))].1;
        }
        alike
    }

    /// A hash of what a place leaves in a journal.
    const fn trace_of(&self, place: usize) -> u64 {
        use super::fingerprint::{of_call, text};
        match &self.nodes[place].kind {
            kind @ NodeKind::Fork => of_call(kind) ^ self.nodes[place].edges as u64,
            NodeKind::Signal { name, .. } => of_call(&NodeKind::Signal { name, bounded: true }),
            // No constant can compare the types of two functions, so it has to be the same function.
            kind @ NodeKind::Step(step) => text(of_call(kind), step.module),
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

/// The places of a machine that leave a trace in a journal, and which of them come next from each node.
struct Traces {
    calls: NodeSet,
    /// The heads of `for` and `while` loops.
    loops: NodeSet,
    /// Where the body returns `Ok`, or its turn ends.
    ends: NodeSet,
    /// The calls and ends that come first from each node on, and the heads of the loops on the way there.
    next: [NodeSet; LONGEST_BODY],
    /// The same for a transition that enters a loop.
    entering: [NodeSet; LONGEST_BODY],
}

impl Traces {
    /// Unless `may_skip_loops`, a loop that is entered has at least one iteration.
    const fn of(definition: &Definition, may_skip_loops: bool) -> Traces {
        let none = [NodeSet::NONE; LONGEST_BODY];
        let mut traces =
            Traces { calls: NodeSet::NONE, loops: NodeSet::NONE, ends: NodeSet::NONE, next: none, entering: none };
        let (mut silent, mut silent_count, mut node) = ([0; LONGEST_BODY], 0, definition.nodes.len());
        while node > 0 {
            node -= 1;
            let is_silent = match &definition.nodes[node].kind {
                NodeKind::Return(Returned::Err) => continue,
                kind if matches!(kind, NodeKind::Return(_)) || kind.is_mark(AGAIN) => {
                    (traces.ends, traces.next[node]) = (traces.ends.with(node), NodeSet::one(node));
                    traces.entering[node] = traces.next[node];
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
            traces.entering[node] = traces.next[node];
        }
        let mut has_grown = true;
        while has_grown {
            has_grown = false;
            let mut number = 0;
            while number < silent_count {
                let node = silent[number];
                let (mut edges, mut next) = (definition.next(node), traces.next[node]);
                let mut entering = traces.entering[node];
                // The first transition of a loop's head leads into its body.
                let mut is_entry = true;
                while let [edge, others @ ..] = edges {
                    let reached = traces.along(node, edge.to as usize);
                    next = next.or(reached);
                    if is_entry || may_skip_loops || !traces.loops.has(node) {
                        entering = entering.or(reached);
                    }
                    (edges, is_entry) = (others, false);
                }
                has_grown |= !next.is(traces.next[node]) || !entering.is(traces.entering[node]);
                (traces.next[node], traces.entering[node]) = (next, entering);
                number += 1;
            }
        }
        traces
    }

    const fn along(&self, from: usize, to: usize) -> NodeSet {
        if from < to { self.entering[to] } else { self.next[to] }
    }

    const fn after(&self, definition: &Definition, mut places: NodeSet, way: Way) -> NodeSet {
        let mut next = NodeSet::NONE;
        while let Some(place) = places.pop() {
            let (edges, is_call) = (definition.next(place), definition.nodes[place].kind.contract().is_some());
            let mut successors = match way {
                Way::Branch(number) => NodeSet::one(edges[number].to as usize),
                Way::Outcome(follow) if is_call => definition.successors(place, follow),
                Way::Outcome(_) => {
                    definition.successors(place, Follow::Done).or(definition.successors(place, Follow::Refused))
                }
            };
            while let Some(to) = successors.pop() {
                next = next.or(self.along(place, to));
            }
        }
        next
    }
}

const fn named(text: Text, place: &NodeKind) -> Text {
    match place {
        NodeKind::Step(contract) | NodeKind::Child { contract, .. } => text.and(&["`", contract.name, "`"]),
        NodeKind::Signal { name, .. } => text.and(&["the wait for `", name, "`"]),
        NodeKind::Value(name) => text.and(&["`", name, "`"]),
        NodeKind::Start => text.and(&["its start"]),
        NodeKind::Sleep => text.and(&["a sleep"]),
        NodeKind::Fork => text.and(&["the beginning of branches"]),
        _ => text.and(&["the end of a branch"]),
    }
}
