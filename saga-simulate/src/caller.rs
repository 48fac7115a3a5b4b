//! A program that starts the run in its own transaction. Decides what can be in that commit, and what can happen to it.

use super::choice::Choice;
use super::stage::Stage;
use saga_store::{InboxPost, Write, Written};
use std::time::Duration;

/// Repeats the transaction until the caller knows that it is committed.
pub(crate) async fn start_in_a_transaction(stage: &Stage, delay: Option<Duration>) -> Result<(), String> {
    let signals = stage.cast.definition().signals();
    let messages = stage.messages_for(|name| signals.contains(&name)).into_iter().map(Choice::Receive);
    let options = [Choice::Nothing, Choice::Cancel].into_iter().chain(messages).collect();
    let Some(beside) = stage.choose(None, "the caller adds to its transaction".to_owned(), options).await else {
        return Ok(());
    };
    for attempt in 1.. {
        let place = format!("the caller commits the start and {beside}, attempt {attempt}");
        let fate = stage.choose(None, place, vec![Choice::Go, Choice::DieBefore, Choice::ReplyLost]).await;
        if matches!(fate, Some(Choice::Go | Choice::ReplyLost)) {
            commit(stage, delay, beside).await?;
        }
        if matches!(fate, Some(Choice::Go) | None) {
            break;
        }
    }
    Ok(())
}

/// The memory store never waits, so no worker comes between the two writes.
async fn commit(stage: &Stage, delay: Option<Duration>, beside: Choice) -> Result<(), String> {
    let generation = stage.record().rollout.generations()[0];
    let new = stage
        .cast
        .beginning(generation, stage.now(), delay)
        .map_err(|error| format!("the saga cannot be started: {error}"))?
        .new;
    let fresh = new.run;
    let run = match stage.store.commit(vec![Write::Create(new)]).await.unwrap_or_default().pop() {
        Some(Ok(Written::Existing(row))) => row.run,
        Some(Err(refused)) => return Err(format!("the caller cannot repeat its start: {refused}")),
        _ => fresh,
    };
    if let Some(item) = stage.item(run, beside) {
        stage.post(InboxPost { once: Some("with the start".to_owned()), ..item }).await;
    }
    Ok(())
}
