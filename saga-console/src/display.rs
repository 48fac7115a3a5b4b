//! Times, spans and names as people read them. Knows no page.

use maud::{Markup, html};
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::{Status, Timestamp};

/// An instant to the second, in UTC.
pub(crate) fn instant(at: Timestamp) -> String {
    let exact = at.to_string();
    exact.get(..19).map_or_else(|| exact.clone(), |text| format!("{} UTC", text.replace('T', " ")))
}

/// An instant to the second. The script of the page turns it into local time.
pub(crate) fn time(at: Timestamp) -> Markup {
    html! { time datetime=(at) title=(at) data-local="whole" { (instant(at)) } }
}

/// How long ago something was, with the instant for whoever wants it exactly.
pub(crate) fn age(at: Timestamp, now: Timestamp) -> Markup {
    html! { time datetime=(at) title=(at) { (saga_operator::text::age(now, at)) } }
}

/// Which worker made something: its name, with the end of what tells this start of it from others, and the whole for
/// whoever wants it exactly.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instants_are_shown_to_the_second() {
        assert_eq!(instant(Timestamp(951_782_400_000_001)), "2000-02-29 00:00:00 UTC");
    }
}
