//! An operator's request to end backoffs.
//!
//! It only makes attempts due: a limit, a breaker or the wait for an unanswered request still holds them up. It is the
//! only command that is consumed while attempts are in flight, so that one branch need not wait for the slow attempt of
//! another.

use crate::decide::inputs::directive::Directive;
use crate::decide::{Next, Situation};
use crate::journal::{Backoff, Entry};

/// Consumes the first such request, and no other command.
pub(crate) fn take(at: &Situation<'_>) -> Option<Next> {
    at.inbox.iter().find_map(|item| match item.directive()? {
        Directive::RetryNow { by, backoffs } => Some(Next::Write(entries(at, item.number, &by, &backoffs))),
        _ => None,
    })
}

/// Returns the entries that consume a request.
///
/// An operator clicks twice, and the retry has failed again before the second request is read. That request must not
/// use up a further attempt, so each request ends only the backoffs that it names.
pub(crate) fn entries(at: &Situation<'_>, item: u64, by: &str, backoffs: &[Backoff]) -> Vec<Entry> {
    let mut entries = Vec::new();
    for &backoff in backoffs {
        let is_current = at.run.backoff_of(backoff.call, at.now) == Some(backoff);
        if is_current {
            entries.push(Entry::BackoffEnded { call: backoff.call, phase: backoff.phase, item, by: by.to_owned() });
        }
    }
    if entries.is_empty() {
        let why = format!("{by} asked to retry now, but the run no longer waits for that retry");
        entries.push(Entry::Dismissed { item, why });
    }
    entries
}
