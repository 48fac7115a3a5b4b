//! Signals and requests with deduplication IDs, and answers to the reviews that ask for a signal.

use super::reviews::approve;
use crate::choice::Choice;
use crate::choice::event::{Event, Kind};
use crate::context::{Context, Message};
use crate::record::{Rollout, SecondAnswer, Sent, Topic};
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_engine::ClientError;
use saga_engine::storage::codec;
use saga_model::decide::Command;
use saga_model::journal::{Decision, Reason, WaitName};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::{InboxKind, InboxPost, ReviewRow};
use std::time::Duration;

/// Returns the run's open signal waits. A run that unwinds reads no signals, so it has none.
fn awaited(run: &RunSnapshot) -> impl Iterator<Item = (CallNumber, &str)> {
    signal_waits(run).filter(|_| run.is_forward())
}

fn answer_review(reviews: &[ReviewRow], run: RunId, call: CallNumber) -> Option<&ReviewRow> {
    reviews.iter().find(|review| (review.run, review.call, review.reason) == (run, Some(call), Reason::AnswerWanted))
}

fn first_timer(run: &RunSnapshot) -> Option<Timestamp> {
    run.open_waits().filter_map(|(_, wait)| wait.until).min()
}

/// Returns the first signal wait without a response, and the possible responses.
pub(super) fn prompt(context: &Context, runs: &Runs, reviews: &[ReviewRow]) -> Option<(RunId, String, Vec<Choice>)> {
    let (run, (call, name)) = runs.iter().find_map(|run| {
        let is_new = |(call, _): &(CallNumber, &str)| !context.record().handled.contains(&(run.id, Topic::Wait(*call)));
        Some((run, awaited(run).find(is_new)?))
    })?;
    context.record().handled.insert((run.id, Topic::Wait(call)));
    let messages = context.messages_for(|signal| WaitName(name).is_for(signal));
    let mut options: Vec<Choice> = messages.iter().copied().map(Choice::Receive).collect();
    if answer_review(reviews, run.id, call).is_some() {
        options.extend(messages.iter().map(|message| Choice::Event(run.event(Kind::Answer).at(call).with(*message))));
    }
    options.push(Choice::Nothing);
    Some((run.id, format!("the run waits for {name}"), options))
}

pub(super) fn options(context: &Context, runs: &Runs, run: &RunSnapshot, reviews: &[ReviewRow]) -> Vec<Event> {
    let mut events = Vec::new();
    if run.is_open() && context.record().messages.iter().any(|sent| sent.run == run.id && !sent.is_dropped) {
        events.push(run.event(Kind::Resend));
    }
    events.extend(awaited(run).next().map(|(call, _)| run.event(Kind::UnreadableSignal).at(call)));
    let first_wait = if context.is_past_last_turn(run) { None } else { awaited(run).next() };
    events.extend(first_wait.map(|(call, _)| run.event(Kind::UnreadableFromProgram).at(call)));
    // These answers need all workers to be down for a while. They can be down only if they hold no run.
    let can_be_down = !context.is_scheduled && runs.iter().all(|run| run.row.worker.is_none());
    if can_be_down && !context.record().may_delay_runs() {
        for (call, name) in awaited(run).filter(|(call, _)| answer_review(reviews, run.id, *call).is_some()) {
            if first_timer(run).is_some() {
                let messages = context.messages_for(|signal| WaitName(name).is_for(signal));
                events.extend(messages.into_iter().map(|message| run.event(Kind::AnswerLate).at(call).with(message)));
            }
            // Only the body can tell whether a message has the value that a wait matches.
            let message = context.messages_for(|signal| name == signal).pop();
            events.extend(message.map(|message| run.event(Kind::AnswerSecond).at(call).with(message)));
        }
    }
    events
}

/// What became of a message that was sent with a deduplication ID.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Delivery {
    /// The message was refused, or new workers do not know the run's saga.
    NotAccepted,
    /// The message was accepted, and dropped as a duplicate.
    Dropped,
    /// The message was added to the inbox.
    Stored,
}

/// Sends a message with this deduplication ID.
async fn deliver(context: &Context, run: RunId, message: usize, id: &str) -> Result<Delivery, ClientError> {
    let before = context.inbox_last(run).await;
    let known = &context.messages[message];
    let saga = context.with_run(run, |run| context.declarations(run).map(|saga| saga.definition)).await?;
    let Some(saga) = saga else { return Ok(Delivery::NotAccepted) };
    let client = &context.operators.client;
    let sent = async { client.untyped_run(saga, run).await?.send_once(known.name, known.payload.clone(), id).await };
    match sent.await {
        Ok(()) => {}
        Err(ClientError::Refused(_)) => return Ok(Delivery::NotAccepted),
        Err(error) => return Err(error),
    }
    // Look up the item by its ID, because related runs may have written to the inbox in the meantime.
    let stored = match context.store.deduplication() {
        Some(ids) => ids.sent_once(run, id).await?.map(|(_, stored)| stored.number),
        None => None,
    };
    let item = stored.unwrap_or(context.inbox_last(run).await);
    if item <= before {
        return Ok(Delivery::Dropped);
    }
    context.record().messages.push(Sent { run, item, message, id: id.to_owned(), is_dropped: false });
    Ok(Delivery::Stored)
}

/// Sends the message that a run waits for. If a rewind discarded an earlier copy, tries its deduplication ID first.
pub(super) async fn send(context: &Context, run: RunId, message: usize) -> Result<(), ClientError> {
    let (fresh_id, discarded_id) = {
        let record = context.record();
        let last = record.messages.iter().rfind(|sent| (sent.run, sent.message) == (run, message));
        let discarded_id = last.filter(|sent| sent.is_dropped).map(|sent| sent.id.clone());
        (format!("message {}", record.messages.len()), discarded_id)
    };
    let mut delivery = Delivery::NotAccepted;
    if let Some(id) = discarded_id {
        delivery = deliver(context, run, message, &id).await?;
    }
    if delivery == Delivery::NotAccepted {
        delivery = deliver(context, run, message, &fresh_id).await?;
    }
    if delivery == Delivery::Dropped {
        let name = context.messages[message].name;
        let violation = format!("`{name}` was accepted and dropped as a duplicate, although the run never received it");
        context.chooser.report_violation(violation);
    }
    Ok(())
}

/// Resends the last message, and then reuses its ID for a different one, as a buggy sender would.
pub(super) async fn resend(context: &Context, run: &RunSnapshot) -> Result<(), ClientError> {
    let last = context.record().messages.iter().rfind(|sent| sent.run == run.id && !sent.is_dropped).cloned();
    let Some(Sent { message, id, .. }) = last else { return Ok(()) };
    let Message { name, body, .. } = &context.messages[message];
    if deliver(context, run.id, message, &id).await? == Delivery::Stored {
        context.chooser.report_violation(format!("`{name}` was delivered twice under one deduplication ID"));
    }
    let signals = context.declarations(run).map(|declared| declared.definition.signals()).unwrap_or_default();
    let other = context.messages.iter().position(|other| signals.contains(&other.name) && other.body != *body);
    if let Some(other) = other
        && deliver(context, run.id, other, &id).await? == Delivery::Dropped
    {
        let violation = format!("another message under the deduplication ID of `{name}` was accepted and dropped");
        context.chooser.report_violation(violation);
    }
    Ok(())
}

/// Posts a signal that no type can deserialize. It goes straight to the inbox, because the operator API would reject
/// it. In production, a value gets past that API if only a custom `Deserialize` rejects it.
pub(super) async fn send_unreadable(context: &Context, run: &RunSnapshot, event: Event) -> Result<(), ClientError> {
    let signals = context.declarations(run).map(|declared| declared.definition.signals()).unwrap_or_default();
    let wait = awaited(run).find(|(open, _)| *open == event.call());
    let Some(name) = wait.and_then(|(_, wait)| signals.into_iter().find(|name| WaitName(wait).is_for(name))) else {
        return Ok(());
    };
    let command = Command::Signal { name: name.to_owned(), payload: Payload::from_bytes(b"{".as_slice()) };
    let kind = InboxKind::Signal { name: name.to_owned() };
    let post = codec::inbox_post(run.id, kind, command, "anna", &context.encoding)?;
    if event.kind == Kind::UnreadableFromProgram {
        context.record().unreadable.push(run.id);
        context.post(post).await;
    } else {
        context.post(InboxPost { note: "simulated".to_owned(), ..post }).await;
    }
    Ok(())
}

/// Closes the review about a program's unreadable signal. Leaving it open would change nothing for the run.
pub(super) async fn close_unreadable(context: &Context, review: &ReviewRow) -> Result<(), ClientError> {
    let is_expected = {
        let mut record = context.record();
        // The signal may have moved to a later turn. An archived turn takes its review with it.
        let was_sent = record.unreadable.pop().is_some() || !record.archived.is_empty();
        // After a rollback, no worker may be left that can read a signal of the new release.
        was_sent || record.rollout == Rollout::RolledBack
    };
    if !is_expected {
        context.chooser.report_violation(format!("an unexpected or repeated review: {}", review.last.message));
    }
    let answer = context.person().decide(review.run, review.review, Decision::MarkUndone, "simulated", None).await?;
    approve(context, review, answer).await
}

pub(super) async fn answer(context: &Context, run: &RunSnapshot, event: Event) -> Result<(), ClientError> {
    if event.kind == Kind::AnswerLate
        && let Some(timer) = first_timer(run)
    {
        // No worker claims the run meanwhile, because only the driver triggers claims and it is blocked here.
        tokio::time::sleep(timer.since(context.now()) + Duration::from_secs(1)).await;
        let mut record = context.record();
        record.allow_delays_until(context.now());
        record.late_answers.push((run.id, run.length));
    }
    if event.kind == Kind::AnswerSecond {
        let signal = context.inbox_last(run.id).await + 1;
        send(context, run.id, event.number()).await?;
        if context.inbox_last(run.id).await == signal {
            context.record().second_answers.push(SecondAnswer { run: run.id, wait: event.call(), signal });
        }
    }
    let reviews = context.open_reviews().await;
    let Some(review) = answer_review(&reviews, run.id, event.call()) else { return Ok(()) };
    let value = context.messages[event.number()].payload.text();
    let answer = context.person().answer(run.id, review.review, &value, "simulated").await?;
    approve(context, review, answer).await
}
