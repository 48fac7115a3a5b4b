//! Times, spans and names as people read them. Knows no page.

use maud::{Markup, html};
use saga_core::contract::{Idempotency, Reversibility};
use saga_core::decide::{Plan, State};
use saga_core::definition::Promise;
use saga_core::journal::{Action, Reason};
use saga_core::{Status, Timestamp};
use std::time::Duration;

/// An instant to the second, in UTC.
pub(crate) fn instant(at: Timestamp) -> String {
    let exact = at.to_string();
    exact.get(..19).map_or_else(|| exact.clone(), |text| format!("{} UTC", text.replace('T', " ")))
}

/// An instant to the second. The script of the page turns it into local time.
pub(crate) fn time(at: Timestamp) -> Markup {
    html! { time datetime=(at) title=(at) data-local="whole" { (instant(at)) } }
}

/// A span in one unit, or two where one would be too rough.
pub(crate) fn span(span: Duration) -> String {
    let seconds = span.as_secs();
    let (minutes, hours) = (seconds / 60 % 60, seconds / 3_600 % 24);
    match seconds {
        0 if span.as_millis() == 0 => "0 ms".to_owned(),
        0 => format!("{} ms", span.as_millis()),
        1..60 => format!("{seconds} s"),
        60..3_600 => format!("{} min", seconds / 60),
        3_600..86_400 if minutes > 0 => format!("{hours} h {minutes} min"),
        3_600..86_400 => format!("{hours} h"),
        _ if hours > 0 && seconds < 7 * 86_400 => format!("{} d {hours} h", seconds / 86_400),
        _ => format!("{} d", seconds / 86_400),
    }
}

/// How long ago something was, with the instant for whoever wants it exactly.
pub(crate) fn age(at: Timestamp, now: Timestamp) -> Markup {
    // Nobody counts how many milliseconds ago something was.
    let ago = Duration::from_secs(now.since(at).as_secs());
    html! { time datetime=(at) title=(at) { @if ago.is_zero() { "a moment" } @else { (span(ago)) } } }
}

/// Which worker made something: its name, with the end of what tells this start of it from others, and the whole for whoever wants it exactly.
pub(crate) fn by_worker(identity: &str) -> Markup {
    let short = match identity.rsplit_once('/') {
        Some((name, start)) if start.len() > 6 && start.is_ascii() => {
            format!("{name}/\u{2026}{}", &start[start.len() - 6..])
        }
        _ if identity.chars().count() > 40 => identity.chars().take(40).chain(['\u{2026}']).collect(),
        _ => identity.to_owned(),
    };
    html! { " " small.whole title=(identity) { "by " (short) } }
}

/// How often.
pub(crate) fn times(count: u32) -> String {
    if count == 1 { "once".to_owned() } else { format!("{count} times") }
}

/// A name of the core, with spaces.
pub(crate) fn plain(name: &str) -> String {
    name.replace('_', " ")
}

/// The state of a run, by colour and by word.
pub(crate) fn state(state: State) -> Markup {
    html! { span class={ "state " (state.name()) } { (state.name()) } }
}

/// The state of a run; of a quarantined one, that it is: nothing runs there, whatever its state.
pub(crate) fn state_of(run: &Status) -> Markup {
    if run.quarantined.is_some() {
        return html! { span.state.review title={ "The run is " (run.state.name()) ", and no worker goes on with it" } { "quarantined" } };
    }
    state(run.state)
}

/// Why a run is not moving, for people. The API keeps the word `set aside`, which programs know.
pub(crate) fn why(run: &Status) -> Option<String> {
    run.quarantined.as_ref().map(|cause| format!("quarantined: {cause}")).or_else(|| run.why.clone())
}

/// Why a review was opened.
pub(crate) fn reason(reason: Reason) -> &'static str {
    match reason {
        Reason::UnknownOutcome => "unknown outcome",
        Reason::UndoFailed => "undo failed",
        Reason::UndoRefused => "undo refused",
        Reason::ForwardExhausted => "cannot go on",
        Reason::CrashLoop => "crash loop",
        Reason::JournalBroken => "journal broken",
        Reason::DefinitionMissing => "definition missing",
        Reason::AnswerWanted => "answer wanted",
        Reason::Discrepancy => "discrepancy",
        // One that is newer than this console has its name at least.
        newer => newer.name(),
    }
}

/// What a review is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum About {
    Step,
    /// A step of a run that is being cancelled.
    Cancelled,
    /// The undo of a step.
    Undo,
    /// The run as a whole.
    Run,
    /// A signal for which the run asks a person.
    Answer,
    /// An effect about which the other side's books differ from the journal.
    Discrepancy,
}

/// The name of a decision, and what it does.
pub(crate) fn action(action: Action, about: About) -> (&'static str, &'static str) {
    match (action, about) {
        (Action::MarkApplied, About::Answer) => ("Answer", "The run goes on with the answer."),
        (Action::MarkUndone, About::Discrepancy) => (
            "It is put right",
            "You have corrected it, or know why it is in order. Closes the review, and changes nothing in the run.",
        ),
        (Action::Retry, About::Undo) => ("Try to undo it again", "Sends the undo again, under the same key as before."),
        (Action::Retry, About::Run) => ("Try the run again", "A worker goes on with the run where it stopped."),
        (Action::Retry, _) => {
            ("Send the step again", "Under the same key: if the effect is there already, nothing is done twice.")
        }
        (Action::Verify, _) => ("Look it up", "Asks the other side whether the effect is there. Changes nothing."),
        (Action::Compensate, About::Run) => ("Undo the whole run", "Undoes all effects of the run, and ends it."),
        (Action::Compensate, _) => ("Undo it", "Undoes the effect if it is there. The saga sees the step as failed."),
        (Action::MarkApplied, About::Cancelled) => (
            "It is applied",
            "You know that the effect is there. The run was cancelled: it undoes this effect too, unless its step lets it stay.",
        ),
        (Action::MarkApplied, _) => {
            ("It is applied", "You know that the effect is there. The run goes on with the result that you enter.")
        }
        (Action::MarkNotApplied, About::Cancelled) => (
            "It is not applied",
            "You know that the effect is not there. The run was cancelled: it undoes what else it did, and ends.",
        ),
        (Action::MarkNotApplied, _) => (
            "It is not applied",
            "You know that the effect is not there. The saga sees the step as failed, and may undo earlier steps. Past its pivot, the run sends the step again.",
        ),
        (Action::MarkUndone, _) => ("It was undone by hand", "You know that the effect is gone."),
        (Action::Escalate, _) => ("Escalate", "Passes the review to another owner. It stays open."),
        (Action::Abandon, _) => ("Abandon the run", "The run ends as it is. Its effects stay, and nobody undoes them."),
    }
}

/// What can be done about a step's effect.
pub(crate) fn class(promise: &Promise) -> String {
    let reversibility = match promise.reversibility {
        Reversibility::Compensable { .. } => "can be undone",
        Reversibility::Kept => "may stay",
        Reversibility::Irreversible => "irreversible",
        Reversibility::ReadOnly => "changes nothing",
    };
    let idempotency = match promise.idempotency {
        Idempotency::Idempotent => "may be sent again",
        Idempotency::ByKey => "may be sent again under its key",
        Idempotency::NotIdempotent => "must not be sent twice",
        Idempotency::Transactional => "one transaction with the store",
    };
    let verifiable = if promise.verifiable { ", can be looked up" } else { "" };
    let two_people = if promise.two_people { ", needs two people" } else { "" };
    format!("{reversibility}, {idempotency}{verifiable}{two_people}")
}

/// What an undo of the run does about a step.
pub(crate) fn plan(plan: Plan) -> &'static str {
    match plan {
        Plan::Undo => "is undone",
        Plan::UndoInCase => "may be there: its undo runs in any case",
        Plan::FindOutFirst => "may be there: a worker looks it up, then undoes it",
        Plan::UndoChild { .. } => "is undone by its own run",
        Plan::Keep => "stays, as its step declares",
        Plan::CannotUndo => "cannot be undone",
        Plan::NotKnown => "may be there: no worker has registered whether it can be undone",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_are_as_rough_as_people_say_them() {
        let said: Vec<String> = [0, 1, 59, 60, 3_599, 3_600, 3_660, 90_000, 864_000]
            .iter()
            .map(|s| span(Duration::from_secs(*s)))
            .collect();
        assert_eq!(said, ["0 ms", "1 s", "59 s", "1 min", "59 min", "1 h", "1 h 1 min", "1 d 1 h", "10 d"]);
        assert_eq!(instant(Timestamp(951_782_400_000_001)), "2000-02-29 00:00:00 UTC");
    }
}
