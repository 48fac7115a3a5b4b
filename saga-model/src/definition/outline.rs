//! How `#[saga]` writes a machine down: one short text, read while the user's crate compiles.
//!
//! Decides that form and nothing else. It exists for the compiler's sake: a machine of three steps spelled out as
//! nested struct literals costs `cargo check` more than the user's own body does. Generated code only: what it cannot
//! read ends the compilation.
//!
//! Its fields, with a `BETWEEN` behind each: a mark for each step (`!` if nothing can fail behind it), the name, the
//! version, the deadline in microseconds or nothing, the states, the transitions, and the words of branches and then of
//! transitions, one to a line. The rest is the owner, who may have any name.
//!
//! States: a letter each (`^` start, `s` step, `u` undo, `w` wait, `b` branch, `a` again, `r` race, `k` and `z` begin
//! and end `undo_on_error!`, `f` fork, `n` end of a branch, `j` joined, `o` returns `Ok`, `e` returns `Err`, `x`
//! returns either), for a step its number and a `:`, for an undo its number and that of the step that it undoes,
//! likewise, then how many transitions leave it. Transitions, in the order of the states they leave: the number of the
//! state they lead to, then `.` always, `+` done, `-` refused, then `'` if they have words.

use super::{Definition, Edge, Node, NodeKind, On, Returned, markers};
use crate::contract::outline::split;
use core::time::Duration;

/// Values in several lists, one behind the other: a constant cannot put two lists of any length together.
#[derive(Debug, Clone, Copy)]
pub struct Chain<T: 'static> {
    /// The first ones.
    pub here: &'static [T],
    /// Those behind them.
    pub rest: Option<&'static Chain<T>>,
}

impl<T: Copy> Chain<T> {
    const fn get(self, mut index: usize) -> T {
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

/// What stands between the fields: ASCII's unit separator.
const BETWEEN: u8 = 0x1f;

/// The fields, and the rest.
const fn fields(mut outline: &'static str) -> [&'static str; 8] {
    let mut fields = [""; 8];
    let mut index = 0;
    while index < fields.len() - 1 {
        (fields[index], outline) = split(outline, BETWEEN);
        index += 1;
    }
    fields[index] = outline;
    fields
}

/// Reads all but the machine.
pub const fn read(outline: &'static str, nodes: &'static [Node], edges: &'static [Edge]) -> Definition {
    let [_, name, version, deadline, .., owner] = fields(outline);
    let deadline =
        if deadline.is_empty() { None } else { Some(Duration::from_micros(number(deadline.as_bytes(), 0).0)) };
    Definition { name, version: number(version.as_bytes(), 0).0 as u32, owner, deadline, nodes, edges }
}

/// Reads the states; `waits` are those that are no steps, in the order of the text.
pub const fn nodes<const N: usize>(
    outline: &'static str,
    steps: Chain<NodeKind>,
    waits: &'static [NodeKind],
) -> [Node; N] {
    let [.., text, _, mut words, _] = fields(outline);
    let text = text.as_bytes();
    let mut nodes = [Node { kind: NodeKind::Start, first: 0, edges: 0 }; N];
    let (mut at, mut wait, mut first, mut index) = (0, 0, 0, 0);
    while index < N {
        let letter = text[at];
        at += 1;
        let kind = match letter {
            b'^' => NodeKind::Start,
            b's' => {
                let (step, colon) = number(text, at);
                at = colon + 1;
                steps.get(step as usize)
            }
            b'u' => {
                let (undo, colon) = number(text, at);
                let (step, end) = number(text, colon + 1);
                at = end + 1;
                steps.get(undo as usize).of(&steps.get(step as usize))
            }
            b'w' => {
                wait += 1;
                waits[wait - 1]
            }
            b'b' => {
                let (line, rest) = split(words, b'\n');
                words = rest;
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
        let (edges, after) = number(text, at);
        nodes[index] = Node { kind, first, edges: edges as u16 };
        first += edges as u16;
        at = after;
        index += 1;
    }
    nodes
}

/// Reads the transitions.
pub const fn edges<const N: usize>(outline: &'static str) -> [Edge; N] {
    let [.., states, text, mut labels, _] = fields(outline);
    if !labels.is_empty() {
        let mut branches = count(states, b'b');
        while branches > 0 {
            labels = split(labels, b'\n').1;
            branches -= 1;
        }
    }
    let text = text.as_bytes();
    let mut edges = [Edge { to: 0, on: On::Any, label: "" }; N];
    let (mut at, mut index) = (0, 0);
    while index < N {
        let (to, after) = number(text, at);
        let on = match text[after] {
            b'+' => On::Done,
            b'-' => On::Refused,
            _ => On::Any,
        };
        at = after + 1;
        let mut label = "";
        if at < text.len() && text[at] == b'\'' {
            (label, labels) = split(labels, b'\n');
            at += 1;
        }
        edges[index] = Edge { to: to as u16, on, label };
        index += 1;
    }
    edges
}

const fn number(text: &[u8], mut at: usize) -> (u64, usize) {
    let mut number = 0;
    while at < text.len() && text[at].is_ascii_digit() {
        number = number * 10 + (text[at] - b'0') as u64;
        at += 1;
    }
    (number, at)
}

const fn count(text: &str, letter: u8) -> usize {
    let text = text.as_bytes();
    let (mut count, mut index) = (0, 0);
    while index < text.len() {
        count += (text[index] == letter) as usize;
        index += 1;
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_is_read_as_it_was_written() {
        const STEPS: Chain<NodeKind> =
            Chain { here: &[NodeKind::Sleep], rest: Some(&Chain { here: &[NodeKind::Value("now")], rest: None }) };
        const MACHINE: &str = "\x1f\x1f\x1f\x1f^1s1:2b2s0:1w1o0e0\x1f1.6-2+3.'4.'5.5.\x1fif late\nyes\nno | maybe\x1f";
        let nodes = nodes::<7>(MACHINE, STEPS, &[NodeKind::Value("new_uuid")]);
        let edges = edges::<7>(MACHINE);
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
        // A function of another kind that is called `undo` stays what it is.
        assert_eq!(kinds("\x1f\x1f\x1f\x1fu2:0:1o0\x1f\x1f\x1f")[0], NodeKind::Value("now"));
    }

    #[test]
    fn numbers_have_more_than_one_digit() {
        assert_eq!(edges::<2>("\x1f\x1f\x1f\x1f^2o0\x1f12.255-\x1f\x1f")[1].to, 255);
        let no_steps = Chain { here: &[], rest: None };
        assert_eq!(nodes::<2>("\x1f\x1f\x1f\x1fb12o0\x1f\x1f\x1f", no_steps, &[])[0].edges, 12);
    }

    #[test]
    fn what_is_declared_is_read() {
        let definition = read("!\x1forder\x1f2\x1f9000000\x1f\x1f\x1f\x1fthe \x1f editors", &[], &[]);
        assert_eq!((definition.name, definition.version, definition.owner), ("order", 2, "the \x1f editors"));
        assert_eq!(definition.deadline, Some(Duration::from_secs(9)));
        assert_eq!(read("\x1forder\x1f1\x1f\x1f\x1f\x1f\x1fme", &[], &[]).deadline, None);
    }
}
