//! Conformance checks for outboxes: fairness between keys, fencing of stale deliveries, and dead letters.
#![allow(clippy::panic, reason = "a test fails by panicking")]

use super::requests::audit_record;
use saga_store::audit::{AuditEntry, AuditFilter};
use saga_store::outbox::{AfterFailure, Delivery, Message, Outbox};
use saga_store::{MessageAction, OperatorStore, Page, StoreError, UndeliveredRow};
use std::time::Duration;
use uuid::Uuid;

/// A duration that outlasts any test.
const HOLD: Duration = Duration::from_secs(600);

/// Takes one message, starting with the key that follows `after`. No other relay can take it for `hold`.
async fn next(outbox: &impl Outbox, after: &str, hold: Duration) -> Result<Option<Message>, StoreError> {
    Ok(outbox.take(after, 1, hold).await?.pop())
}

/// Checks an empty outbox, and leaves it empty. `write` must commit a message with the given key.
///
/// # Panics
/// Panics if the outbox violates its contract.
pub async fn check(outbox: &impl Outbox, write: impl AsyncFn(&str)) -> Result<(), StoreError> {
    round_robin(outbox, &write).await?;
    stale_delivery(outbox, &write).await?;
    assert_eq!(outbox.take("", 9, HOLD).await?, [], "the outbox must be empty after all messages were delivered");
    Ok(())
}

/// Checks that one key's backlog does not delay the other keys.
async fn round_robin(outbox: &impl Outbox, write: &impl AsyncFn(&str)) -> Result<(), StoreError> {
    for key in ["a", "a", "a", "B", "B", "é", ""] {
        write(key).await;
    }
    let (mut after, mut served) = (String::new(), Vec::new());
    while let Some(message) = next(outbox, &after, HOLD).await? {
        outbox.delivered(vec![message.delivery()]).await?;
        after.clone_from(&message.key);
        served.push(message.key);
    }
    assert_eq!(served, ["B", "a", "é", "", "B", "a", "a"], "keys must be served round-robin, in byte order");
    Ok(())
}

/// Checks that a stalled relay's reports are ignored once another relay has taken its message.
async fn stale_delivery(outbox: &impl Outbox, write: &impl AsyncFn(&str)) -> Result<(), StoreError> {
    write("a").await;
    let mut attempts: Vec<Delivery> = Vec::new();
    for hold in [Duration::from_millis(1), HOLD] {
        attempts.extend(next(outbox, "", hold).await?.as_ref().map(Message::delivery));
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(attempts.len(), 2, "a message must be available again after its hold has expired");
    let (first, second) = (attempts[0], attempts[1]);
    outbox.failed(first, Duration::ZERO).await?;
    assert_eq!(next(outbox, "", HOLD).await?, None, "a stale failure must not free another relay's message");
    outbox.delivered(vec![first]).await?;
    outbox.failed(second, Duration::ZERO).await?;
    let third = next(outbox, "", HOLD).await?.map(|message| message.delivery());
    let expected = Delivery { message: second.message, attempt: 3 };
    assert_eq!(third, Some(expected), "only the current holder's report must count");
    outbox.delivered(vec![expected]).await
}

/// Checks the dead letters of an operator store's empty outbox, and leaves it empty. `write` must commit a message with
/// the given key.
///
/// # Panics
/// Panics if the outbox violates its contract.
pub async fn dead_letters(store: &(impl Outbox + OperatorStore), write: impl AsyncFn(&str)) -> Result<(), StoreError> {
    blocked_key(store, &write).await?;
    released_key(store, &write).await?;
    retried_message(store, &write).await?;
    skipped_last_message(store, &write).await?;
    let mut audited = Vec::new();
    for AuditEntry { recorded, .. } in store.audit(AuditFilter::default(), 0, 99).await? {
        audited.push(recorded.deed.action + if recorded.refused.is_some() { " refused" } else { "" });
    }
    let expected = ["Retry", "Skip", "Retry", "Skip refused", "Retry", "Skip", "Skip refused", "Retry", "Skip"];
    assert_eq!(audited, expected, "every action must be audited, even a refused one");
    assert_eq!((store.take("", 9, HOLD).await?, listed(store).await?), (vec![], vec![]), "no message must remain");
    Ok(())
}

const DEAD: AfterFailure = AfterFailure::Dead { holds_key: true };

/// Takes the next message, which must have this key and number, and reports it as undelivered.
async fn fail_next(store: &impl Outbox, expected: (&str, u64), outcome: AfterFailure) -> Result<Message, StoreError> {
    let taken = next(store, "", HOLD).await?.unwrap_or_else(|| panic!("message {expected:?} must be available"));
    assert_eq!((taken.key.as_str(), taken.number), expected, "the next message must have this key and number");
    store.undelivered(taken.delivery(), "too \0 large".to_owned(), outcome).await?;
    Ok(taken)
}

/// Takes the next message, which must be `expected`, and reports it as delivered.
async fn deliver_next(store: &impl Outbox, expected: Option<&Message>) -> Result<(), StoreError> {
    let taken = next(store, "", HOLD).await?;
    let content = |message: &Message| Message { attempt: 0, number: 0, ..message.clone() };
    assert_eq!(taken.as_ref().map(content), expected.map(content), "exactly this message must be available");
    store.delivered(taken.iter().map(Message::delivery).collect()).await
}

/// Applies the action, and returns whether the store accepted it. First checks that lookups by ID match the list.
async fn settle(store: &impl OperatorStore, message: Uuid, action: MessageAction) -> Result<bool, StoreError> {
    let row = listed(store).await?.into_iter().find(|row| row.message == message);
    assert_eq!(store.undelivered_message(message).await?, row, "a lookup by ID must agree with the list");
    assert_eq!(store.undelivered_message(Uuid::nil()).await?, None, "a lookup by ID must not find another message");
    Ok(store.settle_message(message, action, audit_record(&format!("{action:?}"), None)).await?.is_ok())
}

async fn listed(store: &impl OperatorStore) -> Result<Vec<UndeliveredRow>, StoreError> {
    store.undelivered_messages(Page::first(9)).await
}

/// Checks a dead letter that blocks its key, even for messages that are written later.
async fn blocked_key(store: &(impl Outbox + OperatorStore), write: &impl AsyncFn(&str)) -> Result<(), StoreError> {
    write("a").await;
    let dead = fail_next(store, ("a", 1), DEAD).await?;
    // The store must ignore this late report.
    store.undelivered(dead.delivery(), "late".to_owned(), AfterFailure::Retry { pause: Duration::ZERO }).await?;
    for key in ["a", "b"] {
        write(key).await;
    }
    let other_key = next(store, "", HOLD).await?;
    let key = other_key.as_ref().map(|message| message.key.as_str());
    assert_eq!(key, Some("b"), "a dead letter must not block other keys");
    store.delivered(other_key.iter().map(Message::delivery).collect()).await?;
    deliver_next(store, None).await?;
    let row = listed(store).await?.pop().unwrap_or_else(|| panic!("a dead letter must be listed"));
    assert_eq!(
        (row.message, row.key.as_str(), &row.topic, row.size),
        (dead.id, "a", &dead.topic, dead.body.len() as u64),
        "a dead letter must be listed with its message's fields"
    );
    assert_eq!(
        (row.attempts, row.error.as_str(), row.holds_key, row.dead_since.is_some()),
        (1, "too \0 large", true, true),
        "a dead letter must be listed with its last failure"
    );
    assert!(settle(store, dead.id, MessageAction::Retry).await?, "a dead letter must accept a retry");
    let again = fail_next(store, ("a", 1), DEAD).await?;
    assert_eq!((again.id, again.attempt), (dead.id, 2), "a retried dead letter that blocked its key must go first");
    assert!(settle(store, dead.id, MessageAction::Skip).await?, "a dead letter must accept a skip");
    let unblocked = next(store, "", HOLD).await?;
    let position = unblocked.as_ref().map(|message| (message.key.as_str(), message.number));
    assert_eq!(position, Some(("a", 2)), "skipping a dead letter must unblock its key");
    store.delivered(unblocked.iter().map(Message::delivery).collect()).await
}

/// Checks a dead letter that does not block its key. A retry puts it at the end of the key's queue.
async fn released_key(store: &(impl Outbox + OperatorStore), write: &impl AsyncFn(&str)) -> Result<(), StoreError> {
    write("a").await;
    let dead = fail_next(store, ("a", 1), AfterFailure::Dead { holds_key: false }).await?;
    write("a").await;
    write("a").await;
    let second = next(store, "", HOLD).await?.unwrap_or_else(|| panic!("this dead letter must not block its key"));
    assert!(settle(store, dead.id, MessageAction::Retry).await?, "a dead letter must accept a retry");
    store.delivered(vec![second.delivery()]).await?;
    let third = next(store, "", HOLD).await?;
    assert!(third.as_ref().is_some_and(|third| third.id != dead.id), "a retry must go after the queued messages");
    store.delivered(third.iter().map(Message::delivery).collect()).await?;
    deliver_next(store, Some(&dead)).await
}

/// Checks a message that a relay is retrying. An operator can end its backoff, but cannot skip it during a delivery.
async fn retried_message(store: &(impl Outbox + OperatorStore), write: &impl AsyncFn(&str)) -> Result<(), StoreError> {
    write("a").await;
    let first = fail_next(store, ("a", 1), AfterFailure::Retry { pause: Duration::ZERO }).await?;
    let sent = next(store, "", HOLD).await?.unwrap_or_else(|| panic!("a failed message must be retried"));
    assert!(!settle(store, first.id, MessageAction::Skip).await?, "a message in flight must refuse a skip");
    store.undelivered(sent.delivery(), "unreachable".to_owned(), AfterFailure::Retry { pause: HOLD }).await?;
    deliver_next(store, None).await?;
    let rows = listed(store).await?;
    let shown: Vec<_> =
        rows.iter().map(|row| (row.message, row.attempts, row.error.as_str(), row.dead_since)).collect();
    assert_eq!(shown, [(first.id, 2, "unreachable", None)], "a message must be listed while it is retried");
    assert!(settle(store, first.id, MessageAction::Retry).await?, "a message in backoff must accept a retry");
    fail_next(store, ("a", 1), AfterFailure::Retry { pause: HOLD }).await?;
    assert!(settle(store, first.id, MessageAction::Skip).await?, "a message in backoff must accept a skip");
    assert!(!settle(store, first.id, MessageAction::Skip).await?, "a skipped message must be deleted");
    Ok(())
}

/// Checks that a key keeps its order after an operator skips a retried dead letter at the end of its queue.
async fn skipped_last_message(
    store: &(impl Outbox + OperatorStore),
    write: &impl AsyncFn(&str),
) -> Result<(), StoreError> {
    write("c").await;
    write("c").await;
    let dead = fail_next(store, ("c", 1), AfterFailure::Dead { holds_key: false }).await?;
    let second = next(store, "", HOLD).await?.unwrap_or_else(|| panic!("this dead letter must not block its key"));
    for action in [MessageAction::Retry, MessageAction::Skip] {
        assert!(settle(store, dead.id, action).await?, "a dead letter must accept a retry, and then a skip");
    }
    write("c").await;
    assert_eq!(next(store, "", HOLD).await?, None, "a new message must not overtake one in flight");
    store.delivered(vec![second.delivery()]).await?;
    let third = next(store, "", HOLD).await?.unwrap_or_else(|| panic!("the new message must follow"));
    store.delivered(vec![third.delivery()]).await
}
