//! The fingerprint of a definition: a hash of everything that must not change while a version has open runs.
//!
//! It covers the graph, the names and the contracts (reversibility, idempotency, pivot, waits), because journals are
//! replayed against them. It does not cover settings that may be tuned while runs are open: timeouts, retry policies
//! and owners.

use super::const_str::starts_with;
use super::{Definition, Edge, NodeKind, Returned};
use crate::contract::{Idempotency, Needs, Reversibility};
use core::fmt;
use serde::{Deserialize, Serialize};

/// The start of the only label that is hashed: that of the edge into a part with a `version`. The fingerprint is all that
/// a run records about its parts, so two versions must differ even if their graphs are equal.
const PART_VERSION: &str = "part version ";

/// A 64-bit hash of a definition, printed as 16 hexadecimal digits. It uses FNV-1a, so it guards against mistakes, not
/// against an adversary.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Fingerprint(pub u64);

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Debug for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Fingerprint({self})")
    }
}

impl Definition {
    /// Computes the fingerprint of this definition.
    pub const fn fingerprint(&self) -> Fingerprint {
        let mut hash = text(0xcbf2_9ce4_8422_2325, self.name);
        let mut index = 0;
        while index < self.nodes.len() {
            hash = node(hash, &self.nodes[index].kind, self.next(index));
            index += 1;
        }
        Fingerprint(hash)
    }
}

/// Hashes one node without its edges.
pub(super) const fn of_call(kind: &NodeKind) -> u64 {
    node(0, kind, &[])
}

const fn byte(hash: u64, byte: u8) -> u64 {
    (hash ^ byte as u64).wrapping_mul(0x0000_0100_0000_01b3)
}

pub(super) const fn text(mut hash: u64, text: &str) -> u64 {
    let mut bytes = text.as_bytes();
    while let [first, rest @ ..] = bytes {
        hash = byte(hash, *first);
        bytes = rest;
    }
    byte(hash, 0xff)
}

const fn node(mut hash: u64, kind: &NodeKind, next: &[Edge]) -> u64 {
    hash = match *kind {
        NodeKind::Start => byte(hash, 1),
        NodeKind::Step(contract) => {
            let reversibility = match contract.reversibility {
                Reversibility::Compensable { needs: Needs::Nothing } => 1,
                Reversibility::Compensable { needs: Needs::Output } => 2,
                Reversibility::Kept => 3,
                Reversibility::Irreversible => 4,
                Reversibility::ReadOnly => 5,
            };
            let idempotency = match contract.idempotency {
                Idempotency::Idempotent => 1,
                Idempotency::ByKey if contract.uses_own_connection() => 5,
                Idempotency::ByKey => 2,
                Idempotency::NotIdempotent => 3,
                Idempotency::Transactional => 4,
            };
            hash = text(byte(hash, 2), contract.name);
            hash = byte(byte(hash, reversibility), idempotency);
            let mut inputs = contract.inputs;
            while let Some((input, rest)) = inputs.split_first() {
                hash = text(hash, input);
                inputs = rest;
            }
            byte(byte(hash, contract.verification.is_some() as u8), contract.retriable as u8)
        }
        NodeKind::Child { contract, .. } if kind.is_detached() => text(byte(hash, 13), contract.name),
        // A child's runs have their own fingerprint, so hash only the child's name and whether it is irreversible.
        NodeKind::Child { contract, .. } => byte(text(byte(hash, 12), contract.name), contract.is_irreversible() as u8),
        NodeKind::Signal { name, bounded } => byte(text(byte(hash, 3), name), bounded as u8),
        NodeKind::Sleep => byte(hash, 4),
        NodeKind::Value(name) => text(byte(hash, 5), name),
        NodeKind::Branch(_) => byte(hash, 6),
        NodeKind::Fork => byte(hash, 9),
        NodeKind::BranchEnd => byte(hash, 10),
        NodeKind::Joined => byte(hash, 11),
        NodeKind::Return(Returned::Ok) => byte(byte(hash, 7), 1),
        NodeKind::Return(Returned::Err) => byte(byte(hash, 7), 2),
        NodeKind::Return(Returned::Either) => byte(byte(hash, 7), 3),
        NodeKind::NotJournaled(name) => text(byte(hash, 8), name),
    };
    let mut edge = 0;
    while edge < next.len() {
        hash = byte(byte(hash, next[edge].to as u8), (next[edge].to >> 8) as u8);
        if starts_with(next[edge].label, PART_VERSION) {
            hash = text(hash, next[edge].label);
        }
        edge += 1;
    }
    byte(hash, 0xfe)
}
