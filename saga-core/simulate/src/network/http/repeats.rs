//! Checks that requests carry their key, and that a remote service can recognize a repeated one.

use super::exchange::{Exchange, excerpt, spellings};
use super::items::has_item_key;
use crate::network::link::Link;
use saga_model::contract::Idempotency;
use saga_model::journal::Phase;

const SAME_REQUEST: &str = "A remote service rejects the retry, or executes it as a new request. Build the request \
     only from the step's inputs; get the time or a random ID in the saga, and pass it in";

/// Checks that a write does not share its key with another write of its attempt. `history` has the earlier writes of
/// all attempts, and `answered` the finished requests of this one.
pub(super) fn check_shared_key(
    link: &Link,
    history: &[Exchange],
    answered: &[Exchange],
    new: &Exchange,
) -> Option<String> {
    let was_rejected = |write: &Exchange| {
        answered.iter().any(|other| is_same(other, write) && other.status().is_some_and(|code| code.is_client_error()))
    };
    let earlier = comparable(link, history, new).find(|earlier| {
        // A step that needs no key may try something else after a rejection, such as an update after a failed insert.
        let is_fallback = is_naturally_idempotent(link) && was_rejected(earlier);
        let is_other_write_of_attempt = earlier.attempt == new.attempt && !is_same(earlier, new);
        is_other_write_of_attempt && shares_key(earlier, new) && !is_fallback
    })?;
    let fix = match link.phase {
        Phase::Undo => "Give each request its own key with `Request::item(..)`",
        _ => "Make each request a separate step, or give it its own key with `Request::item(..)`",
    };
    Some(format!(
        "{} sends {} and then {} with the same idempotency key, so the remote service would reject or drop the second \
         request. {fix}. If a request has no effect, mark it with `.read_only()`",
        link.subject(),
        earlier.describe(),
        new.describe()
    ))
}

/// Compares a write with its counterpart in another attempt.
pub(super) fn check_retry(link: &Link, history: &[Exchange], new: &Exchange) -> Option<String> {
    let (of_this_attempt, mut others): (Vec<_>, Vec<_>) =
        comparable(link, history, new).partition(|write| write.attempt == new.attempt);
    if others.iter().any(|other| is_same(other, new)) {
        return None;
    }
    others.retain(|other| !of_this_attempt.iter().any(|write| is_same(write, other)));
    // The counterpart is the closest match: prefer the same target, and then the same body (`false` sorts first).
    let other = *others.iter().min_by_key(|other| (!other.has_same_target(new), !other.has_same_body(new)))?;
    // A late request arrives after its retry.
    let (earlier, new) = if other.attempt <= new.attempt { (other, new) } else { (new, other) };
    let subject = link.subject();
    let request = new.describe();
    let is_forward = link.phase == Phase::Forward;
    if !earlier.has_same_target(new) {
        // Another method or a longer path is another operation, which a retry may choose after a lookup.
        let shape =
            |write: &Exchange| (write.request().method().clone(), write.request().uri().path().split('/').count());
        let is_same_operation = is_forward && shape(earlier) == shape(new);
        let reuses_needed_key = shares_key(earlier, new) && !is_naturally_idempotent(link);
        if !is_same_operation && !reuses_needed_key {
            return None;
        }
        return Some(format!(
            "{subject} sends a request that changes between attempts, from `{} {}` to `{} {}`. {SAME_REQUEST}",
            earlier.request().method(),
            earlier.request().uri(),
            new.request().method(),
            new.request().uri()
        ));
    }
    // An undo may name its next item in the body of a `DELETE`.
    let is_next_item = !is_forward && new.request().method() == http::Method::DELETE && earlier.key() != new.key();
    if earlier.has_same_key(new) && !is_next_item {
        return Some(format!(
            "{subject} sends {request} with a body that changes between attempts, from `{}` to `{}`. {SAME_REQUEST}",
            excerpt(earlier.request().body()),
            excerpt(new.request().body())
        ));
    }
    // An undo may send several requests to one URL, each with its own key.
    if !is_forward && !earlier.has_same_body(new) {
        return None;
    }
    let key = |exchange: &Exchange| exchange.key().map(|key| excerpt(key.as_bytes())).unwrap_or_default();
    Some(format!(
        "{subject} retries {request} with another idempotency key, `{}` after `{}`, so the remote service would \
             execute it twice: send the same key with every attempt",
        key(new),
        key(earlier)
    ))
}

/// Returns the writes that a service could confuse with `new`, or must recognize in it.
fn comparable<'a>(link: &Link, history: &'a [Exchange], new: &'a Exchange) -> impl Iterator<Item = &'a Exchange> {
    let may_repeat = link.phase != Phase::Forward || link.contract.idempotency != Idempotency::NotIdempotent;
    history
        .iter()
        .filter(move |write| may_repeat && write.request().uri().authority() == new.request().uri().authority())
}

fn is_same(first: &Exchange, second: &Exchange) -> bool {
    first.has_same_target(second) && first.has_same_body(second) && first.has_same_key(second)
}

/// Services ignore the keys of `PUT` and `DELETE` requests.
fn shares_key(first: &Exchange, second: &Exchange) -> bool {
    let ignores_keys = first.has_idempotent_method() && second.has_idempotent_method();
    first.key().is_some() && first.key() == second.key() && !ignores_keys
}

fn is_naturally_idempotent(link: &Link) -> bool {
    link.phase == Phase::Forward && link.contract.idempotency != Idempotency::ByKey
}

/// Checks that an attempt of an `idempotent(key)` step has sent its key. `claims_effect` is whether the step has
/// succeeded without any write, so that its last request may be a write that is wrongly marked as read-only.
pub(super) fn check_key(link: &Link, sent: &[Exchange], claims_effect: bool) -> Option<String> {
    if link.phase != Phase::Forward || link.is_lookup() || link.contract.idempotency != Idempotency::ByKey {
        return None;
    }
    let spellings = spellings(&link.context.world, &link.cx.key, link.cx.target());
    let has_key =
        |exchange: &&Exchange| spellings.iter().any(|key| exchange.mentions(key)) || has_item_key(link, exchange);
    let writes = || sent.iter().filter(|exchange| !exchange.request().method().is_safe());
    let request = writes().next_back()?;
    if writes().any(|exchange| has_key(&exchange)) {
        return None;
    }
    // The attempt may have failed at a request for a token, before the request that matters.
    let may_be_unmarked_write = || claims_effect && sent.last().is_some_and(|last| is_same(last, request));
    let needs_key = request.outgoing.has_effect || may_be_unmarked_write();
    if !needs_key {
        return None;
    }
    Some(format!(
        "{} is declared `idempotent(key)`, but {} does not contain its key, so a retry would repeat the effect: \
             send `cx.key()`, or declare the step `not_idempotent`. If you transform the key, declare that with \
             `.keys(..)`",
        link.subject(),
        request.describe()
    ))
}
