//! Warnings about writes that the client sends although it cannot tell that their keys are right.

use crate::context::KeyStyle;
use crate::digest::{hash, service};
use crate::keys::KeyOrigin;
use bytes::Bytes;
use saga_engine::authoring::AttemptView;

pub(crate) const DIFFERS: &str = "a retry differs from the request that has used its key, so the service may replay the \
     earlier response instead of executing it: check that both are the same operation";

pub(crate) const UNRECORDED: &str = "a retry cannot be compared with an earlier attempt: if the code skips writes that \
     are done, or a deploy has changed its key, check that this write has taken effect exactly once";

const NEW_KEY: &str = "a retry sends a write whose key may be new: if this or a later PUT or DELETE is not safe to \
     repeat, check that the service has not executed it twice";

const SHARED: &str = "several different writes contain the same key, so the service may skip this one: send each its own \
     key from `item_key`, or call `item` if the key is only a reference";

/// Names the call by its key, because a subscriber at this level has no spans.
pub(crate) fn warn(attempt: &AttemptView<'_>, request: &str, message: &str) {
    tracing::warn!(target: "saga_core::http", key = attempt.long_key(), request, "{message}");
}

/// Records a `PUT` or `DELETE`. Warns once per attempt if its key, which depends on the request, may have changed.
pub(crate) fn note_implicit_key(attempt: &AttemptView<'_>, digest: u64, style: &KeyStyle, description: &str) {
    let is_derived = style.origin == KeyOrigin::Derived;
    // The same request has another key if only one of the attempts has derived it.
    let digest = hash(&[&digest.to_be_bytes(), &[is_derived.into()]]) as u16;
    let may_have_new_key = is_derived && attempt.may_have_changed(digest);
    attempt.note_implicit_key(digest);
    if may_have_new_key && !std::mem::replace(&mut attempt.log().lock().has_warned_of_new_key, true) {
        warn(attempt, description, NEW_KEY);
    }
}

/// Warns about a write without a key header. The key in its content may be a mere reference, so it is never withheld.
pub(crate) fn check_key_in_content<'t>(
    attempt: &AttemptView<'_>,
    request: &http::Request<Bytes>,
    text: impl FnOnce() -> &'t str,
    digest: impl FnOnce() -> u64,
    description: &str,
) {
    if !attempt.has_read_key() {
        return;
    }
    let (text, keys) = (text(), attempt.key_in_each_form());
    // The code may add a prefix or a suffix, so the service's key is the whole word.
    let is_in_word = |character: char| {
        character.is_alphanumeric() || "_./".contains(character) || attempt.long_key().contains(character)
    };
    let words = text.split(|character| !is_in_word(character));
    let own: String = words.filter(|word| keys.iter().any(|key| word.contains(key))).collect();
    if own.is_empty() {
        return;
    }
    let (digest, mut log) = (digest(), attempt.log().lock());
    // A write may follow a refused one, but a replayed "not found" could pass for a success.
    let may_be_skipped = log.has_several_writes || log.has_missed;
    let is_first = log.writes_with_key_in_content.is_empty();
    let earlier = log.writes_with_key_in_content.insert((service(request), own), digest);
    drop(log);
    if may_be_skipped && earlier.is_some_and(|earlier| earlier != digest) {
        warn(attempt, description, SHARED);
    } else if is_first && attempt.is_retry() {
        warn(attempt, description, UNRECORDED);
    }
}
