//! Shortens the deadline of an open run if the current code declares an earlier one.
//!
//! This applies in two cases: a later version has taken the run over with `continues`, or a step has an undo window
//! (`expires_after`). In the second case, the deadline must start the unwind before the window closes. The new deadline
//! counts from now, so that a deploy does not cancel all old runs at once. It is capped at the last moment at which the
//! existing effects can be undone.

use super::{Next, Situation};
use crate::journal::{Entry, RunPhase};
use crate::run::Timestamp;

pub(super) fn shorten(at: &Situation<'_>) -> Option<Next> {
    let (run, declared) = (at.run, at.definition.deadline?);
    let began = run.delayed_until.unwrap_or(run.started);
    if run.deadline.is_some_and(|deadline| deadline <= began.plus(declared)) {
        return None;
    }
    let applies = run.version != at.definition.version || at.definition.undone_within().is_some();
    if !applies || run.phase != RunPhase::Forward || run.past_pivot() || run.held.is_some() || run.catch_up().is_some()
    {
        return None;
    }
    let last_undos = run.unsettled_steps().filter_map(|(_, step)| {
        let mut nodes = at.definition.nodes.iter().map(|node| node.kind);
        let call = nodes.find(|kind| kind.contract().is_some_and(|contract| contract.name == step.step))?;
        Some(step.intended.plus(call.undone_within()?))
    });
    let until = last_undos.fold(at.now.max(began).plus(declared), Timestamp::min);
    run.deadline.is_none_or(|deadline| until < deadline).then(|| Next::Write(vec![Entry::DeadlineSet { until }]))
}
