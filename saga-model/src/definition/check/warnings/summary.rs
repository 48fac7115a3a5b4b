//! What the warnings about the call of a step ask of a part.

use crate::contract::{DEFAULT_TIMEOUT, Idempotency, Reversibility, StepContract};
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::{Definition, NodeKind, Returned};

/// What the warnings about the call of a step ask of a part instead. Used by generated code.
#[derive(Debug, Clone, Copy)]
pub struct PartSummary {
    /// It calls a step that is compensable or irreversible.
    pub has_an_effect: bool,
    /// It calls an irreversible step.
    pub has_a_pivot: bool,
    /// It calls a step whose effect may be there although the step has failed.
    pub may_be_there_twice: bool,
    /// It calls only `read_only` steps, and never waits.
    pub only_reads: bool,
    /// It may return an error.
    pub can_fail: bool,
    /// It waits for a signal.
    pub awaits_a_signal: bool,
    /// The longest [`PartSummary::timeout_of`] among its steps.
    pub longest_timeout: u128,
}

impl PartSummary {
    /// The `timeout` that a step declares, in microseconds; 0 if it has the default.
    pub const fn timeout_of(step: &StepContract) -> u128 {
        if step.timeout.as_micros() == DEFAULT_TIMEOUT.as_micros() { 0 } else { step.timeout.as_micros() }
    }

    /// Summarizes the machine of a part.
    pub const fn of(part: &Definition) -> PartSummary {
        let effects = nodes_where!(part, NodeKind::Step(call) | NodeKind::Child { contract: call, .. } if call.is_compensable() || call.is_irreversible());
        let unknown = nodes_where!(part, NodeKind::Step(step) if matches!((step.reversibility, step.idempotency), (Reversibility::Kept, Idempotency::NotIdempotent)));
        let reads = nodes_where!(part, NodeKind::Step(step) if step.is_read_only());
        let calls =
            nodes_where!(part, NodeKind::Step(_) | NodeKind::Child { .. } | NodeKind::Signal { .. } | NodeKind::Sleep);
        let errors = nodes_where!(part, NodeKind::Return(Returned::Err | Returned::Either));
        let (mut steps, mut longest_timeout) = (calls, 0);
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
            has_a_pivot: part.has_pivot(),
            may_be_there_twice: !unknown.is_empty(),
            only_reads: reads.covers(calls) && !reads.is_empty(),
            can_fail: part.reach(NodeSet::one(0), NodeSet::NONE, Follow::Possible).meets(errors),
            awaits_a_signal: !nodes_where!(part, NodeKind::Signal { .. }).is_empty(),
        }
    }
}
