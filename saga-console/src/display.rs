//! Formatting of times, states and names.

use maud::{Html, html};
use saga_core::journal::Reason;
use saga_core::store::ListedState;
use saga_core::{Status, Timestamp};
use saga_operator::MAX_SHOWN_COUNT;

/// Formats a timestamp in UTC, to the second.
pub(crate) fn instant(at: Timestamp) -> String {
    let exact = at.to_string();
    exact.get(..19).map_or_else(|| exact.clone(), |text| format!("{} UTC", text.replace('T', " ")))
}

/// Renders a timestamp to the second. `console.js` converts it to local time.
pub(crate) fn time(at: Timestamp) -> Html {
    html! { time datetime=(at) title=(at) data-local="whole" { (instant(at)) } }
}

/// Renders the time elapsed since `at`, with the timestamp as a tooltip.
pub(crate) fn age(at: Timestamp, now: Timestamp) -> Html {
    html! { time datetime=(at) title=(at) { (saga_operator::text::age(now, at)) } }
}

/// Renders a past time for a column such as "Started": `just now` or `13 min ago`.
pub(crate) fn ago(at: Timestamp, now: Timestamp) -> Html {
    let elapsed = now.since(at);
    html! {
        time datetime=(at) title=(at) {
            @if elapsed.as_secs() == 0 { "just now" } @else { (saga_operator::text::duration(elapsed)) " ago" }
        }
    }
}

/// Renders a worker's name and the last characters of its instance ID, with the full ID as a tooltip.
pub(crate) fn worker_label(id: &str) -> Html {
    let short = match id.rsplit_once('/') {
        Some((name, instance)) if instance.len() > 6 && instance.is_ascii() => {
            format!("{name}/\u{2026}{}", &instance[instance.len() - 6..])
        }
        _ if id.chars().count() > 40 => id.chars().take(40).chain(['\u{2026}']).collect(),
        _ => id.to_owned(),
    };
    html! { " " small.whole title=(id) { "by " (short) } }
}

/// Formats the sum of the counts of the states that are selected. A large count of ended runs is a lower bound.
pub(crate) fn run_count(counts: &[(ListedState, u64)], is_selected: impl Fn(ListedState) -> bool) -> String {
    let mut sum = 0;
    let mut suffix = "";
    for &(state, count) in counts.iter().filter(|(state, _)| is_selected(*state)) {
        if state.is_terminal() && count > MAX_SHOWN_COUNT {
            sum += MAX_SHOWN_COUNT;
            suffix = "+";
        } else {
            sum += count;
        }
    }
    format!("{sum}{suffix}")
}

/// Formats a count as "once" or "N times".
pub(crate) fn times(count: u32) -> String {
    if count == 1 { "once".to_owned() } else { format!("{count} times") }
}

/// Replaces the underscores of a `snake_case` name with spaces.
pub(crate) fn plain(name: &str) -> String {
    name.replace('_', " ")
}

/// Renders one of the library's messages, with the names between backticks as code.
pub(crate) fn message(text: impl std::fmt::Display) -> Html {
    let text = text.to_string();
    // With an odd number of backticks, one of them is part of a name, and it is unknown which ones form pairs. The
    // message is then shown as plain text.
    let parts = if text.matches('`').count().is_multiple_of(2) { text.split('`').collect() } else { vec![&*text] };
    html! { @for pair in parts.chunks(2) { (pair[0]) @if let Some(name) = pair.get(1) { code { (name) } } } }
}

/// Renders a state badge.
pub(crate) fn state(state: impl Into<ListedState>) -> Html {
    let state = state.into();
    html! { span class={ "state " (state.name()) } { (state.name()) } }
}

/// Renders the state badge of a run.
pub(crate) fn run_state(run: &Status) -> Html {
    state(if run.retrying.is_empty() { run.listed_state() } else { ListedState::Retrying })
}

/// Renders the tenant of a run in a list, on a line of its own.
pub(crate) fn tenant(tenant: &str) -> Html {
    html! { @if !tenant.is_empty() { small.tenant title=(tenant) { " for " (tenant) } } }
}

/// Names the problem of a review. In a recovery, the error code says more than the reason.
pub(crate) fn problem(review: Reason, code: Option<&str>) -> &'static str {
    code.and_then(saga_operator::text::concern).unwrap_or(reason(review))
}

/// Returns the name of a review reason, with spaces for its underscores.
pub(crate) fn reason(reason: Reason) -> &'static str {
    match reason {
        Reason::UnknownOutcome => "unknown outcome",
        Reason::UndoFailed => "undo failed",
        Reason::UndoRefused => "undo refused",
        Reason::ForwardExhausted => "forward exhausted",
        Reason::CrashLoop => "crash loop",
        Reason::JournalBroken => "journal broken",
        Reason::DefinitionMissing => "definition missing",
        Reason::AnswerWanted => "answer wanted",
        Reason::Discrepancy => "discrepancy",
        // A reason that is newer than this console falls back to its stored name.
        newer => newer.name(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_in_messages_are_code_and_stay_text() {
        assert_eq!(message("<i> `<b>` or `c`").into_string(), "&lt;i&gt; <code>&lt;b&gt;</code> or <code>c</code>");
        assert_eq!(message("the key `a`b`").into_string(), "the key `a`b`");
    }

    #[test]
    fn timestamps_are_shown_to_the_second() {
        assert_eq!(instant(Timestamp(951_782_400_000_001)), "2000-02-29 00:00:00 UTC");
    }

    #[test]
    fn only_large_counts_of_ended_runs_are_lower_bounds() {
        use saga_core::decide::State::{Abandoned, Completed, Waiting};
        let counts = [(Waiting.into(), 70_000), (Abandoned.into(), 50_000), (Completed.into(), 50_001)];
        let shown = counts.map(|(state, _)| run_count(&counts, |other| other == state));
        assert_eq!(shown, ["70000", "50000", "50000+"]);
        assert_eq!(run_count(&counts, |_| true), "170000+");
    }
}
