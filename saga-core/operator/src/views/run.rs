//! The full view of one run. If its journal is damaged, the view has the parts that can be read.

use super::history::{AttemptView, HistoryEntry, PREVIEW_BYTES, PayloadFilter, attempts, history, readable};
use super::journal::journal;
use super::reviews::ReviewView;
use crate::Operator;
use saga_engine::client::step_view::{self, MASK, StepView};
use saga_engine::encoding::Encoding;
use saga_engine::{ClientError, Status, storage::codec};
use saga_model::definition::{Fingerprint, Promise, StoredDefinition};
use saga_model::journal::{End, Entry, Phase, Run};
use saga_model::key::{KeyForm, KeyTarget};
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{AuditFilter, Recorded};
use saga_store::{Page, Refused, ReviewFilter, StoredEntry, limits};
use serde::Serialize;
use std::sync::Arc;

/// The state, steps, reviews and history of one run.
#[derive(Debug, Clone, Serialize)]
pub struct RunPage {
    /// The state of the run, and the reason why it is not progressing.
    pub status: Status,
    /// The default owner of the run's reviews.
    pub owner: String,
    /// The fingerprint of its definition.
    pub fingerprint: Fingerprint,
    /// The definition of the saga, if a worker has registered it.
    #[serde(skip)]
    pub blueprint: Option<Arc<StoredDefinition>>,
    /// The error if the journal cannot be read. The fields below then contain only what can be read.
    pub broken: Option<String>,
    /// The parent, if the run is a child.
    pub parent: Option<RunId>,
    /// The time until which the run may go forward.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub deadline: Option<Timestamp>,
    /// The input as JSON text, masked and truncated as needed.
    pub inputs: Option<String>,
    /// The output or the error of a run that has ended, in the same form.
    pub result: Option<String>,
    /// The steps, in call order.
    pub steps: Vec<StepPage>,
    /// The open and the settled reviews.
    pub questions: Vec<ReviewView>,
    /// The journal entries, oldest first.
    pub moments: Vec<HistoryEntry>,
    /// The audit records about the run, oldest first. After the first 1000 records, refused attempts are omitted.
    /// A decision or signal that a worker then rejected appears as refused.
    pub deeds: Vec<Recorded>,
}

impl RunPage {
    /// Returns the labels of the run, each as `name = value`.
    pub fn labels(&self) -> impl Iterator<Item = &str> {
        self.moments.iter().filter(|entry| entry.kind == "labelled").map(|entry| entry.words.as_str())
    }

    /// Returns the latest state that the saga published with `publish_state`, as JSON text, masked and truncated as
    /// needed.
    #[doc(alias = "shown_state")]
    pub fn published_state(&self) -> Option<&str> {
        self.moments.iter().rfind(|entry| sets_state(entry))?.payload.as_deref()
    }

    /// The former name of [`Self::published_state`].
    #[doc(hidden)]
    pub fn shown_state(&self) -> Option<&str> {
        self.published_state()
    }
}

/// Returns whether this entry can change the published state.
fn sets_state(entry: &HistoryEntry) -> bool {
    matches!(entry.kind.as_str(), "state_shown" | "state_carried_over" | "went_back")
}

/// One step of a run.
#[derive(Debug, Clone, Serialize)]
pub struct StepPage {
    /// The state, inputs and output of the call.
    #[serde(flatten)]
    pub view: StepView,
    /// The contract of the step, if its definition is registered.
    pub promise: Option<Promise>,
    /// The idempotency key under which the step was sent.
    pub key: String,
    /// The attempts of the step, of its check and of its undo.
    pub tries: Vec<AttemptView>,
}

impl StepPage {
    /// Returns the step's key in this form. `run` is the step's run. The journal does not record which form was sent.
    pub fn key_in(&self, run: RunId, form: KeyForm) -> String {
        KeyTarget::effect(run, self.view.call).key_in(&self.key, form)
    }
}

impl Operator {
    /// Returns the full view of a run. Values longer than 4 KiB are truncated, unless `whole` is `true`.
    ///
    /// # Errors
    /// Fails if the run does not exist or the store is unavailable.
    pub async fn run(&self, run: RunId, whole: bool) -> Result<RunPage, ClientError> {
        Ok(self.load_run(run, whole).await?.0)
    }

    /// Like [`Operator::run`], but also returns the stored entries and, if they are readable, the run built from them.
    pub(crate) async fn load_run(
        &self,
        run: RunId,
        whole: bool,
    ) -> Result<(RunPage, Option<Run>, Vec<StoredEntry>), ClientError> {
        let store = &*self.client.store;
        let row = store.run(run).await?.ok_or(Refused::NoSuchRun(run))?;
        let definition = self.client.definition(&row.definition).await?;
        let owner = row.owner.clone();
        let fingerprint = row.definition.fingerprint;
        let status = Status::of(store, row).await?;
        let entries = journal(store, run).await?;
        let encoding = self.encoding();
        let max_bytes = if whole { usize::MAX } else { PREVIEW_BYTES };
        let filter = PayloadFilter { definition: definition.as_deref(), payloads: self.principal.payloads, max_bytes };
        let (folded, broken) = match codec::fold(None, run, &entries, encoding) {
            Ok(folded) => (folded, None),
            Err(broken) => (None, Some(broken.to_string())),
        };
        let redacts = definition.as_ref().is_none_or(|known| known.redacts);
        let value = |payload| filter.text(if redacts { MASK.to_owned() } else { readable(payload) });
        let disclosure = self.disclosure(run, definition.as_deref()).await?;
        let result = |payload| filter.text(disclosure.text(disclosure.revealed.result, payload));
        let state = |payload| filter.text(disclosure.text(disclosure.revealed.published_state, payload));
        let mut records = self.audit_records_of(run).await?;
        super::failures::mark_failed(&mut records, &entries, encoding);
        let reviews = self.reviews_of_page(run).await?;
        let mut moments = history(&entries, encoding, filter);
        // `RunPage::published_state` reads the payload of this entry. That payload is missing if the entry is a
        // rewind, and the history masks it even if the saga reveals its state. So set it from the run.
        if let Some(last) = moments.iter_mut().rfind(|entry| sets_state(entry))
            && let Some(run) = &folded
        {
            last.payload = run.published_state().map(state);
        }
        let page = RunPage {
            status,
            owner,
            fingerprint,
            broken,
            parent: folded.as_ref().and_then(|run| run.parent).map(|parent| parent.run),
            deadline: folded.as_ref().and_then(|run| run.deadline),
            inputs: folded.as_ref().map(|run| value(&run.inputs)),
            result: match folded.as_ref().filter(|run| run.next_turn.is_none()).and_then(Run::ended) {
                Some(End::Completed { output }) => Some(result(output)),
                Some(End::Refused { error }) => Some(result(error)),
                _ => None,
            },
            steps: folded.as_ref().map_or_else(Vec::new, |run| steps(run, &entries, encoding, filter)),
            questions: reviews,
            moments,
            deeds: records,
            blueprint: definition,
        };
        Ok((page, folded, entries))
    }

    /// Returns the first page of a run's audit records, and all accepted records after it.
    async fn audit_records_of(&self, run: RunId) -> Result<Vec<Recorded>, ClientError> {
        let filter = AuditFilter { run: Some(run), ..AuditFilter::default() };
        let first_page = self.client.store.audit(filter.clone(), 0, limits::LONGEST_BATCH).await?;
        let mut records: Vec<Recorded> = first_page.into_iter().map(|entry| entry.recorded).collect();
        let end_of_full_page = records.get(limits::LONGEST_BATCH as usize - 1).map(|recorded| recorded.number);
        if let Some(after) = end_of_full_page {
            records.extend(self.client.scan_accepted(filter, after, usize::MAX).await?);
        }
        Ok(records)
    }

    /// Returns the open and the settled reviews of a run, with unsafe retries marked as refused.
    async fn reviews_of_page(&self, run: RunId) -> Result<Vec<ReviewView>, ClientError> {
        let filter = ReviewFilter { settled: true, run: Some(run), ..ReviewFilter::default() };
        let mut reviews = self.reviews(filter, Page::first(limits::LONGEST_BATCH)).await?;
        for review in &mut reviews {
            self.disable_unsafe_retry(review).await?;
        }
        Ok(reviews)
    }

    /// Returns the latest entry of `page` in which a worker rejected a decision about this review.
    pub async fn last_failed_decision<'a>(
        &self,
        page: &'a RunPage,
        review: u32,
    ) -> Result<Option<&'a HistoryEntry>, ClientError> {
        for entry in page.moments.iter().rev() {
            if entry.kind == "decision_refused"
                && let Some(stored) =
                    self.client.store.journal(page.status.run, entry.sequence.saturating_sub(1), 1).await?.first()
                && let Ok(Entry::DecisionRefused { review: refused, .. }) = codec::decode(stored, self.encoding())
                && refused == review
            {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }
}

fn steps(run: &Run, entries: &[StoredEntry], encoding: &Encoding, filter: PayloadFilter<'_>) -> Vec<StepPage> {
    let mut tries = attempts(entries, encoding);
    let page = |mut step: StepView| {
        step.inputs = step.inputs.into_iter().map(|(name, text)| (name, filter.text(text))).collect();
        step.output = step.output.map(|output| filter.text(output));
        StepPage {
            promise: filter.definition.and_then(|known| known.step(&step.step)).cloned(),
            key: run.key(step.call, Phase::Forward),
            tries: tries.remove(&step.call).unwrap_or_default(),
            view: step,
        }
    };
    step_view::steps(run, filter.definition).into_iter().map(page).collect()
}
