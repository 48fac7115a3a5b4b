//! Accepted input is never dropped silently: each action is consumed, and each request gets its answer or `Unanswered`.

use crate::choice::event::Kind;
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_engine::storage::codec;
use saga_model::decide::{Command, State};
use saga_model::definition::{ANSWERS, NodeKind};
use saga_model::journal::{Entry, WaitName};
use saga_model::run::CallNumber;
use std::time::Duration;

/// Returns the inbox number of each signal that the run has received, with the call that waited for it.
async fn received(context: &Context, run: &RunSnapshot) -> Vec<(u64, CallNumber)> {
    let received = |entry| match entry {
        Entry::SignalReceived { call, signal, .. } => Some((signal, call)),
        _ => None,
    };
    context.entries(run.id, 0).await.into_iter().filter_map(received).collect()
}

pub(super) async fn note_dropped_messages(context: &Context, run: &RunSnapshot) {
    let received = received(context, run).await;
    for sent in context.record().messages.iter_mut().filter(|sent| sent.run == run.id) {
        sent.is_dropped |= received.iter().any(|(item, call)| *item == sent.item && run.is_rewound(*call));
    }
}

pub(super) async fn check_requests(context: &Context, runs: &Runs) -> Option<String> {
    let answers = |run: &&RunSnapshot| {
        let nodes = context.declarations(run).map_or(&[][..], |declared| declared.definition.nodes);
        !context.is_archived(run.id) && nodes.iter().any(|node| node.kind == NodeKind::Value(ANSWERS))
    };
    for run in runs.iter().filter(answers) {
        for (item, call) in received(context, run).await {
            let can_be_answered = run.is_forward() && run.held.is_none() && !run.has_lost(call);
            let handle = context.operators.client.untyped_run(context.declarations(run)?.definition, run.id);
            let answer = async { handle.await?.answer_of("a request", run.id, item, false).await };
            let asking = tokio::time::timeout(Duration::ZERO, answer);
            if !can_be_answered && asking.await.is_err() {
                return Some(format!(
                    "a request that `{}` received in call {call} gets neither its answer nor `Unanswered`",
                    run.saga
                ));
            }
        }
    }
    None
}

pub(super) async fn check_inboxes(context: &Context, runs: &Runs) -> Option<String> {
    let unreviewed = context.record().unreadable.clone();
    let can_read = |run: &&RunSnapshot| run.row.quarantined.is_none() && run.row.state != State::Abandoned;
    if let Some(run) = unreviewed.iter().filter_map(|id| runs.by_id(*id)).find(can_read) {
        return Some(format!("no review reports the unreadable signal that a program sent to `{}`", run.saga));
    }
    let accepted = context.record().accepted.clone();
    for (id, item, event) in accepted {
        let run = runs.by_id(id)?;
        let may_wait = run.open_review().is_some() || run.row.state == State::Abandoned;
        // Skip signals and children's reports. They can arrive while an event is performed, and need not be consumed.
        let is_action = |stored| {
            codec::decode_item(stored, &context.encoding)
                .is_ok_and(|item| item.signal().is_none() && !matches!(item.command, Command::ChildReported { .. }))
        };
        let unread = context.store.inbox(id, item - 1, 1).await.ok()?;
        let is_unread = unread.first().is_some_and(|first| first.number == item && is_action(first));
        // A run that waits for a signal has looked at every signal of that name.
        let is_awaited = |stored| {
            let item = codec::decode_item(stored, &context.encoding);
            item.is_ok_and(|item| {
                item.signal().is_some_and(|(name, _)| signal_waits(run).any(|(_, wait)| WaitName(wait).is_for(name)))
            })
        };
        let must_be_discarded =
            event == Kind::UnreadableSignal.event().name() && run.is_forward() && run.paused().is_none();
        let is_ignored =
            must_be_discarded && unread.first().is_some_and(|first| first.number == item && is_awaited(first));
        if (is_unread || is_ignored) && !may_wait {
            return Some(format!("`{event}` was accepted, but `{}` never processed it", run.saga));
        }
    }
    None
}
