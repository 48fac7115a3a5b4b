//! Reads and writes the registers of `once` claims. `saga_model::decide::once` has the rules.
//!
//! A single claim is assumed to be free, and its register is added in the commit of its intent. If the store refuses
//! that commit, the run stores the intent alone, and then contends for the register.

use super::checkpoint::Checkpoint;
use super::{RunDriver, Stop};
use crate::authoring::InputReader;
use crate::authoring::step_table::AttemptInput;
use crate::runtime::shared::Shared;
use crate::storage::codec::{self, LoadError};
use saga_model::contract::Class;
use saga_model::decide::once::{self, ClaimRecord, HolderRun, REGISTER_PREFIX, Update};
use saga_model::exchange::FailureReport;
use saga_model::journal::{Discrepancy, Entry, Reason};
use saga_model::run::{CallNumber, Timestamp};
use saga_store::registers::{self, RegisterPage};
use saga_store::{LeaseAction, RegisterChange, StoreError};
use std::time::Duration;

/// How often a key is computed, to find one that is not deterministic.
const KEY_SAMPLES: u32 = 8;
const STORE_BACKOFF: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct ClaimState {
    /// The calls that wait for a holder, in ascending order, and when each looks again.
    waits: Vec<(CallNumber, Timestamp)>,
    /// Whether the store has refused a claim that was assumed to be free.
    is_contended: bool,
    checkpoint: Option<Box<Checkpoint>>,
}

impl RunDriver {
    /// Returns the entry with which a call requests its claim, if its step declares `once`.
    fn claim_request(&self, call: CallNumber, step: &str, input: &AttemptInput) -> Option<Result<Entry, String>> {
        let name = self.registered.once.iter().find(|name| **name == step)?;
        let once = self.registered.steps.extras.get(name)?.once?;
        let compute = || {
            let inputs =
                InputReader::new(self.id(), &input.inputs, &input.evidence).map_err(|error| error.to_string())?;
            once.key(&self.run.tenant, &inputs)
        };
        let key = compute().and_then(|key| match (1..KEY_SAMPLES).all(|_| compute().as_ref() == Ok(&key)) {
            true => Ok(key),
            false => Err("it varies for the same inputs, as a list of the items of a `HashSet` does".to_owned()),
        });
        let request = key.map(|key| once::request(call, once.name, key, once.remembered));
        Some(request.map_err(|error| format!("cannot compute the `once` key of `{step}`: {error}")))
    }

    /// Adds the request for its claim to the entries of a new call. Fails if the key cannot be computed.
    pub(super) fn add_claim_request(&self, entries: &mut Vec<Entry>) -> Result<(), String> {
        if let [Entry::StepIntended { call, step, inputs, needs, consumes, .. }, Entry::StepQueued { .. }] =
            &entries[..]
        {
            let input = AttemptInput {
                inputs: inputs.clone(),
                evidence: self.run.outputs(needs.iter().chain(consumes)),
                made: None,
            };
            entries.extend(self.claim_request(*call, step, &input).transpose()?);
        }
        Ok(())
    }

    /// Requests the claims of the calls that were adopted, or were made before their steps declared `once`.
    pub(super) fn request_missing_claims(&mut self, shared: &Shared) -> Result<(), Stop> {
        if self.registered.once.is_empty() || self.run.ended().is_some() {
            return Ok(());
        }
        let requests = once::unclaimed(&self.run, &self.registered.once)
            .filter_map(|(call, step)| Some((call, self.claim_request(call, &step.step, &self.attempt_input(step))?)));
        for (call, request) in Vec::from_iter(requests) {
            match request {
                Ok(entry) => drop(self.write(shared, entry)?),
                Err(problem) => {
                    let kind = Discrepancy::AmountDiffers;
                    let message = format!("{problem}. Nothing keeps another call from repeating this effect");
                    let review = self.open_discrepancy(
                        call,
                        kind.review(call),
                        FailureReport::internal(Class::Unknown, kind.name(), message),
                    );
                    self.journal.review_changes.extend(review);
                }
            }
        }
        Ok(())
    }

    pub(super) fn claim_waits(&self) -> &[(CallNumber, Timestamp)] {
        self.claims.as_ref().map_or(&[], |claims| &claims.waits)
    }

    /// Takes or releases the claims of these calls. No attempt may be due.
    pub(super) async fn settle_claims(
        &mut self,
        shared: &Shared,
        calls: Vec<CallNumber>,
        until: Option<Timestamp>,
    ) -> Result<(), Stop> {
        // A transactional attempt may hold the connection that the registers need.
        if self.attempts.has_transaction() {
            return self.persist_and_wait(shared, until).await;
        }
        if let [call] = calls[..]
            && self.can_assume_free(shared, call)
        {
            let (name, record) = self.register(shared, call)?;
            self.claims.get_or_insert_default().checkpoint = self.checkpoint();
            self.journal.claim = Some(Box::new(RegisterChange::Add { name, value: record.to_json() }));
            return self.write(shared, once::confirm(&self.run, call)).map(drop);
        }
        // A register may name only a durable call, and may be deleted only after a durable outcome.
        self.persist(shared, LeaseAction::Keep, true).await?;
        for call in calls {
            match self.update_register(shared, call).await {
                Ok(Some(entry)) => drop(self.write(shared, entry)?),
                Ok(None) => {}
                // Giving the run up would lose the outcomes of these attempts.
                Err(Stop::Store(_)) if self.attempts.has_any() => {
                    return self.persist_and_wait(shared, Some(shared.clock.now().plus(STORE_BACKOFF))).await;
                }
                Err(stop) => return Err(stop),
            }
        }
        if self.attempts.has_any() { self.persist_and_wait(shared, Some(shared.clock.now())).await } else { Ok(()) }
    }

    fn can_assume_free(&self, shared: &Shared, call: CallNumber) -> bool {
        let is_intent = |entry: &Entry| matches!(entry, Entry::StepIntended { .. }) && entry.call() == Some(call);
        // A commit changes at most one register, and that of a new run may be its `exclusive` key.
        let has_register = self.journal.claim.is_some() || self.create.is_some() && self.registered.exclusive.is_some();
        shared.writer.has_extras()
            && !has_register
            && self.claims.as_ref().is_none_or(|claims| !claims.is_contended)
            && self.run.missing_claim(call).is_some()
            && self.journal.entries().iter().any(is_intent)
    }

    /// Returns the register that the run's creation has to add, and the state to return to if the store refuses that.
    pub(super) fn take_claim_attempt(&mut self) -> Option<(RegisterChange, Box<Checkpoint>)> {
        Some((*self.journal.claim.take()?, self.claims.as_mut()?.checkpoint.take()?))
    }

    pub(super) fn note_refused_claim(&mut self) {
        self.claims.iter_mut().for_each(|claims| claims.is_contended = true);
    }

    /// Returns the name of a call's register, and the record that makes the call its holder.
    fn register(&self, shared: &Shared, call: CallNumber) -> Result<(String, ClaimRecord), Stop> {
        let name = self.run.claim(call).map(|claim| once::register_name(&claim.key));
        name.zip(ClaimRecord::of(&self.run, call, shared.clock.now()))
            .ok_or_else(|| Stop::Broken(Reason::JournalBroken, format!("call {call} has no `once` claim")))
    }

    /// Takes or releases one claim. Returns `None` if the call waits, or has to look at the register again.
    async fn update_register(&mut self, shared: &Shared, call: CallNumber) -> Result<Option<Entry>, Stop> {
        let broken = |cause: String| Stop::Broken(Reason::JournalBroken, cause);
        let store = shared.store.registers().ok_or_else(|| broken("`once` needs a store with registers".to_owned()))?;
        let (name, own) = self.register(shared, call)?;
        let text = registers::read(store, &name).await?;
        let stored: Option<ClaimRecord> = text
            .as_deref()
            .map(serde_json::from_str)
            .transpose()
            .map_err(|error| broken(format!("cannot deserialize the register `{name}`: {error}")))?;

        let update = match once::uncontended(&self.run, &own, stored.as_ref()) {
            Ok(update) => update,
            Err(other) => self.contend(shared, &own, other).await?,
        };
        match update {
            Update::Swap(record, entry) => {
                let wanted = record.as_ref().map(ClaimRecord::to_json);
                let is_stored = record == stored || store.swap_register(&name, text, wanted).await?;
                Ok(entry.filter(|_| is_stored).map(|entry| *entry))
            }
            Update::Wait(until) => {
                let waits = &mut self.claims.get_or_insert_default().waits;
                waits.retain(|(other, _)| *other != call);
                waits.insert(waits.partition_point(|(other, _)| *other < call), (call, until));
                Ok(None)
            }
        }
    }

    async fn contend(
        &mut self,
        shared: &Shared,
        own: &ClaimRecord,
        record: &ClaimRecord,
    ) -> Result<Update, StoreError> {
        let loaded = codec::load(&*shared.store, &shared.encoding.clone().lenient(), record.holder.run).await;
        let holder = match &loaded {
            Ok(run) => HolderRun::Loaded(run),
            Err(LoadError::Store(error)) => return Err(error.clone()),
            Err(_) => match shared.store.run(record.holder.run).await? {
                Some(row) => HolderRun::Unreadable { has_ended: row.state.is_terminal() },
                None => HolderRun::Purged,
            },
        };
        Ok(once::contend(&self.run, self.registered.definition, own, record, holder, shared.clock.now()))
    }
}

/// Deletes the ended claims among one page of registers. Returns the name at which the next page starts.
pub(crate) async fn sweep_claims(shared: &Shared, from: Option<&str>) -> Result<Option<String>, StoreError> {
    let Some(store) = shared.store.registers() else { return Ok(None) };
    let (page, now) = (RegisterPage::read(store, REGISTER_PREFIX, from).await?, shared.clock.now());
    let expired = page.entries.into_iter().filter_map(|(name, text)| {
        let record: ClaimRecord = serde_json::from_str(&text).ok()?;
        (record.until <= now).then(|| (record.holder.run, (name, text, record.released())))
    });
    let (runs, expired): (Vec<_>, Vec<_>) = expired.unzip();
    // One read shows that most of these runs still exist. It does not prove that the others are purged.
    let journals = if runs.is_empty() { Vec::new() } else { shared.store.journals(runs.clone(), 1).await? };
    for (index, (run, (name, text, heir))) in runs.into_iter().zip(expired).enumerate() {
        if journals.get(index).is_none_or(Vec::is_empty) && shared.store.run(run).await?.is_none() {
            store.swap_register(&name, Some(text), heir.as_ref().map(ClaimRecord::to_json)).await?;
        }
    }
    Ok(page.next)
}
