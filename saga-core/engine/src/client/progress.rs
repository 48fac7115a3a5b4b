//! The progress of a run and its children, as a tree.

use super::Client;
use super::error::{ClientError, ClientFuture};
use super::handle::Handle;
use super::status::{Status, StatusContext};
use super::step_view::{self, StepView};
use super::untyped_handle::UntypedHandle;
use crate::authoring::{SagaType, Shows};
use crate::storage::codec;
use saga_model::decide::State;
use saga_model::journal::{Reason, Run, RunPhase, WaitKind};
use saga_model::journaled::Journaled;
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_store::{Page, RunFilter, RunRow};
use serde::{Serialize, Serializer};
use serde_json::value::RawValue;
use std::collections::BTreeSet;

/// The number of journals that are in memory at once.
const BATCH: usize = 20;

/// The number of earlier turns in which to look for a shown state that was not copied to the current turn.
const EARLIER_TURNS: usize = 8;

/// The progress of a run and its children, returned by [`Handle::progress`].
///
/// It contains no inputs, outputs or signals. Its only payload is the state that the body published, which is
/// serialized as JSON under both `published_state` and `shown_state`. It does contain error messages and the names of
/// owners, so select fields before you send it to a customer.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct RunProgress {
    /// The run's saga, key and state, the reason that it waits, and its last error.
    pub status: Status,
    /// The names of the signals and requests that the body is waiting for, sorted.
    pub awaited_signals: Vec<String>,
    /// Whether the run waits for a person: it has a blocking review, is quarantined, or has a review that asks for a
    /// signal. The reviews of its children do not count, and neither does a discrepancy, which holds nothing up.
    pub in_review: bool,
    /// The latest [`RunProgress::MAX_STEPS`] steps in call order, without their inputs and outputs.
    pub steps: Vec<StepView>,
    /// The number of earlier steps that are not in `steps`.
    pub omitted_steps: usize,
    /// The run's children, in call order. Detached runs are not children.
    pub children: Vec<RunProgress>,
    /// The number of children that are not in `children`, because the tree is full or they are no longer stored.
    pub omitted_children: usize,
    /// Whether the journal cannot be read. If so, the steps, signals, children and shown state are missing.
    pub unreadable: bool,
    #[serde(serialize_with = "as_json")]
    published_state: Option<Payload>,
    /// The same state, for the readers of its former JSON key.
    #[serde(serialize_with = "as_json")]
    shown_state: Option<Payload>,
}

/// Serializes a payload as the value that it holds, or as `null` if it could not be decoded.
fn as_json<S: Serializer>(payload: &Option<Payload>, serializer: S) -> Result<S::Ok, S::Error> {
    payload.as_ref().and_then(|payload| serde_json::from_slice::<&RawValue>(payload.bytes()).ok()).serialize(serializer)
}

impl RunProgress {
    /// The maximum number of runs in a tree. Runs nearer to the root come first, then those that started earlier.
    pub const MAX_RUNS: usize = 200;

    /// The maximum number of steps for each run.
    pub const MAX_STEPS: usize = 100;

    /// Returns whether this is a run of the saga `S`, in any version.
    pub fn is<S: SagaType>(&self) -> bool {
        self.status.saga == S::DEFINITION.name
    }

    /// Returns the state that this run of the saga `S` published last: `progress.published_state::<order, Stage>()`.
    ///
    /// # Errors
    /// Fails if the run belongs to another saga, or the state cannot be decoded or deserialized.
    #[doc(alias = "shown_state")]
    pub fn published_state<S: Shows<Shown>, Shown: Journaled>(&self) -> Result<Option<Shown>, ClientError> {
        if !self.is::<S>() {
            let run = self.status.run;
            let found = self.status.saga.clone();
            return Err(ClientError::OtherSaga { run, found, expected: S::DEFINITION.name });
        }
        Ok(self.published_state.as_ref().map(|state| state.read()).transpose()?)
    }

    /// The former name of [`Self::published_state`].
    #[doc(hidden)]
    pub fn shown_state<S: Shows<Shown>, Shown: Journaled>(&self) -> Result<Option<Shown>, ClientError> {
        self.published_state::<S, Shown>()
    }
}

impl<S: SagaType> Handle<S> {
    /// Returns the progress of the run and all its descendants. For an endless saga, it describes the current turn.
    ///
    /// It reads the journal of each run, up to [`RunProgress::MAX_RUNS`], and needs no worker. The tree is not a
    /// snapshot: a child is read after its parent, and may be further along than the parent's step shows.
    pub async fn progress(&self) -> Result<RunProgress, ClientError> {
        self.untyped.progress().await
    }
}

impl UntypedHandle {
    fn progress(&self) -> ClientFuture<'_, RunProgress> {
        Box::pin(async move {
            let client = &self.client;
            // Breadth first. `rows` and `parents` also hold the runs that have no node yet.
            let mut rows = vec![self.row().await?];
            // `parents[i]` is the index of the parent of run `i`. The root's entry is a placeholder.
            let mut parents = vec![0];
            let mut nodes = Vec::new();
            let mut context = None;
            while nodes.len() < rows.len() {
                let batch: Vec<RunRow> = rows[nodes.len()..].iter().take(BATCH).cloned().collect();
                if context.is_none() && batch.iter().any(StatusContext::is_needed_for) {
                    context = Some(StatusContext::of(&*client.store).await?);
                }
                let runs = codec::load_many(&*client.store, client.encoding(), &batch).await?;
                for (row, run) in batch.into_iter().zip(runs) {
                    let context = if StatusContext::is_needed_for(&row) { context.as_ref() } else { None };
                    let mut node = client.progress_of(row, run.as_ref(), context).await?;
                    for child in run.as_ref().map(children).unwrap_or_default() {
                        let has_room = rows.len() < RunProgress::MAX_RUNS;
                        if has_room && let Some(row) = client.store.run(child).await? {
                            rows.push(row);
                            parents.push(nodes.len());
                        } else {
                            node.omitted_children += 1;
                        }
                    }
                    nodes.push(node);
                }
            }
            Ok(into_tree(nodes, parents))
        })
    }
}

impl Client {
    /// Returns the progress of one run, without its children. `run` is `None` if its journal cannot be read.
    async fn progress_of(
        &self,
        row: RunRow,
        run: Option<&Run>,
        context: Option<&StatusContext>,
    ) -> Result<RunProgress, ClientError> {
        let mut status = self.with_local_reason(Status::from_row(row, context));
        status.cancellable &= run.is_none_or(|run| run.cause.is_none());
        let awaited_signals = run.map(awaited_signals).unwrap_or_default();
        let is_blocked = status.state == State::Review || status.quarantined.is_some();
        let may_ask_a_person = !is_blocked && !awaited_signals.is_empty();
        let in_review = if may_ask_a_person { self.asks_a_person(&status).await? } else { is_blocked };
        if !is_blocked && !status.state.is_terminal() {
            status.retrying = run.map(Run::failing_calls).unwrap_or_default();
        }
        let omitted_steps = run.map_or(0, |run| run.steps().count()).saturating_sub(RunProgress::MAX_STEPS);
        let mut steps = Vec::new();
        if let Some(run) = run {
            let shown = run.steps().skip(omitted_steps);
            steps.extend(shown.map(|(call, step)| step_view::without_payloads(run, call, step)));
        }
        let published_state = match run {
            Some(run) => self.published_state_of(run).await?,
            None => None,
        };
        Ok(RunProgress {
            status,
            awaited_signals,
            in_review,
            steps,
            omitted_steps,
            children: Vec::new(),
            omitted_children: 0,
            unreadable: run.is_none(),
            shown_state: published_state.clone(),
            published_state,
        })
    }

    /// Returns whether an open review asks for a signal of the run. Only the store knows: the journal has no entry.
    async fn asks_a_person(&self, status: &Status) -> Result<bool, ClientError> {
        let tenant = Some(status.tenant.clone());
        let key = Some(status.key.clone());
        let filter = RunFilter { tenant, key, reason: Some(Reason::AnswerWanted), ..RunFilter::default() };
        Ok(!self.store.list(filter, Page::first(1)).await?.is_empty())
    }

    /// Returns the shown state of a run that was loaded without its blobs. A state that cannot be decoded is returned
    /// as it is, so that only reading that state fails.
    async fn published_state_of(&self, run: &Run) -> Result<Option<Payload>, ClientError> {
        let state = run.published_state();
        // The turn to load in full, if any.
        let mut turn = match state {
            // The state may be in the blob store.
            Some(state) if state.plain().is_err() => Some(run.id),
            // Turns of earlier releases neither name the first turn nor inherit the state.
            None if run.first_turn().is_none() => run.previous_turn,
            _ => None,
        };
        for _ in 0..EARLIER_TURNS {
            let Some(id) = turn else { break };
            match self.inspect(id).await {
                Ok(loaded) if loaded.published_state().is_some() => return Ok(loaded.published_state().cloned()),
                Ok(loaded) => turn = loaded.previous_turn,
                Err(ClientError::Store(error)) => return Err(error.into()),
                Err(_) => break,
            }
        }
        Ok(state.cloned())
    }
}

/// Moves each node into its parent, and returns the root, which is the first node. `parents[i]` is the index of the
/// parent of `nodes[i]`.
fn into_tree(mut nodes: Vec<RunProgress>, mut parents: Vec<usize>) -> RunProgress {
    // Work from the back. A node comes after its parent, so the last one always has all its children.
    while nodes.len() > 1
        && let (Some(node), Some(parent)) = (nodes.pop(), parents.pop())
    {
        nodes[parent].children.insert(0, node);
    }
    nodes.swap_remove(0)
}

fn children(run: &Run) -> Vec<RunId> {
    run.steps().filter_map(|(_, step)| Some(step.child?.run)).collect()
}

fn awaited_signals(run: &Run) -> Vec<String> {
    if run.phase != RunPhase::Forward {
        return Vec::new();
    }
    let names = run.open_waits().filter_map(|(_, wait)| match &wait.kind {
        // The stored name ends with the value that the wait matches, in brackets.
        WaitKind::Signal { name, .. } => name.split('[').next(),
        WaitKind::Sleep { .. } => None,
    });
    names.collect::<BTreeSet<_>>().into_iter().map(str::to_owned).collect()
}
