//! Generates arbitrary definition graphs. Most resemble a saga body, and some are graphs that `#[saga]` would never
//! build.

use crate::bytes::Bytes;
use saga_core::contract::{
    DEFAULT_CHECKS, Idempotency, Names, Needs, Retry, Reversibility, StepContract, StepName, Verification,
};
use saga_core::definition::{Definition, Edge, Node, NodeKind, On, Returned};
use std::sync::OnceLock;
use std::time::Duration;

/// User texts that the diagram must escape. Each starts with `§`, so that it can be found in the output.
const USER_TEXTS: [&str; 6] = ["§go", "§\"", "§\n", "§}}", "§]|", "§🦀"];

const FIRST: StepName = StepName { name: "s0", module: "here" };
const SECOND: StepName = StepName { name: "s1", module: "here" };

/// Returns contracts of every class, including some that share a name and some that require other steps.
pub(crate) fn contracts() -> &'static [StepContract] {
    static CONTRACTS: OnceLock<Vec<StepContract>> = OnceLock::new();
    CONTRACTS.get_or_init(|| {
        use Reversibility::{Compensable, Irreversible, Kept, ReadOnly};
        let absent = Compensable { needs: Needs::Nothing };
        let plain = |name, reversibility, idempotency| StepContract::plain(name, "here", reversibility, idempotency);
        let verification = Some(Verification { settle: Duration::from_secs(1), retry: DEFAULT_CHECKS });
        let pivot = plain("s2", Irreversible, Idempotency::ByKey);
        vec![
            plain("s0", absent, Idempotency::ByKey),
            plain("s1", ReadOnly, Idempotency::Idempotent),
            pivot,
            StepContract { name: "s3", ..pivot },
            StepContract { name: "s4", retriable: true, ..pivot },
            StepContract { retriable: true, inputs: Names::of("a"), ..plain("s5", absent, Idempotency::NotIdempotent) },
            StepContract { verification, ..plain("s6", Kept, Idempotency::NotIdempotent) },
            StepContract {
                requires: &[FIRST],
                ..plain("s7", Compensable { needs: Needs::Output }, Idempotency::ByKey)
            },
            StepContract { name: "s8", requires: &[SECOND, FIRST], inputs: Names::of("a b"), ..pivot },
            StepContract { module: "elsewhere", ..plain("s0", absent, Idempotency::Idempotent) },
            StepContract { retry: Retry::ONCE, owner: Some("else"), ..plain("s0", absent, Idempotency::ByKey) },
        ]
    })
}

/// Generates a child call, which is either compensable or contains a pivot.
fn child(bytes: &mut Bytes<'_>) -> NodeKind {
    static CONTRACTS: [StepContract; 2] = [StepContract::child("c0", false), StepContract::child("c1", true)];
    static EMPTY: Definition = Definition { name: "", version: 1, owner: "o", deadline: None, nodes: &[], edges: &[] };
    NodeKind::Child { contract: &CONTRACTS[bytes.below(2)], definition: &EMPTY }
}

/// Generates a graph. Most have few nodes, so that all paths can be enumerated.
pub(crate) fn graph(bytes: &mut Bytes<'_>) -> Vec<(NodeKind, Vec<Edge>)> {
    let count = if bytes.rarely(16) { 1 + bytes.below(60) } else { 1 + bytes.below(8) };
    (0..count).map(|index| node(bytes, index, count)).collect()
}

fn node(bytes: &mut Bytes<'_>, index: usize, count: usize) -> (NodeKind, Vec<Edge>) {
    let kind = match (index, bytes.below(16)) {
        (0, choice) if choice != 15 => NodeKind::Start,
        (_, 0..8) => NodeKind::Step(&contracts()[bytes.below(contracts().len())]),
        (_, 8) if bytes.rarely(2) => child(bytes),
        (_, 8) => NodeKind::Signal { name: bytes.pick(&USER_TEXTS), bounded: !bytes.rarely(4) },
        (_, 9) => NodeKind::Sleep,
        (_, 10) => NodeKind::Value(bytes.pick(&["now", "new_uuid", "s0", "s1", "undo"])),
        (_, 11 | 12) => NodeKind::Branch(bytes.pick(&USER_TEXTS)),
        (_, 13 | 14) => NodeKind::Return(bytes.pick(&[Returned::Ok, Returned::Err, Returned::Either])),
        _ => NodeKind::NotJournaled(bytes.pick(&USER_TEXTS)),
    };
    let edges = if matches!(kind, NodeKind::Return(_)) { 0 } else { 1 + bytes.below(3) };
    let edge = |bytes: &mut Bytes<'_>, ahead: usize| {
        let anywhere = bytes.rarely(2);
        let to = if anywhere { bytes.below(count) } else { (index + ahead).min(count - 1) };
        let label = if bytes.rarely(8) { bytes.pick(&USER_TEXTS) } else { "" };
        Edge { to: to as u16, on: bytes.pick(&[On::Done, On::Refused, On::Any]), label }
    };
    (kind, (0..edges).map(|number| edge(bytes, number + 1)).collect())
}

/// Converts a graph into the `'static` slices of a definition.
pub(crate) fn leak_graph(graph: Vec<(NodeKind, Vec<Edge>)>) -> (&'static [Node], &'static [Edge]) {
    let (mut nodes, mut edges) = (Vec::new(), Vec::new());
    for (kind, next) in graph {
        nodes.push(Node { kind, first: edges.len() as u16, edges: next.len() as u16 });
        edges.extend(next);
    }
    (nodes.leak(), edges.leak())
}
