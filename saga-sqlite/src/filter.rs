//! Which runs a list has, as a condition. Decides which index is walked for it.

use rusqlite::types::Value;
use saga_model::decide::State;
use saga_store::{LabelFilter, RunFilter, RunQuery};

/// A condition on `saga_runs r`, with what stands in it.
pub(crate) struct Wanted {
    /// `INDEXED BY ..` with the index that fits.
    pub(crate) index: &'static str,
    pub(crate) sql: String,
    pub(crate) values: Vec<Value>,
}

impl Wanted {
    pub(crate) fn by(RunQuery { filter, labels, after, .. }: &RunQuery) -> Wanted {
        let RunFilter { states, saga, version, tenant, key, step, text, reason, reference, .. } = filter;
        let only_open = !states.is_empty() && states.iter().all(|state| !state.is_terminal());
        // A key and labels are found at once; few runs are open: sort them. Otherwise walk from the newest.
        let index = match (key, only_open) {
            (Some(_), _) if tenant.is_some() => "",
            _ if !labels.is_empty() => "",
            (_, true) => "INDEXED BY saga_runs_open",
            (_, false) => "INDEXED BY saga_runs_created",
        };
        let mut wanted =
            Wanted { index, sql: if only_open { "r.ended = 0" } else { "1" }.to_owned(), values: Vec::new() };
        let among = |state: &State| states.is_empty() || states.contains(state);
        let names: Vec<String> =
            State::ALL.iter().filter(|state| among(state)).map(|state| format!("'{}'", state.name())).collect();
        wanted.sql.push_str(&format!(" AND r.state IN ({})", names.join(", ")));
        wanted.and("r.saga = ?", saga.clone());
        wanted.and("r.version = ?", version.map(i64::from));
        wanted.and("r.tenant = ?", tenant.clone());
        wanted.and("r.key = ?", key.clone());
        wanted.and("r.step = ?", step.clone());
        wanted.and("r.created >= ?", filter.created_from.map(|from| from.0));
        wanted.and("r.created < ?", filter.created_before.map(|before| before.0));
        wanted.and("r.updated < ?", filter.still_since.map(|since| since.0));
        wanted.and(
            "EXISTS (SELECT 1 FROM saga_reviews v WHERE v.run = r.run AND v.settled_at IS NULL AND v.reason = ?)",
            reason.map(|reason| reason.name().to_owned()),
        );
        wanted.and(
            "EXISTS (SELECT 1 FROM saga_reviews v WHERE v.run = r.run AND json_valid(v.last)
                     AND json_extract(v.last, '$.reference') = ?)",
            reference.clone(),
        );
        // `lower` of SQLite knows the Latin alphabet only, as promised.
        wanted.and(
            "instr(lower(r.key || char(10) || coalesce(r.error, '') || char(10) || coalesce(r.why, '')), ?) > 0",
            text.as_ref().map(|text| text.to_ascii_lowercase()),
        );
        labels.iter().for_each(|label| wanted.and_label(label));
        if let Some((created, run)) = after {
            wanted.values.extend([created.0.into(), run.to_string().into()]);
            let last = wanted.values.len();
            wanted.sql.push_str(&format!(" AND (r.created, r.run) < (?{}, ?{last})", last - 1));
        }
        wanted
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
