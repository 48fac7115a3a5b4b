//! Everything about one run, for one page. If the journal cannot be read, the page has what can be read.

use super::Operator;
use super::history::{AttemptView, HistoryEntry, MOST_SHOWN, Shown, attempts, history, readable};
use super::look::ReviewView;
use saga_engine::client::step_view::{self, MASK, StepView};
use saga_engine::{ClientError, Status, key_of, storage::codec};
use saga_model::definition::{Fingerprint, Promise, StoredDefinition};
use saga_model::journal::{End, Phase, Run};
use saga_model::key::{KeyForm, KeyTarget};
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{AuditFilter, Recorded};
use saga_store::{Page, Refused, ReviewFilter, Store, StoredEntry, limits};
use serde::Serialize;
use std::sync::Arc;

/// Everything about one run.
#[derive(Debug, Clone, Serialize)]
pub struct RunPage {
    /// Its state, and why it is not moving.
    pub status: Status,
    /// The owner of its reviews.
    pub owner: String,
    /// The fingerprint of its definition.
    pub fingerprint: Fingerprint,
    /// Its definition, if a worker has registered it.
    #[serde(skip)]
    pub blueprint: Option<Arc<StoredDefinition>>,
    /// The reason why its journal cannot be read, if so. The fields below then have what can be read.
    pub broken: Option<String>,
    /// The run that it is a child of.
    pub parent: Option<RunId>,
    /// Its deadline: until then, the run may go forward.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub deadline: Option<Timestamp>,
    /// Its input, as JSON text.
    pub inputs: Option<String>,
    /// Its result, as JSON text.
    pub result: Option<String>,
    /// Its steps, in the order of their calls.
    pub steps: Vec<StepPage>,
    /// Its reviews, open and settled.
    pub questions: Vec<ReviewView>,
    /// Its history, in order.
    pub moments: Vec<HistoryEntry>,
    /// Its audit records: what people did about it.
    pub deeds: Vec<Recorded>,
}

impl RunPage {
    /// Its labels, each as `name = value`.
    pub fn labels(&self) -> impl Iterator<Item = &str> {
        self.moments.iter().filter(|entry| entry.kind == "labelled").map(|entry| entry.words.as_str())
    }

    /// The ID of its trace.
    pub fn trace_id(&self) -> Option<&str> {
        self.moments.iter().find(|entry| entry.kind == "traced")?.words.rsplit(' ').next()
    }

    /// The state that its body showed last, as JSON text, as far as it may be shown.
    pub fn shown_state(&self) -> Option<&str> {
        self.moments.iter().rfind(|entry| sets_state(entry))?.payload.as_deref()
    }

    /// The runs that it follows or has started, other than its parent and its children, each with what it is to this run: `previous turn`, `next turn`,
    /// `started by this run`.
    pub fn related(&self) -> Vec<(&'static str, RunId)> {
        let related = |entry: &HistoryEntry| {
            let what = match entry.kind.as_str() {
                "turn_began" => "previous turn",
                "began_again" => "next turn",
                "detached" => "started by this run",
                _ => return None,
            };
            // The words of these entries end with the run.
            Some((what, entry.words.rsplit(' ').next()?.parse().ok()?))
        };
        self.moments.iter().filter_map(related).collect()
    }
}

/// Whether the shown state may be another one after this entry.
fn sets_state(entry: &HistoryEntry) -> bool {
    matches!(entry.kind.as_str(), "state_shown" | "state_carried_over" | "went_back")
}

/// One step of a run.
#[derive(Debug, Clone, Serialize)]
pub struct StepPage {
    /// What is known of it.
    #[serde(flatten)]
    pub view: StepView,
    /// What the step declares.
    pub promise: Option<Promise>,
    /// The key under which its effect was sent.
    pub key: String,
    /// The attempts of the step, of its check and of its undo.
    pub tries: Vec<AttemptView>,
}

impl StepPage {
    /// Returns its key in this form. `run` is the run of the step. The journal does not know which form the step sends.
    pub fn key_in(&self, run: RunId, form: KeyForm) -> String {
        KeyTarget::effect(run, self.view.call).key_in(&self.key, form)
    }
}

impl Operator {
    /// Returns everything about a run. Values longer than 4 KiB are cut, unless `whole` is `true`.
    ///
    /// # Errors
    /// When there is no such run, or the store does not answer.
    pub async fn run(&self, run: RunId, whole: bool) -> Result<RunPage, ClientError> {
        let store = &*self.desk.store;
        let row = store.run(run).await?.ok_or(Refused::NoSuchRun(run))?;
        let blueprint = self.desk.blueprint(&row.definition).await?;
        let (owner, fingerprint) = (row.owner.clone(), row.definition.fingerprint);
        let status = Status::of(store, row).await?;
        let entries = journal(store, run).await?;
        let encoding = self.desk.client.encoding();
        let most = if whole { usize::MAX } else { MOST_SHOWN };
        let shown = Shown { blueprint: blueprint.as_deref(), payloads: self.who.payloads, most };
        let (folded, broken) = match codec::fold(None, run, &entries, encoding) {
            Ok(folded) => (folded, None),
            Err(broken) => (None, Some(broken.to_string())),
        };
        let redacts = blueprint.as_ref().is_none_or(|known| known.redacts);
        let value = |payload| shown.text(if redacts { MASK.to_owned() } else { readable(payload) });
        let questions = ReviewFilter { settled: true, run: Some(run), ..ReviewFilter::default() };
        let page = Page::first(limits::LONGEST_BATCH);
        let about = AuditFilter { run: Some(run), ..AuditFilter::default() };
        let deeds = store.audit(about, 0, limits::LONGEST_BATCH).await?;
        let mut questions = self.questions(questions, page).await?;
        for question in &mut questions {
            self.desk.withdraw(question, &status, folded.as_ref()).await?;
        }
        let mut moments = history(&entries, encoding, shown);
        // A rewind has no value of its own: it shows the state that it has restored.
        if let Some(last) = moments.iter_mut().rfind(|entry| sets_state(entry)).filter(|last| last.kind == "went_back")
        {
            last.payload = folded.as_ref().and_then(Run::shown_state).map(value);
        }
        Ok(RunPage {
            status,
            owner,
            fingerprint,
            broken,
            parent: folded.as_ref().and_then(|run| run.parent).map(|parent| parent.run),
            deadline: folded.as_ref().and_then(|run| run.deadline),
            inputs: folded.as_ref().map(|run| value(&run.inputs)),
            result: match folded.as_ref().filter(|run| run.next_turn.is_none()).and_then(Run::ended) {
                Some(End::Completed { output }) => Some(value(output)),
                Some(End::Refused { error }) => Some(value(error)),
                _ => None,
            },
            steps: folded.as_ref().map_or_else(Vec::new, |run| steps(run, &entries, encoding, shown)),
            questions,
            moments,
            deeds: deeds.into_iter().map(|entry| entry.recorded).collect(),
            blueprint,
        })
    }
}

fn steps(
    run: &Run,
    entries: &[StoredEntry],
    encoding: &saga_engine::storage::encoding::Encoding,
    shown: Shown<'_>,
) -> Vec<StepPage> {
    let mut tries = attempts(entries, encoding);
    let page = |mut step: StepView| {
        step.inputs = step.inputs.into_iter().map(|(name, text)| (name, shown.text(text))).collect();
        step.output = step.output.map(|output| shown.text(output));
        StepPage {
            promise: shown.blueprint.and_then(|known| known.step(&step.step)).cloned(),
            key: run
                .step(step.call)
                .and_then(|known| known.key.clone())
                .unwrap_or_else(|| key_of(run.id, step.call, &step.step, Phase::Forward)),
            tries: tries.remove(&step.call).unwrap_or_default(),
            view: step,
        }
    };
    step_view::steps(run, shown.blueprint).into_iter().map(page).collect()
}

async fn journal(store: &dyn Store, run: RunId) -> Result<Vec<StoredEntry>, ClientError> {
    let mut entries: Vec<StoredEntry> = Vec::new();
    loop {
        let after = entries.last().map_or(0, |last| last.sequence);
        let page = store.journal(run, after, limits::LONGEST_BATCH).await?;
        let is_last = page.len() < limits::LONGEST_BATCH as usize;
        entries.extend(page);
        if is_last {
            return Ok(entries);
        }
    }
}
