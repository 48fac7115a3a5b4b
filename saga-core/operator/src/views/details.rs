//! Everything that the command and the console show about one run. `saga_core::operator` re-exports every public
//! type of this module.

use super::amounts::{StepFacts, step_facts};
use super::disclosure::Disclosure;
use super::evidence::{Evidence, evidence_in};
use super::history::{PREVIEW_BYTES, PayloadFilter, readable};
use super::run::RunPage;
use crate::{Amounts, Operator};
use saga_engine::authoring::reporter::Report;
use saga_engine::client::step_view::MASK;
use saga_engine::storage::progress::read_reports;
use saga_engine::{ClientError, storage::codec};
use saga_model::definition::Values;
use saga_model::journal::{CallState, Entry, Run, SavedCheckpoint, WaitKind};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::StoredEntry;
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;

/// A [`RunPage`] together with the run's amounts, trace and related runs. See [`Operator::run_details`].
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct RunDetails {
    /// The state, steps, reviews and history of the run.
    #[serde(flatten)]
    pub page: RunPage,
    /// The amounts that the run holds, has in doubt or has left behind.
    #[serde(skip_serializing_if = "Amounts::is_empty")]
    pub amounts: Amounts,
    /// The amounts and links of the steps. Steps with neither are omitted.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub step_facts: BTreeMap<CallNumber, StepFacts>,
    /// The latest progress of the steps, checks and undos that are running, and of unfinished steps with a checkpoint.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub progress: BTreeMap<CallNumber, StepProgress>,
    /// The run's context as a JSON object, or a placeholder if the reader may not see payloads. `redact` does not hide it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub context: Option<String>,
    /// The ID of the run's trace, if it has one.
    #[serde(skip)]
    pub trace_id: Option<String>,
    /// The related runs other than the parent and the children, in journal order.
    #[serde(skip)]
    pub related: Vec<(Relation, RunId)>,
    /// Whether [`RunPage::inputs`] is the input itself, and not a placeholder.
    #[serde(skip)]
    pub shows_input: bool,
    /// Whether the input, the result or a value of a step is truncated.
    #[serde(skip)]
    pub is_truncated: bool,
    #[serde(skip)]
    evidence: BTreeMap<CallNumber, Vec<Evidence>>,
    /// The name of the signal that each wait is for.
    #[serde(skip)]
    pub(super) awaited_signals: BTreeMap<CallNumber, String>,
}

impl RunDetails {
    /// Returns the earlier step that this input of a call refers to, if the input is evidence.
    #[doc(hidden)]
    pub fn evidence(&self, call: CallNumber, input: &str) -> Option<&Evidence> {
        self.evidence.get(&call)?.iter().find(|evidence| evidence.input == input)
    }
}

/// The progress that an attempt has reported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct StepProgress {
    /// The text of the report.
    pub text: String,
    /// The time of the report.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub at: Timestamp,
}

/// The relation of another run to this one. `Display` describes it for people.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Relation {
    /// The turn before this one, in an endless saga.
    PreviousTurn,
    /// The turn after this one.
    NextTurn,
    /// A detached run that this run started.
    Detached,
}

impl fmt::Display for Relation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Relation::PreviousTurn => "previous turn",
            Relation::NextTurn => "next turn",
            Relation::Detached => "started by this run",
        })
    }
}

/// The fields of [`RunDetails`] that come from single journal entries.
#[derive(Default)]
struct JournalFacts {
    progress: BTreeMap<CallNumber, StepProgress>,
    context: Option<String>,
    trace_id: Option<String>,
    related: Vec<(Relation, RunId)>,
}

impl Operator {
    /// Like [`Operator::run`], but adds amounts and links without reading the journal again.
    ///
    /// If the saga redacts a value, [`Operator::run`] masks the whole input. This method shows the parameters that are
    /// revealed or provably never reach a redacted value, and replaces the others with the string `"[redacted]"`.
    ///
    /// # Errors
    /// Fails if the run does not exist or the store is unavailable.
    pub async fn run_details(&self, run: RunId, whole: bool) -> Result<RunDetails, ClientError> {
        let (page, folded, entries) = self.load_run(run, whole).await?;
        self.details_of(page, folded.as_ref(), &entries, whole).await
    }

    pub(super) async fn details_of(
        &self,
        mut page: RunPage,
        folded: Option<&Run>,
        entries: &[StoredEntry],
        whole: bool,
    ) -> Result<RunDetails, ClientError> {
        let run = page.status.run;
        let metadata = self.client.values_of(run).await?;
        let revealing = if metadata.revealed.parameters.is_empty() { None } else { page.blueprint.as_deref() };
        let disclosure = self.disclosure(run, revealing).await?;
        if let Some(input) = folded.and_then(|run| partly_redacted_input(run, &metadata, &disclosure)) {
            let max_bytes = if whole { usize::MAX } else { PREVIEW_BYTES };
            page.inputs =
                Some(PayloadFilter { definition: None, payloads: self.principal.payloads, max_bytes }.text(input));
        }
        let mut amounts = Amounts::default();
        if let Some(run) = folded {
            amounts.add(run);
        }
        let step_facts = step_facts(&metadata, run, folded, &page.steps);
        let JournalFacts { mut progress, context, trace_id, related } = self.journal_facts(folded, entries);
        if let Some(run) = folded {
            self.add_reported_progress(run, &mut progress).await?;
        }
        let shows_input = self.principal.payloads
            && page.blueprint.as_ref().is_some_and(|definition| !definition.redacts)
            && folded.is_some_and(|run| run.inputs.plain().is_ok());
        // Truncation appends the original size, so a truncated value is still longer than the limit.
        let is_truncated = !whole && values(&page).any(|text| text.len() > PREVIEW_BYTES);
        let evidence =
            folded.into_iter().flat_map(|run| run.steps().map(|(call, step)| (call, evidence_in(run, step)))).collect();
        Ok(RunDetails {
            page,
            amounts,
            step_facts,
            progress,
            context,
            trace_id,
            related,
            shows_input,
            is_truncated,
            evidence,
            awaited_signals: folded.map(awaited_signals).unwrap_or_default(),
        })
    }

    /// Decodes each entry by itself, so that a damaged journal still shows its links.
    fn journal_facts(&self, folded: Option<&Run>, entries: &[StoredEntry]) -> JournalFacts {
        let mut facts = JournalFacts::default();
        for stored in entries {
            let Ok(entry) = codec::decode(stored, self.encoding()) else { continue };
            match entry {
                Entry::CheckpointSaved(SavedCheckpoint { call, progress: Some(text), .. })
                    if folded.is_some_and(|run| run.is_partly_done(call)) =>
                {
                    facts.progress.insert(call, StepProgress { text, at: stored.at });
                }
                Entry::Traced { context } if facts.trace_id.is_none() => {
                    facts.trace_id = Some(context.trace_id().to_owned());
                }
                Entry::ContextSet(pairs) => {
                    let payloads = self.principal.payloads;
                    let filter = PayloadFilter { definition: None, payloads, max_bytes: usize::MAX };
                    facts.context = Some(filter.text(readable(&pairs)));
                }
                Entry::TurnBegan { previous, .. } => facts.related.push((Relation::PreviousTurn, previous)),
                Entry::BeganAgain { next, .. } => facts.related.push((Relation::NextTurn, next)),
                Entry::Detached { run, .. } => facts.related.push((Relation::Detached, run)),
                _ => {}
            }
        }
        facts
    }

    /// Adds the progress that attempts have reported outside the journal. It replaces that of a checkpoint.
    async fn add_reported_progress(
        &self,
        run: &Run,
        progress: &mut BTreeMap<CallNumber, StepProgress>,
    ) -> Result<(), ClientError> {
        // The store of an operator with limited access has no registers. That operator was allowed to read the run.
        let store = &*self.client.unrestricted().store;
        for stored in read_reports(store.shard_of_tenant(&run.tenant).unwrap_or(store), run).await? {
            // The page of a run that is quarantined for a damaged report must still open.
            if let Ok(Report { progress: Some((text, at)), .. }) = stored.report() {
                progress.insert(stored.attempt.call, StepProgress { text, at });
            }
        }
        Ok(())
    }
}

/// Returns the input with its possibly secret parameters masked, or `None` if that applies to all or to none of them.
fn partly_redacted_input(run: &Run, metadata: &Values, disclosure: &Disclosure) -> Option<String> {
    // A parent may pass on a value that one of its own steps redacts.
    let is_started_directly = run.parent.is_none() && run.turn <= 1;
    let has_unredacted = is_started_directly && !metadata.unredacted_parameters.is_empty();
    if !has_unredacted && disclosure.revealed.parameters.is_empty() {
        return None;
    }
    run.inputs.plain().ok()?;
    let input = run.inputs.text();
    let mask = format!("\"{MASK}\"");
    let field = |(name, value): (String, &str)| {
        let value = if has_unredacted && metadata.unredacted_parameters.contains(&name) {
            value
        } else if disclosure.revealed.parameters.contains(&name) {
            &disclosure.mask(value)
        } else {
            &mask
        };
        format!("{}:{value}", serde_json::Value::String(name))
    };
    let fields: Vec<String> = crate::json::fields(&input)?.into_iter().map(field).collect();
    Some(format!("{{{}}}", fields.join(",")))
}

fn awaited_signals(run: &Run) -> BTreeMap<CallNumber, String> {
    let mut names = BTreeMap::new();
    for (number, call) in (0..).zip(&run.calls) {
        if let CallState::Wait(wait) = call
            && let WaitKind::Signal { name, .. } = &wait.kind
        {
            names.insert(CallNumber(number), name.clone());
        }
    }
    names
}

fn values(page: &RunPage) -> impl Iterator<Item = &String> {
    let steps = page.steps.iter().map(|step| &step.view);
    let of_steps = steps.flat_map(|step| step.inputs.iter().map(|(_, text)| text).chain(&step.output));
    of_steps.chain(&page.inputs).chain(&page.result)
}
