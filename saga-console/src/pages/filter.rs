//! The run filter: its query parameters and its form. Ended runs are hidden by default.

use crate::components::{select, text_field};
use crate::fields::Fields;
use crate::query::Query;
use crate::{calendar, display};
use jiff::tz::TimeZone;
use maud::{Html, html};
use saga_core::Timestamp;
use saga_core::journal::Reason;
use saga_core::operator::open_states;
use saga_core::store::{ListedState, RunFilter, RunQuery};
use saga_operator::text::{parse_duration, parse_version, period_start};
use std::time::Duration;

/// The value of `state` that matches every state.
pub(crate) const ALL_STATES: &str = "all";

/// Parses the run filter. Ages are relative to `now`, so that a saved link stays useful.
pub(crate) fn runs(query: &mut Query<'_>, now: Timestamp) -> RunQuery {
    let state_names = Vec::from_iter(ListedState::selectable().map(ListedState::name)).join(", ");
    // `state=all` is parsed as `None`.
    let states = query.values("state", &format!("one of {ALL_STATES}, {state_names}"), |state| {
        if state == ALL_STATES { Some(None) } else { ListedState::named(state).map(Some) }
    });
    let wants_all_states = states.contains(&None);
    let states: Vec<ListedState> = states.into_iter().flatten().collect();
    let reasons = Vec::from_iter(Reason::every().map(Reason::name)).join(", ");
    let before = |text: &str| parse_age(text).map(|age| now.minus(age));
    const EXPECTED_DURATION: &str = "a duration such as 90 min or 1 d 2 h";
    let labels = query.values("label", "a condition such as customer=C-17 or cents>=1000", |text| text.parse().ok());
    const EXPECTED_DATE: &str = "a day such as 2026-03-01, or a time such as 2026-03-01T14:00";
    let zone = query.value("zone", "a time zone such as Europe/Berlin", calendar::zone).unwrap_or(TimeZone::UTC);
    let from = query.value("from", EXPECTED_DATE, |text| period_start(text, &zone));
    let not_before = |text: &str| calendar::end(text, &zone).filter(|until| from.is_none_or(|from| from < *until));
    let until = query.value("until", &format!("{EXPECTED_DATE}, and not before \u{201c}from\u{201d}"), not_before);
    let mut runs = RunQuery::default();
    runs.filter = RunFilter {
        states: open_states(),
        saga: query.text("saga"),
        version: query.value("version", "a number such as 2", parse_version),
        tenant: query.text("tenant"),
        key: query.text("key"),
        step: query.text("step"),
        text: query.text("text"),
        reason: query.value("reason", &format!("one of {reasons}"), Reason::named),
        reference: query.text("reference"),
        created_from: query.value("within", EXPECTED_DURATION, before).max(from),
        created_before: query.value("older", EXPECTED_DURATION, before).into_iter().chain(until).min(),
        still_since: query.value("still", EXPECTED_DURATION, before),
    };
    runs.code = code(query);
    if wants_all_states || !states.is_empty() {
        runs = runs.in_states(states);
    }
    labels.into_iter().fold(runs, RunQuery::label)
}

/// Parses the condition on the error code. An empty string selects the errors without a code.
///
/// A blank field such as `code=` counts as absent, so that condition has its own parameter, `no_code=yes`.
pub(crate) fn code(query: &mut Query<'_>) -> Option<String> {
    let code = query.text("code");
    let no_code = |text: &str| if text == "yes" && code.is_none() { Some(String::new()) } else { None };
    query.value("no_code", "yes, and not combined with \u{201c}code\u{201d}", no_code).or(code)
}

/// Renders the fields for [`code`].
pub(crate) fn code_fields(query: &Fields) -> Html {
    html! {
        (text_field(query, "code", "Error code"))
        @if query.get("no_code").is_some() {
            label.tick { input type="checkbox" name="no_code" value="yes" checked; span { "Errors without a code" } }
        }
    }
}

/// Parses an age such as `90 min` or `1 d 2 h`, as the `saga` command does. Saved links may also have a leading `+`.
fn parse_age(text: &str) -> Option<Duration> {
    parse_duration(text.strip_prefix('+').unwrap_or(text)).ok()
}

const AGES: [(&str, &str); 6] =
    [("5m", "5 minutes"), ("1h", "an hour"), ("6h", "6 hours"), ("1d", "a day"), ("7d", "a week"), ("30d", "30 days")];

/// Renders the filter form. Rarely used fields are collapsed unless one of them is set.
pub(crate) fn form(query: &Fields) -> Html {
    let advanced = ["version", "tenant", "reference", "older", "within", "still", "from", "until"];
    let is_open = advanced.iter().any(|name| query.get(name).is_some());
    let date_field = |name: &str, label: &str| {
        let kind = query.get(name).map_or("date", calendar::input_type);
        html! { label { span { (label) } input type=(kind) name=(name) value=[query.get(name)]; } }
    };
    let age_field = |name: &str, label: &str, any: &str| {
        // If the URL has an age that is not in `AGES`, offer it too. Otherwise submitting the form would drop it.
        let other =
            query.get(name).filter(|age| parse_age(age).is_some() && AGES.iter().all(|(known, _)| known != age));
        select(query, name, label, any, AGES.into_iter().chain(other.map(|age| (age, age))))
    };
    html! {
        form.filter data-filter {
            // Drop an invalid state, because the user cannot correct it in a hidden field.
            @for state in query.all("state").filter(|state| *state == ALL_STATES || ListedState::named(state).is_some()) { input type="hidden" name="state" value=(state); }
            @if let Some(by) = query.get("by") { input type="hidden" name="by" value=(by); }
            (text_field(query, "text", "Text"))
            (text_field(query, "saga", "Saga"))
            (text_field(query, "key", "Run key"))
            (text_field(query, "step", "At step"))
            (code_fields(query))
            // Add an empty input for one more condition.
            @for condition in query.all("label").chain([""]) {
                label { span { "Label" } input name="label" value=(condition) placeholder="name=value" autocomplete="off"; }
            }
            (select(query, "reason", "Review reason", "any", Reason::every().map(|reason| (reason.name(), display::reason(reason)))))
            button type="submit" { "Show" }
            details.more open[is_open] {
                summary { "More" }
                div {
                    (text_field(query, "version", "Version"))
                    (text_field(query, "tenant", "Tenant"))
                    (text_field(query, "reference", "Remote reference"))
                    (age_field("older", "Older than", "any age"))
                    (age_field("within", "Started within", "any time"))
                    (age_field("still", "Not updated for", "any time"))
                    (date_field("from", "Started from"))
                    (date_field("until", "Started until"))
                    label { span { "Time zone" } input name="zone" value=[query.get("zone")] placeholder="UTC" autocomplete="off"; }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use saga_core::decide::State;

    #[test]
    fn ended_runs_are_hidden_by_default() {
        let parse = |query: &str| {
            let fields = Fields::parse(query.as_bytes());
            let mut query = Query::new(&fields);
            let filter = runs(&mut query, Timestamp(86_400_000_000));
            query.finish(filter)
        };
        assert_eq!(parse("").unwrap().filter.states, open_states());
        assert_eq!(parse("state=all").unwrap().filter.states, []);
        assert_eq!(parse("state=completed&state=refused").unwrap().filter.states, [State::Completed, State::Refused]);
        assert_eq!(parse("older=1h").unwrap().filter.created_before, Some(Timestamp(82_800_000_000)));
        for age in ["90m", "%2B90m", "90+min", "1h30m"] {
            assert_eq!(parse(&format!("older={age}")).unwrap().filter.created_before, Some(Timestamp(81_000_000_000)));
        }
        for invalid in [
            "state=nonsense",
            "older=\u{fc}",
            "older=1x",
            "older=-1h",
            "still=2",
            "version=1.0",
            "reason=none",
            "text2=a",
        ] {
            assert!(parse(invalid).is_err(), "{invalid}");
        }
    }
}
