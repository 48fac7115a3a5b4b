//! Chooses the identity of a new call. A restored run that repeats the call chooses the same one.

use super::Situation;
use crate::exchange::Request;
use crate::identity;
use crate::journal::{RulesVersion, Run};
use crate::key::KeyTarget;
use crate::run::RunId;
use uuid::Uuid;

/// Returns the key of a step, unless its call number determines it.
pub(super) fn step_key(run: &Run, request: &Request, step: &str) -> Option<String> {
    let position = request.position.filter(|_| run.rules >= RulesVersion::POSITIONAL_KEYS)?;
    let call = run.unused_position(position.digests(step))?;
    Some(KeyTarget { call, ..KeyTarget::effect(run.id, request.call) }.long_key(step))
}

/// Returns the ID of a child or a detached run.
pub(super) fn started_run(at: &Situation<'_>, request: &Request, saga: &str) -> RunId {
    let rank = request.position.map_or(request.call.0, |position| position.rank);
    let derive = |call| identity::started_run(at.run.id, call, rank).0;
    RunId(at.store_id.and_then(|_| unused_id(at.run, request, saga, derive)).unwrap_or(at.fresh))
}

pub(super) fn next_turn(at: &Situation<'_>) -> RunId {
    at.store_id.map_or(RunId(at.fresh), |_| identity::next_turn(at.run.id))
}

pub(super) fn new_uuid(at: &Situation<'_>, request: &Request) -> Uuid {
    let derive = |store| unused_id(at.run, request, "", |call| identity::new_uuid(store, at.run.id, call));
    at.store_id.and_then(derive).unwrap_or(at.fresh)
}

/// Applies `derive` to the digest of a call.
fn unused_id(run: &Run, request: &Request, name: &str, derive: impl Fn(u128) -> Uuid) -> Option<Uuid> {
    match request.position {
        Some(position) => position.digests(name).map(derive).find(|id| !run.has_issued(*id)),
        None => Some(derive(identity::numbered_call(request.call, name))),
    }
}
