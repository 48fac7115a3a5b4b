//! Chooses the identity of a new call. A restored run that repeats the call chooses the same one.

use crate::exchange::Request;
use crate::journal::{RulesVersion, Run};
use crate::key::{CallId, KeyTarget};

/// Returns the key of a step, unless its call number determines it.
pub(super) fn step_key(run: &Run, request: &Request, step: &str) -> Option<String> {
    let position = request.position.filter(|_| run.rules >= RulesVersion::POSITIONAL_KEYS)?;
    let call = position.digests(step).map(CallId::position).find(|call| run.call_number(*call).is_none())?;
    Some(KeyTarget { call, ..KeyTarget::effect(run.id, request.call) }.long_key(step))
}
