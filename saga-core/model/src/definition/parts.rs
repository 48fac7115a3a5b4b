//! Inlines each part's definition at its call, so that the ordering rules, the fingerprint and the diagram see a single
//! graph. A *part* is a `#[part]` function. The definition before inlining is called the *written* definition.
//!
//! The nodes stay in source order, which the rules about branches rely on.

use super::const_str::same_text;
use super::node_set::{Follow, NodeSet, nodes_where};
use super::notes::{Calls, Note};
use super::{Definition, Edge, LONGEST_BODY, Node, NodeKind, On, Returned};
use crate::contract::{Idempotency, Reversibility, StepContract};

const MAX_EDGES: usize = 4 * LONGEST_BODY;

/// The label of the node at which an inlined part returns an error.
pub(super) const PART_FAILS: &str = "returns Err";

/// The contract that marks the call of a part. A real child never has an empty name.
const PART: StepContract = StepContract::plain("", "a part", Reversibility::ReadOnly, Idempotency::Idempotent);

/// Returns the node for the call of a part, before inlining.
pub const fn part_node(definition: &'static Definition) -> NodeKind {
    NodeKind::Child { contract: &PART, definition }
}

impl Definition {
    pub(super) const fn part_at(&self, index: usize) -> Option<&'static Definition> {
        match self.nodes[index].kind {
            NodeKind::Child { contract, definition } if contract.name.is_empty() => Some(definition),
            _ => None,
        }
    }
}

/// For each written node, the index of its first node after inlining.
#[derive(Debug, Clone, Copy)]
pub(super) struct Offsets([u16; LONGEST_BODY + 1]);

impl Offsets {
    pub(super) const fn of(written: &Definition) -> Offsets {
        let mut first = [0; LONGEST_BODY + 1];
        let mut index = 0;
        let count = written.nodes.len();
        while index < count {
            let length = match written.part_at(index) {
                Some(part) => part.nodes.len(),
                None => 1,
            };
            first[index + 1] = first[index] + length as u16;
            index += 1;
        }
        Offsets(first)
    }

    pub(super) const fn first(&self, index: usize) -> usize {
        self.0[index] as usize
    }
}

/// Fixed-capacity storage for a definition with its parts inlined.
pub struct Spliced {
    nodes: [Node; LONGEST_BODY],
    edges: [Edge; MAX_EDGES],
    node_count: usize,
    edge_count: usize,
    offsets: Offsets,
}

impl Spliced {
    /// Replaces each call of a part in `written` with the nodes of that part.
    pub const fn of(written: &Definition) -> Spliced {
        let mut spliced = Spliced {
            nodes: [Node { kind: NodeKind::Start, first: 0, edges: 0 }; LONGEST_BODY],
            edges: [Edge { to: 0, on: On::Any, label: "" }; MAX_EDGES],
            node_count: 0,
            edge_count: 0,
            offsets: Offsets::of(written),
        };
        let mut index = 0;
        while index < written.nodes.len() {
            match written.part_at(index) {
                Some(part) => spliced.add_part(written, index, part),
                None => {
                    spliced.add_node(written.nodes[index].kind);
                    spliced.add_edges(written, index, None);
                }
            }
            index += 1;
        }
        spliced
    }

    /// Returns the inlined definition, with the settings of `written`.
    pub const fn definition(&'static self, written: &Definition) -> Definition {
        Definition {
            nodes: self.nodes.split_at(self.node_count).0,
            edges: self.edges.split_at(self.edge_count).0,
            ..*written
        }
    }

    const fn add_part(&mut self, written: &Definition, call: usize, part: &Definition) {
        let first = self.node_count as u16;
        let mut index = 0;
        while index < part.nodes.len() {
            match part.nodes[index].kind {
                NodeKind::Start => self.add_node(NodeKind::Branch(part.name)),
                NodeKind::Return(returned) => {
                    self.add_node(NodeKind::Branch(match returned {
                        Returned::Ok => "returns Ok",
                        Returned::Err => PART_FAILS,
                        Returned::Either => "returns",
                    }));
                    self.add_edges(written, call, Some(returned));
                }
                kind => self.add_node(kind),
            }
            let next = part.next(index);
            let mut edge = 0;
            while edge < next.len() {
                self.add_edge(Edge { to: first + next[edge].to, ..next[edge] });
                edge += 1;
            }
            index += 1;
        }
    }

    /// Adds the outgoing edges of a written node. For a part's return node, adds only the edges that match `returned`.
    const fn add_edges(&mut self, written: &Definition, index: usize, returned: Option<Returned>) {
        let next = written.next(index);
        let mut edge = 0;
        while edge < next.len() {
            let Edge { to, on, label } = next[edge];
            let to = self.offsets.0[to as usize];
            match (returned, on) {
                (None, _) => self.add_edge(Edge { to, on, label }),
                (Some(Returned::Ok), On::Refused) | (Some(Returned::Err), On::Done) => {}
                (Some(_), _) => self.add_edge(Edge { to, on: On::Any, label }),
            }
            edge += 1;
        }
    }

    const fn add_node(&mut self, kind: NodeKind) {
        assert!(
            self.node_count < LONGEST_BODY,
            "with its parts, this body has more than 256 states\nhelp: make one of them a child"
        );
        self.nodes[self.node_count] = Node { kind, first: self.edge_count as u16, edges: 0 };
        self.node_count += 1;
    }

    const fn add_edge(&mut self, edge: Edge) {
        assert!(
            self.edge_count < MAX_EDGES,
            "with its parts, this body has more than 1024 transitions\nhelp: make one of them a child"
        );
        self.edges[self.edge_count] = edge;
        self.edge_count += 1;
        self.nodes[self.node_count - 1].edges += 1;
    }
}

const MAX_NOTES: usize = 2 * LONGEST_BODY;

/// Fixed-capacity storage for the notes of a definition with its parts inlined.
pub struct SplicedNotes {
    notes: [Note; MAX_NOTES],
    count: usize,
}

impl SplicedNotes {
    /// Merges the notes. `of_parts` has the notes for each call of a part, in node order.
    pub const fn of(written: &Definition, mut own: &[Note], mut of_parts: &[&'static [Note]]) -> SplicedNotes {
        let mut spliced = SplicedNotes { notes: [Note::Incomplete; MAX_NOTES], count: 0 };
        let mut body =
            WrittenBody { definition: written, offsets: Offsets::of(written), part_notes: [&[]; LONGEST_BODY] };

        // Add the notes of the parts first. The body's notes can refer to the evidence that a part returns.
        let mut node = 0;
        while let [notes, others @ ..] = of_parts {
            if written.part_at(node).is_some() {
                body.part_notes[node] = notes;
                spliced.add_part_notes(notes, body.offsets.0[node]);
                of_parts = others;
            }
            node += 1;
        }

        // Then add the body's notes, with each written node translated to its index after inlining.
        let inlined = &body.offsets.0;
        while let [note, others @ ..] = own {
            match *note {
                Note::Settles { from, to, calls, all } => spliced.add_settles(&body, from, to, calls, all),
                Note::Returns(calls, field) => {
                    let mut calls = body.inlined_calls(calls);
                    while let Some(call) = calls.pop() {
                        spliced.add(Note::Returns(Calls::At(call as u16), field));
                    }
                }
                Note::Chooses(wait) => spliced.add(Note::Chooses(inlined[wait as usize])),
                Note::Matches(wait) => spliced.add(Note::Matches(inlined[wait as usize])),
                Note::Forever(wait) => spliced.add(Note::Forever(inlined[wait as usize])),
                Note::Request(wait) => spliced.add(Note::Request(inlined[wait as usize])),
                Note::FailsFast(fork) => spliced.add(Note::FailsFast(inlined[fork as usize])),
                Note::Undoes(undo, calls) => {
                    let calls = match body.inlined_calls(calls).first() {
                        Some(call) => Calls::At(call as u16),
                        None if matches!(calls, Calls::Of(_)) => calls,
                        None => Calls::Of(""),
                    };
                    spliced.add(Note::Undoes(inlined[undo as usize], calls));
                }
                Note::Hides(Calls::Of(_)) | Note::Keeps(_) | Note::Incomplete => spliced.add(*note),
                Note::Hides(calls) => {
                    let mut calls = body.inlined_calls(calls);
                    while let Some(call) = calls.pop() {
                        spliced.add(Note::Hides(Calls::At(call as u16)));
                    }
                }
            }
            own = others;
        }
        spliced
    }

    /// Returns the notes of the body and of all its parts.
    pub const fn notes(&'static self) -> &'static [Note] {
        self.notes.split_at(self.count).0
    }

    /// Adds a [`Note::Settles`] of the body. If its edge leaves a part, then inlining turns that edge into one for each
    /// matching `return` of the part. Each of those edges gets a note for each of the calls.
    const fn add_settles(&mut self, body: &WrittenBody<'_>, from: u16, to: u16, calls: Calls, all: bool) {
        let first = body.offsets.0[from as usize] as usize;
        // The nodes at which the inlined edges begin, counted from `first`.
        let mut sources = match body.definition.part_at(from as usize) {
            Some(part) => exits(body.definition, from as usize, part, to as usize),
            None => NodeSet::one(0),
        };
        while let Some(source) = sources.pop() {
            let from = (first + source) as u16;
            let to = body.offsets.0[to as usize];
            if matches!(calls, Calls::Of(_)) {
                self.add(Note::Settles { from, to, calls, all });
            } else {
                let mut calls = body.inlined_calls(calls);
                while let Some(call) = calls.pop() {
                    self.add(Note::Settles { from, to, calls: Calls::At(call as u16), all });
                }
            }
        }
    }

    /// Adds the notes of a part that begins at node `first`.
    const fn add_part_notes(&mut self, mut notes: &[Note], first: u16) {
        while let [note, others @ ..] = notes {
            match *note {
                Note::Settles { from, to, calls, all } => {
                    let calls = if let Calls::At(call) = calls { Calls::At(first + call) } else { calls };
                    self.add(Note::Settles { from: first + from, to: first + to, calls, all });
                }
                Note::Chooses(wait) => self.add(Note::Chooses(first + wait)),
                Note::Matches(wait) => self.add(Note::Matches(first + wait)),
                Note::Forever(wait) => self.add(Note::Forever(first + wait)),
                Note::Request(wait) => self.add(Note::Request(first + wait)),
                Note::FailsFast(fork) => self.add(Note::FailsFast(first + fork)),
                Note::Undoes(undo, Calls::At(call)) => self.add(Note::Undoes(first + undo, Calls::At(first + call))),
                Note::Undoes(undo, calls) => self.add(Note::Undoes(first + undo, calls)),
                Note::Hides(Calls::At(call)) => self.add(Note::Hides(Calls::At(first + call))),
                Note::Hides(_) | Note::Incomplete => self.add(*note),
                Note::Returns(..) | Note::Keeps(_) => {}
            }
            notes = others;
        }
    }

    /// Adds a note if it fits. A [`Note::Settles`] is dropped once half of the capacity is used. Dropping one is safe,
    /// because the analysis then only treats an effect as open for longer.
    const fn add(&mut self, note: Note) {
        let capacity = if matches!(note, Note::Settles { .. }) { MAX_NOTES / 2 } else { MAX_NOTES };
        if self.count < capacity {
            self.notes[self.count] = note;
            self.count += 1;
        }
    }
}

/// Returns the nodes of a part from which the caller continues at the written node `to`.
const fn exits(written: &Definition, call: usize, part: &Definition, to: usize) -> NodeSet {
    match (written.successors(call, Follow::Done).has(to), written.successors(call, Follow::Refused).has(to)) {
        (true, false) => nodes_where!(part, NodeKind::Return(Returned::Ok | Returned::Either)),
        (false, true) => nodes_where!(part, NodeKind::Return(Returned::Err | Returned::Either)),
        _ => nodes_where!(part, NodeKind::Return(_)),
    }
}

/// A body before inlining, with the information that is needed to translate its notes.
struct WrittenBody<'a> {
    definition: &'a Definition,
    offsets: Offsets,
    /// For each written node, the notes of the part that it calls, if any.
    part_notes: [&'a [Note]; LONGEST_BODY],
}

impl WrittenBody<'_> {
    /// Returns the nodes of `calls` after inlining. The call of a part stands for the calls whose evidence it returns.
    const fn inlined_calls(&self, calls: Calls) -> NodeSet {
        let (call, field) = match calls {
            Calls::At(call) => (call as usize, ""),
            Calls::Field(call, field) => (call as usize, field),
            Calls::Of(_) => return NodeSet::NONE,
        };
        // `Spliced` reports a definition that is too long.
        if self.offsets.first(call + 1) > LONGEST_BODY {
            return NodeSet::NONE;
        }
        if self.definition.part_at(call).is_none() {
            return NodeSet::one(self.offsets.first(call));
        }
        let mut found = NodeSet::NONE;
        let mut notes = self.part_notes[call];
        while let [note, others @ ..] = notes {
            if let Note::Returns(Calls::At(returned), returned_field) = note
                && (field.is_empty() || same_text(field, returned_field))
            {
                found = found.with(self.offsets.first(call) + *returned as usize);
            }
            notes = others;
        }
        found
    }
}
