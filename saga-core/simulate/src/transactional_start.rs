//! Starting a run inside the caller's transaction, optionally together with a signal or a cancel.

use super::choice::Choice;
use super::context::Context;
use saga_store::{InboxPost, Write, Written};
use std::time::Duration;

/// Retries the transaction until the caller sees it commit.
pub(crate) async fn start_in_a_transaction(context: &Context, delay: Option<Duration>) -> Result<(), String> {
    let signals = context.sagas.definition().signals();
    let messages = context.messages_for(|name| signals.contains(&name)).into_iter().map(Choice::Receive);
    let options = [Choice::Nothing, Choice::Cancel].into_iter().chain(messages).collect();
    let Some(extra) = context.choose(None, "the caller adds to its transaction".to_owned(), options).await else {
        return Ok(());
    };
    for attempt in 1.. {
        let label = format!("the caller commits the start and {extra}, attempt {attempt}");
        let choice = context.choose(None, label, vec![Choice::Go, Choice::DieBefore, Choice::ReplyLost]).await;
        let Some(choice) = choice else { break };
        if matches!(choice, Choice::Go | Choice::ReplyLost) {
            commit(context, delay, extra).await?;
        }
        if choice == Choice::Go {
            break;
        }
    }
    Ok(())
}

/// Commits the start and `extra`. The memory store never yields, so no worker runs between the two writes.
async fn commit(context: &Context, delay: Option<Duration>, extra: Choice) -> Result<(), String> {
    let generation = context.record().rollout.generations()[0];
    let new = context.prepare_run(generation, delay)?.new;
    let fresh = new.run;
    let run = match context.store.commit(vec![Write::Create(new)]).await.unwrap_or_default().pop() {
        Some(Ok(Written::Existing(row))) => row.run,
        Some(Err(refused)) => return Err(format!("the caller cannot retry its start: {refused}")),
        _ => fresh,
    };
    if let Some(item) = context.item(run, extra) {
        context.post(InboxPost { once: Some("with the start".to_owned()), ..item }).await;
    }
    Ok(())
}
