//! The order rules, the picture and the fingerprint of any machine. The rules are held against a walk of all paths, which is
//! slow and plain where the rules themselves are a fixed point that the compiler must be able to compute.

use crate::bodies::body;
use crate::bytes::Bytes;
use crate::internals::{DEADLINE, compile_error, may_undo_too_late};
use crate::machines::{leaked, machine};
use crate::paths::{Arrivals, all_paths, bit, is_undo, may_end_refused};
use saga_core::contract::{Reversibility, StepContract, StepName};
use saga_core::definition::{Checked, Definition, Edge, Fault, Flow, Node, NodeKind, Returned};
use std::collections::BTreeSet;
use std::time::Duration;

/// Panics where a verdict, a picture or a fingerprint is wrong.
pub fn definition(data: &[u8]) {
    let Some((&change, data)) = data.split_first() else { return };
    let one = of(data, 1);
    verdicts(one, &all_paths(one), false);
    picture(one);
    names(one);
    let body = body(&mut Bytes::new(data));
    let laid_out = leak(body.machine, 1);
    verdicts(laid_out, &body.arrivals, body.has_a_pivot_in_a_branch);
    late_errors(laid_out, body.may_fail_after_a_pivot);
    picture(laid_out);
    // The same bytes but for one: mostly the same machine but for one thing.
    let mut changed = data.to_vec();
    if let Some(byte) = changed.get_mut(usize::from(change)) {
        *byte = byte.wrapping_add(1);
    }
    let other = of(&changed, 2);
    assert_eq!(shape(one) == shape(other), one.fingerprint() == other.fingerprint(), "{one}\n{other}");
}

fn of(data: &[u8], version: u32) -> &'static Definition {
    leak(machine(&mut Bytes::new(data)), version)
}

fn leak(machine: Vec<(NodeKind, Vec<Edge>)>, version: u32) -> &'static Definition {
    let (nodes, edges) = leaked(machine);
    // What may be tuned while runs are open differs between the two: the fingerprint must not see it.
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

/// A body without other faults is refused if, and only if, it may fail after an irreversible step has completed.
fn late_errors(definition: &Definition, may_fail_after_a_pivot: bool) {
    let flow = Flow::of(definition);
    let faults = (0..definition.nodes.len()).map(|index| flow.fault(definition, index));
    let faults: Vec<Fault> = faults.filter(|fault| *fault != Fault::None).collect();
    if faults.iter().all(|fault| is_about_a_pivot(*fault)) {
        assert_eq!(!faults.is_empty(), may_fail_after_a_pivot, "{faults:?} in\n{definition}");
    }
}

/// The paths do not say at which node a pivot in a branch is reported: [`late_errors`] checks those verdicts.
fn verdicts(definition: &'static Definition, arrivals: &Arrivals, has_a_pivot_in_a_branch: bool) {
    let flow = Flow::of(definition);
    let checked = Checked::of(definition);
    let none = BTreeSet::new();
    for (index, node) in definition.nodes.iter().enumerate() {
        let here = arrivals.get(&index).unwrap_or(&none);
        let said = flow.fault(definition, index);
        let expected = if here.is_empty() { Fault::None } else { verdict(definition, index, here, said) };
        let compared = |fault| if has_a_pivot_in_a_branch && is_about_a_pivot(fault) { Fault::None } else { fault };
        assert_eq!(compared(said), compared(expected), "at node {index} of\n{definition}");
        let words = compile_error(&checked, index, "its own words");
        assert_eq!(words.is_empty(), said == Fault::None, "{said:?} is said as `{words}`");
        if let (Some(contract), true) = (node.kind.contract(), said != Fault::None) {
            assert!(words.contains(contract.name), "{said:?} of `{}` is said as `{words}`", contract.name);
        }
    }
    assert_eq!(flow.fault(definition, definition.nodes.len()), Fault::None);
}

/// What all paths say. Where several pivots lead here any of them may be named: `said` shows which one was.
fn verdict(definition: &Definition, index: usize, here: &BTreeSet<(Option<usize>, u32)>, said: Fault) -> Fault {
    let pivots: BTreeSet<usize> = here.iter().filter_map(|(pivot, _)| *pivot).collect();
    let named = match said {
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
            match of_step(definition, index, contract, here, pivot) {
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

fn of_step(
    definition: &Definition,
    index: usize,
    contract: &StepContract,
    here: &BTreeSet<(Option<usize>, u32)>,
    pivot: Option<usize>,
) -> Fault {
    let namesake = |kind: NodeKind| {
        kind.contract().is_some_and(|other| other.name == contract.name && other.module != contract.module)
    };
    if definition.nodes[..index].iter().any(|node| namesake(node.kind)) {
        return Fault::SameName;
    }
    let unmet = |required: &StepName| here.iter().any(|(_, completed)| completed & bit(*required) == 0);
    if let Some(missing) = contract.requires.iter().position(unmet) {
        return Fault::Missing(missing);
    }
    match pivot.filter(|_| may_end_refused(definition, index)) {
        Some(pivot) if !contract.retriable && contract.is_irreversible() => Fault::SecondPivot(pivot),
        Some(pivot) if !contract.retriable => Fault::RefusableAfterPivot(pivot),
        _ => Fault::None,
    }
}

/// One line for each node and arrow, and no word of the user's outside of quotes.
fn picture(definition: &Definition) {
    let text = definition.to_string();
    let arrows: usize = definition.edges.len();
    assert_eq!(text.lines().count(), 1 + definition.nodes.len() + arrows, "{text}");
    for line in text.lines() {
        assert!(line.matches('"').count().is_multiple_of(2), "an open quote: {line}");
        assert!(line.split('"').step_by(2).all(|outside| !outside.contains('§')), "a bare word: {line}");
    }
}

fn names(definition: &Definition) {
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

/// What a fingerprint covers, in words.
fn shape(definition: &Definition) -> Vec<String> {
    let node = |kind: NodeKind| match kind {
        NodeKind::Step(step) => {
            let promise = (step.reversibility, step.idempotency, step.verification.is_some(), step.retriable);
            format!("step {} {promise:?} {:?}", step.name, step.inputs)
        }
        NodeKind::Branch(_) => "branch".to_owned(),
        other => format!("{other:?}"),
    };
    let to = |index: usize| definition.next(index).iter().map(|edge| edge.to).collect::<Vec<u16>>();
    let nodes = definition.nodes.iter().enumerate();
    nodes.map(|(index, each)| format!("{} {:?}", node(each.kind), to(index))).collect()
}
