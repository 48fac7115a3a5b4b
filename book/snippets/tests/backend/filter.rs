//! Builds the `WHERE` clauses of searches.

use std::fmt;
use typed_sagas::store::audit::AuditFilter;
use typed_sagas::store::backend::columns::{ColumnWriter, ToColumns};
use typed_sagas::store::{ListedState, ReviewFilter, ReviewQuery, RunFilter, RunQuery};

/// Conditions that must all hold. `Display` writes their SQL, and `ToColumns` writes their arguments.
#[derive(Default)]
pub struct Filter<'a> {
    sql: String,
    arguments: Vec<Box<dyn ToColumns + 'a>>,
}

impl<'a> Filter<'a> {
    /// Requires `condition` to hold for `value`, if there is one.
    pub fn when(self, condition: &str, value: Option<impl ToColumns + 'a>) -> Filter<'a> {
        self.any(condition, value.map(|value| [value]))
    }

    /// Requires `condition` to hold for one of `values`. `None` matches all rows, and an empty list matches none.
    /// SQLite limits the depth of an expression, so the statement fails with about 1,000 values.
    pub fn any(mut self, condition: &str, values: Option<impl IntoIterator<Item: ToColumns + 'a>>) -> Filter<'a> {
        let Some(values) = values else { return self };
        let mut alternatives = Vec::new();
        for value in values {
            alternatives.push(condition);
            self.arguments.push(Box::new(value));
        }
        let sql = if alternatives.is_empty() { "FALSE".to_owned() } else { alternatives.join(" OR ") };
        self.sql += &format!(" AND ({sql})");
        self
    }
}

impl fmt::Display for Filter<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "TRUE{}", self.sql)
    }
}

impl ToColumns for Filter<'_> {
    fn write(&self, out: &mut dyn ColumnWriter) {
        self.arguments.iter().for_each(|argument| argument.write(out));
    }
}

/// Returns the conditions on the run `r`, other than [`RunQuery::after`].
pub fn runs(query: &RunQuery) -> Filter<'_> {
    const TEXT: &str = "instr(lower(key), lower(?)) OR instr(lower(error), lower(?)) OR instr(lower(why), lower(?))";
    const REFERENCE: &str = "run IN (SELECT run FROM reviews
        WHERE CASE WHEN json_valid(last_failure) THEN last_failure ->> 'reference' END = ?)";
    const LISTED: &str = "CASE WHEN ended THEN state WHEN quarantined IS NOT NULL THEN 'quarantined'
        WHEN instr(why, ?) = 1 THEN 'paused' ELSE state END = ?";
    const OWNER: &str = "? IN (SELECT r.owner UNION SELECT owner FROM reviews WHERE run = r.run)";
    const LABEL: &str = "run IN (SELECT run FROM journal WHERE kind = 'labelled' AND step BETWEEN ? AND ?)";

    // Without `..`, a new field is a compile error instead of a condition that is ignored.
    let RunFilter {
        states,
        saga,
        version,
        tenant,
        key,
        step,
        text,
        reason,
        reference,
        created_from,
        created_before,
        still_since,
    } = &query.filter;
    let listed = query.listed.iter().map(|state| (ListedState::PAUSED_PREFIX, state.name()));
    let filter = Filter::default()
        .any("state = ?", (!states.is_empty()).then_some(states))
        .when("saga = ?", saga.as_ref())
        .when("version = ?", *version)
        .when("tenant = ?", tenant.as_ref())
        .when("key = ?", key.as_ref())
        .when("step = ?", step.as_ref())
        .when(TEXT, text.as_ref().map(|text| (text, text, text)))
        .when("run IN (SELECT run FROM open_reviews WHERE reason = ?)", *reason)
        .when(REFERENCE, reference.as_ref())
        .when("created >= ?", *created_from)
        .when("created < ?", *created_before)
        .when("updated < ?", *still_since)
        .any(LISTED, (!query.listed.is_empty()).then_some(listed))
        .any("tenant = ?", query.access.tenants())
        .any(OWNER, query.access.owners());
    query.labels.iter().fold(filter, |filter, label| filter.any(LABEL, Some(label.ranges())))
}

/// Returns the conditions on the review `v`, its run `r` and its assignment `a`.
pub fn reviews(query: &ReviewQuery) -> Filter<'_> {
    let ReviewFilter { settled, run, saga, owner, reason, assignee } = &query.filter;
    Filter::default()
        .when("? OR v.settled_at IS NULL", Some(settled))
        .when("v.run = ?", *run)
        .when("v.saga = ?", saga.as_ref())
        .when("v.owner = ?", owner.as_ref())
        .when("v.reason = ?", *reason)
        .when("a.assignee = ?", assignee.as_ref())
        .any("r.tenant = ?", query.access.tenants())
        .any("v.owner = ?", query.access.owners())
        .when("(v.opened, v.run, v.review) > (?, ?, ?)", query.after)
}

/// Returns the conditions on the audit records that follow the number `after`.
pub fn audit(filter: &AuditFilter, after: u64) -> Filter<'_> {
    let AuditFilter { run, batch, actor, action, newest_first } = filter;
    Filter::default()
        .when("run = ?", *run)
        .when("batch = ?", *batch)
        .when("actor = ?", actor.as_ref())
        .when("action = ?", action.as_ref())
        .when(if *newest_first { "number < ?" } else { "number > ?" }, Some(after))
}
