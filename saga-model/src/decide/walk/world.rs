//! The steps that a walk may use, one for each class that behaves differently, and the script that a walk follows.

use crate::contract::{
    DEFAULT_CHECKS, DEFAULT_TIMEOUT, Idempotency, Names, Needs, OnUnknown, Retry, Reversibility, StepContract,
    Verification,
};
use crate::definition::{Definition, Node, NodeKind};
use std::sync::OnceLock;
use std::time::Duration;

fn contract(
    name: &'static str,
    reversibility: Reversibility,
    idempotency: Idempotency,
    verifiable: bool,
) -> StepContract {
    let verification = verifiable
        .then_some(Verification { settle: Duration::from_secs(2), retry: Retry { times: 4, ..DEFAULT_CHECKS } });
    let contract = StepContract {
        name,
        module: "walk",
        reversibility,
        verification,
        idempotency,
        unknown: if !verifiable && idempotency == Idempotency::NotIdempotent {
            OnUnknown::Review
        } else {
            OnUnknown::Resolve
        },
        retriable: false,
        retry: Retry { times: 3, ..Retry::DEFAULT },
        undo_retry: Retry { times: 3, ..Retry::DEFAULT_UNDO },
        timeout: DEFAULT_TIMEOUT,
        within: None,
        requires: &[],
        inputs: Names::NONE,
        redacted: &[],
        owner: None,
        two_people: false,
    };
    contract.with_windows((idempotency == Idempotency::ByKey).then_some(Duration::from_secs(86_400)), None)
}

fn contracts() -> Vec<StepContract> {
    use Idempotency::{ByKey, Idempotent, NotIdempotent, Transactional};
    use Reversibility::{Compensable, Irreversible, Kept, ReadOnly};
    let absent = Compensable { needs: Needs::Nothing };
    let output = Compensable { needs: Needs::Output };
    vec![
        contract("undo_by_key", absent, ByKey, false),
        contract("undo_verified", absent, NotIdempotent, true),
        contract("undo_reviewed", absent, NotIdempotent, false),
        contract("undo_output", output, Idempotent, true),
        contract("undo_output_once", output, NotIdempotent, true),
        contract("undo_local", absent, Transactional, false),
        contract("kept", Kept, NotIdempotent, true),
        contract("look", ReadOnly, Idempotent, false),
        StepContract::child("child", false),
        // Pivots stand last: only the end of a script may use them, and only retriable steps may follow.
        contract("pivot_by_key", Irreversible, ByKey, false),
        contract("pivot_verified", Irreversible, NotIdempotent, true),
        contract("pivot_local", Irreversible, Transactional, false),
        StepContract::child("child_with_pivot", true),
        StepContract { retriable: true, ..contract("after_by_key", absent, ByKey, false) },
        StepContract { retriable: true, ..contract("after_look", ReadOnly, NotIdempotent, false) },
    ]
}

/// So many contracts may stand before a pivot; then the pivots follow, then what may come after one.
pub const BEFORE_PIVOT: usize = 9;
/// So many pivots there are.
pub const PIVOTS: usize = 4;
/// So many contracts may stand behind one.
pub const AFTER_PIVOT: usize = 2;

/// What a walk does: which steps one after the other, and every choice of the world on the way.
#[derive(Debug, Clone)]
pub struct Script {
    pub steps: Vec<usize>,
    /// In how many branches the steps before the pivot go on side by side; 1 for one after the other.
    pub branches: usize,
    pub waits: bool,
    /// Whether the run is a child, and if so, whether its parent may have it undone after it completed. Not if there is a pivot.
    pub child: Option<bool>,
    pub refuses: bool,
    pub choices: Vec<u8>,
}

/// The same definition with branches in it: then a body is asked for more although something of it rests.
pub(super) fn beside() -> &'static Definition {
    static BESIDE: OnceLock<Definition> = OnceLock::new();
    BESIDE.get_or_init(|| {
        let (_, one_by_one) = world();
        let fork = Node { kind: NodeKind::Fork, first: 0, edges: 0 };
        let nodes: Vec<Node> = one_by_one.nodes.iter().copied().chain([fork]).collect();
        Definition { nodes: nodes.leak(), ..*one_by_one }
    })
}

fn called(contract: &'static StepContract) -> NodeKind {
    if contract.module != "a child" {
        return NodeKind::Step(contract);
    }
    let machine =
        Definition { name: contract.name, version: 1, owner: "walkers", deadline: None, nodes: &[], edges: &[] };
    NodeKind::Child { contract, definition: Box::leak(Box::new(machine)) }
}

/// The contracts, and a definition that has them all. Made once: a fuzzer asks for it a million times.
pub fn world() -> (&'static [StepContract], &'static Definition) {
    static WORLD: OnceLock<(&'static [StepContract], Definition)> = OnceLock::new();
    let (contracts, definition) = WORLD.get_or_init(|| {
        let contracts: &'static [StepContract] = contracts().leak();
        let nodes: Vec<Node> =
            contracts.iter().map(|contract| Node { kind: called(contract), first: 0, edges: 0 }).collect();
        let nodes = nodes.leak();
        (contracts, Definition { name: "walk", version: 1, owner: "walkers", deadline: None, nodes, edges: &[] })
    });
    (contracts, definition)
}
