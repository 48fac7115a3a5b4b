//! Everything that the console's run page shows, from one read of the run's journal.

use super::details::RunDetails;
use super::diagram::Diagram;
use super::history::HistoryEntry;
use super::journal::journal;
use super::run::RunPage;
use super::sentences::reword;
use super::timeline::{Row, rows};
use crate::Operator;
use saga_engine::{ClientError, storage::codec};
use saga_model::definition::{StoredDefinition, Values};
use saga_model::journal::Run;
use saga_model::run::{RunId, Timestamp};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Refused, StoredEntry};
use std::collections::BTreeMap;

/// The maximum number of descendants whose journals one timeline reads.
const MAX_DESCENDANTS: usize = 24;

/// A run's details, its position and its timeline.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct RunView {
    /// The details, with the history worded for people, and each step's inputs in their declared order.
    pub details: RunDetails,
    /// `None` if no worker has registered the definition.
    pub diagram: Option<Diagram>,
    /// The rows of the timeline. Those of a child follow the child's own row.
    pub timeline: Vec<Row>,
    /// The time on the store's clock.
    pub now: Timestamp,
}

impl Operator {
    /// Like [`Operator::run_details`], but adds the position and the timeline.
    #[doc(hidden)]
    pub async fn run_view(&self, run: RunId, whole: bool) -> Result<RunView, ClientError> {
        let (mut page, folded, entries) = self.load_run(run, whole).await?;
        reword(&mut page.moments, &entries, folded.as_ref(), self.encoding());
        for step in &mut page.steps {
            let inputs = folded.as_ref().and_then(|run| run.step(step.view.call)).map(|step| step.inputs.text());
            let declared = inputs.as_deref().and_then(crate::json::fields).unwrap_or_default();
            step.view.inputs.sort_by_key(|(name, _)| declared.iter().position(|(known, _)| known == name));
        }
        let details = self.details_of(page, folded.as_ref(), &entries, whole).await?;
        let now = self.client.now().await?;
        let timeline = match &folded {
            Some(folded) => self.timeline(folded, &entries, now).await?,
            None => Vec::new(),
        };
        Ok(RunView { diagram: self.diagram(run, folded.as_ref(), &entries).await?, details, timeline, now })
    }

    /// Returns the history of a run, worded for people.
    #[doc(hidden)]
    pub async fn readable_history(&self, run: RunId) -> Result<Vec<HistoryEntry>, ClientError> {
        let (mut page, folded, entries) = self.load_run(run, true).await?;
        reword(&mut page.moments, &entries, folded.as_ref(), self.encoding());
        Ok(page.moments)
    }

    /// Like [`Operator::last_failed_decision`], worded for people.
    #[doc(hidden)]
    pub async fn describe_failed_decision(
        &self,
        page: &RunPage,
        review: u32,
    ) -> Result<Option<HistoryEntry>, ClientError> {
        let Some(failed) = self.last_failed_decision(page, review).await? else { return Ok(None) };
        Ok(self.readable_history(page.status.run).await?.into_iter().find(|entry| entry.sequence == failed.sequence))
    }

    async fn diagram(
        &self,
        id: RunId,
        run: Option<&Run>,
        entries: &[StoredEntry],
    ) -> Result<Option<Diagram>, ClientError> {
        // Bypass the cache of definitions: a version that `continues` this one replaces the stored graph.
        let text = self.client.description(&self.client.definition_row(id).await?).await?.unwrap_or_default();
        let Ok(definition) = serde_json::from_str::<StoredDefinition>(&text) else { return Ok(None) };
        let Some(run) = run else { return Ok(Some(Diagram::described(&definition, &text))) };
        let values = Values::read(&text).unwrap_or_default();
        // A parent's journal can lag behind its children, and never learns what they do after it has ended.
        let mut children = BTreeMap::new();
        let live = Vec::from_iter(run.live_children().map(|(_, child)| child));
        for batch in live.chunks(LONGEST_BATCH as usize) {
            for row in self.client.store.runs_by_id(batch.to_vec()).await? {
                children.insert(row.run, row.state);
            }
        }
        let mut diagram = Diagram::of_run(&definition, &values, run, entries, &children);
        // Do not link to a child that was purged, or that the principal may not see.
        for mark in diagram.nodes.iter_mut().map(|node| &mut node.mark) {
            if let Some(child) = mark.child
                && self.client.store.run(child).await?.is_none()
            {
                mark.child = None;
            }
        }
        Ok(Some(diagram))
    }

    async fn timeline(&self, run: &Run, entries: &[StoredEntry], now: Timestamp) -> Result<Vec<Row>, ClientError> {
        let mut all = rows(run, entries, self.encoding(), now);
        let mut expanded = Vec::new();
        while expanded.len() < MAX_DESCENDANTS {
            let Some((index, child)) = next_to_expand(&all, &expanded) else { break };
            let depth = all[index].depth + 1;
            expanded.push(child);
            match self.rows_of_child(child, now).await? {
                Some(rows) => {
                    let below_child = index + 1;
                    all.splice(below_child..below_child, rows.into_iter().map(|row| Row { depth, ..row }));
                }
                None => all[index].child = None,
            }
        }
        Ok(all)
    }

    /// Returns `None` if the child was purged, or the principal may not see it.
    async fn rows_of_child(&self, child: RunId, now: Timestamp) -> Result<Option<Vec<Row>>, ClientError> {
        if self.client.store.run(child).await?.is_none() {
            return Ok(None);
        }
        let entries = match journal(&*self.client.store, child).await {
            Err(ClientError::Refused(Refused::NoSuchRun(_))) => return Ok(None),
            entries => entries?,
        };
        let run = codec::fold(None, child, &entries, self.encoding()).ok().flatten();
        Ok(Some(run.map(|run| rows(&run, &entries, self.encoding(), now)).unwrap_or_default()))
    }
}

/// Returns the next child whose rows the timeline should add, with the index of its own row.
fn next_to_expand(timeline: &[Row], expanded: &[RunId]) -> Option<(usize, RunId)> {
    let children = timeline.iter().enumerate().filter_map(|(index, row)| Some((index, row.child?)));
    let unexpanded = children.filter(|(_, child)| !expanded.contains(child));
    // Open children come first, because they explain where the run is.
    unexpanded.min_by_key(|(index, _)| (!timeline[*index].is_open(), timeline[*index].depth))
}
