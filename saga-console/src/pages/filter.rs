//! Which runs a link asks for, and the form that makes such a link. Decides that ended runs are hidden unless somebody asks for them.

use crate::components::{choice, field};
use crate::fields::Fields;
use crate::query::{Query, version};
use crate::{calendar, display};
use jiff::tz::TimeZone;
use maud::{Markup, html};
use saga_core::Timestamp;
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::operator::open_states;
use saga_core::store::RunFilter;
use std::time::Duration;

/// What stands behind `state=` for runs in whatever state.
pub(crate) const EVERY: &str = "all";

/// The runs that a link asks for. Ages are counted from `now`, so that the same link shows the same kind of runs tomorrow.
pub(crate) fn runs(query: &mut Query<'_>, now: Timestamp) -> RunFilter {
    let states = State::ALL.map(State::name).join(", ");
    let states = query.values("state", &format!("one of {EVERY}, {states}"), |state| {
        if state == EVERY { Some(None) } else { State::named(state).map(Some) }
    });
    let every = states.contains(&None);
    let states: Vec<State> = states.into_iter().flatten().collect();
    let reasons = Vec::from_iter(Reason::every().map(Reason::name)).join(", ");
    let before = |text: &str| span(text).map(|span| now.minus(span));
    const SPAN: &str = "a number and s, m, h or d, such as 2h";
    let labels = query.values("label", "a condition such as customer=C-17 or cents>=1000", |text| text.parse().ok());
    const DAY: &str = "a day such as 2026-03-01, or a time such as 2026-03-01T14:00";
    let zone = query.value("zone", "a time zone such as Europe/Berlin", calendar::zone).unwrap_or(TimeZone::UTC);
    let from = query.value("from", DAY, |text| calendar::start(text, &zone));
    let not_before = |text: &str| calendar::end(text, &zone).filter(|until| from.is_none_or(|from| from < *until));
    let until = query.value("until", &format!("{DAY}, and not before \u{201c}from\u{201d}"), not_before);
    let filter = RunFilter {
        states: if every || !states.is_empty() { states } else { open_states() },
        saga: query.text("saga"),
        version: query.value("version", "a number such as 2", version),
        tenant: query.text("tenant"),
        key: query.text("key"),
        step: query.text("step"),
        text: query.text("text"),
        reason: query.value("reason", &format!("one of {reasons}"), Reason::named),
        reference: query.text("reference"),
        created_from: query.value("within", SPAN, before).max(from),
        created_before: query.value("older", SPAN, before).into_iter().chain(until).min(),
        still_since: query.value("still", SPAN, before),
    };
    labels.into_iter().fold(filter, RunFilter::label)
}

/// `90s`, `5m`, `2h`, `7d`.
fn span(text: &str) -> Option<Duration> {
    let split = text.len().checked_sub(1).filter(|split| text.is_char_boundary(*split))?;
    let (number, unit) = text.split_at(split);
    let seconds = match unit {
        "s" => 1,
        "m" => 60,
        "h" => 3_600,
        "d" => 86_400,
        _ => return None,
    };
    number.parse::<u64>().ok()?.checked_mul(seconds).map(Duration::from_secs)
}

const AGES: [(&str, &str); 6] =
    [("5m", "5 minutes"), ("1h", "an hour"), ("6h", "6 hours"), ("1d", "a day"), ("7d", "a week"), ("30d", "30 days")];

/// The form. What is seldom asked for is folded away, unless it is filled in.
pub(crate) fn form(query: &Fields) -> Markup {
    let seldom = ["version", "tenant", "reference", "older", "within", "still", "from", "until"];
    let is_open = seldom.iter().any(|name| query.get(name).is_some());
    let day = |name: &str, label: &str| {
        let kind = if query.get(name).is_some_and(|text| text.contains('T')) { "datetime-local" } else { "date" };
        html! { label { span { (label) } input type=(kind) name=(name) value=[query.get(name)]; } }
    };
    html! {
        form.filter data-filter {
            // One that is not understood could not be put right here.
            @for state in query.all("state").filter(|state| *state == EVERY || State::named(state).is_some()) { input type="hidden" name="state" value=(state); }
            @if let Some(by) = query.get("by") { input type="hidden" name="by" value=(by); }
            (field(query, "text", "Text"))
            (field(query, "saga", "Saga"))
            (field(query, "key", "Key"))
            (field(query, "step", "At step"))
            // One more than are filled in, for a further condition.
            @for condition in query.all("label").chain([""]) {
                label { span { "Label" } input name="label" value=(condition) placeholder="name=value" autocomplete="off"; }
            }
            (choice(query, "reason", "Review reason", "any", Reason::every().map(|reason| (reason.name(), display::reason(reason)))))
            button type="submit" { "Show" }
            details.more open[is_open] {
                summary { "More" }
                div {
                    (field(query, "version", "Version"))
                    (field(query, "tenant", "Tenant"))
                    (field(query, "reference", "Other side's reference"))
                    (choice(query, "older", "Older than", "any age", AGES))
                    (choice(query, "within", "Started within", "any time", AGES))
                    (choice(query, "still", "Not updated for", "any time", AGES))
                    (day("from", "Started from"))
                    (day("until", "Started until"))
                    label { span { "Time zone" } input name="zone" value=[query.get("zone")] placeholder="UTC" autocomplete="off"; }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ended_runs_are_hidden_until_somebody_asks() {
        let asked = |query: &str| {
            let fields = Fields::of(query.as_bytes());
            let mut query = Query::of(&fields);
            let filter = runs(&mut query, Timestamp(86_400_000_000));
            query.done(filter)
        };
        assert_eq!(asked("").unwrap().states, open_states());
        assert_eq!(asked("state=all").unwrap().states, []);
        assert_eq!(asked("state=completed&state=refused").unwrap().states, [State::Completed, State::Refused]);
        assert_eq!(asked("older=1h").unwrap().created_before, Some(Timestamp(82_800_000_000)));
        for wrong in ["state=nonsense", "older=\u{fc}", "older=1y", "still=2", "version=1.0", "reason=none", "text2=a"]
        {
            assert!(asked(wrong).is_err(), "{wrong}");
        }
    }
}
