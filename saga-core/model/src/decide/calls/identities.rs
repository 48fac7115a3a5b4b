//! Chooses the identity of a new call: the key of a step, the ID of a run that it starts, or the result of `new_uuid`.
//!
//! The store is restored from a backup, and a run repeats a call that the lost commits had already made. The call must
//! get the same identity again, or the service would see a second request. Identities are therefore derived from the
//! run and from the call's number. In concurrent branches that number depends on the order of replies, so the call's
//! position in the body takes its place.

use crate::decide::Situation;
use crate::exchange::Request;
use crate::identity;
use crate::journal::{RulesVersion, Run};
use crate::key::KeyTarget;
use crate::run::RunId;
use uuid::Uuid;

/// The origin of new IDs.
enum IdSource {
    /// IDs are derived from their cause, as always in production. Only `new_uuid` also depends on the store's ID.
    Derived { store: Uuid },
    /// IDs are [`Situation::fresh`]. Tests and most simulations use this, to get sequential IDs.
    Fresh,
}

impl IdSource {
    fn of(at: &Situation<'_>) -> IdSource {
        match at.store_id {
            Some(store) => IdSource::Derived { store },
            None => IdSource::Fresh,
        }
    }
}

/// Returns the key of a step that has a position. Returns `None` if the step's key follows from its call number.
pub(crate) fn step_key(run: &Run, request: &Request, step: &str) -> Option<String> {
    // The run started under a release that had no keys by position, and keeps the keys of that release.
    if run.rules < RulesVersion::POSITIONAL_KEYS {
        return None;
    }
    let position = request.position?;
    let call = run.unused_position(position.digests(step))?;
    Some(KeyTarget { call, ..KeyTarget::effect(run.id, request.call) }.long_key(step))
}

/// Returns the ID of a child or a detached run.
pub(crate) fn started_run(at: &Situation<'_>, request: &Request, saga: &str) -> RunId {
    match IdSource::of(at) {
        IdSource::Derived { .. } => {
            let rank = request.position.map_or(request.call.0, |position| position.rank);
            let derive = |call_digest| identity::started_run(at.run.id, call_digest, rank).0;
            RunId(unused_id(at.run, request, saga, derive).unwrap_or(at.fresh))
        }
        IdSource::Fresh => RunId(at.fresh),
    }
}

/// Returns the ID of the next turn of an endless saga.
pub(crate) fn next_turn(at: &Situation<'_>) -> RunId {
    match IdSource::of(at) {
        IdSource::Derived { .. } => identity::next_turn(at.run.id),
        IdSource::Fresh => RunId(at.fresh),
    }
}

/// Returns the result of a call of `new_uuid`.
pub(crate) fn new_uuid(at: &Situation<'_>, request: &Request) -> Uuid {
    match IdSource::of(at) {
        IdSource::Derived { store } => {
            let derive = |call_digest| identity::new_uuid(store, at.run.id, call_digest);
            unused_id(at.run, request, "", derive).unwrap_or(at.fresh)
        }
        IdSource::Fresh => at.fresh,
    }
}

/// Applies `derive` to the digest of a call, which `name` and the call's position or number determine.
///
/// After a rewind, a second call can have the position of an earlier one. It takes the position's next digest, of which
/// there are as many as needed.
fn unused_id(run: &Run, request: &Request, name: &str, derive: impl Fn(u128) -> Uuid) -> Option<Uuid> {
    match request.position {
        Some(position) => position.digests(name).map(derive).find(|id| !run.has_issued(*id)),
        None => Some(derive(identity::numbered_call(request.call, name))),
    }
}
