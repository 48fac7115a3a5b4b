//! The outline of a saga: a compact string that `#[saga]` generates instead of a definition literal.
//!
//! The outline exists to save compile time. Even with just three steps, `cargo check` takes longer on nested struct
//! literals than on the saga's body. Only generated code uses this format, and a malformed outline fails compilation.
//!
//! An outline has eight fields, separated by `SEPARATOR`:
//!
//! 1. A flag for each step: `!` if nothing can fail after it.
//! 2. The name.
//! 3. The version.
//! 4. The deadline in microseconds, or nothing.
//! 5. The nodes. Each is a tag from the table, followed by the number of its outgoing edges.
//! 6. The edges, in the order of their source nodes. Each is the index of its target, then `.` (always), `+` (done) or
//!    `-` (refused), then `'` if it has a label.
//! 7. The labels of the branch nodes and then of the edges, one per line.
//! 8. The owner, which comes last because it may contain any character.
//!
//! | tag | node |
//! | --- | --- |
//! | `^` | the start |
//! | `sN:` | step number `N` |
//! | `uN:M:` | the undo with number `N`, of step number `M` |
//! | `w`, `b`, `a`, `r` | a wait, a branch, `continue_as_new`, a race |
//! | `k`, `z` | the start and the end of `undo_on_error!` |
//! | `f`, `n`, `j` | a fork, the end of a branch, a join |
//! | `o`, `e`, `x` | a return of `Ok`, of `Err`, or of either |

use super::{Definition, Edge, Node, NodeKind, On, Returned, markers};
use crate::contract::outline::split;
use core::time::Duration;

/// A linked list of slices, because constant evaluation cannot concatenate slices of arbitrary length.
#[derive(Debug, Clone, Copy)]
pub struct Chain<T: 'static> {
    /// The first slice.
    pub here: &'static [T],
    /// The remaining slices.
    pub rest: Option<&'static Chain<T>>,
}

impl<T: Copy> Chain<T> {
    /// Returns the item at `index`.
    ///
    /// # Panics
    /// Panics if the chain is shorter.
    pub const fn get(self, mut index: usize) -> T {
        let mut list = self;
        while let Some(rest) = list.rest
            && index >= list.here.len()
        {
            index -= list.here.len();
            list = *rest;
        }
        list.here[index]
    }
}

/// The ASCII unit separator.
const SEPARATOR: u8 = 0x1f;

const fn fields(mut outline: &'static str) -> [&'static str; 8] {
    let mut fields = [""; 8];
    let mut index = 0;
    while index < fields.len() - 1 {
        (fields[index], outline) = split(outline, SEPARATOR);
        index += 1;
    }
    fields[index] = outline;
    fields
}

/// Parses the settings of an outline, and combines them with the parsed graph.
pub const fn read(outline: &'static str, nodes: &'static [Node], edges: &'static [Edge]) -> Definition {
    let [_, name, version, deadline, .., owner] = fields(outline);
    let deadline =
        if deadline.is_empty() { None } else { Some(Duration::from_micros(number(deadline.as_bytes(), 0).0)) };
    Definition { name, version: number(version.as_bytes(), 0).0 as u32, owner, deadline, nodes, edges }
}

/// An outline of at most `N` bytes, for a saga whose settings are constants that the macro cannot evaluate.
#[derive(Debug)]
pub struct WithSettings<const N: usize> {
    bytes: [u8; N],
    length: usize,
}

impl<const N: usize> WithSettings<N> {
    /// Replaces the settings of `outline`. The deadline is in microseconds.
    ///
    /// It accepts any values, because the macro's own assertions report those that are out of range.
    pub const fn new(outline: &'static str, version: u128, deadline: Option<u128>, owner: &str) -> Self {
        let [flags, name, _, _, nodes, edges, labels, _] = fields(outline);
        let mut text = WithSettings { bytes: [0; N], length: 0 }
            .and(flags.as_bytes())
            .field(name)
            .field("")
            .and_number(version as u64)
            .field("");
        if let Some(micros) = deadline {
            text = text.and_number(micros as u64);
        }
        text.field(nodes).field(edges).field(labels).field(owner)
    }

    /// Returns the outline.
    pub const fn as_str(&self) -> &str {
        match core::str::from_utf8(self.bytes.split_at(self.length).0) {
            Ok(text) => text,
            Err(_) => "",
        }
    }

    const fn field(self, text: &str) -> Self {
        self.and(&[SEPARATOR]).and(text.as_bytes())
    }

    const fn and_number(self, number: u64) -> Self {
        let text = if number < 10 { self } else { self.and_number(number / 10) };
        text.and(&[b'0' + (number % 10) as u8])
    }

    const fn and(mut self, bytes: &[u8]) -> Self {
        if let Some((free, _)) = self.bytes.split_at_mut(self.length).1.split_at_mut_checked(bytes.len()) {
            free.copy_from_slice(bytes);
            self.length += bytes.len();
        }
        self
    }
}

/// Parses the nodes. `waits` are the nodes with the tag `w`, in source order.
pub const fn nodes<const N: usize>(
    outline: &'static str,
    steps: Chain<NodeKind>,
    waits: &'static [NodeKind],
) -> [Node; N] {
    let [.., text, _, mut labels, _] = fields(outline);
    let text = text.as_bytes();
    let mut nodes = [Node { kind: NodeKind::Start, first: 0, edges: 0 }; N];
    let mut position = 0;
    let mut wait = 0;
    let mut first = 0;
    let mut index = 0;
    while index < N {
        let tag = text[position];
        position += 1;
        let kind = match tag {
            b'^' => NodeKind::Start,
            b's' => {
                let (step, colon) = number(text, position);
                position = colon + 1;
                steps.get(step as usize)
            }
            b'u' => {
                let (undo, colon) = number(text, position);
                let (step, end) = number(text, colon + 1);
                position = end + 1;
                steps.get(undo as usize).of(&steps.get(step as usize))
            }
            b'w' => {
                wait += 1;
                waits[wait - 1]
            }
            b'b' => {
                let (line, rest) = split(labels, b'\n');
                labels = rest;
                NodeKind::Branch(line)
            }
            b'f' => NodeKind::Fork,
            b'a' => NodeKind::Value(markers::AGAIN),
            b'r' => NodeKind::Value(markers::RACE),
            b'k' => NodeKind::Value(markers::BLOCK),
            b'z' => NodeKind::Value(markers::BLOCK_FAILED),
            b'n' => NodeKind::BranchEnd,
            b'j' => NodeKind::Joined,
            b'o' => NodeKind::Return(Returned::Ok),
            b'e' => NodeKind::Return(Returned::Err),
            _ => NodeKind::Return(Returned::Either),
        };
        let (edges, after) = number(text, position);
        nodes[index] = Node { kind, first, edges: edges as u16 };
        first += edges as u16;
        position = after;
        index += 1;
    }
    nodes
}

/// Parses the edges.
pub const fn edges<const N: usize>(outline: &'static str) -> [Edge; N] {
    let [.., node_tags, text, mut labels, _] = fields(outline);
    if !labels.is_empty() {
        let mut branches = count(node_tags, b'b');
        while branches > 0 {
            labels = split(labels, b'\n').1;
            branches -= 1;
        }
    }
    let text = text.as_bytes();
    let mut edges = [Edge { to: 0, on: On::Any, label: "" }; N];
    let mut position = 0;
    let mut index = 0;
    while index < N {
        let (to, after) = number(text, position);
        let on = match text[after] {
            b'+' => On::Done,
            b'-' => On::Refused,
            _ => On::Any,
        };
        position = after + 1;
        let mut label = "";
        if position < text.len() && text[position] == b'\'' {
            (label, labels) = split(labels, b'\n');
            position += 1;
        }
        edges[index] = Edge { to: to as u16, on, label };
        index += 1;
    }
    edges
}

/// Parses the digits at `position`. Returns their value, and the position after them.
const fn number(text: &[u8], mut position: usize) -> (u64, usize) {
    let mut number = 0;
    while position < text.len() && text[position].is_ascii_digit() {
        number = number * 10 + (text[position] - b'0') as u64;
        position += 1;
    }
    (number, position)
}

const fn count(text: &str, tag: u8) -> usize {
    let text = text.as_bytes();
    let mut count = 0;
    let mut index = 0;
    while index < text.len() {
        count += (text[index] == tag) as usize;
        index += 1;
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_nodes_and_edges() {
        const STEPS: Chain<NodeKind> =
            Chain { here: &[NodeKind::Sleep], rest: Some(&Chain { here: &[NodeKind::Value("now")], rest: None }) };
        const OUTLINE: &str = "\x1f\x1f\x1f\x1f^1s1:2b2s0:1w1o0e0\x1f1.6-2+3.'4.'5.5.\x1fif late\nyes\nno | maybe\x1f";
        let nodes = nodes::<7>(OUTLINE, STEPS, &[NodeKind::Value("new_uuid")]);
        let edges = edges::<7>(OUTLINE);
        let kinds: Vec<NodeKind> = nodes.iter().map(|node| node.kind).collect();
        let returns = [NodeKind::Return(Returned::Ok), NodeKind::Return(Returned::Err)];
        assert_eq!(kinds[..3], [NodeKind::Start, NodeKind::Value("now"), NodeKind::Branch("if late")]);
        assert_eq!(kinds[3..5], [NodeKind::Sleep, NodeKind::Value("new_uuid")]);
        assert_eq!(kinds[5..], returns);
        let leaving: Vec<(u16, u16)> = nodes.iter().map(|node| (node.first, node.edges)).collect();
        assert_eq!(leaving, [(0, 1), (1, 2), (3, 2), (5, 1), (6, 1), (7, 0), (7, 0)]);
        let edge = |to, on, label| Edge { to, on, label };
        let expected = [
            edge(1, On::Any, ""),
            edge(6, On::Refused, ""),
            edge(2, On::Done, ""),
            edge(3, On::Any, "yes"),
            edge(4, On::Any, "no | maybe"),
            edge(5, On::Any, ""),
            edge(5, On::Any, ""),
        ];
        assert_eq!(edges, expected);
    }

    #[test]
    fn an_undo_names_the_step_that_it_undoes() {
        const RESERVE: crate::contract::StepContract = crate::contract::StepContract::child("reserve", false);
        const STEPS: Chain<NodeKind> =
            Chain { here: &[NodeKind::Step(&RESERVE), NodeKind::Value("undo"), NodeKind::Value("now")], rest: None };
        let kinds = |outline| nodes::<2>(outline, STEPS, &[]).map(|node| node.kind);
        assert_eq!(kinds("\x1f\x1f\x1f\x1fu1:0:1o0\x1f\x1f\x1f")[0], NodeKind::Value("reserve"));
        // An unrelated function that happens to be called `undo` is left unchanged.
        assert_eq!(kinds("\x1f\x1f\x1f\x1fu2:0:1o0\x1f\x1f\x1f")[0], NodeKind::Value("now"));
    }

    #[test]
    fn parses_numbers_with_several_digits() {
        assert_eq!(edges::<2>("\x1f\x1f\x1f\x1f^2o0\x1f12.255-\x1f\x1f")[1].to, 255);
        let no_steps = Chain { here: &[], rest: None };
        assert_eq!(nodes::<2>("\x1f\x1f\x1f\x1fb12o0\x1f\x1f\x1f", no_steps, &[])[0].edges, 12);
    }

    #[test]
    fn parses_the_settings() {
        let definition = read("!\x1forder\x1f2\x1f9000000\x1f\x1f\x1f\x1fthe \x1f editors", &[], &[]);
        assert_eq!((definition.name, definition.version, definition.owner), ("order", 2, "the \x1f editors"));
        assert_eq!(definition.deadline, Some(Duration::from_secs(9)));
        assert_eq!(read("\x1forder\x1f1\x1f\x1f\x1f\x1f\x1fme", &[], &[]).deadline, None);
    }
}
