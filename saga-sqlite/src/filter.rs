//! Translates a run query into a SQL condition and chooses its index.

use rusqlite::types::Value;
use saga_model::decide::State;
use saga_store::{LabelFilter, ListedState, RunFilter, RunQuery};
use std::collections::BTreeSet;

/// A condition on `saga_runs r`, with its parameters.
pub(crate) struct RunCondition {
    /// An `INDEXED BY` clause, or empty to let the planner choose.
    pub(crate) index: &'static str,
    pub(crate) sql: String,
    pub(crate) values: Vec<Value>,
}

impl RunCondition {
    pub(crate) fn new(RunQuery { filter, labels, listed, access, after, .. }: &RunQuery) -> RunCondition {
        let RunFilter { states, saga, version, tenant, key, step, text, reason, reference, .. } = filter;
        let only_open = !states.is_empty() && states.iter().all(|state| !state.is_terminal());
        // Keys and labels have selective indexes, and open runs are few enough to sort. Other queries scan by age.
        let index = match (key, only_open) {
            (Some(_), _) if tenant.is_some() => "",
            _ if !labels.is_empty() => "",
            (_, true) => "INDEXED BY saga_runs_open",
            (_, false) => "INDEXED BY saga_runs_created",
        };
        let mut condition =
            RunCondition { index, sql: if only_open { "r.ended = 0" } else { "1" }.to_owned(), values: Vec::new() };
        let is_included = |state: &State| states.is_empty() || states.contains(state);
        let names: Vec<String> =
            State::ALL.iter().filter(|state| is_included(state)).map(|state| format!("'{}'", state.name())).collect();
        condition.sql.push_str(&format!(" AND r.state IN ({})", names.join(", ")));
        condition.and("r.saga = ?", saga.clone());
        condition.and("r.version = ?", version.map(i64::from));
        condition.and("r.tenant = ?", tenant.clone());
        condition.and("r.key = ?", key.clone());
        condition.and("r.step = ?", step.clone());
        condition.and("r.created >= ?", filter.created_from.map(|from| from.0));
        condition.and("r.created < ?", filter.created_before.map(|before| before.0));
        condition.and("r.updated < ?", filter.still_since.map(|since| since.0));
        condition.and(
            "EXISTS (SELECT 1 FROM saga_reviews v WHERE v.run = r.run AND v.settled_at IS NULL AND v.reason = ?)",
            reason.map(|reason| reason.name().to_owned()),
        );
        condition.and(
            "EXISTS (SELECT 1 FROM saga_reviews v WHERE v.run = r.run AND json_valid(v.last)
                     AND json_extract(v.last, '$.reference') = ?)",
            reference.clone(),
        );
        // SQLite's `lower` folds only ASCII, which is all that the filter promises.
        condition.and(
            "instr(lower(r.key || char(10) || coalesce(r.error, '') || char(10) || coalesce(r.why, '')), ?) > 0",
            text.as_ref().map(|text| text.to_ascii_lowercase()),
        );
        condition.and("r.tenant IN (SELECT value FROM json_each(?))", access.tenants().map(json_list));
        condition.and(
            "(r.owner IN (SELECT value FROM json_each(?)) OR EXISTS (
                SELECT 1 FROM saga_reviews v WHERE v.run = r.run AND v.owner IN (SELECT value FROM json_each(?))))",
            access.owners().map(json_list),
        );
        if !listed.is_empty() {
            let names: Vec<String> = listed.iter().map(|state| format!("'{state}'")).collect();
            condition.sql.push_str(&format!(
                " AND CASE WHEN r.ended = 1 THEN r.state WHEN r.quarantined IS NOT NULL THEN 'quarantined'
                           WHEN r.why GLOB '{}*' THEN 'paused' ELSE r.state END IN ({})",
                ListedState::PAUSED_PREFIX,
                names.join(", ")
            ));
        }
        labels.iter().for_each(|label| condition.and_label(label));
        if let Some((created, run)) = after {
            condition.values.extend([created.0.into(), run.to_string().into()]);
            let last = condition.values.len();
            condition.sql.push_str(&format!(" AND (r.created, r.run) < (?{}, ?{last})", last - 1));
        }
        condition
    }

    fn and_label(&mut self, label: &LabelFilter) {
        self.sql.push_str(" AND r.run IN (SELECT NULL WHERE 0");
        for (first, last) in label.ranges() {
            self.values.extend([first.clone().into(), last.clone().into()]);
            let last = self.values.len();
            self.sql.push_str(&format!(
                " UNION ALL SELECT run FROM saga_journal INDEXED BY saga_journal_labels WHERE kind = 'labelled' AND step BETWEEN ?{} AND ?{last}",
                last - 1
            ));
        }
        self.sql.push(')');
    }

    fn and(&mut self, condition: &str, value: Option<impl Into<Value>>) {
        if let Some(value) = value {
            self.values.push(value.into());
            self.sql.push_str(" AND ");
            self.sql.push_str(&condition.replace('?', &format!("?{}", self.values.len())));
        }
    }
}

/// Encodes names as a JSON array, for `json_each`.
pub(crate) fn json_list(names: &BTreeSet<String>) -> String {
    serde_json::Value::from_iter(names.iter().cloned()).to_string()
}
