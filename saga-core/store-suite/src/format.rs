//! Formats results as text that is the same for every store. It contains no IDs or absolute times.

use saga_model::run::Timestamp;
use saga_store::{Changed, Refused, ReviewRow, RunRow, Written};

pub(crate) fn join(items: impl IntoIterator<Item: ToString>, separator: &str) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(separator)
}

pub(crate) fn join_or(items: impl IntoIterator<Item: ToString>, separator: &str, if_empty: &str) -> String {
    let text = join(items, separator);
    if text.is_empty() { if_empty.to_owned() } else { text }
}

pub(crate) fn keys(rows: &[RunRow]) -> String {
    join(rows.iter().map(|row| &row.key), " ")
}

pub(crate) fn written(outcome: &Result<Written, Refused>) -> String {
    match outcome {
        Ok(Written::Created { .. }) => "created".to_owned(),
        Ok(Written::Existing(row)) => format!("existing {}", row.key),
        Ok(Written::Appended { .. }) => "appended".to_owned(),
        Ok(Written::Posted { number, .. }) => format!("posted {number}"),
        Err(refused) => refusal(refused),
    }
}

pub(crate) fn changed(outcome: &Result<Changed, Refused>) -> String {
    match outcome {
        Ok(Changed::Done { .. }) => "done".to_owned(),
        Ok(Changed::Purged(runs)) => format!("{} removed", runs.len()),
        Err(refused) => refusal(refused),
    }
}

pub(crate) fn refusal(refused: &Refused) -> String {
    match refused {
        Refused::StaleFence { fence, .. } => format!("stale fence {fence}"),
        Refused::WrongLength { expected, found, .. } => format!("wrong length {expected}, found {found}"),
        Refused::InboxMoved { last, .. } => format!("inbox moved to {last}"),
        Refused::NoSuchRun(_) => "no such run".to_owned(),
        Refused::KeyTaken { other, .. } => format!("key taken, other {other}"),
        Refused::DeduplicationIdTaken { id, .. } => format!("{id} is taken"),
        Refused::AlreadyEnded { state, .. } => format!("already {state}"),
        Refused::AlreadyUnwinding(_) => "already unwinding".to_owned(),
        Refused::PastPivot(_) => "past the pivot".to_owned(),
        Refused::ReviewNotOpen { review, .. } => format!("review {review} not open"),
        Refused::AlreadyRequested { review, by, .. } => format!("review {review} already requested by {by}"),
        Refused::NothingProposed { review, .. } => format!("review {review} has nothing proposed"),
        Refused::NotOffered { review, action, .. } => format!("review {review} does not offer {action}"),
        Refused::NoEvidence { review, .. } => format!("review {review} needs evidence"),
        Refused::TooLarge { what, size, limit, unit } => format!("{what}: {size} {unit} over {limit}"),
        Refused::BadText { what, .. } => format!("{what}: bad text"),
        Refused::Rejected(_) => "rejected".to_owned(),
        other => other.to_string(),
    }
}

/// Describes a run's row, as in `running length 2 fence 1 leased due later claims 0 inbox 3 signals 1`. `claims` counts
/// the claims without progress, `inbox` is the last item's number, and `signals` counts the unconsumed signals.
pub(crate) fn summary(row: &RunRow, now: Timestamp) -> String {
    let due = match row.due {
        None => "never due",
        Some(due) if due <= now => "due",
        Some(_) => "due later",
    };
    let owner = if row.worker.is_some() { "leased" } else { "free" };
    let mut text =
        format!("{} length {} fence {} {owner} {due} claims {}", row.state, row.length, row.fence, row.claims);
    if row.inbox_last > 0 {
        text.push_str(&format!(" inbox {} signals {}", row.inbox_last, row.unconsumed_signals));
    }
    for (flag, name) in
        [(row.cancel_requested, " cancel"), (row.past_pivot, " pivot"), (row.quarantined.is_some(), " quarantined")]
    {
        text.push_str(if flag { name } else { "" });
    }
    text
}

pub(crate) fn actions(row: Option<&ReviewRow>) -> String {
    format!("may {}", join(row.iter().flat_map(|row| &row.actions).map(|action| action.name()), ", "))
}

pub(crate) fn review(row: &ReviewRow) -> String {
    let requested = row.requested.as_ref().map_or_else(String::new, |(by, _)| format!(" requested by {by}"));
    let settled = row.settled.as_ref().map_or_else(String::new, |(how, by, _)| format!(" settled: {how} by {by}"));
    let level = if row.level > 0 { format!(" at level {}", row.level) } else { String::new() };
    format!("{} {} of {} for {}{level}{requested}{settled}", row.review, row.reason.name(), row.saga, row.owner)
}
