//! Operator state: values that an action updates by compare-and-set, in the same commit as its audit record.

use super::bench::{Bench, Lines};
use super::requests::{audit_record, post};
use saga_store::audit::AuditFilter;
use saga_store::{Change, InboxKind, OperatorState, Refused, StateChange, StoreError};
use serde::{Deserialize, Serialize};

super::cases! {
    "an operator state changes together with its action, and only from the value that was read", compare_and_set =>
        ["done: a=1, cancelled false", "stale: a=1, cancelled false", "refused: a=1, cancelled false",
         "done: a=2, cancelled false", "stale: a=2, cancelled false", "done: , cancelled true",
         "6 audit records, 3 refused"];
}

#[derive(Serialize, Deserialize)]
struct Votes(u32);

impl OperatorState for Votes {
    const KIND: &'static str = "votes";
}

async fn compare_and_set(bench: &Bench) -> Lines {
    let Some(states) = bench.operators()?.operator_state() else { return Ok(Vec::new()) };
    let (open, ended) = (bench.suspended("open").await?, bench.ended("ended").await?);
    let failed = |error: &dyn ToString| StoreError::Unavailable(error.to_string());
    let (mut lines, mut first) = (Vec::new(), None);
    for step in 0..6 {
        let latest = states.get::<Votes>("a").await?;
        let cancel = |run| Change::Post(post(run, InboxKind::Cancel));
        let (change, state) = match (step, &first, &latest) {
            (0, ..) => (Change::Record, StateChange::create("a", &Votes(1))),
            (1, ..) => (cancel(open), StateChange::create("a", &Votes(7))),
            (2, Some(first), _) => (cancel(ended), Ok(StateChange::delete(first))),
            (3, Some(first), _) => (Change::Record, StateChange::replace(first, &Votes(2))),
            (4, Some(first), _) => (cancel(open), Ok(StateChange::delete(first))),
            (_, _, Some(latest)) => (cancel(open), Ok(StateChange::delete(latest))),
            _ => return Err(failed(&"the state is missing")),
        };
        first = first.or(latest);
        let result = match states
            .act_with_state(change, state.map_err(|error| failed(&error))?, audit_record("vote", None))
            .await?
        {
            Ok(_) => "done",
            Err(Refused::StateChanged) => "stale",
            Err(_) => "refused",
        };
        let all: String =
            states.list::<Votes>().await?.iter().map(|state| format!("{}={}", state.id, state.value.0)).collect();
        let cancelled = bench.store.run(open).await?.is_some_and(|row| row.cancel_requested);
        lines.push(format!("{result}: {all}, cancelled {cancelled}"));
    }
    let records = bench.operators()?.audit(AuditFilter::default(), 0, 9).await?;
    let refused = records.iter().filter(|entry| entry.recorded.refused.is_some()).count();
    lines.push(format!("{} audit records, {refused} refused", records.len()));
    Ok(lines)
}
