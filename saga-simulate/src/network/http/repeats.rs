//! Checks that requests carry their key, and that a remote service can recognize a repeated one.

use super::exchange::{Exchange, excerpt, spellings};
use crate::network::link::Link;
use saga_model::contract::Idempotency;
use saga_model::journal::Phase;

const SAME_REQUEST: &str = "A remote service rejects the retry, or executes it as a new request. Build the request \
     only from the step's inputs; get the time or a random ID in the saga, and pass it in";

/// Compares a request that has an effect with one that was sent earlier for the same step or undo.
pub(super) fn check_pair(link: &Link, earlier: &Exchange, new: &Exchange) -> Option<String> {
    // A late request arrives after its retry.
    let (earlier, new) = if earlier.attempt <= new.attempt { (earlier, new) } else { (new, earlier) };
    let is_forward = link.phase == Phase::Forward;
    let is_other_service = earlier.request().uri().authority() != new.request().uri().authority();
    if is_other_service || is_forward && link.contract.idempotency == Idempotency::NotIdempotent {
        return None;
    }
    let (subject, request) = (link.subject(), new.describe());
    let (is_retry, same_target, same_body) =
        (earlier.attempt != new.attempt, earlier.has_same_target(new), earlier.has_same_body(new));
    if earlier.key() != new.key() {
        let key = |exchange: &Exchange| exchange.key().map(|key| excerpt(key.as_bytes())).unwrap_or_default();
        return (is_retry && same_target && same_body).then(|| {
            format!(
                "{subject} retries {request} with another idempotency key, `{}` after `{}`, so the remote service \
                 would execute it twice: send the same key with every attempt",
                key(new),
                key(earlier)
            )
        });
    }
    let ignores_keys = new.key().is_none() || earlier.has_idempotent_method() && new.has_idempotent_method();
    match (same_target, is_retry) {
        (true, _) if same_body => None,
        (true, true) => Some(format!(
            "{subject} sends {request} with a body that changes between attempts, from `{}` to `{}`. {SAME_REQUEST}",
            excerpt(earlier.request().body()),
            excerpt(new.request().body())
        )),
        (false, true) if is_forward || !ignores_keys => Some(format!(
            "{subject} sends a request that changes between attempts, from `{} {}` to `{} {}`. {SAME_REQUEST}",
            earlier.request().method(),
            earlier.request().uri(),
            new.request().method(),
            new.request().uri()
        )),
        _ if ignores_keys => None,
        _ => Some(format!(
            "{subject} sends {} and then {request} with the same idempotency key, so the remote service would reject \
             or drop the second request. Make each request a separate step. If a request has no effect, mark it with \
             `.read_only()`",
            earlier.describe()
        )),
    }
}

/// Checks that an attempt of an `idempotent(key)` step has sent its key.
pub(super) fn check_key(link: &Link, sent: &[Exchange]) -> Option<String> {
    if link.phase != Phase::Forward || link.is_lookup() || link.contract.idempotency != Idempotency::ByKey {
        return None;
    }
    let spellings = spellings(&link.context.world, &link.cx.key, link.cx.target());
    let has_key = |exchange: &&Exchange| spellings.iter().any(|key| exchange.mentions(key));
    let writes = || sent.iter().filter(|exchange| !exchange.request().method().is_safe());
    let request = writes().next_back().filter(|_| !writes().any(|exchange| has_key(&exchange)))?;
    // The attempt may have failed at a request for a token, before the request that matters.
    (request.outgoing.has_effect || request.was_accepted() && !link.is_disturbed()).then(|| {
        format!(
            "{} is declared `idempotent(key)`, but {} does not contain its key, so a retry would repeat the effect: \
             send `cx.key()`, or declare the step `not_idempotent`. If you transform the key, declare that with \
             `.keys(..)`",
            link.subject(),
            request.describe()
        )
    })
}
