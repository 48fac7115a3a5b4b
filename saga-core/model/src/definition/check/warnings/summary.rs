//! The summary of a part, for the warnings that otherwise inspect a step's contract.

use crate::contract::{DEFAULT_TIMEOUT, StepContract};
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::{Definition, NodeKind, Returned};

/// The properties of a part that warnings use in place of a step's contract. Used by generated code.
#[derive(Debug, Clone, Copy)]
pub struct PartSummary {
    /// Whether the part calls a compensable or irreversible step.
    pub has_an_effect: bool,
    /// Whether the part calls only `read_only` steps, and never waits.
    pub only_reads: bool,
    /// Whether the part may return an error.
    pub can_fail: bool,
    /// Whether the part waits for a signal.
    pub awaits_a_signal: bool,
    /// The longest [`PartSummary::timeout_of`] among its steps.
    pub longest_timeout: u128,
}

impl PartSummary {
    /// Returns the `timeout` that a step declares, in microseconds, or 0 if it has the default.
    pub const fn timeout_of(step: &StepContract) -> u128 {
        if step.timeout.as_micros() == DEFAULT_TIMEOUT.as_micros() { 0 } else { step.timeout.as_micros() }
    }

    /// Summarizes the definition of a part.
    pub const fn of(part: &Definition) -> PartSummary {
        let effects = nodes_where!(part, NodeKind::Step(call) | NodeKind::Child { contract: call, .. } if call.is_compensable() || call.is_irreversible());
        let reads = nodes_where!(part, NodeKind::Step(step) if step.is_read_only());
        let calls =
            nodes_where!(part, NodeKind::Step(_) | NodeKind::Child { .. } | NodeKind::Signal { .. } | NodeKind::Sleep);
        let errors = nodes_where!(part, NodeKind::Return(Returned::Err | Returned::Either));
        let mut steps = calls;
        let mut longest_timeout = 0;
        while let Some(node) = steps.pop() {
            if let NodeKind::Step(step) = part.nodes[node].kind
                && Self::timeout_of(step) > longest_timeout
            {
                longest_timeout = Self::timeout_of(step);
            }
        }
        PartSummary {
            longest_timeout,
            has_an_effect: !effects.is_empty(),
            only_reads: reads.covers(calls) && !reads.is_empty(),
            can_fail: part.reach(NodeSet::one(0), NodeSet::NONE, Follow::Possible).meets(errors),
            awaits_a_signal: !nodes_where!(part, NodeKind::Signal { .. }).is_empty(),
        }
    }
}
