//! Accepted input is never dropped silently: each action is consumed, and each request gets its answer or `Unanswered`.

use crate::choice::event::Kind;
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_engine::storage::codec;
use saga_model::decide::{Command, Item, State};
use saga_model::definition::{ANSWERS, Definition, NodeKind};
use saga_model::journal::{Entry, WaitName};
use saga_model::run::CallNumber;
use std::time::Duration;

/// The sender of a request gets an answer or `Unanswered` as soon as the run can no longer answer.
pub(super) async fn check_requests(context: &Context, runs: &Runs) -> Option<String> {
    for run in runs.iter() {
        let Some(definition) = context.declarations(run).map(|declared| declared.definition) else { continue };
        if context.is_archived(run.id) || !answers_requests(definition) {
            continue;
        }
        for (item, call) in received_signals(context, run).await {
            let can_still_answer = run.is_forward() && run.held.is_none() && !run.has_lost(call);
            if can_still_answer {
                continue;
            }
            let handle = context.operators.client.untyped_run(definition, run.id);
            let answer = async { handle.await?.answer_of("a request", run.id, item, false).await };
            let sender_waits = tokio::time::timeout(Duration::ZERO, answer).await.is_err();
            if sender_waits {
                return Some(format!(
                    "a request that `{}` received in call {call} gets neither its answer nor `Unanswered`",
                    run.saga
                ));
            }
        }
    }
    None
}

fn answers_requests(definition: &Definition) -> bool {
    definition.nodes.iter().any(|node| node.kind == NodeKind::Value(ANSWERS))
}

/// A person's answer does not end a wait while an earlier signal for that wait is unread.
pub(super) async fn check_second_answers(context: &Context, runs: &Runs) -> Option<String> {
    let answers = std::mem::take(&mut context.record().second_answers);
    for answer in answers {
        let run = runs.by_id(answer.run)?;
        let received = received_signals(context, run).await;
        let mut before_signal = received.iter().take_while(|(item, _)| *item != answer.signal);
        if before_signal.any(|(item, wait)| *wait == answer.wait && *item > answer.signal) {
            return Some(format!("an answer has overtaken an earlier signal for the same wait of `{}`", run.saga));
        }
    }
    None
}

/// A review reports each unreadable signal that a program has sent.
pub(super) fn check_unreadable_signals(context: &Context, runs: &Runs) -> Option<String> {
    let unreviewed = context.record().unreadable.clone();
    // A run that is quarantined or abandoned no longer reads its inbox.
    let reads_inbox = |run: &&RunSnapshot| run.row.quarantined.is_none() && run.row.state != State::Abandoned;
    let run = unreviewed.iter().filter_map(|id| runs.by_id(*id)).find(reads_inbox)?;
    Some(format!("no review reports the unreadable signal that a program sent to `{}`", run.saga))
}

/// A run processes the inbox item of each action that was accepted for it.
pub(super) async fn check_actions(context: &Context, runs: &Runs) -> Option<String> {
    let accepted = context.record().accepted.clone();
    for (id, number, event) in accepted {
        let run = runs.by_id(id)?;
        let unread = context.store.inbox(id, number - 1, 1).await.ok()?;
        let Some(stored) = unread.first().filter(|stored| stored.number == number) else { continue };
        let Ok(item) = codec::decode_item(stored, &context.encoding) else { continue };
        // An action can wait in the inbox until a review is decided, and an abandoned run reads nothing.
        if run.open_review().is_some() || run.row.state == State::Abandoned {
            continue;
        }
        if is_action(&item) || is_ignored_signal(run, &item, event) {
            return Some(format!("`{event}` was accepted, but `{}` never processed it", run.saga));
        }
    }
    None
}

/// A signal or a child's report can arrive while an event is performed, and so be recorded as that event's item. The
/// run need not consume those.
fn is_action(item: &Item) -> bool {
    item.signal().is_none() && !matches!(item.command, Command::ChildReported { .. })
}

/// Whether the item is an unreadable signal that the run should have discarded. A run that waits for a signal has
/// looked at every signal of that name, unless it is paused or unwinding.
fn is_ignored_signal(run: &RunSnapshot, item: &Item, event: &str) -> bool {
    let Some((name, _)) = item.signal() else { return false };
    event == Kind::UnreadableSignal.event().name()
        && run.is_forward()
        && run.paused().is_none()
        && signal_waits(run).any(|(_, wait)| WaitName(wait).is_for(name))
}

/// Records which messages a rewind has dropped together with the waits that received them.
pub(super) async fn note_dropped_messages(context: &Context, run: &RunSnapshot) {
    let received = received_signals(context, run).await;
    for sent in context.record().messages.iter_mut().filter(|sent| sent.run == run.id) {
        sent.is_dropped |= received.iter().any(|(item, call)| *item == sent.item && run.is_rewound(*call));
    }
}

/// Returns the inbox number of each signal that the run has received, with the call that waited for it.
async fn received_signals(context: &Context, run: &RunSnapshot) -> Vec<(u64, CallNumber)> {
    let mut received = Vec::new();
    for entry in context.entries(run.id, 0).await {
        if let Entry::SignalReceived { call, signal, .. } = entry {
            received.push((signal, call));
        }
    }
    received
}
