//! The effects of a step according to the journals, for reconciliation with a remote service's records.

use crate::Operator;
use saga_engine::{ClientError, storage::codec};
use saga_model::journal::{Amount, Phase, Run, StepState, StepStatus};
use saga_model::key::{KeyForm, KeyTarget};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{RunFilter, RunPages, RunRow};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// The effect of one call, according to its journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Effect {
    /// The idempotency key under which the step was sent.
    pub key: String,
    /// The run that called the step.
    pub run: RunId,
    /// The key of that run.
    pub run_key: String,
    /// The tenant of that run; empty for none.
    pub tenant: String,
    /// The number of the call within the run.
    pub call: CallNumber,
    /// The name of the step.
    pub step: String,
    /// The time when the step was first sent.
    #[serde(with = "saga_model::run::text")]
    pub at: Timestamp,
    /// Whether the effect exists.
    pub state: EffectState,
    /// The value of the effect, if the step declares one.
    pub amount: Option<Amount>,
}

/// The state of an [`Effect`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum EffectState {
    /// The effect is confirmed and has not been undone.
    There,
    /// The outcome of the step, or of its undo, is unknown.
    InDoubt,
    /// The effect has been undone.
    Undone,
    /// The effect never happened.
    NotThere,
}

/// An [`Effect`] with additional data for matching it to a remote service's records.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct EffectDetails {
    /// The effect that the other fields describe.
    pub effect: Effect,
    /// Whether the effect was ever confirmed. This is `false` for an effect that was undone while in doubt.
    pub was_confirmed: bool,
    /// The labels of its run, as names and values.
    pub labels: Vec<(String, String)>,
    /// The output of its step, if it has one and the operator may read payloads. It is not masked, so do not show it.
    pub output: Option<Payload>,
}

/// A constant-memory cursor over the effects of a step: saga by saga, newest runs first. See [`Operator::effects`].
#[derive(Debug)]
pub struct Effects<'a> {
    operator: &'a Operator,
    step: String,
    period: Range<Timestamp>,
    includes_earlier: bool,
    /// One cursor for each saga that has the step.
    walks: Vec<RunPages>,
    unreadable: u64,
}

impl Effect {
    /// Returns the effect's key in this form. For an adopted effect, always returns the key that it was adopted with.
    pub fn key_in(&self, form: KeyForm) -> String {
        KeyTarget::effect(self.run, self.call).key_in(&self.key, form)
    }

    /// Returns the key of the effect's undo in this form, whether or not the undo was sent.
    pub fn undo_key_in(&self, form: KeyForm) -> String {
        let target = KeyTarget::undo(self.run, self.call, Some(&self.key));
        target.key_in(&target.long_key(&self.step), form)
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
        key: run.key(call, Phase::Forward),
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
    /// Also yields earlier effects if their run has changed since the period began, for example because of an undo.
    #[must_use]
    pub fn with_earlier(self) -> Self {
        Effects { includes_earlier: true, ..self }
    }

    /// Returns the next page of effects, or `None` at the end.
    pub async fn next(&mut self) -> Result<Option<Vec<Effect>>, ClientError> {
        let page = self.next_with_details().await?;
        Ok(page.map(|page| page.into_iter().map(|details| details.effect).collect()))
    }

    /// Like [`Effects::next`], with the labels and the output of each effect.
    pub async fn next_with_details(&mut self) -> Result<Option<Vec<EffectDetails>>, ClientError> {
        let store = &*self.operator.client.store;
        let encoding = self.operator.encoding();
        let Some(walk) = self.walks.last_mut() else { return Ok(None) };
        let mut rows = walk.next(store).await?;
        let mut effects = Vec::new();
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
                let is_in_time = |at: Timestamp| {
                    if at < self.period.start { self.includes_earlier } else { at < self.period.end }
                };
                for (call, step) in run.steps().filter(|(_, step)| step.step == self.step && is_in_time(step.intended))
                {
                    let output = if let StepStatus::Done { output, .. } = &step.status { Some(output) } else { None };
                    effects.push(EffectDetails {
                        effect: effect(row, &run, call, step),
                        was_confirmed: output.is_some(),
                        labels: run.labels.iter().map(|(name, value)| (name.clone(), value.to_string())).collect(),
                        output: if self.operator.principal.payloads { output.cloned() } else { None },
                    });
                }
            }
        }
        Ok(Some(effects))
    }

    /// Returns how many runs have been skipped so far because their journals cannot be read.
    pub fn unreadable(&self) -> u64 {
        self.unreadable
    }
}

impl Operator {
    /// Returns a cursor over the effects of a step that were first sent within `period`, for one tenant or for all. The
    /// inner error is a message for the user if no saga has that step.
    pub async fn effects(
        &self,
        step: &str,
        period: Range<Timestamp>,
        tenant: Option<&str>,
    ) -> Result<Result<Effects<'_>, String>, ClientError> {
        let known: Vec<_> = self.definitions().await?.into_iter().filter_map(|(_, definition)| definition).collect();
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
            let saga = Some(saga.clone());
            let tenant = tenant.map(str::to_owned);
            RunPages::new(RunFilter { saga, tenant, created_before: Some(period.end), ..RunFilter::default() })
        };
        let walks = sagas.into_iter().map(walk).collect();
        Ok(Ok(Effects { operator: self, step: step.to_owned(), period, includes_earlier: false, walks, unreadable: 0 }))
    }

    /// Returns the effect that was sent under this key, if the key belongs to a run in the store. The key may be in any
    /// [form](KeyForm), and is case-insensitive.
    ///
    /// # Errors
    /// Fails if the store is unavailable or the run cannot be read.
    pub async fn effect(&self, key: &str) -> Result<Option<Effect>, ClientError> {
        self.effect_by_key(key, false).await
    }

    /// Returns the effect whose undo has this key. The key may be in any [form](KeyForm), and is case-insensitive.
    /// [`Effect::state`] shows whether the undo has completed.
    ///
    /// # Errors
    /// Fails if the store is unavailable or the run cannot be read.
    pub async fn undone_effect(&self, undo_key: &str) -> Result<Option<Effect>, ClientError> {
        self.effect_by_key(undo_key, true).await
    }

    async fn effect_by_key(&self, key: &str, is_undo: bool) -> Result<Option<Effect>, ClientError> {
        let Some(key) = self.resolve_key(key).await?.filter(|key| key.target.is_undo == is_undo) else {
            return Ok(None);
        };
        let KeyTarget { run, call, .. } = key.target;
        let Some(row) = self.client.store.run(run).await? else { return Ok(None) };
        let folded = self.engine().inspect(run).await?;
        let Some(call) = folded.call_number(call) else { return Ok(None) };
        // An adopted effect was sent under another system's key, so only its undo has a key from this run.
        // A key that was replaced after a refusal has no effect.
        let step = folded
            .step(call)
            .filter(|step| key.fits(&step.step) && (is_undo || folded.key_target(call) == Some(key.target)));
        Ok(step.map(|step| effect(&row, &folded, call, step)))
    }

    /// Returns the time when the journal recorded the undo of an effect, or `None` if no undo is recorded.
    pub async fn undone_at(&self, effect: &Effect) -> Result<Option<Timestamp>, ClientError> {
        let mut after = 0;
        loop {
            let entries = self.client.store.journal(effect.run, after, LONGEST_BATCH).await?;
            let undone = entries.iter().find(|entry| entry.kind == "undone" && entry.call == Some(effect.call));
            match (undone, entries.last()) {
                (None, Some(last)) => after = last.sequence,
                (undone, _) => return Ok(undone.map(|entry| entry.at)),
            }
        }
    }
}
