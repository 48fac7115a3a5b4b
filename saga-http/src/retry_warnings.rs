//! Warnings about retries that the client sends although it cannot tell that their keys are right.

use crate::context::KeyStyle;
use crate::digest::hash;
use crate::keys::{KeyOrigin, may_deduplicate};
use saga_engine::authoring::AttemptView;
use saga_model::key::KeyForm;

pub(crate) const DIFFERS: &str = "a retry differs from the request that has used its key, so the service may replay the \
     earlier response instead of executing it: check that both are the same operation";

pub(crate) const UNRECORDED: &str = "a retry cannot be compared with an earlier attempt: if the code skips writes that \
     are done, or a deploy has changed its key, check that this write has taken effect exactly once";

const NEW_KEY: &str = "a retry sends a write whose key may be new: if this or a later PUT or DELETE is not safe to \
     repeat, check that the service has not executed it twice";

/// Names the call by its key, because a subscriber at this level has no spans.
pub(crate) fn warn(attempt: &AttemptView<'_>, request: &str, message: &str) {
    tracing::warn!(target: "saga_core::http", key = attempt.exact_key_in(KeyForm::Long), request, "{message}");
}

/// Records a `PUT` or `DELETE`. Warns once per attempt if its key, which depends on the request, may have changed.
pub(crate) fn note_implicit_key(
    attempt: &AttemptView<'_>,
    digest: impl FnOnce() -> u64,
    style: &KeyStyle,
    description: &str,
) {
    if !may_deduplicate(attempt) || style.header.is_none() || style.origin == KeyOrigin::Chosen {
        return;
    }
    let is_derived = style.origin == KeyOrigin::Derived;
    // The same request has another key if only one of the attempts has derived it.
    let digest = hash(&[&digest().to_be_bytes(), &[is_derived.into()]]) as u16;
    let may_have_new_key = is_derived && attempt.may_have_changed(digest);
    attempt.note_implicit_key(digest);
    if may_have_new_key && !std::mem::replace(&mut attempt.log().lock().has_warned_of_new_key, true) {
        warn(attempt, description, NEW_KEY);
    }
}
