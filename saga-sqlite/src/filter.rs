//! Translates a run query into a SQL condition and chooses its index.

use rusqlite::types::Value;
use saga_model::decide::State;
use saga_store::{LabelFilter, ListedState, RunFilter, RunQuery};
use std::collections::BTreeSet;

const OPEN: &str = "r.ended = 0";

/// Selects open and abandoned runs through two indexes, because none has both kinds.
/// `NOT INDEXED` still allows lookups by row ID.
const OPEN_OR_ABANDONED: &str = "r.rowid IN (SELECT rowid FROM saga_runs INDEXED BY saga_runs_open WHERE ended = 0
    UNION ALL SELECT rowid FROM saga_runs INDEXED BY saga_runs_ended WHERE ended = 1 AND state = 'abandoned')";

/// A condition on `saga_runs r`, with its parameters.
pub(crate) struct RunCondition {
    /// An `INDEXED BY` or `NOT INDEXED` clause, or empty to let the planner choose.
    pub(crate) index: &'static str,
    pub(crate) sql: String,
    pub(crate) values: Vec<Value>,
}

impl RunCondition {
    pub(crate) fn new(query @ RunQuery { filter, labels, listed, access, after, .. }: &RunQuery) -> RunCondition {
        let RunFilter { states, saga, version, tenant, key, step, text, reason, reference, .. } = filter;
        let (index, index_condition) = choose_index(query);
        let mut condition = RunCondition { index, sql: index_condition.to_owned(), values: Vec::new() };
        let is_included = |state: &State| states.is_empty() || states.contains(state);
        let names: Vec<String> =
            State::ALL.iter().filter(|state| is_included(state)).map(|state| format!("'{}'", state.name())).collect();
        condition.sql.push_str(&format!(" AND r.state IN ({})", names.join(", ")));
        if query.needs_error {
            condition.sql.push_str(" AND r.error IS NOT NULL");
        }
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
        for label in labels {
            condition.and_label(label);
        }
        if let Some((created, run)) = after {
            condition.values.extend([created.0.into(), run.to_string().into()]);
            let last = condition.values.len();
            condition.sql.push_str(&format!(" AND (r.created, r.run) < (?{}, ?{last})", last - 1));
        }
        condition
    }

    fn and_label(&mut self, label: &LabelFilter) {
        // Start with an empty `SELECT`, so that each range can add a `UNION ALL`, and no ranges match no run.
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

    /// Adds a condition if `value` is set. Each `?` in it stands for that value.
    fn and(&mut self, condition: &str, value: Option<impl Into<Value>>) {
        if let Some(value) = value {
            self.values.push(value.into());
            self.sql.push_str(" AND ");
            self.sql.push_str(&condition.replace('?', &format!("?{}", self.values.len())));
        }
    }
}

/// Returns the index clause for a query, and the condition that goes with that index. "1" is SQL for true.
///
/// Keys and labels have selective indexes, and open or abandoned runs are few enough to sort. Other queries scan by
/// age.
fn choose_index(query: &RunQuery) -> (&'static str, &'static str) {
    let RunFilter { states, tenant, key, .. } = &query.filter;
    let only_open = !states.is_empty() && states.iter().all(|state| !state.is_terminal());
    let has_full_key = key.is_some() && tenant.is_some();
    if has_full_key || !query.labels.is_empty() {
        ("", if only_open { OPEN } else { "1" })
    } else if only_open && query.needs_error {
        ("INDEXED BY saga_runs_failing", OPEN)
    } else if only_open {
        ("INDEXED BY saga_runs_open", OPEN)
    } else if matches!(states[..], [State::Abandoned]) {
        ("INDEXED BY saga_runs_ended", "r.ended = 1")
    } else if query.is_open_or_abandoned() {
        ("NOT INDEXED", OPEN_OR_ABANDONED)
    } else {
        ("INDEXED BY saga_runs_created", "1")
    }
}

/// Encodes names as a JSON array, for `json_each`.
pub(crate) fn json_list(names: &BTreeSet<String>) -> String {
    serde_json::Value::from_iter(names.iter().cloned()).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rusqlite::{StatementStatus, params_from_iter};

    #[test]
    fn a_search_for_failing_runs_reads_no_healthy_or_ended_runs() {
        let connection = crate::schema::fresh();
        let insert = "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 2000)
            INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, error, created, updated)
            SELECT n, '', n, 'approval', 1, 'f', 'd', 'o', iif(n < 1000, 'waiting', 'refused'),
                iif(n = 1 OR n >= 1000, 'down', NULL), n, n FROM numbers";
        connection.execute(insert, []).unwrap();
        let mut query = RunQuery::from(RunFilter { states: vec![State::Waiting], ..RunFilter::default() });
        query.needs_error = true;
        let RunCondition { index, sql, .. } = RunCondition::new(&query);
        let mut statement = connection.prepare(&format!("SELECT * FROM saga_runs r {index} WHERE {sql}")).unwrap();
        assert_eq!(statement.query_map([], |_| Ok(())).unwrap().count(), 1);
        assert!(statement.get_status(StatementStatus::VmStep) < 1_000);
    }

    #[test]
    fn searches_for_open_and_abandoned_runs_read_no_others() {
        let connection = crate::schema::fresh();
        let insert = "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 2000)
            INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, created, updated)
            SELECT n, '', n, 'approval', 1, 'f', 'd', 'o',
                CASE n WHEN 1 THEN 'waiting' WHEN 2 THEN 'abandoned' ELSE 'completed' END, n, n FROM numbers";
        connection.execute(insert, []).unwrap();
        for states in [vec![State::Waiting], vec![State::Waiting, State::Abandoned], vec![State::Abandoned]] {
            for tenant in [None, Some(String::new())] {
                let filter = RunFilter { states: states.clone(), tenant, ..RunFilter::default() };
                let RunCondition { index, sql, values } = RunCondition::new(&filter.into());
                let sql = format!("SELECT * FROM saga_runs r {index} WHERE {sql} ORDER BY r.created DESC, r.run DESC");
                let mut statement = connection.prepare(&sql).unwrap();
                assert_eq!(statement.query_map(params_from_iter(values), |_| Ok(())).unwrap().count(), states.len());
                let steps = statement.get_status(StatementStatus::VmStep);
                assert!(steps < 1_000, "{states:?}: {steps} steps");
            }
        }
    }
}
