//! The list of all registers. Each family says what it holds, who deletes it, and how an unreadable value is treated.
//!
//! The names and formats are stored, and workers of two releases share them during a deploy, so none may change.

use super::typed::{Family, Format, IfUnreadable};
use saga_model::decide::once;

const fn family(prefix: &'static str, format: Format, if_unreadable: IfUnreadable) -> Family {
    Family { prefix, format, if_unreadable }
}

// Limits and circuit breakers.

/// `limit LIMIT`: the ledger of a limit without keys, with each worker's share of it.
///
/// The worker whose write leaves the ledger empty deletes it. After damage, each worker records its share again with
/// its next change.
pub const LIMIT: Family = family("limit ", Format::JsonInFieldOrder, IfUnreadable::Default);

/// `limit-key LENGTH LIMIT LIMIT_KEY`: the ledger of one key of a limit.
///
/// It is deleted like a [`LIMIT`], and by the limits' sweep once nothing in it counts any more.
pub const LIMIT_KEY: Family = family("limit-key ", Format::JsonInFieldOrder, IfUnreadable::Default);

/// `limit-queue LENGTH LIMIT LIMIT_KEY RANK ..`: a suspended run's place in the queue of a limit, if it has no
/// tenant or release 0.1.3 has queued it.
///
/// A worker deletes it when it wakes the run, or finds that the run has been leased since. A run that loses its place
/// joins again at its last-resort check.
pub const LIMIT_QUEUE: Family = family("limit-queue ", Format::Json, IfUnreadable::Delete);

/// `limit-queue-tenant LENGTH LIMIT LIMIT_KEY RANK TENANT ..`: the place of a run with a tenant.
///
/// It is deleted like a place in a [`LIMIT_QUEUE`]. It cannot be in that family, where release 0.1.3 would delete it as
/// damaged.
pub const LIMIT_TENANT_QUEUE: Family = family("limit-queue-tenant ", Format::Json, IfUnreadable::Delete);

/// `breaker BREAKER`: the outage of a circuit breaker that is not closed.
///
/// The worker that ends the outage deletes it. After damage, the next failures open the breaker again.
pub const BREAKER: Family = family("breaker ", Format::Json, IfUnreadable::Default);

/// `breaker-queue BREAKER ..`: a suspended run's place in the queue of a circuit breaker.
///
/// It is deleted like a place in a [`LIMIT_QUEUE`].
pub const BREAKER_QUEUE: Family = family("breaker-queue ", Format::Json, IfUnreadable::Delete);

// Exclusive keys and `once` claims.

/// `alone DIGEST`: the runs that hold an exclusive key. Longer names with the same digest are the runs that wait for
/// it.
///
/// A run removes itself when it ends. If it cannot, the next run or the sweep of exclusive keys does. An unreadable
/// waiter is skipped.
pub const EXCLUSIVE_KEY: Family = family("alone ", Format::Custom, IfUnreadable::Error);

/// `once DIGEST`: the call that holds a `once` claim.
///
/// The holder releases it if its effect does not exist. The sweep of claims releases it when it has expired and its run
/// is purged.
pub const ONCE_CLAIM: Family = family(once::REGISTER_PREFIX, Format::Json, IfUnreadable::Error);

// Attempts.

/// `first-writes RUN CALL PHASE ATTEMPT`: the HTTP writes with which an attempt has first used its idempotency key.
///
/// The worker deletes it once the journal has the attempt's end. If that worker is lost, a sweep does after the run's
/// end.
pub const FIRST_WRITES: Family = family("first-writes ", Format::Json, IfUnreadable::Default);

/// `attempt-progress RUN CALL PHASE ATTEMPT`: the latest progress and checkpoint that an attempt has reported.
///
/// It is deleted like [`FIRST_WRITES`].
pub const ATTEMPT_PROGRESS: Family = family("attempt-progress ", Format::Custom, IfUnreadable::Error);

/// `key-forms PHASE STEP`: the forms in which each worker has sent the idempotency keys of a step.
///
/// Nothing deletes it. It lists a bounded number of workers.
pub const KEY_FORMS: Family = family("key-forms ", Format::Json, IfUnreadable::Default);

// Notices and metrics.

/// `alert DIGEST`: an alert that a notice may have raised, and that has to be resolved after its review.
///
/// The worker that sends the last resolution deletes it.
pub const ALERT: Family = family("alert ", Format::JsonInFieldOrder, IfUnreadable::Skip);

/// `incident DIGEST`: one cause that affects many runs, and the state of its notices.
///
/// The notifier deletes it after the incident's end. A sweep deletes one about a failing step that no notifier has
/// picked up.
pub const INCIDENT: Family = family("incident ", Format::Json, IfUnreadable::Skip);

/// `figure NAME`: a figure about the whole store, and the worker that computes it for all.
///
/// Nothing deletes it.
pub const FIGURE: Family = family("figure ", Format::Json, IfUnreadable::Default);

// Workers that run in short invocations.

/// The time of the last invocation that had each saga.
///
/// Nothing deletes it. Each write drops the sagas that are no longer expected.
pub const INVOCATION_SAGAS: Family = family("invocation-sagas", Format::Json, IfUnreadable::Default);

/// The positions at which the next invocation continues the sweeps.
///
/// Nothing deletes it.
pub const INVOCATION_SWEEP: Family = family("invocation-sweep", Format::Json, IfUnreadable::Default);

/// The time at which an invocation last cleaned the blob store.
///
/// Nothing deletes it.
pub const INVOCATION_BLOBS: Family = family("invocation-blobs", Format::Json, IfUnreadable::Default);

// The store's identity, start keys and blobs.

/// The UUID of the store.
///
/// Nothing changes or deletes it.
pub const STORE_ID: Family = family("blob-store-id", Format::Custom, IfUnreadable::Error);

/// The UUID from which the IDs of runs are derived. Unlike the [`KEY_POLICY`], it differs between shards.
///
/// The finish of a recovery replaces it. Nothing deletes it.
pub const RUN_ID_SEED: Family = family("run-id-seed", Format::Custom, IfUnreadable::Error);

/// `PURGED-KEY DIGEST`: the start key of a purged run, which cannot start another run yet.
///
/// The sweep of start keys deletes it when it has expired. Upper case sorts before all other names, so a page of
/// another family never continues into millions of these.
pub const PURGED_START_KEY: Family = family("PURGED-KEY ", Format::Json, IfUnreadable::Error);

/// `blobs-of RUN`: the record that a run's blob pieces belong to this store.
///
/// The blob cleaner deletes it some time after both the run and its pieces are gone.
pub const BLOB_OWNER: Family = family("blobs-of ", Format::Json, IfUnreadable::Skip);

// The state of operator actions. Workers and clients read the kinds that follow the first.

/// `operator-state KIND ID`: a value that an operator action keeps between requests. `saga-operator` has the kinds
/// `run` and `receipt`, and applications can add their own.
///
/// An operator action deletes it, or `forget_states` once it has expired.
pub const OPERATOR_STATE: Family = family("operator-state ", Format::JsonInFieldOrder, IfUnreadable::Error);

/// The store's policy for start keys.
///
/// Nothing deletes it.
pub const KEY_POLICY: Family = family("operator-state key-policy store", Format::Json, IfUnreadable::Error);

/// `operator-state limit DIGEST`: the size with which an operator has replaced that of a limit.
///
/// An operator deletes it by resetting the limit.
pub const LIMIT_SETTING: Family = family("operator-state limit ", Format::JsonInFieldOrder, IfUnreadable::Skip);

/// `operator-state breaker BREAKER`: the latest maintenance window of a circuit breaker.
///
/// It stays after the window's end, until an operator sets the next one.
pub const MAINTENANCE: Family = family("operator-state breaker ", Format::JsonInFieldOrder, IfUnreadable::Default);

/// The latest recovery after a restore.
///
/// Nothing deletes it. The next recovery replaces it.
pub const RECOVERY: Family = family("operator-state recovery latest", Format::Json, IfUnreadable::Error);

/// The database server on which workers last saw the store.
///
/// Nothing deletes it.
pub const KNOWN_SERVER: Family = family("operator-state server latest", Format::Json, IfUnreadable::Default);

/// Every family above.
pub const ALL: &[Family] = &[
    LIMIT,
    LIMIT_KEY,
    LIMIT_QUEUE,
    LIMIT_TENANT_QUEUE,
    BREAKER,
    BREAKER_QUEUE,
    EXCLUSIVE_KEY,
    ONCE_CLAIM,
    FIRST_WRITES,
    ATTEMPT_PROGRESS,
    KEY_FORMS,
    ALERT,
    INCIDENT,
    FIGURE,
    INVOCATION_SAGAS,
    INVOCATION_SWEEP,
    INVOCATION_BLOBS,
    STORE_ID,
    RUN_ID_SEED,
    PURGED_START_KEY,
    BLOB_OWNER,
    OPERATOR_STATE,
    KEY_POLICY,
    LIMIT_SETTING,
    MAINTENANCE,
    RECOVERY,
    KNOWN_SERVER,
];
