//! What every outbox must do beside keeping messages: each key has its turn, who lost a message has no say about it any more, and dead letters wait
//! for an operator.
//!
//! Knows no database: whoever has an outbox says how a message gets into it.
#![allow(clippy::panic, reason = "an outbox that does something else ends the test")]

use saga_store::audit::{Actor, ActorKind, AuditFilter, AuditRecord};
use saga_store::outbox::{AfterFailure, Delivery, Message, Outbox};
use saga_store::{MessageAction, OperatorStore, Page, StoreError, UndeliveredRow};
use std::time::Duration;
use uuid::Uuid;

/// Longer than any test.
const HOLD: Duration = Duration::from_secs(600);

/// Takes one message, whose key follows `after`.
async fn next(outbox: &impl Outbox, after: &str, hold: Duration) -> Result<Option<Message>, StoreError> {
    Ok(outbox.take(after, 1, hold).await?.pop())
}

/// Checks an outbox that is empty, and leaves it so. `write` commits a message with this key.
///
/// # Errors
/// Those of the outbox.
///
/// # Panics
/// Where it does something else.
pub async fn check(outbox: &impl Outbox, write: impl AsyncFn(&str)) -> Result<(), StoreError> {
    turns(outbox, &write).await?;
    lost(outbox, &write).await?;
    assert_eq!(outbox.take("", 9, HOLD).await?, [], "something is left");
    Ok(())
}

/// However much waits of a key, the others come before it comes again.
async fn turns(outbox: &impl Outbox, write: &impl AsyncFn(&str)) -> Result<(), StoreError> {
    for key in ["a", "a", "a", "B", "B", "é", ""] {
        write(key).await;
    }
    let (mut after, mut served) = (String::new(), Vec::new());
    while let Some(message) = next(outbox, &after, HOLD).await? {
        outbox.delivered(vec![message.delivery()]).await?;
        after.clone_from(&message.key);
        served.push(message.key);
    }
    assert_eq!(served, ["B", "a", "é", "", "B", "a", "a"], "each key in its turn, by its bytes");
    Ok(())
}

/// Somebody took a message, stood still, and speaks up when somebody else has it.
async fn lost(outbox: &impl Outbox, write: &impl AsyncFn(&str)) -> Result<(), StoreError> {
    write("a").await;
    let mut tries: Vec<Delivery> = Vec::new();
    for hold in [Duration::from_millis(1), HOLD] {
        tries.extend(next(outbox, "", hold).await?.as_ref().map(Message::delivery));
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(tries.len(), 2, "it was not taken again when its hold had ended");
    let (first, second) = (tries[0], tries[1]);
    outbox.failed(first, Duration::ZERO).await?;
    assert_eq!(next(outbox, "", HOLD).await?, None, "two have a message, because the first of them failed");
    outbox.delivered(vec![first]).await?;
    outbox.failed(second, Duration::ZERO).await?;
    let third = next(outbox, "", HOLD).await?.map(|message| message.delivery());
    let expected = Delivery { message: second.message, attempt: 3 };
    assert_eq!(third, Some(expected), "who has it decides that it is tried again");
    outbox.delivered(vec![expected]).await
}

/// Checks an outbox that keeps dead letters, is empty, and belongs to a store for operators. Leaves it so. `write` commits a message with this key.
///
/// # Errors
/// Those of the outbox.
///
/// # Panics
/// Where it does something else.
pub async fn dead_letters(store: &(impl Outbox + OperatorStore), write: impl AsyncFn(&str)) -> Result<(), StoreError> {
    held(store, &write).await?;
    released(store, &write).await?;
    failing(store, &write).await?;
    let record = store.audit(AuditFilter::default(), 0, 99).await?;
    let record: Vec<(String, bool)> =
        record.into_iter().map(|entry| (entry.recorded.deed.action, entry.recorded.refused.is_some())).collect();
    let expected = [
        ("Retry", false),
        ("Skip", false),
        ("Retry", false),
        ("Skip", true),
        ("Retry", false),
        ("Skip", false),
        ("Skip", true),
    ];
    assert_eq!(record, expected.map(|(action, refused)| (action.to_owned(), refused)), "what is on record");
    assert_eq!((store.take("", 9, HOLD).await?, store.undelivered_messages(Page::first(9)).await?), (vec![], vec![]));
    Ok(())
}

const DEAD: AfterFailure = AfterFailure::Dead { holds_key: true };

/// Takes the message that is next, which must have this key and number, and reports that it did not arrive.
async fn fails(store: &impl Outbox, expected: (&str, u64), next: AfterFailure) -> Result<Message, StoreError> {
    let taken = self::next(store, "", HOLD).await?.unwrap_or_else(|| panic!("{expected:?} cannot be taken"));
    assert_eq!((taken.key.as_str(), taken.number), expected);
    store.undelivered(taken.delivery(), "too \0 large".to_owned(), next).await?;
    Ok(taken)
}

async fn arrives(store: &impl Outbox, expected: Option<&Message>) -> Result<(), StoreError> {
    let taken = next(store, "", HOLD).await?;
    let known = |message: &Message| Message { attempt: 0, number: 0, ..message.clone() };
    assert_eq!(taken.as_ref().map(known), expected.map(known));
    store.delivered(taken.iter().map(Message::delivery).collect()).await
}

async fn settle(store: &impl OperatorStore, message: Uuid, action: MessageAction) -> Result<bool, StoreError> {
    let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
    let (role, origin, why) = ("operator".to_owned(), "a test".to_owned(), "a test".to_owned());
    let (run, review, saga, seen, batch, detail) = (None, None, None, None, None, String::new());
    let deed =
        AuditRecord { actor, role, origin, action: format!("{action:?}"), run, review, saga, seen, why, detail, batch };
    Ok(store.settle_message(message, action, deed).await?.is_ok())
}

async fn listed(store: &impl OperatorStore) -> Result<Vec<UndeliveredRow>, StoreError> {
    store.undelivered_messages(Page::first(9)).await
}

/// A dead letter holds its key: what comes after it waits, also what is written later.
async fn held(store: &(impl Outbox + OperatorStore), write: &impl AsyncFn(&str)) -> Result<(), StoreError> {
    write("a").await;
    let dead = fails(store, ("a", 1), DEAD).await?;
    // Somebody who lost it has no say.
    store.undelivered(dead.delivery(), "late".to_owned(), AfterFailure::Retry { pause: Duration::ZERO }).await?;
    for key in ["a", "b"] {
        write(key).await;
    }
    let beside = next(store, "", HOLD).await?;
    assert_eq!(beside.as_ref().map(|message| message.key.as_str()), Some("b"), "others are not held up");
    store.delivered(beside.iter().map(Message::delivery).collect()).await?;
    arrives(store, None).await?;
    let row = listed(store).await?.pop();
    let row = row.unwrap_or_else(|| panic!("the dead letter is not listed"));
    assert_eq!(
        (row.message, row.key.as_str(), &row.topic, row.size),
        (dead.id, "a", &dead.topic, dead.body.len() as u64)
    );
    assert_eq!(
        (row.attempts, row.error.as_str(), row.holds_key, row.dead_since.is_some()),
        (1, "too \0 large", true, true)
    );
    assert!(settle(store, dead.id, MessageAction::Retry).await?);
    let again = fails(store, ("a", 1), DEAD).await?;
    assert_eq!((again.id, again.attempt), (dead.id, 2), "who was retried comes first");
    assert!(settle(store, dead.id, MessageAction::Skip).await?);
    let behind = next(store, "", HOLD).await?;
    assert_eq!(behind.as_ref().map(|message| (message.key.as_str(), message.number)), Some(("a", 2)));
    store.delivered(behind.iter().map(Message::delivery).collect()).await
}

/// A dead letter that does not hold its key: the next one goes, and it comes behind when it is retried.
async fn released(store: &(impl Outbox + OperatorStore), write: &impl AsyncFn(&str)) -> Result<(), StoreError> {
    write("a").await;
    let dead = fails(store, ("a", 1), AfterFailure::Dead { holds_key: false }).await?;
    write("a").await;
    write("a").await;
    let second = next(store, "", HOLD).await?;
    let second = second.unwrap_or_else(|| panic!("the key is held"));
    assert!(settle(store, dead.id, MessageAction::Retry).await?);
    store.delivered(vec![second.delivery()]).await?;
    let third = next(store, "", HOLD).await?;
    assert!(third.as_ref().is_some_and(|third| third.id != dead.id), "it went before what was there");
    store.delivered(third.iter().map(Message::delivery).collect()).await?;
    arrives(store, Some(&dead)).await
}

/// A message that a relay tries again: an operator need not wait, and cannot take it from a relay that is sending it.
async fn failing(store: &(impl Outbox + OperatorStore), write: &impl AsyncFn(&str)) -> Result<(), StoreError> {
    write("a").await;
    let first = fails(store, ("a", 1), AfterFailure::Retry { pause: Duration::ZERO }).await?;
    let sent = next(store, "", HOLD).await?;
    assert!(sent.is_some() && !settle(store, first.id, MessageAction::Skip).await?, "it was skipped while it was sent");
    let sent = sent.unwrap_or_else(|| panic!("it is not tried again"));
    store.undelivered(sent.delivery(), "away".to_owned(), AfterFailure::Retry { pause: HOLD }).await?;
    arrives(store, None).await?;
    let rows = listed(store).await?;
    let shown: Vec<_> =
        rows.iter().map(|row| (row.message, row.attempts, row.error.as_str(), row.dead_since)).collect();
    assert_eq!(shown, [(first.id, 2, "away", None)]);
    assert!(settle(store, first.id, MessageAction::Retry).await?);
    fails(store, ("a", 1), AfterFailure::Retry { pause: HOLD }).await?;
    assert!(settle(store, first.id, MessageAction::Skip).await?);
    assert!(!settle(store, first.id, MessageAction::Skip).await?, "it is gone");
    Ok(())
}
