//! All paths through a definition, walked one by one: what may hold when a node is reached.

use crate::machines::contracts;
use saga_core::contract::StepName;
use saga_core::definition::{Definition, Edge, NodeKind, On, Returned};
use std::collections::{BTreeMap, BTreeSet};

/// All that may hold when a node is reached: through which pivot, and which steps have completed.
pub(crate) type Arrivals = BTreeMap<usize, BTreeSet<(Option<usize>, u32)>>;

/// Walks every path from the start; a path that arrives with nothing new is not followed again.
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
                paths.push((edge.to.into(), pivot, completed & !undone(node.kind)));
                continue;
            };
            match edge.on {
                On::Refused if contract.retriable => {}
                On::Refused => {
                    let goes_on = pivot.filter(|_| !may_end_refused(definition, at));
                    paths.push((edge.to.into(), goes_on, completed));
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

/// Whether there is a way from the refusal of a call to an error, without another call that is refused.
pub(crate) fn ends_refused<'a>(
    kind: &dyn Fn(usize) -> NodeKind,
    next: &dyn Fn(usize) -> &'a [Edge],
    call: usize,
) -> bool {
    let (mut seen, mut ahead) = (BTreeSet::from([call]), vec![call]);
    while let Some(at) = ahead.pop() {
        let never = if at == call { On::Done } else { On::Refused };
        for edge in next(at).iter().filter(|edge| edge.on != never) {
            let to = usize::from(edge.to);
            if matches!(kind(to), NodeKind::Return(Returned::Err)) {
                return true;
            }
            if seen.insert(to) {
                ahead.push(to);
            }
        }
    }
    false
}

pub(crate) fn may_end_refused(definition: &Definition, call: usize) -> bool {
    ends_refused(&|at| definition.nodes[at].kind, &|at| definition.next(at), call)
}

/// The steps that count as not completed behind an undo.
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

pub(crate) fn bit(step: StepName) -> u32 {
    contracts().iter().position(|contract| contract.id() == step).map_or(0, |index| 1 << index)
}
