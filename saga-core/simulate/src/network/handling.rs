//! Checks that a step, check or undo has drawn the right conclusion from the faults of its requests.
//!
//! The code cannot see what happened beyond the network. A conclusion that the error does not justify is therefore a
//! bug, even in a schedule in which it happens to be true.

use super::link::{Link, Sent};
use crate::choice::Choice;
use saga_model::contract::Class;
use saga_model::decide::Outcome;
use saga_model::exchange::CheckResult;
use saga_model::journal::Phase;

/// Returns a description of the mistake, if there is one. A wrong class counts even if the engine has corrected it.
pub(crate) fn check(link: &Link, outcome: &Outcome, returned_class: Option<Class>) -> Option<String> {
    let sent = link.sent().clone();
    let subject = link.subject();
    let swallowed = |failed: &Sent, result: &str, consequence: &str| {
        let fault = describe(failed);
        format!("{subject} returned `{result}` although {fault}, so {consequence}: return the request's error")
    };
    match (link.phase, outcome) {
        (Phase::Forward, _) if link.contract.is_read_only() => None,
        (Phase::Forward, Outcome::Done(_)) => unresolved(&sent)
            .find(|failed| failed.has_effect)
            .map(|failed| swallowed(failed, "Ok", "the saga would rely on an effect that may not exist")),
        (Phase::Undo, Outcome::Undone) => {
            let remains = link.context.world.has_effect(&link.effect_name());
            let failed = unresolved(&sent).find(|failed| failed.has_effect || remains);
            failed.map(|failed| swallowed(failed, "Ok", "the effect may be left behind"))
        }
        (Phase::Check, Outcome::Found(CheckResult::NotApplied)) => {
            unresolved(&sent).next().map(|failed| swallowed(failed, "NotApplied", "it may miss an existing effect"))
        }
        (Phase::Check, Outcome::Found(CheckResult::Applied(_))) if sent.iter().all(hides_status) => {
            sent.last().map(|failed| swallowed(failed, "Applied", "it may report an effect that does not exist"))
        }
        (Phase::Forward | Phase::Undo, Outcome::Failed(report, _) | Outcome::Deferred(report, ..)) => {
            let class = returned_class.unwrap_or(report.class);
            wrong_class(link.phase, &sent, class).map(|mistake| format!("{subject} {mistake}"))
        }
        _ => None,
    }
}

/// Whether a fault has kept even the response's status from the step.
fn hides_status(sent: &Sent) -> bool {
    sent.has_failed() && sent.choice != Choice::Garbled
}

/// Returns the failed requests that were neither repeated successfully nor followed by a successful lookup.
fn unresolved(sent: &[Sent]) -> impl Iterator<Item = &Sent> {
    let is_unresolved = |(index, failed): &(usize, &Sent)| {
        let resolves = |later: &Sent| {
            let is_lookup_or_repeat = !later.has_effect || later.request == failed.request;
            !later.has_failed() && is_lookup_or_repeat
        };
        // The status of a garbled response is intact, and it is all that a step without an output needs.
        let shows_success = failed.choice == Choice::Garbled && failed.has_effect;
        failed.has_failed() && !shows_success && !sent[index + 1..].iter().any(resolves)
    };
    sent.iter().enumerate().filter(is_unresolved).map(|(_, failed)| failed)
}

fn wrong_class(phase: Phase, sent: &[Sent], class: Class) -> Option<String> {
    let last = sent.last().filter(|last| last.has_failed())?;
    let name = match class {
        Class::Unknown => return None,
        Class::Transient => "transient",
        Class::Refused => "refused",
    };
    let opening = format!("returned a `{name}` error when {}", describe(last));
    let possible_effect = sent.iter().rev().find(|sent| sent.has_effect && !sent.was_turned_away());
    if phase == Phase::Forward
        && let Some(effect) = possible_effect
    {
        return Some(format!(
            "{opening}. That class means that there is no effect, but {} may have taken effect: return an `unknown` \
             error",
            effect.request
        ));
    }
    if class != Class::Refused {
        return None;
    }
    Some(format!(
        "{opening}. A refusal is final, but a retry may succeed: return a `transient` error, and limit the retries \
             with `retry(..)`"
    ))
}

fn describe(failed: &Sent) -> String {
    let fault = match failed.choice {
        Choice::Unreachable => "found the service unreachable",
        Choice::Throttled => "was throttled (429)",
        Choice::ReplyLost => "lost its connection",
        Choice::ServerError => "got a server error (500)",
        Choice::GatewayTimeout => "got a gateway timeout (504)",
        Choice::InProgress => "was still in progress after a gateway timeout (504)",
        Choice::BadGateway => "got a proxy's 502",
        Choice::ProxyNotFound => "got a proxy's 404",
        Choice::Garbled => "got an unreadable response",
        _ => "timed out",
    };
    format!("{} {fault}", failed.request)
}
