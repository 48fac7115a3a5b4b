//! Everything that the command and the console show about one run. `saga_core::operator` re-exports every public
//! type of this module.

use super::amounts::{StepFacts, step_facts};
use super::history::PREVIEW_BYTES;
use super::run::RunPage;
use crate::{Amounts, Operator};
use saga_engine::{ClientError, storage::codec};
use saga_model::journal::Entry;
use saga_model::run::{CallNumber, RunId};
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

impl Operator {
    /// Like [`Operator::run`], but adds amounts and links without reading the journal again.
    ///
    /// # Errors
    /// Fails if the run does not exist or the store is unavailable.
    pub async fn run_details(&self, run: RunId, whole: bool) -> Result<RunDetails, ClientError> {
        let (page, folded, entries) = self.load_run(run, whole).await?;
        let mut amounts = Amounts::default();
        folded.iter().for_each(|run| amounts.add(run));
        let step_facts = step_facts(&self.client.values_of(run).await?, run, folded.as_ref(), &page.steps);
        // Decode each entry by itself, so that a damaged journal still shows its links.
        let (mut trace_id, mut related) = (None, Vec::new());
        for entry in entries.iter().filter_map(|stored| codec::decode(stored, self.encoding()).ok()) {
            match entry {
                Entry::Traced { context } if trace_id.is_none() => trace_id = Some(context.trace_id().to_owned()),
                Entry::TurnBegan { previous, .. } => related.push((Relation::PreviousTurn, previous)),
                Entry::BeganAgain { next, .. } => related.push((Relation::NextTurn, next)),
                Entry::Detached { run, .. } => related.push((Relation::Detached, run)),
                _ => {}
            }
        }
        let shows_input = self.principal.payloads
            && page.blueprint.as_ref().is_some_and(|definition| !definition.redacts)
            && folded.is_some_and(|run| run.inputs.plain().is_ok());
        // Truncation appends the original size, so a truncated value is still longer than the limit.
        let is_truncated = !whole && values(&page).any(|text| text.len() > PREVIEW_BYTES);
        Ok(RunDetails { page, amounts, step_facts, trace_id, related, shows_input, is_truncated })
    }
}

fn values(page: &RunPage) -> impl Iterator<Item = &String> {
    let steps = page.steps.iter().map(|step| &step.view);
    let of_steps = steps.flat_map(|step| step.inputs.iter().map(|(_, text)| text).chain(&step.output));
    of_steps.chain(&page.inputs).chain(&page.result)
}
