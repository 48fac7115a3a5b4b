//! Identities that follow from their cause, so that work which is repeated after a restore gets the same keys.
//!
//! A restored run can meet a later release, so **no derivation here may ever change**.

use crate::run::{CallNumber, RunId, Timestamp};
use sha2::{Digest, Sha256};
use uuid::{Builder, Uuid};

/// The place of a call among the branches of its body. Unlike its number, it does not depend on the order of replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Position {
    /// A digest of the path from the start of the body.
    path: u64,
    /// Grows with the call's place in the source. It is not unique.
    pub(crate) rank: u32,
}

impl Position {
    /// Returns the position of a call or a nested branch within this branch.
    pub(crate) fn nth(self, index: u32) -> Position {
        let path = digest("position", &[&self.path.to_be_bytes(), &index.to_be_bytes()]) as u64;
        Position { path, rank: self.rank.saturating_add(index) }
    }

    /// Returns the digests that a call of `name` can have here. It takes the first that its run has not used, because a
    /// rewind or a deploy can put a second call at one position.
    pub(crate) fn digests(self, name: &str) -> impl Iterator<Item = u128> {
        (0_u64..).map(move |used| digest("call", &[&self.path.to_be_bytes(), name.as_bytes(), &used.to_be_bytes()]))
    }
}

/// Returns the digests that can replace that of a position if its key is renewed. A short key has no room for a counter.
pub(crate) fn renewals(position: u64) -> impl Iterator<Item = u128> {
    (0_u64..).map(move |used| digest("renewal", &[&position.to_be_bytes(), &used.to_be_bytes()]))
}

/// Returns the digest of a call of `name` that has no position.
pub(crate) fn numbered_call(call: CallNumber, name: &str) -> u128 {
    digest("numbered call", &[&call.0.to_be_bytes(), name.as_bytes()])
}

/// Returns the ID of a child or a detached run. `call` is the digest of the call that starts it. IDs sort by `rank`.
pub(crate) fn started_run(parent: RunId, call: u128, rank: u32) -> RunId {
    RunId(after(parent, rank, digest("started run", &[parent.0.as_bytes(), &call.to_be_bytes()])))
}

/// Returns the ID of the turn that follows this one.
pub(crate) fn next_turn(turn: RunId) -> RunId {
    RunId(Builder::from_random_bytes(digest("next turn", &[turn.0.as_bytes()]).to_be_bytes()).into_uuid())
}

/// Returns the ID of the run of an `after_undo` saga.
pub fn run_after_undo(undone: RunId, saga: &str) -> RunId {
    RunId(after(undone, 0, digest("run after undo", &[undone.0.as_bytes(), saga.as_bytes()])))
}

/// Returns the ID of a schedule's run. `names` are those of the schedule, its tenant and its saga.
///
/// `backfilled` is the time of the backfill that asked for the run, if any. A backfill can repeat a purged run, and must
/// not inherit its `once` claims, blobs or detached runs.
pub fn scheduled_run(store: Uuid, names: [&str; 3], time: Timestamp, backfilled: Option<Timestamp>) -> RunId {
    let [schedule, tenant, saga] = names.map(str::as_bytes);
    let backfilled = Vec::from_iter(backfilled.iter().flat_map(|at| at.0.to_be_bytes()));
    let digest =
        digest("scheduled run", &[store.as_bytes(), schedule, tenant, saga, &time.0.to_be_bytes(), &backfilled]);
    // Many schedules share a time, so their prefixes are spread over a second.
    RunId(with_prefix(time.0.unsigned_abs() / 1_000 + digest as u64 % 1_000, digest))
}

/// Returns the seed of [`keyed_run`]. Every client learns it, so it must not reveal the ID on which `new_uuid` depends.
pub fn run_id_seed(store: Uuid) -> Uuid {
    Uuid::from_u128(digest("run id seed", &[store.as_bytes()]))
}

/// Returns the seed that replaces [`run_id_seed`] when the recovery from the loss that ended at `until` is finished.
pub fn run_id_seed_after(store: Uuid, until: Timestamp) -> Uuid {
    Uuid::from_u128(digest("run id seed", &[store.as_bytes(), &until.0.to_be_bytes()]))
}

/// Returns the ID of a run that starts with a key. PostgreSQL's `saga_keyed_run` must agree.
///
/// It has version 5, the one of name-based UUIDs, although its hash is SHA-256. No other run's ID has that version.
pub fn keyed_run(seed: Uuid, tenant: &str, saga: &str, key: &str) -> RunId {
    let bits = digest("keyed run", &[seed.as_bytes(), tenant.as_bytes(), saga.as_bytes(), key.as_bytes()]);
    RunId(Builder::from_sha1_bytes(bits.to_be_bytes()).into_uuid())
}

/// Returns whether this ID is derived from a start key. After a restore, such a run may repeat one that was lost.
pub fn is_keyed_run(run: RunId) -> bool {
    run.0.get_version_num() == 5
}

/// Returns whether this is the ID of a child, a detached run, a scheduled run or a restart.
pub(crate) fn is_derived_run(run: RunId) -> bool {
    run.0.get_version_num() == 8
}

/// Returns the digest by which a store remembers a purged run's key. PostgreSQL's `saga_key_register` must agree.
pub fn start_key(tenant: &str, key: &str) -> u128 {
    digest("start key", &[tenant.as_bytes(), key.as_bytes()])
}

/// Returns the ID of the restart that follows `earlier` others. Concurrent requests derive one ID, so only one succeeds.
pub fn restart(run: RunId, earlier: usize) -> RunId {
    let hasher = Sha256::new().chain_update(run.0.as_bytes()).chain_update((earlier as u64).to_be_bytes());
    RunId(Builder::from_custom_bytes(finish(hasher).to_be_bytes()).into_uuid())
}

/// Returns a result of `new_uuid`. Programs use these as secrets, so it also depends on the random ID of the store.
pub(crate) fn new_uuid(store: Uuid, run: RunId, call: u128) -> Uuid {
    let bits = digest("new uuid", &[store.as_bytes(), run.0.as_bytes(), &call.to_be_bytes()]);
    Builder::from_random_bytes(bits.to_be_bytes()).into_uuid()
}

/// Returns the ID of an outbox message. `request` is the long key of the step or undo that publishes it, and `earlier`
/// counts its earlier messages with this topic and key.
pub fn message(run: RunId, request: &str, topic: &str, key: &str, earlier: u64) -> Uuid {
    after(run, 0, digest("message", &[request.as_bytes(), topic.as_bytes(), key.as_bytes(), &earlier.to_be_bytes()]))
}

/// Returns an ID that an index keeps near this run's. The offset spreads a family over many prefixes, because the lookup
/// of a short key reads all IDs with one prefix.
fn after(run: RunId, offset: u32, digest: u128) -> Uuid {
    with_prefix((run.0.as_u128() >> 80) as u64 + 1 + u64::from(offset), digest)
}

/// Returns a UUID of version 8 that starts with 48 bits of `prefix`, where version 7 has its milliseconds.
fn with_prefix(prefix: u64, digest: u128) -> Uuid {
    Builder::from_custom_bytes(((u128::from(prefix) << 80) | (digest >> 48)).to_be_bytes()).into_uuid()
}

/// Returns the first 128 bits of a SHA-256. Each `purpose` gives an independent hash.
fn digest(purpose: &str, parts: &[&[u8]]) -> u128 {
    let mut hasher = Sha256::new();
    for part in [purpose.as_bytes()].iter().chain(parts) {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part);
    }
    finish(hasher)
}

fn finish(hasher: Sha256) -> u128 {
    hasher.finalize().iter().take(16).fold(0, |number, byte| (number << 8) | u128::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_derivations_never_change() {
        let (run, store) = ("01a283f5-e4c8-7192-9556-d5bafe6c4a04".parse().unwrap(), Uuid::from_u128(7));
        let numbered = numbered_call(CallNumber(3), "pay");
        let positional = Position::default().nth(2).digests("pay").next().unwrap();
        let scheduled = scheduled_run(store, ["daily", "acme", "pay"], Timestamp(1_798_761_600_000_000), None);
        for (id, expected) in [
            (started_run(run, numbered, 3).0, "01a283f5-e4cc-8ea8-b996-b0e1fed96fe5"),
            (started_run(run, positional, 2).0, "01a283f5-e4cb-8016-8438-feb0e68806ac"),
            (Uuid::from_u128(renewals(5).next().unwrap()), "c4c31d55-eb2b-9b58-ee23-4231c3f2f1fb"),
            (next_turn(run).0, "cc3ce3c8-9100-40f8-a5e2-d9cf8beb1787"),
            (run_after_undo(run, "pay").0, "01a283f5-e4c9-8bba-be5a-2e508ca57ad6"),
            (restart(run, 1).0, "b7370ee2-2405-8017-8ecc-c496a4553a49"),
            (keyed_run(run_id_seed(store), "acme", "pay", "k").0, "7e5cb5d4-cee2-545f-9554-efd37e7fffd4"),
            (Uuid::from_u128(start_key("acme", "k")), "079a0300-4374-4671-aa72-30a0fd0d092e"),
            (scheduled.0, "01a2ce8b-d74e-86ca-a811-627f3568bdea"),
            (new_uuid(store, run, numbered), "fc43ac0a-e6a3-4f56-9ef9-4e226618457c"),
            (message(run, "request", "topic", "key", 1), "01a283f5-e4c9-81b8-9134-c25a91fe5bd0"),
        ] {
            assert_eq!(id.to_string(), expected);
        }
    }
}
