//! Prepares decisions about a quarantined run, which the store applies.
//!
//! If an abandoned run's journal cannot be decoded, every step with a stored intent counts as having left its effect
//! behind, unless the step is known to have failed or been undone.

use super::Client;
use super::error::ClientError;
use crate::storage::codec::{self, LoadError};
use crate::storage::family;
use saga_model::decide::{Command, RunSummary, left};
use saga_model::journal::{Decision, End, Entry, QUARANTINE_REVIEW};
use saga_model::run::{CallNumber, RunId};
use saga_store::metrics;
use saga_store::{InboxKind, NewEntry, QuarantineDecision, Refused, RunRow, Store, StoreError, limits};
use std::collections::BTreeSet;

/// The maximum number of attempts to apply a decision to a run that keeps changing.
const MAX_ATTEMPTS: u32 = 5;

/// Submits a decision, and returns once the store has applied it.
pub(crate) async fn decide(
    client: &Client,
    run: RunId,
    decision: Decision,
    by: &str,
    note: &str,
) -> Result<(), ClientError> {
    let mut attempts = 1;
    loop {
        let (row, prepared) = prepare(client, run, &decision, by, note).await?;
        let review = QUARANTINE_REVIEW;
        let decided = decision.clone();
        let command = Command::Decide { review, decision: decided, by: by.to_owned(), note: note.to_owned() };
        match client.post(client.item(run, InboxKind::Aside(prepared), command, by, note)?).await {
            Ok(_) if decision == Decision::Abandon => {
                client.completions.ended(run, None);
                crate::telemetry::run_log::log_abandoned(run, &row.definition.saga, by);
                metrics::counter!("saga_runs_ended_total", "saga" => row.definition.saga, "state" => "abandoned")
                    .increment(1);
                return Ok(());
            }
            // The run's journal or inbox has changed since the decision was prepared.
            Err(ClientError::Refused(Refused::WrongLength { .. } | Refused::InboxMoved { .. }))
                if attempts < MAX_ATTEMPTS =>
            {
                attempts += 1;
            }
            result => return result.map(drop),
        }
    }
}

/// Builds the store's request from the current state of the run.
pub async fn prepare(
    client: &Client,
    run: RunId,
    decision: &Decision,
    by: &str,
    note: &str,
) -> Result<(RunRow, QuarantineDecision), ClientError> {
    let row = client.store.run(run).await?.ok_or(Refused::NoSuchRun(run))?;
    let prepared = match decision {
        Decision::Retry => QuarantineDecision::Retry,
        Decision::Escalate { owner } => QuarantineDecision::Escalate { owner: owner.clone() },
        Decision::Abandon => abandon(client, &row, by, note).await?,
        other => return Err(Refused::NotOffered { run, review: QUARANTINE_REVIEW, action: other.action() }.into()),
    };
    Ok((row, prepared))
}

/// Builds the two entries that end a quarantined run, and the messages that tell its parent and children.
async fn abandon(client: &Client, row: &RunRow, by: &str, note: &str) -> Result<QuarantineDecision, ClientError> {
    let (left, run) = match codec::load(&*client.store, client.encoding(), row.run).await {
        Ok(run) => (left(&run), Some(run)),
        Err(LoadError::Store(error)) => return Err(error.into()),
        Err(_) => (possibly_left(&*client.store, row.run).await?, None),
    };
    let mut settled = Entry::ReviewSettled {
        review: QUARANTINE_REVIEW,
        request: row.inbox_last + 1,
        decision: Decision::Abandon,
        by: by.to_owned(),
        note: note.to_owned(),
    };
    let head = RunSummary::abandoned(by, left.len(), row.past_pivot);
    let mut ended = Entry::Ended { end: End::Abandoned { by: by.to_owned(), left } };
    let encoded =
        |entry: &mut Entry| codec::encode(entry, run.as_ref(), client.encoding()).map_err(ClientError::Journal);
    let entries: Vec<NewEntry> = vec![encoded(&mut settled)?, encoded(&mut ended)?];
    // Without a readable journal, the run's parent and children are unknown.
    let messages = match run {
        Some(mut run) => {
            // A pause that is still in this run's inbox has already reached its descendants. Record the pause in this
            // in-memory copy of the run, so that the run's final messages end it in the descendants too.
            for cause in client.requested_pauses(row.run).await? {
                let lifted = Entry::pause_ended(cause, by.to_owned());
                run.apply(&lifted, row.updated).map_err(|error| ClientError::Journal(error.to_string()))?;
            }
            family::messages_at_end(&run, &ended, client.encoding()).map_err(ClientError::Journal)?
        }
        None => Vec::new(),
    };
    let RunRow { length, inbox_last, .. } = *row;
    Ok(QuarantineDecision::Abandon { length, inbox_last, entries, head, relatives: messages })
}

/// Returns the calls whose effects may remain, using only the kind and call number that are stored with each entry.
async fn possibly_left(store: &dyn Store, run: RunId) -> Result<Vec<CallNumber>, StoreError> {
    let mut left = BTreeSet::new();
    let mut after = 0;
    loop {
        let page = store.journal(run, after, limits::LONGEST_BATCH).await?;
        for entry in &page {
            match (entry.kind.as_str(), entry.call) {
                ("step_intended", Some(call)) => drop(left.insert(call)),
                ("step_failed" | "undone", Some(call)) => drop(left.remove(&call)),
                _ => {}
            }
        }
        match page.last() {
            Some(last) if page.len() >= limits::LONGEST_BATCH as usize => after = last.sequence,
            _ => return Ok(left.into_iter().collect()),
        }
    }
}
