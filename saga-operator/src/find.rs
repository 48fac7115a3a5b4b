//! Finds runs by what somebody has in hand: an identity, a key, the reference of the other side, a word of an error. Decides how far back it reads,
//! so that an answer is quick with a million runs, and says so.

use super::{Operator, open_states};
use saga_engine::{ClientError, Status, client::status::StatusContext};
use saga_model::run::{RunId, Timestamp};
use saga_store::{Page, RunFilter, RunRow};
use serde::Serialize;
use std::collections::BTreeSet;

/// So many of the newest runs are read, and as many open ones.
const READ: u64 = 20_000;

/// The most runs that a search returns.
const MOST: u32 = 50;

/// What a search found, and where it looked.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct SearchResult {
    /// The runs, at most 50. First the one that the text names, then the newest.
    pub runs: Vec<Status>,
    /// Runs that ended and started before this instant were searched by their identity and their keys alone. `None`: all were searched by everything.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub since: Option<Timestamp>,
    /// Whether the same holds for runs that are open: there are too many of them.
    pub many_open: bool,
}

impl Operator {
    /// Finds runs, also ended ones, by their identity, their key, a label, the key under which a step was sent, the other side's reference in a review, or a text
    /// in their key, their last error, or the reason why they do not move.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn search(&self, text: &str) -> Result<SearchResult, ClientError> {
        let (store, text) = (&self.desk.store, text.trim());
        let mut found: Vec<RunRow> = Vec::new();
        let (mut since, mut many_open) = (None, false);
        if !text.is_empty() {
            if let Some(run) = self.run_named("", text).await? {
                found.extend(store.run(run).await?);
            }
            // A condition such as `customer=C-17`, or the value of any label.
            let labels: BTreeSet<String> =
                self.all_values().await?.into_iter().flat_map(|(_, values)| values.labels).collect();
            let conditions = labels.iter().map(|label| format!("{label}={text}")).chain([text.to_owned()]);
            for condition in conditions.filter_map(|condition| condition.parse().ok()) {
                found.extend(store.list(RunFilter::default().label(condition), Page::first(MOST)).await?);
            }
            since = store.list(RunFilter::default(), Page { skip: READ, limit: 1 }).await?.pop().map(|row| row.created);
            let mut parts = vec![RunFilter { created_from: since, ..RunFilter::default() }];
            if since.is_some() {
                let open = RunFilter { states: open_states(), ..RunFilter::default() };
                many_open = store.count(open.clone()).await?.iter().map(|(_, count)| count).sum::<u64>() > READ;
                parts.extend((!many_open).then_some(RunFilter { created_before: since, ..open }));
            }
            for part in parts {
                let with_text = RunFilter { text: Some(text.to_owned()), ..part.clone() };
                let with_reference = RunFilter { reference: Some(text.to_owned()), ..part };
                found.extend(store.list(with_reference, Page::first(MOST)).await?);
                found.extend(store.list(with_text, Page::first(MOST)).await?);
            }
        }
        let mut rows: Vec<RunRow> = Vec::new();
        for row in found {
            if rows.len() < MOST as usize && rows.iter().all(|there| there.run != row.run) {
                rows.push(row);
            }
        }
        let around = StatusContext::of(&**store).await?;
        let runs = rows.into_iter().map(|row| Status::from_row(row, Some(&around))).collect();
        Ok(SearchResult { runs, since, many_open })
    }

    /// The run that somebody names: by its identity, by its key, by its tenant, a slash and its key, or by the key under which one of its steps was
    /// sent or undone, in any [form](saga_model::key::KeyForm). `tenant` is the one that the key belongs to; empty if none was named.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn run_named(&self, tenant: &str, name: &str) -> Result<Option<RunId>, ClientError> {
        let store = &self.desk.store;
        let identity = |text: &str| text.parse::<RunId>().ok();
        if let Some(run) = identity(name)
            && store.run(run).await?.is_some()
        {
            return Ok(Some(run));
        }
        let mut found = store.find(tenant, name).await?;
        // As lists show it.
        if let Some((tenant, key)) = name.split_once('/').filter(|_| found.is_none() && tenant.is_empty()) {
            found = store.find(tenant, key).await?;
        }
        if let Some(run) = name.split_once(':').and_then(|(run, _)| identity(run)).filter(|_| found.is_none()) {
            found = store.run(run).await?;
        }
        if found.is_none()
            && let Some(key) = self.resolve_key(name).await?
        {
            found = store.run(key.target.run).await?;
        }
        Ok(found.map(|row| row.run))
    }
}
