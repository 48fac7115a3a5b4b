//! Translates the filters for runs, reviews and audit records into conditions.

use crate::connection::{Param, Sql, list, sql};
use saga_core::store::audit::AuditFilter;
use saga_core::store::{DefinitionRow, LabelFilter, ListedState, ReviewQuery, RunQuery};
use std::collections::BTreeSet;

/// Conditions that must all hold.
#[derive(Default)]
struct Conditions(Vec<Sql>);

impl Conditions {
    /// Adds a condition if `value` is set. The value replaces each `?`.
    fn and(mut self, condition: &str, value: Option<impl Param>) -> Conditions {
        let repeated = |value: &dyn Param| Sql::new(condition, &vec![value; condition.matches('?').count()]);
        self.0.extend(value.map(|value| repeated(&value)));
        self
    }

    /// Adds a condition if it applies.
    fn and_if(mut self, applies: bool, condition: impl FnOnce() -> Sql) -> Conditions {
        if applies {
            self.0.push(condition());
        }
        self
    }

    fn into_sql(self) -> Sql {
        Sql::join(self.0, " AND ", "TRUE")
    }
}

/// Matches the rows of a definition.
pub(super) fn is_definition(DefinitionRow { saga, version, fingerprint }: &DefinitionRow) -> Sql {
    sql!("(saga = ? AND version = ? AND fingerprint = ?)", saga, version, fingerprint)
}

pub(super) fn any_definition<'a>(definitions: impl IntoIterator<Item = &'a DefinitionRow>) -> Sql {
    sql!("(?)", Sql::join(definitions.into_iter().map(is_definition), " OR ", "FALSE"))
}

/// Returns what follows `FROM saga_runs r` to select the matching runs.
pub(super) fn runs(query @ RunQuery { filter, labels, listed, access, after, .. }: &RunQuery) -> Sql {
    const HAS_REVIEW: &str = "EXISTS (SELECT 1 FROM saga_reviews v WHERE v.run = r.run AND";
    let states = &filter.states;
    let only_open = !states.is_empty() && states.iter().all(|state| !state.is_terminal());
    let is_listed = sql!(
        "CASE WHEN r.ended THEN r.state WHEN r.quarantined IS NOT NULL THEN ? WHEN INSTR(r.why, ?) = 1 THEN ?
         ELSE r.state END IN (?)",
        ListedState::Quarantined.name(),
        ListedState::PAUSED_PREFIX,
        ListedState::Paused.name(),
        list(listed.iter().map(|state| state.name()))
    );
    let conditions = Conditions(labels.iter().map(has_label).collect())
        .and_if(only_open, || sql!("r.ended = ?", false))
        .and_if(!states.is_empty(), || sql!("r.state IN (?)", list(states)))
        .and_if(query.needs_error, || sql!("r.error IS NOT NULL"))
        .and("r.saga = ?", filter.saga.as_ref())
        .and("r.version = ?", filter.version)
        .and("r.tenant = ?", filter.tenant.as_ref())
        .and("r.run_key = ?", filter.key.as_ref())
        .and("r.step = ?", filter.step.as_ref())
        .and("r.created >= ?", filter.created_from)
        .and("r.created < ?", filter.created_before)
        .and("r.updated < ?", filter.still_since)
        .and("?", filter.text.as_deref().map(has_text))
        .and(&format!("{HAS_REVIEW} v.settled_at IS NULL AND v.reason = ?)"), filter.reason)
        .and(&format!("{HAS_REVIEW} v.reference = ?)"), filter.reference.as_ref())
        .and("r.tenant IN (?)", access.tenants().map(list))
        .and(&format!("(r.owner IN (?) OR {HAS_REVIEW} v.owner IN (?)))"), access.owners().map(list))
        .and_if(!listed.is_empty(), || is_listed)
        .and("?", after.map(|(at, run)| sql!("(r.created < ? OR r.created = ? AND r.run < ?)", at, at, run)));
    // The optimizer would rather read the whole history in order of age than sort the few open or abandoned runs.
    let index = if query.is_open_or_abandoned() { "IGNORE INDEX (by_age)" } else { "" };
    sql!("{index} WHERE ?", conditions.into_sql())
}

fn has_label(label: &LabelFilter) -> Sql {
    let ranges = label.ranges().iter().map(|(first, last)| sql!("term BETWEEN ? AND ?", first, last));
    let ranges = Sql::join(ranges, " OR ", "FALSE");
    sql!("r.run IN (SELECT t.run FROM saga_journal_terms t WHERE kind = 'labelled' AND (?))", ranges)
}

/// Searches the key, the error and the summary, ignoring ASCII case. `LOWER` does not change binary strings, and
/// collations fold more than ASCII, so this nests one `REPLACE` for each distinct letter of `text`.
fn has_text(text: &str) -> Sql {
    let text = text.to_ascii_lowercase();
    let letters: BTreeSet<char> = text.chars().filter(char::is_ascii_lowercase).collect();
    let fold = |sql: Sql, letter: char| {
        sql!("REPLACE(?, ?, ?)", sql, letter.to_ascii_uppercase().to_string(), letter.to_string())
    };
    let searched = sql!("CONCAT(r.run_key, x'0a', COALESCE(r.error, ''), x'0a', COALESCE(r.why, ''))");
    sql!("INSTR(?, ?) > 0", letters.into_iter().fold(searched, fold), text)
}

/// Returns a condition on `saga_reviews v`, `saga_runs r` and `saga_assignments a`.
pub(super) fn reviews(ReviewQuery { filter, access, after, .. }: &ReviewQuery) -> Sql {
    let after = after.map(|(at, run, review)| {
        sql!("v.opened >= ? AND (v.opened, v.run, v.review) > (?, ?, ?)", at, at, run, review)
    });
    Conditions::default()
        .and_if(!filter.settled, || sql!("v.settled_at IS NULL"))
        .and("v.run = ?", filter.run)
        .and("v.saga = ?", filter.saga.as_ref())
        .and("v.owner = ?", filter.owner.as_ref())
        .and("v.reason = ?", filter.reason)
        .and("a.assignee = ?", filter.assignee.as_ref())
        .and("r.tenant IN (?)", access.tenants().map(list))
        .and("v.owner IN (?)", access.owners().map(list))
        .and("?", after)
        .into_sql()
}

/// Returns the condition and the order for `saga_audit`.
pub(super) fn audit(filter: &AuditFilter, after: u64) -> Sql {
    let (comparison, order) = if filter.newest_first { ("<", "DESC") } else { (">", "ASC") };
    let conditions = Conditions(vec![sql!("number {comparison} ?", after)])
        .and("run = ?", filter.run)
        .and("batch = ?", filter.batch)
        .and("actor = ?", filter.actor.as_ref())
        .and("action = ?", filter.action.as_ref());
    sql!("? ORDER BY number {order}", conditions.into_sql())
}
