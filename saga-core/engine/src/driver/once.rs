//! Reads and writes the registers of `once` claims. `saga_model::decide::once` has the rules.
//!
//! A single claim is assumed to be free, and its register is added in the commit of its intent. If the store refuses
//! that commit, the run stores the intent alone, and then contends for the register.

use super::savepoint::Savepoint;
use super::{RunDriver, Stop};
use crate::authoring::InputReader;
use crate::authoring::step_table::AttemptInput;
use crate::runtime::shared::Shared;
use crate::storage::codec::{self, LoadError};
use saga_model::contract::Class;
use saga_model::decide::once::{self, ClaimRecord, HolderRun, Update};
use saga_model::journal::{Discrepancy, Entry, Reason, Run};
use saga_model::run::{CallNumber, Timestamp};
use saga_store::registers::families::ONCE_CLAIM;
use saga_store::registers::{Listed, Register, Stored};
use saga_store::{DefinitionRow, RegisterChange, StoreError};
use std::time::Duration;

/// How often a `once` key is computed, to find one that is not deterministic.
const KEY_SAMPLES: u32 = 8;

/// The time after which a run with attempts in flight reads a register again, if the store has failed.
const STORE_BACKOFF: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct ClaimState {
    /// The calls that wait for a holder, in ascending order, and when each looks again.
    waits: Vec<(CallNumber, Timestamp)>,
    /// Whether the store has refused a claim that was assumed to be free.
    is_contended: bool,
    /// Set while a run that is not stored yet assumes that a claim is free.
    savepoint: Option<Box<Savepoint>>,
    /// The holder of the latest duplicate, if it has ended. A payroll that is uploaded again finds the same run behind
    /// thousands of claims, and reads its journal only once.
    ended_holder: Option<Box<Run>>,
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
        let handles_duplicate = once::handles_duplicate(self.body.state(), call);
        let request = deterministic_key(compute)
            .map(|once_key| once::request(call, once.name, once_key, once.remembered, handles_duplicate));
        Some(request.map_err(|error| format!("cannot compute the `once` key of `{step}`: {error}")))
    }

    /// Adds the request for its claim to the entries of a new call. Fails if its `once` key cannot be computed.
    pub(super) fn add_claim_request(&self, entries: &mut Vec<Entry>) -> Result<(), String> {
        // A call that needs a claim is always queued, because its first attempt has to wait for that claim.
        let [Entry::StepIntended { call, step, inputs, needs, consumes, .. }, Entry::StepQueued { .. }] = &entries[..]
        else {
            return Ok(());
        };
        let evidence = self.run.outputs(needs.iter().chain(consumes));
        let input = AttemptInput { inputs: inputs.clone(), evidence, made: None };
        if let Some(request) = self.claim_request(*call, step, &input) {
            entries.push(request?);
        }
        Ok(())
    }

    /// Requests the claims of the calls that were adopted, or were made before their steps declared `once`.
    pub(super) fn request_missing_claims(&mut self, shared: &Shared) -> Result<(), Stop> {
        if self.registered.once.is_empty() || self.run.ended().is_some() {
            return Ok(());
        }
        let mut requests = Vec::new();
        for (call, step) in once::unclaimed(&self.run, &self.registered.once) {
            if let Some(request) = self.claim_request(call, &step.step, &self.attempt_input(step)) {
                requests.push((call, request));
            }
        }
        for (call, request) in requests {
            match request {
                Ok(entry) => {
                    self.write(shared, entry)?;
                }
                Err(problem) => self.report_unprotected_effect(call, &problem),
            }
        }
        Ok(())
    }

    /// Opens a review for a call that may have an effect already, and whose `once` key cannot be computed.
    fn report_unprotected_effect(&mut self, call: CallNumber, problem: &str) {
        let kind = Discrepancy::AmountDiffers;
        let message = format!("{problem}. Nothing keeps another call from repeating this effect");
        let report = kind.code().report(Class::Unknown, message);
        let review = self.open_discrepancy(call, kind.review(call), report);
        self.journal.review_changes.extend(review);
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
            return self.commit_and_wait(shared, until).await;
        }
        if let [call] = calls[..]
            && self.can_assume_free(shared, call)
        {
            return self.assume_free_claim(shared, call);
        }
        // A register may name only a durable call, and may be deleted only after a durable outcome.
        self.commit(shared).await?;
        for call in calls {
            match self.update_register(shared, call).await {
                Ok(Some(entry)) => {
                    self.write(shared, entry)?;
                }
                Ok(None) => {}
                // The store fails while other branches have attempts in flight. Giving the run up would lose their
                // outcomes.
                Err(Stop::Store(_)) if self.attempts.has_any() => {
                    return self.commit_and_wait(shared, Some(shared.clock.now().plus(STORE_BACKOFF))).await;
                }
                Err(stop) => return Err(stop),
            }
        }
        if self.attempts.has_any() {
            // A wait that is over at once polls the attempts, so that a contended register does not hold them up.
            return self.commit_and_wait(shared, Some(shared.clock.now())).await;
        }
        Ok(())
    }

    /// Returns whether the call's register can be added in the commit of its intent.
    fn can_assume_free(&self, shared: &Shared, call: CallNumber) -> bool {
        let is_intent = |entry: &Entry| matches!(entry, Entry::StepIntended { .. }) && entry.call() == Some(call);
        // A commit changes at most one register, and that of a new run may be its exclusive key.
        let may_add_exclusive_key = !self.is_stored() && self.registered.exclusive.is_some();
        let changes_another_register = self.journal.assumed_claim.is_some() || may_add_exclusive_key;
        let was_refused = self.claims.as_ref().is_some_and(|claims| claims.is_contended);
        shared.writer.has_extras()
            && !changes_another_register
            && !was_refused
            && self.run.missing_claim(call).is_some()
            && self.journal.entries().iter().any(is_intent)
    }

    /// Confirms the call's claim in the buffer, and makes the next commit add its register.
    fn assume_free_claim(&mut self, shared: &Shared, call: CallNumber) -> Result<(), Stop> {
        let (name, record) = self.own_record(shared, call)?;
        self.claims.get_or_insert_default().savepoint = self.savepoint();
        self.journal.assumed_claim = Some(Box::new(RegisterChange::Add { name, value: record.to_json() }));
        self.write(shared, once::confirm(&self.run, call))?;
        Ok(())
    }

    /// Returns the register that the run's creation has to add, and the state to return to if the store refuses that.
    pub(super) fn take_assumed_claim(&mut self) -> Option<(RegisterChange, Box<Savepoint>)> {
        let change = self.journal.assumed_claim.take()?;
        let savepoint = self.claims.as_mut()?.savepoint.take()?;
        Some((*change, savepoint))
    }

    pub(super) fn note_refused_claim(&mut self) {
        if let Some(claims) = &mut self.claims {
            claims.is_contended = true;
        }
    }

    /// Returns the name of a call's register, and the record that makes the call its holder.
    fn own_record(&self, shared: &Shared, call: CallNumber) -> Result<(String, ClaimRecord), Stop> {
        if let Some(claim) = self.run.claim(call)
            && let Some(record) = ClaimRecord::of(&self.run, call, shared.clock.now())
        {
            return Ok((once::register_name(&claim.key), record));
        }
        Err(Stop::Broken(Reason::JournalBroken, format!("call {call} has no `once` claim")))
    }

    /// Takes or releases one claim. Returns `None` if the call waits, or has to look at the register again.
    async fn update_register(&mut self, shared: &Shared, call: CallNumber) -> Result<Option<Entry>, Stop> {
        let (name, own) = self.own_record(shared, call)?;
        let (register, Stored { text, value: stored }) = read_register(shared, name).await?;

        let update = match once::uncontended(&self.run, &own, stored.as_ref()) {
            Ok(update) => update,
            Err(record) => self.contend(shared, &own, record).await?,
        };
        match update {
            Update::Swap(record, entry) => {
                let has_succeeded = record == stored || register.swap(text, record.as_ref()).await?;
                if has_succeeded { Ok(entry.map(|entry| *entry)) } else { Ok(None) }
            }
            Update::Wait(until) => {
                let waits = &mut self.claims.get_or_insert_default().waits;
                waits.retain(|(other, _)| *other != call);
                waits.insert(waits.partition_point(|(other, _)| *other < call), (call, until));
                Ok(None)
            }
        }
    }

    /// Reads the run of the holder in `record`, and decides for the call that `own` names.
    async fn contend(&mut self, shared: &Shared, own: &ClaimRecord, record: &ClaimRecord) -> Result<Update, Stop> {
        let known = self.claims.as_mut().and_then(|claims| claims.ended_holder.take());
        let holder = match known {
            Some(run) if run.id == record.holder.run => LoadedHolder::Loaded(run),
            _ => LoadedHolder::of(shared, record).await?,
        };
        let definition = self.registered.definition;
        let update = once::contend(&self.run, definition, own, record, holder.run(shared), shared.clock.now());
        let is_duplicate =
            matches!(&update, Update::Swap(_, Some(entry)) if matches!(**entry, Entry::DuplicateFound { .. }));
        if is_duplicate
            && let LoadedHolder::Loaded(run) = holder
            && run.ended().is_some()
        {
            self.claims.get_or_insert_default().ended_holder = Some(run);
        }
        Ok(update)
    }

    /// Closes the review of a denied call if the denial is outdated. Otherwise suspends the run until `until`.
    pub(super) async fn look_at_holder(
        &mut self,
        shared: &Shared,
        call: CallNumber,
        until: Option<Timestamp>,
    ) -> Result<(), Stop> {
        let (name, _) = self.own_record(shared, call)?;
        let (_, stored) = read_register(shared, name).await?;
        if let Some(record) = stored.value {
            let holder = LoadedHolder::of(shared, &record).await?;
            if once::is_denial_current(&self.run, call, &record, holder.run(shared), shared.clock.now()) {
                return self.suspend(shared, until).await;
            }
        }
        self.retry_own_review(shared, until).await
    }
}

async fn read_register(
    shared: &Shared,
    name: String,
) -> Result<(Register<'_, ClaimRecord>, Stored<ClaimRecord>), Stop> {
    let broken = |cause: String| Stop::Broken(Reason::JournalBroken, cause);
    let store = shared.store.registers().ok_or_else(|| broken("`once` needs a store with registers".to_owned()))?;
    let register = ONCE_CLAIM.named::<ClaimRecord>(store, name);
    let text = register.read_text().await?;
    let stored = register.decode(text).map_err(|error| broken(error.to_string()))?;
    Ok((register, stored))
}

/// The owned form of a [`HolderRun`].
enum LoadedHolder {
    Loaded(Box<Run>),
    Missing(HolderRun<'static>),
}

impl LoadedHolder {
    async fn of(shared: &Shared, record: &ClaimRecord) -> Result<LoadedHolder, StoreError> {
        match codec::load(&*shared.store, &shared.encoding.clone().lenient(), record.holder.run).await {
            Ok(run) => Ok(LoadedHolder::Loaded(Box::new(run))),
            Err(LoadError::Store(error)) => Err(error),
            Err(_) => Ok(LoadedHolder::Missing(match shared.store.run(record.holder.run).await? {
                Some(row) => HolderRun::Unreadable { has_ended: row.state.is_terminal() },
                None => HolderRun::Purged,
            })),
        }
    }

    fn run(&self, shared: &Shared) -> HolderRun<'_> {
        match self {
            LoadedHolder::Loaded(run) => {
                let row = DefinitionRow { saga: run.saga.clone(), version: run.version, fingerprint: run.fingerprint };
                HolderRun::Loaded(run, shared.registry.get(&row).map(|saga| saga.definition))
            }
            LoadedHolder::Missing(missing) => *missing,
        }
    }
}

/// Computes a `once` key several times, and fails unless the result is always the same.
fn deterministic_key(compute: impl Fn() -> Result<String, String>) -> Result<String, String> {
    let once_key = compute()?;
    for _ in 1..KEY_SAMPLES {
        if compute().as_ref() != Ok(&once_key) {
            return Err("it varies for the same inputs, as a list of the items of a `HashSet` does".to_owned());
        }
    }
    Ok(once_key)
}

/// Releases the expired claims of purged runs in one page of registers. Returns the name at which the next page starts.
pub(crate) async fn sweep_claims(shared: &Shared, from: Option<&str>) -> Result<Option<String>, StoreError> {
    let Some(store) = shared.store.registers() else { return Ok(None) };
    let page = ONCE_CLAIM.page(store, from).await?;
    let now = shared.clock.now();
    let mut expired = ONCE_CLAIM.decode_all::<ClaimRecord>(store, page.entries).await?;
    expired.retain(|claim| claim.value.until <= now);
    if expired.is_empty() {
        return Ok(page.next);
    }
    // One read shows that most of these runs still exist. It does not prove that the others are purged.
    let journals = shared.store.journals(expired.iter().map(|claim| claim.value.holder.run).collect(), 1).await?;
    for (index, Listed { name, text, value: record }) in expired.into_iter().enumerate() {
        let has_journal = journals.get(index).is_some_and(|journal| !journal.is_empty());
        let is_purged = !has_journal && shared.store.run(record.holder.run).await?.is_none();
        if is_purged {
            ONCE_CLAIM.named::<ClaimRecord>(store, name).swap(Some(text), record.released().as_ref()).await?;
        }
    }
    Ok(page.next)
}
