//! The oracle for the order rules: it enumerates all paths through a definition.

use crate::graphs::contracts;
use saga_core::contract::StepName;
use saga_core::definition::{Definition, Edge, NodeKind, On, Returned};
use std::collections::{BTreeMap, BTreeSet};

/// The possible states on arrival at each node: the pivot that was passed, if any, and a bit set of the completed
/// steps.
pub(crate) type Arrivals = BTreeMap<usize, BTreeSet<(Option<usize>, u32)>>;

/// Follows every path from the start, until it reaches a node in a state that was already seen.
pub(crate) fn all_paths(definition: &Definition) -> Arrivals {
    let mut arrivals = Arrivals::new();
    let mut paths = vec![(0usize, None::<usize>, 0u32)];
    while let Some((at, pivot, completed)) = paths.pop() {
        if !arrivals.entry(at).or_default().insert((pivot, completed)) {
            continue;
        }
        let node = &definition.nodes[at];
        for edge in definition.next(at) {
            let Some(contract) = node.kind.contract() else {
                // An undo after a pivot is reported once. Its error path must not cause a second report.
                let pivot = pivot.filter(|_| edge.on != On::Refused || !is_undo(node.kind));
                paths.push((edge.to.into(), pivot, completed & !undone(node.kind)));
                continue;
            };
            match edge.on {
                On::Refused if contract.retriable => {}
                On::Refused => {
                    let pivot_if_continuing = pivot.filter(|_| !may_end_refused(definition, at));
                    paths.push((edge.to.into(), pivot_if_continuing, completed));
                }
                On::Done | On::Any => {
                    let pivot = pivot.or(contract.is_irreversible().then_some(at));
                    let proven = if edge.on == On::Done { bit(contract.id()) } else { 0 };
                    paths.push((edge.to.into(), pivot, completed | proven));
                }
            }
        }
    }
    arrivals
}

/// Returns whether some `Err` return is reachable when the call is refused, but not when it succeeds. Paths through a
/// second refusal are ignored.
pub(crate) fn ends_refused<'a>(
    kind: &dyn Fn(usize) -> NodeKind,
    next: &dyn Fn(usize) -> &'a [Edge],
    call: usize,
) -> bool {
    let errors = |not_first: On| {
        let (mut seen, mut pending) = (BTreeSet::from([call]), vec![call]);
        while let Some(at) = pending.pop() {
            let never = if at == call { not_first } else { On::Refused };
            let targets = next(at).iter().filter(|edge| edge.on != never).map(|edge| usize::from(edge.to));
            pending.extend(targets.filter(|to| seen.insert(*to)));
        }
        seen.retain(|at| matches!(kind(*at), NodeKind::Return(Returned::Err)));
        seen
    };
    !errors(On::Done).is_subset(&errors(On::Refused))
}

pub(crate) fn may_end_refused(definition: &Definition, call: usize) -> bool {
    ends_refused(&|at| definition.nodes[at].kind, &|at| definition.next(at), call)
}

pub(crate) fn is_undo(kind: NodeKind) -> bool {
    matches!(kind, NodeKind::Value(name) if name != "now" && name != "new_uuid")
}

/// Returns the bit set of the steps that no longer count as completed after an undo.
pub(crate) fn undone(kind: NodeKind) -> u32 {
    match kind {
        NodeKind::Value("undo") => u32::MAX,
        NodeKind::Value(name) => {
            let named = contracts().iter().enumerate().filter(|(_, contract)| contract.name == name);
            named.fold(0, |bits, (index, _)| bits | 1 << index)
        }
        _ => 0,
    }
}

/// Returns whether an undo before this node may be of another step, or leave another effect of this one. The rules may
/// then leave the requirement to the engine.
pub(crate) fn may_survive_an_undo(definition: &Definition, node: usize, step: StepName) -> bool {
    let kinds = || definition.nodes.iter().map(|node| node.kind);
    let calls = kinds().filter(|kind| kind.contract().is_some_and(|contract| contract.name == step.name)).count();
    let is_ambiguous = |kind| matches!(kind, NodeKind::Value(name) if name == "undo" || name == step.name && calls > 1);
    let mut open = Vec::from_iter(kinds().enumerate().filter(|(_, kind)| is_ambiguous(*kind)).map(|(undo, _)| undo));
    // An undo in a concurrent branch has no path to the node.
    if definition.has_branches() {
        return !open.is_empty();
    }
    let mut reached = BTreeSet::new();
    while let Some(from) = open.pop() {
        open.extend(definition.next(from).iter().map(|edge| usize::from(edge.to)).filter(|to| reached.insert(*to)));
    }
    reached.contains(&node)
}

pub(crate) fn bit(step: StepName) -> u32 {
    contracts().iter().position(|contract| contract.id() == step).map_or(0, |index| 1 << index)
}
