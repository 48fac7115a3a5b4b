//! The effects of one step, as the journals have them, for a comparison with the other side's books. Decides when an effect counts as in doubt.

use super::Operator;
use saga_engine::{ClientError, key_of, storage::codec};
use saga_model::journal::{Amount, Phase, Run, StepState, StepStatus};
use saga_model::key::{KeyForm, KeyTarget};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{RunFilter, RunRow, RunWalk};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// What a journal says of the effect of one call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Effect {
    /// The key under which it was sent.
    pub key: String,
    /// Its run.
    pub run: RunId,
    /// The key of its run.
    pub run_key: String,
    /// The tenant of its run.
    pub tenant: String,
    /// Its call.
    pub call: CallNumber,
    /// Its step.
    pub step: String,
    /// When it was first sent.
    #[serde(with = "saga_model::run::text")]
    pub at: Timestamp,
    /// What is known of it.
    pub state: EffectState,
    /// What it is worth, if its step says so.
    pub amount: Option<Amount>,
}

/// What is known of an [`Effect`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum EffectState {
    /// It is confirmed, and not undone.
    There,
    /// It, or its undo, may or may not have taken place.
    InDoubt,
    /// It is undone.
    Undone,
    /// It never took place.
    NotThere,
}

/// An [`Effect`] with the facts by which the other side's books may identify it.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct EffectDetails {
    /// The effect.
    pub effect: Effect,
    /// Whether it was confirmed at any time. An effect that was undone while in doubt was not.
    pub was_confirmed: bool,
    /// The labels of its run, as names and values.
    pub labels: Vec<(String, String)>,
    /// The output of its step, if it has one and the operator may read payloads. It is not masked, so do not show it.
    pub output: Option<Payload>,
}

/// Walks through the effects of a step, the newest runs first, in constant memory. See [`Operator::effects`].
#[derive(Debug)]
pub struct Effects<'a> {
    operator: &'a Operator,
    step: String,
    period: Range<Timestamp>,
    includes_earlier: bool,
    /// One for each saga that has the step.
    walks: Vec<RunWalk>,
    unreadable: u64,
}

impl Effect {
    /// Returns its key in this form. An adopted effect has the key that it was adopted with, in every form.
    pub fn key_in(&self, form: KeyForm) -> String {
        KeyTarget::effect(self.run, self.call).key_in(&self.key, form)
    }

    /// Returns the key of its undo in this form, whether or not the undo was sent.
    pub fn undo_key_in(&self, form: KeyForm) -> String {
        let target = KeyTarget { run: self.run, call: self.call, is_undo: true };
        target.key_in(&key_of(self.run, self.call, &self.step, Phase::Undo), form)
    }
}

fn effect(row: &RunRow, run: &Run, call: CallNumber, step: &StepState) -> Effect {
    let state = match step.status {
        _ if step.undone.is_some() => EffectState::Undone,
        StepStatus::Failed { .. } => EffectState::NotThere,
        StepStatus::Done { .. } if step.undo.started == 0 => EffectState::There,
        StepStatus::Open if !step.may_have_an_effect() => EffectState::NotThere,
        _ => EffectState::InDoubt,
    };
    Effect {
        key: step.key.clone().unwrap_or_else(|| key_of(run.id, call, &step.step, Phase::Forward)),
        run: run.id,
        run_key: row.key.clone(),
        tenant: row.tenant.clone(),
        call,
        step: step.step.clone(),
        at: step.intended,
        state,
        amount: run.amount(call).cloned(),
    }
}

impl Effects<'_> {
    /// Also yields the earlier effects of the runs that have changed since the period began, for example by an undo.
    #[must_use]
    pub fn with_earlier(self) -> Self {
        Effects { includes_earlier: true, ..self }
    }

    /// The next effects; `None` at the end.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn next(&mut self) -> Result<Option<Vec<Effect>>, ClientError> {
        let page = self.next_with_details().await?;
        Ok(page.map(|page| page.into_iter().map(|details| details.effect).collect()))
    }

    /// Like [`Effects::next`], with the labels and the output of each effect.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn next_with_details(&mut self) -> Result<Option<Vec<EffectDetails>>, ClientError> {
        let (store, encoding) = (&*self.operator.desk.store, self.operator.desk.client.encoding());
        let Some(walk) = self.walks.last_mut() else { return Ok(None) };
        let (mut rows, mut effects) = (walk.next(store).await?, Vec::new());
        if rows.is_empty() {
            self.walks.pop();
        }
        rows.retain(|row| row.updated >= self.period.start);
        for rows in rows.chunks(codec::LOAD_BATCH) {
            for (row, run) in rows.iter().zip(codec::load_many(store, encoding, rows).await?) {
                let Some(run) = run else {
                    self.unreadable += 1;
                    continue;
                };
                let is_in_time = |at| self.period.contains(&at) || self.includes_earlier && at < self.period.start;
                for (call, step) in run.steps().filter(|(_, step)| step.step == self.step && is_in_time(step.intended))
                {
                    let output = if let StepStatus::Done { output, .. } = &step.status { Some(output) } else { None };
                    effects.push(EffectDetails {
                        effect: effect(row, &run, call, step),
                        was_confirmed: output.is_some(),
                        labels: run.labels.iter().map(|(name, value)| (name.clone(), value.to_string())).collect(),
                        output: output.filter(|_| self.operator.who.payloads).cloned(),
                    });
                }
            }
        }
        Ok(Some(effects))
    }

    /// How many runs were passed over so far because their journals cannot be read.
    pub fn unreadable(&self) -> u64 {
        self.unreadable
    }
}

impl Operator {
    /// Prepares a walk through the effects of a step that were first sent in a period, of one tenant or of all. Answers why there is none if no saga
    /// has that step.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn effects(
        &self,
        step: &str,
        period: Range<Timestamp>,
        tenant: Option<&str>,
    ) -> Result<Result<Effects<'_>, String>, ClientError> {
        let known: Vec<_> = self.definitions().await?.into_iter().filter_map(|(_, blueprint)| blueprint).collect();
        let mut sagas: Vec<&String> =
            known.iter().filter(|known| known.step(step).is_some()).map(|known| &known.saga).collect();
        sagas.sort();
        sagas.dedup();
        if sagas.is_empty() {
            let steps: std::collections::BTreeSet<&str> =
                known.iter().flat_map(|known| &known.steps).map(|promise| promise.step.as_str()).collect();
            return Ok(Err(format!(
                "no saga in the store has the step `{step}`; there are: {}",
                Vec::from_iter(steps).join(", ")
            )));
        }
        let walk = |saga: &String| {
            let (saga, tenant) = (Some(saga.clone()), tenant.map(str::to_owned));
            RunWalk::new(RunFilter { saga, tenant, created_before: Some(period.end), ..RunFilter::default() })
        };
        let walks = sagas.into_iter().map(walk).collect();
        Ok(Ok(Effects { operator: self, step: step.to_owned(), period, includes_earlier: false, walks, unreadable: 0 }))
    }

    /// Returns the effect that was sent under this key, if a run in the store made the key. The key may have any
    /// [form](KeyForm), in any case.
    ///
    /// # Errors
    /// When the store does not answer, or the run cannot be read.
    pub async fn effect(&self, key: &str) -> Result<Option<Effect>, ClientError> {
        self.effect_by_key(key, false).await
    }

    /// Returns the effect whose undo has this key, in any [form](KeyForm) and any case. [`Effect::state`] tells whether
    /// the journal has it as undone.
    ///
    /// # Errors
    /// When the store does not answer, or the run cannot be read.
    pub async fn undone_effect(&self, undo_key: &str) -> Result<Option<Effect>, ClientError> {
        self.effect_by_key(undo_key, true).await
    }

    async fn effect_by_key(&self, key: &str, is_undo: bool) -> Result<Option<Effect>, ClientError> {
        let Some(key) = self.resolve_key(key).await?.filter(|key| key.target.is_undo == is_undo) else {
            return Ok(None);
        };
        let KeyTarget { run, call, .. } = key.target;
        let Some(row) = self.desk.store.run(run).await? else { return Ok(None) };
        let folded = self.desk.client.inspect(run).await?;
        // An adopted effect was sent under the key of another system, but its undo has one of this run.
        let step = folded.step(call).filter(|step| key.fits(&step.step) && (is_undo || step.key.is_none()));
        Ok(step.map(|step| effect(&row, &folded, call, step)))
    }

    /// Returns when the journal recorded the undo of an effect, if it has.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn undone_at(&self, effect: &Effect) -> Result<Option<Timestamp>, ClientError> {
        let mut after = 0;
        loop {
            let entries = self.desk.store.journal(effect.run, after, LONGEST_BATCH).await?;
            let undone = entries.iter().find(|entry| entry.kind == "undone" && entry.call == Some(effect.call));
            match (undone, entries.last()) {
                (None, Some(last)) => after = last.sequence,
                (undone, _) => return Ok(undone.map(|entry| entry.at)),
            }
        }
    }
}
