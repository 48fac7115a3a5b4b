//! The monetary value of effects, and their links into remote systems. Lists read journals only for sagas that declare
//! an amount.

use super::run::StepPage;
use crate::client::if_readable;
use crate::{Amounts, Operator, ReviewView, can_have_amounts};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use saga_engine::{ClientError, Status, client::amounts, storage::codec};
use saga_model::definition::Values;
use saga_model::journal::{Amount, Run};
use saga_model::key::KeyForm;
use saga_model::run::{CallNumber, RunId};
use saga_store::{RunFilter, RunQuery};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// Everything but the unreserved characters of RFC 3986.
const ENCODED_IN_LINKS: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The amount and the link of a step, which supplement its [`StepPage`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct StepFacts {
    /// The value of the effect, if the step declares one.
    pub amount: Option<Amount>,
    /// The URL of the effect in the remote system, from the step's `link`.
    pub link: Option<String>,
    /// The amount above which a decision about the step needs two people.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub two_people_above: Option<Amount>,
}

impl Operator {
    /// Returns the saga name and the value metadata of each registered definition.
    pub(crate) async fn all_values(&self) -> Result<Vec<(String, Values)>, ClientError> {
        let rows = self.client.unrestricted().store.machines().await?.into_iter();
        Ok(rows.filter_map(|row| Some((row.definition.saga, Values::read(&row.machine)?))).collect())
    }

    /// Returns the names of the sagas that have a step with an amount.
    pub async fn sagas_with_amounts(&self) -> Result<BTreeSet<String>, ClientError> {
        let has_amounts = |(_, values): &(String, Values)| values.step_notes.values().any(|notes| notes.has_worth);
        Ok(self.all_values().await?.into_iter().filter(has_amounts).map(|(saga, _)| saga).collect())
    }

    /// Sums the [`Amounts`] of the matching runs by saga: held, in doubt and left behind. This reads the journal of
    /// every matching run that is open or abandoned.
    pub async fn amounts(&self, filter: RunFilter) -> Result<Vec<(String, Amounts)>, ClientError> {
        self.query_amounts(filter.into()).await
    }

    /// Like [`Operator::amounts`], with conditions on labels.
    pub async fn query_amounts(&self, mut query: RunQuery) -> Result<Vec<(String, Amounts)>, ClientError> {
        let wanted = query.filter.saga.take();
        let mut sums = Vec::new();
        for saga in self.sagas_with_amounts().await? {
            if wanted.as_ref().is_none_or(|wanted| *wanted == saga) {
                query.filter.saga = Some(saga.clone());
                sums.push((saga, amounts::total(&*self.client.store, self.encoding(), query.clone()).await?));
            }
        }
        Ok(sums)
    }

    /// Returns the amounts of the given runs. Runs without amounts are omitted.
    pub async fn amounts_of(&self, runs: &[Status]) -> Result<BTreeMap<RunId, Amounts>, ClientError> {
        let sagas = self.sagas_with_amounts().await?;
        let store = &*self.client.store;
        let wanted = runs.iter().filter(|run| sagas.contains(&run.saga) && can_have_amounts(run.state));
        let rows = store.runs_by_id(wanted.map(|run| run.run).collect()).await?;
        let mut found: BTreeMap<RunId, Amounts> = BTreeMap::new();
        for rows in rows.chunks(codec::LOAD_BATCH) {
            for run in codec::load_many(store, self.encoding(), rows).await?.iter().flatten() {
                found.entry(run.id).or_default().add(run);
            }
        }
        found.retain(|_, amounts| !amounts.is_empty());
        Ok(found)
    }

    /// Sums the amounts of a run's descendants. Lists leave them out, so that a total counts each effect once.
    #[doc(hidden)]
    pub async fn amounts_of_children(&self, run: RunId) -> Result<Amounts, ClientError> {
        let mut amounts = Amounts::default();
        if let Some(folded) = if_readable(self.engine().inspect(run).await)?
            && let Some(descendants) = if_readable(self.client.descendants(&folded, |_| true).await)?
        {
            descendants.members.iter().for_each(|(_, member)| amounts.add(&member.run));
        }
        Ok(amounts)
    }

    /// Returns the labels of the given runs, each as `name=value`. Runs without labels may be omitted.
    #[doc(hidden)]
    pub async fn labels_of(&self, runs: &[Status]) -> Result<BTreeMap<RunId, Vec<String>>, ClientError> {
        let values = self.all_values().await?;
        let store = &*self.client.store;
        let mut found = BTreeMap::new();
        let has_labels =
            |run: &&Status| values.iter().any(|(saga, values)| *saga == run.saga && !values.labels.is_empty());
        let rows = store.runs_by_id(runs.iter().filter(has_labels).map(|run| run.run).collect()).await?;
        for rows in rows.chunks(codec::LOAD_BATCH) {
            for run in codec::load_many(store, self.encoding(), rows).await?.iter().flatten() {
                found.insert(run.id, run.labels.iter().map(|(name, value)| format!("{name}={value}")).collect());
            }
        }
        Ok(found)
    }

    /// Returns the value of the effect under each review, keyed by run and review number.
    pub async fn amounts_in_review(
        &self,
        reviews: &[ReviewView],
    ) -> Result<BTreeMap<(RunId, u32), Amount>, ClientError> {
        let sagas = self.sagas_with_amounts().await?;
        let mut found = BTreeMap::new();
        for review in reviews.iter().filter(|review| sagas.contains(&review.saga)) {
            let Some(call) = review.call else { continue };
            // An unreadable journal must not hide the review about it.
            let Some(run) = if_readable(self.engine().inspect(review.run).await)? else { continue };
            found.extend(run.amount(call).map(|amount| ((review.run, review.review), amount.clone())));
        }
        Ok(found)
    }

    /// Returns the amounts and links of the given steps, omitting steps with neither. Fails if the run does not exist.
    pub async fn step_facts(
        &self,
        run: RunId,
        steps: &[StepPage],
    ) -> Result<BTreeMap<CallNumber, StepFacts>, ClientError> {
        let values = self.client.values_of(run).await?;
        let folded = if values.step_notes.is_empty() { None } else { self.engine().inspect(run).await.ok() };
        Ok(step_facts(&values, run, folded.as_ref(), steps))
    }
}

pub(super) fn step_facts(
    values: &Values,
    run: RunId,
    folded: Option<&Run>,
    steps: &[StepPage],
) -> BTreeMap<CallNumber, StepFacts> {
    let facts = |step: &StepPage| {
        let notes = values.step_notes.get(&step.view.step);
        let amount = folded.and_then(|run| run.amount(step.view.call)).cloned();
        let link = notes.and_then(|notes| link(notes.link.as_ref()?, run, step));
        let threshold = notes.and_then(|notes| notes.two_people_above);
        let two_people_above =
            threshold.zip(amount.as_ref()).map(|(units, amount)| Amount::new(units, &amount.currency));
        (step.view.call, StepFacts { amount, link, two_people_above })
    };
    steps.iter().map(facts).filter(|(_, facts)| *facts != StepFacts::default()).collect()
}

/// Expands a step's `link` template. Returns `None` while a reference that it needs is unknown.
fn link(pattern: &str, run: RunId, step: &StepPage) -> Option<String> {
    let reference = step.tries.iter().rev().find_map(|attempt| attempt.failure.as_ref()?.reference.as_deref());
    // The template comes from the store, so anyone with write access could have changed its scheme.
    let is_web_address = pattern.starts_with("https://") || pattern.starts_with("http://");
    let lacks_reference = pattern.contains("{reference}") && reference.is_none();
    if !is_web_address || lacks_reference {
        return None;
    }
    let encode = |text: &str| utf8_percent_encode(text, ENCODED_IN_LINKS).to_string();
    let mut link = pattern.replace("{reference}", &encode(reference.unwrap_or_default()));
    for (name, form) in [("{key}", KeyForm::Long), ("{short_key}", KeyForm::Short), ("{uuid_key}", KeyForm::Uuid)] {
        link = link.replace(name, &encode(&step.key_in(run, form)));
    }
    Some(link)
}
