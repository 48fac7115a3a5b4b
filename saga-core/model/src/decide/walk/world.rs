//! The steps that a walk can use, one for each distinct kind of contract, and the script that it follows.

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
    let check = Verification { settle: Duration::from_secs(2), retry: Retry { times: 4, ..DEFAULT_CHECKS } };
    let verification = if verifiable { Some(check) } else { None };
    let key_ttl = if idempotency == Idempotency::ByKey { Some(Duration::from_secs(86_400)) } else { None };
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
        retry: Retry::DEFAULT.max_attempts(3),
        undo_retry: Retry::DEFAULT_UNDO.max_attempts(3),
        timeout: DEFAULT_TIMEOUT,
        within: None,
        requires: &[],
        inputs: Names::NONE,
        redacted: &[],
        owner: None,
        two_people: false,
    };
    contract.with_windows(key_ttl, None)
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
        // Pivots come last: only the end of a script may use them, and only retriable steps may follow.
        contract("pivot_by_key", Irreversible, ByKey, false),
        contract("pivot_verified", Irreversible, NotIdempotent, true),
        contract("pivot_local", Irreversible, Transactional, false),
        StepContract::child("child_with_pivot", true),
        StepContract { retriable: true, ..contract("after_by_key", absent, ByKey, false) },
        StepContract { retriable: true, ..contract("after_look", ReadOnly, NotIdempotent, false) },
    ]
}

/// The number of contracts that may precede a pivot. They come first in the list of contracts.
pub const BEFORE_PIVOT: usize = 9;
/// The number of pivot contracts, which come second.
pub const PIVOTS: usize = 4;
/// The number of contracts that may follow a pivot, which come last.
pub const AFTER_PIVOT: usize = 2;

/// The input of a walk: its steps, and every random choice of the simulated services.
#[derive(Debug, Clone)]
pub struct Script {
    pub steps: Vec<usize>,
    /// The number of concurrent branches before the pivot; 1 for a sequential body.
    pub branches: usize,
    pub waits: bool,
    /// `Some` if the run is a child. The flag is `Parent::holds`, and is false if the script has a pivot.
    pub child: Option<bool>,
    pub refuses: bool,
    pub choices: Vec<u8>,
}

/// Returns the definition with an added fork, so that the body is polled while other calls are suspended.
pub(super) fn with_fork() -> &'static Definition {
    static WITH_FORK: OnceLock<Definition> = OnceLock::new();
    WITH_FORK.get_or_init(|| {
        let (_, sequential) = world();
        let fork = Node { kind: NodeKind::Fork, first: 0, edges: 0 };
        let nodes: Vec<Node> = sequential.nodes.iter().copied().chain([fork]).collect();
        Definition { nodes: nodes.leak(), ..*sequential }
    })
}

fn node_kind(contract: &'static StepContract) -> NodeKind {
    if contract.module != "a child" {
        return NodeKind::Step(contract);
    }
    let definition =
        Definition { name: contract.name, version: 1, owner: "walkers", deadline: None, nodes: &[], edges: &[] };
    NodeKind::Child { contract, definition: Box::leak(Box::new(definition)) }
}

/// Returns the contracts and a definition that has them all. They are cached, because the fuzzer calls this constantly.
pub fn world() -> (&'static [StepContract], &'static Definition) {
    static WORLD: OnceLock<(&'static [StepContract], Definition)> = OnceLock::new();
    let (contracts, definition) = WORLD.get_or_init(|| {
        let contracts: &'static [StepContract] = contracts().leak();
        let nodes: Vec<Node> =
            contracts.iter().map(|contract| Node { kind: node_kind(contract), first: 0, edges: 0 }).collect();
        let nodes = nodes.leak();
        (contracts, Definition { name: "walk", version: 1, owner: "walkers", deadline: None, nodes, edges: &[] })
    });
    (contracts, definition)
}
