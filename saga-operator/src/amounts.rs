//! What the effects of runs are worth, and where people find them at the other side. Reads journals only for sagas that declare an amount.

use super::{Amounts, Operator, ReviewView, StepPage};
use saga_engine::{ClientError, Status, client::amounts, storage::codec};
use saga_model::decide::State;
use saga_model::definition::Values;
use saga_model::journal::Amount;
use saga_model::key::KeyForm;
use saga_model::run::{CallNumber, RunId};
use saga_store::RunFilter;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// What the page of a run says of a step besides its [`StepPage`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct StepFacts {
    /// What its effect is worth.
    pub amount: Option<Amount>,
    /// The address of its effect at the other side, from the step's `link`.
    pub link: Option<String>,
    /// The sum above which a decision about it needs two people.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub two_people_above: Option<Amount>,
}

impl Operator {
    /// The values of all definitions, each with the name of its saga.
    pub(crate) async fn all_values(&self) -> Result<Vec<(String, Values)>, ClientError> {
        let machines = self.desk.store.machines().await?.into_iter();
        Ok(machines.filter_map(|row| Some((row.definition.saga, Values::read(&row.machine)?))).collect())
    }

    /// Returns the names of the sagas that have a step with an amount.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn sagas_with_amounts(&self) -> Result<BTreeSet<String>, ClientError> {
        let has_amounts = |(_, values): &(String, Values)| values.step_notes.values().any(|notes| notes.has_worth);
        Ok(self.all_values().await?.into_iter().filter(has_amounts).map(|(saga, _)| saga).collect())
    }

    /// Adds up what the runs that match the filter hold, have in doubt or have left behind, by saga. It reads the journal of each of them that is open or
    /// abandoned.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn amounts(&self, filter: RunFilter) -> Result<Vec<(String, Amounts)>, ClientError> {
        let mut sums = Vec::new();
        for saga in self.sagas_with_amounts().await? {
            if filter.saga.as_ref().is_none_or(|wanted| *wanted == saga) {
                let filter = RunFilter { saga: Some(saga.clone()), ..filter.clone() };
                sums.push((saga, amounts::total(&*self.desk.store, self.desk.client.encoding(), &filter).await?));
            }
        }
        Ok(sums)
    }

    /// Returns the amounts of those runs of a list that have any.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn amounts_of(&self, runs: &[Status]) -> Result<BTreeMap<RunId, Amounts>, ClientError> {
        let (sagas, store) = (self.sagas_with_amounts().await?, &*self.desk.store);
        let counts =
            |run: &&Status| sagas.contains(&run.saga) && (!run.state.is_terminal() || run.state == State::Abandoned);
        let mut rows = Vec::new();
        for run in runs.iter().filter(counts) {
            rows.extend(store.run(run.run).await?);
        }
        let mut found: BTreeMap<RunId, Amounts> = BTreeMap::new();
        for rows in rows.chunks(codec::LOAD_BATCH) {
            for run in codec::load_many(store, self.desk.client.encoding(), rows).await?.iter().flatten() {
                found.entry(run.id).or_default().add(run);
            }
        }
        found.retain(|_, amounts| !amounts.is_empty());
        Ok(found)
    }

    /// Returns what the effects are worth that these reviews are about, by the run and the number of the review.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn amounts_in_review(
        &self,
        reviews: &[ReviewView],
    ) -> Result<BTreeMap<(RunId, u32), Amount>, ClientError> {
        let (sagas, mut found) = (self.sagas_with_amounts().await?, BTreeMap::new());
        for review in reviews.iter().filter(|review| sagas.contains(&review.saga)) {
            let Some(call) = review.call else { continue };
            match self.desk.client.inspect(review.run).await {
                Ok(run) => found.extend(run.amount(call).map(|amount| ((review.run, review.review), amount.clone()))),
                Err(error @ ClientError::Store(_)) => return Err(error),
                // A journal that cannot be read must not hide the review about it.
                Err(_) => {}
            }
        }
        Ok(found)
    }

    /// Returns the amounts and links of those steps of a run that have any.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn step_facts(
        &self,
        run: RunId,
        steps: &[StepPage],
    ) -> Result<BTreeMap<CallNumber, StepFacts>, ClientError> {
        let notes = self.desk.values_of(run).await?.step_notes;
        let folded = if notes.is_empty() { None } else { self.desk.client.inspect(run).await.ok() };
        let facts = |step: &StepPage| {
            let amount = folded.as_ref().and_then(|run| run.amount(step.view.call)).cloned();
            let link = notes.get(&step.view.step).and_then(|notes| link(notes.link.as_ref()?, run, step));
            let above = notes.get(&step.view.step).and_then(|notes| notes.two_people_above);
            let two_people_above = above.zip(amount.as_ref()).map(|(units, of)| Amount::new(units, &of.currency));
            Some((step.view.call, StepFacts { amount, link, two_people_above }))
                .filter(|(_, facts)| *facts != StepFacts::default())
        };
        Ok(steps.iter().filter_map(facts).collect())
    }
}

/// Fills a step's `link` in. There is none while a reference that it needs is not known.
fn link(pattern: &str, run: RunId, step: &StepPage) -> Option<String> {
    let reference = step.tries.iter().rev().find_map(|attempt| attempt.failure.as_ref()?.reference.as_deref());
    // Whoever can write to the store could have put any other scheme there.
    if !pattern.starts_with("https://") && !pattern.starts_with("http://")
        || pattern.contains("{reference}") && reference.is_none()
    {
        return None;
    }
    let link = pattern.replace("{reference}", &escaped(reference.unwrap_or_default()));
    let keys = [("{key}", KeyForm::Long), ("{short_key}", KeyForm::Short), ("{uuid_key}", KeyForm::Uuid)];
    Some(keys.into_iter().fold(link, |link, (name, form)| link.replace(name, &escaped(&step.key_in(run, form)))))
}

/// As one part of an address: all but the unreserved characters of RFC 3986 are percent-encoded.
fn escaped(text: &str) -> String {
    text.bytes().fold(String::new(), |mut escaped, byte| {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            escaped.push(byte.into());
        } else {
            // Into a string nothing fails to be written.
            let _ = write!(escaped, "%{byte:02X}");
        }
        escaped
    })
}
