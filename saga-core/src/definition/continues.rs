//! The rule of a version that continues another: wherever an open run of the old one may be, the new body can have come the same way.
//!
//! It walks both machines side by side, and compares the calls that a journal records. It proves shapes, not values: a condition that chooses another
//! branch than before is found by a replay.

use super::checked::Text;
use super::flow::same_text;
use super::{Definition, LONGEST_BODY, NodeKind, On};

/// The mark at which a body asks under which version its run began.
pub(crate) const SINCE: &str = "since a version";

/// So many pairs of places are followed.
const MOST: usize = 4 * LONGEST_BODY;

/// A set of states.
#[derive(Clone, Copy)]
struct States([u128; 2]);

impl States {
    const NONE: States = States([0; 2]);

    const fn with(mut self, state: usize) -> States {
        self.0[state / 128] |= 1 << (state % 128);
        self
    }

    const fn is(self, other: States) -> bool {
        self.0[0] == other.0[0] && self.0[1] == other.0[1]
    }

    const fn has(self, state: usize) -> bool {
        self.is(self.with(state))
    }

    /// Takes the first one out.
    const fn pop(&mut self) -> Option<usize> {
        let half = (self.0[0] == 0) as usize;
        if self.0[half] == 0 {
            return None;
        }
        let bit = self.0[half].trailing_zeros() as usize;
        self.0[half] &= !(1 << bit);
        Some(half * 128 + bit)
    }
}

/// One way out of a state.
#[derive(Clone, Copy)]
enum Way {
    Outcome(On),
    /// The branch of a fork with this number.
    Branch(usize),
}

impl Definition {
    /// Ends the compilation unless the open runs of `old` can go on in this machine. Used by generated code.
    #[doc(hidden)]
    #[track_caller]
    #[allow(clippy::panic, reason = "it is evaluated while the user's crate compiles: a panic there is the message")]
    pub const fn continues(&self, old: &Definition) {
        assert!(
            same_text(self.name, old.name),
            "a saga continues an earlier version of itself: both functions need the same name"
        );
        assert!(
            old.version < self.version,
            "a saga continues an earlier version of itself: give this one a higher `version`"
        );
        if let Some((from, to)) = self.first_misfit(old) {
            if self.has_a_namesake_of(to) {
                let text = named(Text::new(), to).and(
                    " is another function than in the earlier version, whose open runs may have its inputs and its output in their journals: call the same step in both versions, or give the new one another name",
                );
                panic!("{}", text.as_str())
            }
            let text = named(Text::new().and("an open run of the earlier version could not go on: after "), from);
            let text = named(text.and(" it may have come to "), to).and(
                ", and this body has no such call there. Put a new call behind `if since(cx, VERSION).await` and keep an old one behind `if !since(cx, VERSION).await`, or remove `continues` and register both versions",
            );
            panic!("{}", text.as_str())
        }
    }

    /// Ends the compilation with `message` unless the signature of the earlier version contains `part`. Used by generated code.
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

    /// Two places of `old`, one after the other, of which this machine has only the first.
    const fn first_misfit<'a>(&self, old: &'a Definition) -> Option<(&'a NodeKind, &'a NodeKind)> {
        // A place of the old machine, and all places of this one that the same calls lead to.
        let mut pairs = [(0, States::NONE.with(0)); MOST];
        let (mut known, mut done) = (1, 0);
        while done < known {
            let (from, ours) = pairs[done];
            let kind = &old.nodes[from].kind;
            let ways = match (kind, kind.contract()) {
                (NodeKind::Fork, _) => old.next(from).len(),
                (_, Some(contract)) if !contract.retriable => 2,
                _ => 1,
            };
            let mut number = 0;
            while number < ways {
                let way = match kind {
                    NodeKind::Fork => Way::Branch(number),
                    _ => Way::Outcome(if number == 0 { On::Done } else { On::Refused }),
                };
                let (mut theirs, candidates) =
                    (old.calls_after(States::NONE.with(from), way), self.calls_after(ours, way));
                while let Some(to) = theirs.pop() {
                    let fitting = self.like(candidates, old, to);
                    if fitting.is(States::NONE) {
                        return Some((kind, &old.nodes[to].kind));
                    }
                    let mut seen = 0;
                    while seen < known && !(pairs[seen].0 == to && pairs[seen].1.is(fitting)) {
                        seen += 1;
                    }
                    if seen == known {
                        assert!(
                            known < MOST,
                            "these versions have too many ways to compare: remove `continues`, and register both"
                        );
                        pairs[known] = (to, fitting);
                        known += 1;
                    }
                }
                number += 1;
            }
            done += 1;
        }
        None
    }

    /// The next places that leave a trace in a journal.
    const fn calls_after(&self, mut from: States, way: Way) -> States {
        let (mut reached, mut open, mut calls) = (States::NONE, States::NONE, States::NONE);
        while let Some(state) = from.pop() {
            let (next, mut edge) = (self.next(state), 0);
            while edge < next.len() {
                let is_taken = match (way, next[edge].on) {
                    (Way::Branch(number), _) => edge == number,
                    (Way::Outcome(On::Done), On::Refused) | (Way::Outcome(On::Refused), On::Done) => {
                        self.nodes[state].kind.contract().is_none()
                    }
                    _ => true,
                };
                if is_taken {
                    open = open.with(next[edge].to as usize);
                }
                edge += 1;
            }
        }
        while let Some(state) = open.pop() {
            let kind = &self.nodes[state].kind;
            if reached.has(state) || matches!(kind, NodeKind::Return(_)) || kind.is_mark(super::turns::AGAIN) {
                continue;
            }
            reached = reached.with(state);
            if !matches!(kind, NodeKind::Branch(_)) && !kind.is_mark(SINCE) {
                calls = calls.with(state);
                continue;
            }
            let (next, mut edge) = (self.next(state), 0);
            while edge < next.len() {
                open = open.with(next[edge].to as usize);
                edge += 1;
            }
        }
        calls
    }

    /// Those of these places that a journal cannot tell from the place of `old`.
    const fn like(&self, mut places: States, old: &Definition, theirs: usize) -> States {
        let mut alike = States::NONE;
        while let Some(ours) = places.pop() {
            let is_alike = match (&self.nodes[ours].kind, &old.nodes[theirs].kind) {
                (NodeKind::Fork, NodeKind::Fork) => self.next(ours).len() == old.next(theirs).len(),
                (NodeKind::Signal { name, .. }, NodeKind::Signal { name: other, .. }) => same_text(name, other),
                // No constant can compare the types of two functions.
                (NodeKind::Step(ours), NodeKind::Step(theirs)) if !same_text(ours.module, theirs.module) => false,
                (ours, theirs) => super::fingerprint::of_call(ours) == super::fingerprint::of_call(theirs),
            };
            if is_alike {
                alike = alike.with(ours);
            }
        }
        alike
    }
}

const fn named(text: Text, place: &NodeKind) -> Text {
    match place {
        NodeKind::Step(contract) | NodeKind::Child { contract, .. } => text.and("`").and(contract.name).and("`"),
        NodeKind::Signal { name, .. } => text.and("the wait for `").and(name).and("`"),
        NodeKind::Value(name) => text.and("`").and(name).and("`"),
        NodeKind::Start => text.and("its start"),
        NodeKind::Sleep => text.and("a sleep"),
        NodeKind::Fork => text.and("the beginning of branches"),
        _ => text.and("the end of a branch"),
    }
}
