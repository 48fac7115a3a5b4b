//! Lookup and search of runs. Text search covers only recent and open runs, to stay fast with a million runs.

use crate::{Operator, open_states};
use saga_engine::{ClientError, Status};
use saga_model::run::{RunId, Timestamp};
use saga_store::{LabelFilter, Page, RunFilter, RunQuery, RunRow};
use serde::Serialize;
use std::collections::BTreeSet;

/// The number of recent runs that a text search scans. It also scans older open runs if at most this many are open.
const SCAN_LIMIT: u64 = 20_000;

const MAX_RESULTS: u32 = 50;

/// The runs that a search found, and the range that it covered.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct SearchResult {
    /// At most 50 runs: the one with this ID or key, then the newest matches by label, then those by reference or text.
    pub runs: Vec<Status>,
    /// Ended runs that started before this time were searched only by ID, key and label. `None` if there was no cutoff.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub since: Option<Timestamp>,
    /// Whether the `since` cutoff also applied to open runs, because too many runs are open.
    pub many_open: bool,
}

impl Operator {
    /// Searches open and ended runs by ID, key, label, the idempotency key of a step, or the remote reference in a
    /// review. Also searches for the text within each run's key, last error and stall reason. A label also
    /// matches if each of its words is in lower case, in upper case or capitalized.
    pub async fn search(&self, text: &str) -> Result<SearchResult, ClientError> {
        let store = &self.client.store;
        let text = text.trim();
        let mut found: Vec<RunRow> = Vec::new();
        let mut since = None;
        let mut many_open = false;
        if !text.is_empty() {
            if let Some(run) = self.run_named("", text).await? {
                found.extend(store.run(run).await?);
            }
            found.extend(self.children_named(text, Page::first(MAX_RESULTS)).await?);
            found.extend(self.runs_with_label(text).await?);
            // The remaining searches scan rows, so limit them to the recent runs, and to older open runs if few are
            // open.
            let beyond_limit = store.list(RunFilter::default(), Page { skip: SCAN_LIMIT, limit: 1 }).await?;
            since = beyond_limit.last().map(|row| row.created);
            let mut ranges = vec![RunFilter { created_from: since, ..RunFilter::default() }];
            if since.is_some() {
                let open = RunFilter { states: open_states(), ..RunFilter::default() };
                many_open = self.total(open.clone()).await? > SCAN_LIMIT;
                if !many_open {
                    ranges.push(RunFilter { created_before: since, ..open });
                }
            }
            for range in ranges {
                found.extend(self.runs_with_reference_or_text(range, text).await?);
            }
        }
        let mut seen = BTreeSet::new();
        let rows = found.into_iter().filter(|row| seen.insert(row.run)).take(MAX_RESULTS as usize).collect();
        Ok(SearchResult { runs: self.statuses(rows).await?, since, many_open })
    }

    /// Reads `text` as the value of any label, and as a condition such as `customer=C-17` or `cents>=1000`.
    async fn runs_with_label(&self, text: &str) -> Result<Vec<RunRow>, ClientError> {
        let labels: BTreeSet<String> =
            self.all_values().await?.into_iter().flat_map(|(_, values)| values.labels).collect();
        let values = labels.iter().map(|label| (label.as_str(), text)).chain(text.split_once('='));
        let conditions = values.filter_map(|(label, value)| LabelFilter::in_common_cases(label, value));
        let comparison: Option<LabelFilter> = if text.contains(['<', '>']) { text.parse().ok() } else { None };
        let mut found = Vec::new();
        for condition in conditions.chain(comparison) {
            let mut query = RunQuery::default();
            query.labels.push(condition);
            found.extend(self.client.store.query_runs(query, Page::first(MAX_RESULTS)).await?);
        }
        Ok(found)
    }

    /// Scans the runs in `range`: first for a remote reference, and then for the text itself.
    async fn runs_with_reference_or_text(&self, range: RunFilter, text: &str) -> Result<Vec<RunRow>, ClientError> {
        let store = &self.client.store;
        let with_text = RunFilter { text: Some(text.to_owned()), ..range.clone() };
        let mut with_reference = RunQuery::default();
        with_reference.filter = RunFilter { reference: Some(text.to_owned()), ..range };
        let mut found = store.query_runs(with_reference, Page::first(MAX_RESULTS)).await?;
        found.extend(store.list(with_text, Page::first(MAX_RESULTS)).await?);
        Ok(found)
    }

    /// Looks up a run by its ID, its key, `tenant/key`, or the idempotency key of one of its steps or undos in any
    /// [form](saga_model::key::KeyForm). `tenant` is the tenant of the key, or empty for none.
    ///
    /// It also accepts the name that the console and the command show for a child, such as `order-7/shipment#3`.
    pub async fn run_named(&self, tenant: &str, name: &str) -> Result<Option<RunId>, ClientError> {
        let store = &self.client.store;
        let parse_id = |text: &str| text.parse::<RunId>().ok();
        if let Some(run) = parse_id(name)
            && store.run(run).await?.is_some()
        {
            return Ok(Some(run));
        }
        let mut found = self.find_by_name(tenant, name).await?;
        // A step's idempotency key may start with the ID of its run.
        if found.is_none()
            && let Some((prefix, _)) = name.split_once(':')
            && let Some(run) = parse_id(prefix)
        {
            found = store.run(run).await?;
        }
        if found.is_none()
            && let Some(key) = self.resolve_key(name).await?
        {
            found = store.run(key.target.run).await?;
        }
        Ok(found.map(|row| row.run))
    }

    /// Returns the principal's tenant, if its access is limited to exactly one.
    #[doc(hidden)]
    pub fn only_tenant(&self) -> Option<&str> {
        self.access().tenants().filter(|tenants| tenants.len() == 1)?.first().map(String::as_str)
    }

    /// Returns up to 10 runs that have this key, of any tenant. Use it to explain why a lookup found nothing.
    #[doc(hidden)]
    pub async fn runs_with_key(&self, key: &str) -> Result<Vec<Status>, ClientError> {
        self.runs(RunFilter { key: Some(key.to_owned()), ..RunFilter::default() }, Page::first(10)).await
    }

    /// Like [`Operator::run_named`] without a tenant, but also accepts the ID of a purged run, whose audit records
    /// remain.
    pub async fn resolve_run(&self, name: &str) -> Result<Option<RunId>, ClientError> {
        Ok(self.run_named("", name).await?.or_else(|| name.parse().ok()))
    }
}
