//! Translates a run filter to a condition on `saga_runs r` with 23 parameters.

use crate::escape::escape;
use crate::statements::{Statement, Statements};
use crate::timestamptz::Timestamptz;
use saga_model::decide::State;
use saga_store::{ListedState, RunQuery};
use std::collections::BTreeSet;

/// The condition on the state of an open run. `$1` holds the requested open states, or NULL if any state matches.
///
/// A condition on `state` alone would not let the planner use the partial indexes, which depend on `ended`.
pub(crate) const OPEN: &str = "
    NOT r.ended AND ($1::text[] IS NULL OR cardinality($1) > 0 AND r.state = ANY($1))
    AND ($20::text[] IS NULL OR CASE WHEN r.quarantined IS NOT NULL THEN 'quarantined'
        WHEN starts_with(r.why, $21) THEN 'paused' ELSE r.state END = ANY($20))";

/// Like [`OPEN`], for an ended run and the states in `$22`.
pub(crate) const ENDED: &str = "r.ended AND ($22::text[] IS NULL OR cardinality($22) > 0 AND r.state = ANY($22))";

/// True if the filter has no condition on the state.
pub(crate) const ANY_STATE: &str = "$22::text[] IS NULL";

/// The conditions on everything but the state and the labels.
///
/// Two conditions must convert the stored text before they compare it:
///
/// - `$7` could match half of an [escape] sequence, so each sequence becomes one character. NUL becomes `N`, which
///   cannot occur after `lower`. With the collation "C", `lower` folds only ASCII, as the filter documents.
/// - `$9` is escaped, but the stored reference is plain JSON, so the SQL escapes the JSON in the same way. It replaces
///   escaped backslashes first, so that the text `\\u0000` is not mistaken for NUL.
const CONDITION: &str = r#"
    ($2::text IS NULL OR r.saga = $2)
    AND ($3::bigint IS NULL OR r.version = $3) AND ($4::text IS NULL OR r.tenant = $4)
    AND ($5::text IS NULL OR r.key = $5) AND ($6::text IS NULL OR r.step = $6)
    AND ($7::text IS NULL OR strpos(replace(replace(
        lower((r.key || chr(10) || coalesce(r.error, '') || chr(10) || coalesce(r.why, '')) COLLATE "C"),
        chr(1) || '0', 'N'), chr(1) || '1', chr(1)), $7) > 0)
    AND ($8::text IS NULL OR EXISTS (
        SELECT 1 FROM {schema}.saga_reviews v WHERE v.run = r.run AND v.settled_at IS NULL AND v.reason = $8))
    AND ($9::text IS NULL OR EXISTS (
        SELECT 1 FROM {schema}.saga_reviews v WHERE v.run = r.run AND $9 = {schema}.saga_text(convert_to(
            replace(replace(replace(v.last, $$\\$$, $$\u005c$$), $$\u0001$$, $$\u00011$$), $$\u0000$$, $$\u00010$$),
            'UTF8'), 'reference')))
    AND ($10::timestamptz IS NULL OR r.created >= $10) AND ($11::timestamptz IS NULL OR r.created < $11)
    AND ($12::timestamptz IS NULL OR r.updated < $12)
    AND ($16::timestamptz IS NULL OR (r.created, r.run) < ($16, $17::uuid))
    AND (NOT $23::boolean OR r.error IS NOT NULL)
    AND ($18::text[] IS NULL OR r.tenant = ANY($18))
    AND ($19::text[] IS NULL OR r.owner = ANY($19) OR EXISTS (
        SELECT 1 FROM {schema}.saga_reviews v WHERE v.run = r.run AND v.owner = ANY($19)))"#;

/// The label condition, without and with labels. A single plan for both variants would not use the index. `$13` and
/// `$14` hold the bounds of each range of values, and `$15` numbers the label filter that the range belongs to.
const LABELS: [&str; 2] = [
    "$13::text[] = $14::text[] AND cardinality($15::bigint[]) = 0",
    r#"r.run = ANY(ARRAY(
        SELECT j.run FROM unnest($13::text[], $14::text[], $15::bigint[]) w (first, last, label), LATERAL (
            SELECT run FROM {schema}.saga_journal WHERE kind = 'labelled' AND step COLLATE "C" BETWEEN w.first AND w.last OFFSET 0) j
        GROUP BY j.run HAVING count(DISTINCT w.label) = (SELECT max(label) FROM unnest($15::bigint[]) label)))"#,
];

/// The two variants of a filtered statement: without and with labels.
pub(crate) struct Filtered([String; 2]);

impl Filtered {
    pub(crate) fn around(statement: impl Fn(&str) -> String) -> Filtered {
        Filtered(LABELS.map(|labels| statement(&format!("{CONDITION} AND {labels}"))))
    }

    /// Picks the variant for the query, and binds its parameters.
    pub(crate) fn query(&'static self, statements: &Statements, query: &RunQuery) -> Statement {
        let RunQuery { filter, labels, listed, access, after, .. } = query;
        let mut firsts = Vec::new();
        let mut lasts = Vec::new();
        let mut numbers = Vec::new();
        for (label, number) in labels.iter().zip(1_i64..) {
            // Add an empty range, so that a filter without ranges is counted too, and matches no run.
            for (first, last) in label.ranges().iter().map(|(first, last)| (&**first, &**last)).chain([("b", "a")]) {
                firsts.push(escape(first).into_owned());
                lasts.push(escape(last).into_owned());
                numbers.push(number);
            }
        }
        let listed_names =
            if listed.is_empty() { None } else { Some(Vec::from_iter(listed.iter().map(|state| state.name()))) };
        let open = requested_states(query, |state| !state.is_terminal());
        let ended = requested_states(query, |state| state.is_terminal());
        statements
            .query(&self.0[usize::from(!labels.is_empty())])
            // Only a plan for these very parameters can drop the unused conditions.
            .persistent(false)
            .bind(open)
            .bind(filter.saga.as_deref().map(escape))
            .bind(filter.version.map(i64::from))
            .bind(filter.tenant.as_deref().map(escape))
            .bind(filter.key.as_deref().map(escape))
            .bind(filter.step.as_deref().map(escape))
            .bind(filter.text.as_deref().map(|text| text.to_ascii_lowercase().replace('\0', "N")))
            .bind(filter.reason.map(|reason| reason.name()))
            .bind(filter.reference.as_deref().map(escape))
            .bind(filter.created_from.map(Timestamptz))
            .bind(filter.created_before.map(Timestamptz))
            .bind(filter.still_since.map(Timestamptz))
            .bind(firsts)
            .bind(lasts)
            .bind(numbers)
            .bind(after.map(|(created, _)| Timestamptz(created)))
            .bind(after.map(|(_, run)| run.0))
            .bind(access.tenants().map(names))
            .bind(access.owners().map(names))
            .bind(listed_names)
            .bind(ListedState::PAUSED_PREFIX)
            .bind(ended)
            .bind(query.needs_error)
    }
}

/// Returns the names of the stored states in a group that the query asks for, or `None` if it has no condition on the
/// state.
fn requested_states(query: &RunQuery, is_in_group: fn(&State) -> bool) -> Option<Vec<&'static str>> {
    let RunQuery { filter, listed, .. } = query;
    if filter.states.is_empty() && listed.is_empty() {
        return None;
    }
    let passes_filter = |state: &State| filter.states.is_empty() || filter.states.contains(state);
    // An open run may be listed as paused or quarantined instead of by its stored state, so `OPEN` tests that in SQL.
    let may_be_listed =
        |state: &State| listed.is_empty() || !state.is_terminal() || listed.contains(&ListedState::Stored(*state));
    let states = State::ALL.into_iter().filter(is_in_group).filter(passes_filter).filter(may_be_listed);
    Some(states.map(|state| state.name()).collect())
}

/// Escapes names for a `text[]` parameter.
pub(crate) fn names(names: &BTreeSet<String>) -> Vec<String> {
    names.iter().map(|name| escape(name).into_owned()).collect()
}
