//! The book's advice for undoing a step that finds or creates an item.

use crate::harness::{on_embedded_stores, until_ended};
use crate::steps::*;
use saga_core::{Saga, StepCx, UndoCx, saga, step};

/// Creates the tag with this step's key on it, unless the tag exists.
#[step(compensable(undo = delete_own), idempotent, retry(max_attempts = 2, initial_interval = "1ms"), timeout = "2s")]
pub async fn ensure(cx: &StepCx<FakeRemote>, tag: &str) -> Result<u64, RemoteError> {
    if cx.env().value(tag).is_none() {
        cx.env().change(tag, None, cx.key())?;
    }
    cx.env().act("ensure", cx.key(), 1).await
}

pub async fn delete_own(cx: &UndoCx<FakeRemote>, tag: &str, _made: Option<&u64>) -> Result<(), RemoteError> {
    match cx.env().value(tag) {
        Some(creator) if creator == cx.effect_key() => cx.env().change(tag, Some(&creator), "deleted"),
        _ => Ok(()),
    }
}

#[saga(version = 1, owner = "support")]
pub async fn tagging(cx: &mut Saga) -> Result<u64, Failed> {
    ensure(cx, "new").await?;
    ensure(cx, "old").await?;
    Ok(close(cx, "product").await?.into_inner())
}

#[test]
fn an_undo_by_key_deletes_only_the_created_item_after_a_lost_reply() {
    on_embedded_stores(|store, remote| async move {
        remote.change("old", None, "someone else").unwrap();
        remote.script("ensure", &[Act::LoseReply]);
        remote.always("close", Act::Refuse);
        let (_worker, client) = (store.worker(&remote, |builder| builder.saga::<tagging>()).await, store.client());
        assert_eq!(until_ended(&client, client.start(tagging()).await.unwrap().id()).await, "refused");
        assert_eq!(["new", "old"].map(|tag| remote.value(tag).unwrap()), ["deleted", "someone else"]);
    });
}
