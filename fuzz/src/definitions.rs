//! The `definition` target: the order rules, the diagram and the fingerprint of arbitrary graphs.
//!
//! The order rules are a fixed-point computation that must run at compile time. This target checks them against an
//! oracle that simply enumerates all paths.

use crate::bodies::body;
use crate::bytes::Bytes;
use crate::graphs::{graph, leak_graph};
use crate::internals::{DEADLINE, compile_error, may_undo_too_late};
use crate::paths::{Arrivals, all_paths, bit, is_undo, may_end_refused, may_survive_an_undo};
use saga_core::contract::{Reversibility, StepContract, StepName};
use saga_core::definition::{Checked, Definition, Edge, Fault, Flow, Node, NodeKind, Returned};
use std::collections::BTreeSet;
use std::time::Duration;

/// Fuzzes saga definitions. Panics if a verdict, a diagram or a fingerprint is wrong.
pub fn definition(data: &[u8]) {
    let Some((&change, data)) = data.split_first() else { return };
    let original = generate(data, 1);
    check_verdicts(original, &all_paths(original), false);
    check_diagram(original);
    check_names(original);
    let body = body(&mut Bytes::new(data));
    let structured = leak(body.graph, 1);
    check_verdicts(structured, &body.arrivals, body.has_a_pivot_in_a_branch);
    check_late_errors(structured, body.may_fail_after_a_pivot);
    check_diagram(structured);
    // Changing one byte usually changes one detail of the graph.
    let mut changed = data.to_vec();
    if let Some(byte) = changed.get_mut(usize::from(change)) {
        *byte = byte.wrapping_add(1);
    }
    let variant = generate(&changed, 2);
    assert_eq!(
        shape(original) == shape(variant),
        original.fingerprint() == variant.fingerprint(),
        "{original}\n{variant}"
    );
}

fn generate(data: &[u8], version: u32) -> &'static Definition {
    leak(graph(&mut Bytes::new(data)), version)
}

fn leak(graph: Vec<(NodeKind, Vec<Edge>)>, version: u32) -> &'static Definition {
    let (nodes, edges) = leak_graph(graph);
    // The owner and the deadline may change while runs are open, so they must not affect the fingerprint. To check
    // that, the two versions use different values.
    let deadline = (version == 2).then_some(Duration::from_secs(9));
    Box::leak(Box::new(Definition {
        name: "fuzzed",
        version,
        owner: ["a", "b"][version as usize - 1],
        deadline,
        nodes,
        edges,
    }))
}

fn is_about_a_pivot(fault: Fault) -> bool {
    matches!(fault, Fault::SecondPivot(_) | Fault::RefusableAfterPivot(_) | Fault::ErrAfterPivot(_))
}

/// Checks that an otherwise valid body is rejected if and only if it may fail after an irreversible step.
fn check_late_errors(definition: &Definition, may_fail_after_a_pivot: bool) {
    let flow = Flow::of(definition);
    let faults = (0..definition.nodes.len()).map(|index| flow.fault(definition, index));
    let faults: Vec<Fault> = faults.filter(|fault| *fault != Fault::None).collect();
    if faults.iter().all(|fault| is_about_a_pivot(*fault)) {
        assert_eq!(!faults.is_empty(), may_fail_after_a_pivot, "{faults:?} in\n{definition}");
    }
}

/// Compares each node's verdict with the oracle's. If a branch contains a pivot, the oracle cannot predict which node
/// gets the error. Pivot errors are then ignored here, and [`check_late_errors`] covers them.
fn check_verdicts(definition: &'static Definition, arrivals: &Arrivals, has_a_pivot_in_a_branch: bool) {
    let flow = Flow::of(definition);
    let checked = Checked::of(definition);
    let none = BTreeSet::new();
    for (index, node) in definition.nodes.iter().enumerate() {
        let states = arrivals.get(&index).unwrap_or(&none);
        let actual = flow.fault(definition, index);
        let expected =
            if states.is_empty() { Fault::None } else { expected_verdict(definition, index, states, actual) };
        let compared = |fault| if has_a_pivot_in_a_branch && is_about_a_pivot(fault) { Fault::None } else { fault };
        assert_eq!(compared(actual), compared(expected), "at node {index} of\n{definition}");
        let message = compile_error(&checked, index, "its own words");
        assert_eq!(message.is_empty(), actual == Fault::None, "{actual:?} has the message `{message}`");
        if let (Some(contract), true) = (node.kind.contract(), actual != Fault::None) {
            assert!(message.contains(contract.name), "{actual:?} of `{}` has the message `{message}`", contract.name);
        }
    }
    assert_eq!(flow.fault(definition, definition.nodes.len()), Fault::None);
}

/// Returns the expected verdict for a node. If several pivots can precede the node, the rules may report any of them,
/// so this prefers the pivot that `actual` names.
fn expected_verdict(
    definition: &Definition,
    index: usize,
    states: &BTreeSet<(Option<usize>, u32)>,
    actual: Fault,
) -> Fault {
    let pivots: BTreeSet<usize> = states.iter().filter_map(|(pivot, _)| *pivot).collect();
    let named = match actual {
        Fault::SecondPivot(pivot)
        | Fault::RefusableAfterPivot(pivot)
        | Fault::ErrAfterPivot(pivot)
        | Fault::MaybeErrAfterPivot(pivot) => pivots.get(&pivot),
        _ => None,
    };
    let pivot = named.or(pivots.first()).copied();
    match (definition.nodes[index].kind, pivot) {
        (NodeKind::NotJournaled(_), _) => Fault::NotJournaled,
        (NodeKind::Signal { bounded: false, .. }, _) => Fault::EndlessWait,
        (NodeKind::Step(contract) | NodeKind::Child { contract, .. }, pivot) => {
            match expected_step_verdict(definition, index, contract, states, pivot, actual) {
                Fault::None if may_undo_too_late(definition, &definition.nodes[index].kind) => Fault::Missing(DEADLINE),
                fault => fault,
            }
        }
        (kind @ NodeKind::Value(name), _) if is_undo(kind) => {
            let compensable =
                |contract: &StepContract| matches!(contract.reversibility, Reversibility::Compensable { .. });
            let step =
                |node: &Node| matches!(node.kind, NodeKind::Step(step) if step.name == name && !compensable(step));
            match pivot {
                _ if definition.nodes.iter().any(step) => Fault::NotJournaled,
                Some(pivot) => Fault::RefusableAfterPivot(pivot),
                None => Fault::None,
            }
        }
        (NodeKind::Return(Returned::Err), Some(pivot)) => Fault::ErrAfterPivot(pivot),
        (NodeKind::Return(Returned::Either), Some(pivot)) => Fault::MaybeErrAfterPivot(pivot),
        _ => Fault::None,
    }
}

fn expected_step_verdict(
    definition: &Definition,
    index: usize,
    contract: &StepContract,
    states: &BTreeSet<(Option<usize>, u32)>,
    pivot: Option<usize>,
    actual: Fault,
) -> Fault {
    let has_same_name = |kind: NodeKind| {
        kind.contract().is_some_and(|variant| variant.name == contract.name && variant.module != contract.module)
    };
    if definition.nodes[..index].iter().any(|node| has_same_name(node.kind)) {
        return Fault::SameName;
    }
    let unmet = |required: &StepName| states.iter().any(|(_, completed)| completed & bit(*required) == 0);
    let is_reported = |(number, required): (usize, &StepName)| {
        unmet(required) && (actual == Fault::Missing(number) || !may_survive_an_undo(definition, index, *required))
    };
    if let Some(missing) = contract.requires.iter().enumerate().position(is_reported) {
        return Fault::Missing(missing);
    }
    match pivot.filter(|_| may_end_refused(definition, index)) {
        Some(pivot) if !contract.retriable && contract.is_irreversible() => Fault::SecondPivot(pivot),
        Some(pivot) if !contract.retriable => Fault::RefusableAfterPivot(pivot),
        _ => Fault::None,
    }
}

/// Checks that the diagram has one line per node and edge, and that all user text is quoted.
fn check_diagram(definition: &Definition) {
    let text = definition.to_string();
    let edges: usize = definition.edges.len();
    assert_eq!(text.lines().count(), 1 + definition.nodes.len() + edges, "{text}");
    for line in text.lines() {
        assert!(line.matches('"').count().is_multiple_of(2), "unbalanced quotes: {line}");
        assert!(line.split('"').step_by(2).all(|outside| !outside.contains('§')), "unquoted user text: {line}");
    }
}

fn check_names(definition: &Definition) {
    let steps = definition.steps();
    for node in definition.nodes {
        match node.kind {
            NodeKind::Step(contract) | NodeKind::Child { contract, .. } => {
                assert_eq!(steps.iter().filter(|step| step.id() == contract.id()).count(), 1);
                assert!(definition.step(contract.name).is_some());
            }
            NodeKind::Signal { name, .. } => {
                assert_eq!(definition.signals().iter().filter(|known| **known == name).count(), 1);
            }
            _ => {}
        }
    }
}

/// Describes the properties that the fingerprint covers.
fn shape(definition: &Definition) -> Vec<String> {
    let node = |kind: NodeKind| match kind {
        NodeKind::Step(step) => {
            let contract = (step.reversibility, step.idempotency, step.verification.is_some(), step.retriable);
            format!("step {} {contract:?} {:?}", step.name, step.inputs)
        }
        NodeKind::Branch(_) => "branch".to_owned(),
        variant => format!("{variant:?}"),
    };
    let to = |index: usize| definition.next(index).iter().map(|edge| edge.to).collect::<Vec<u16>>();
    let nodes = definition.nodes.iter().enumerate();
    nodes.map(|(index, each)| format!("{} {:?}", node(each.kind), to(index))).collect()
}
