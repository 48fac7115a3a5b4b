//! Starting a run from an input that an operator enters, and restarting a run with its own or another input.

use super::action::NewStart;
use super::execution::{ActionResult, Execution, Mode, Stop, refuse};
use super::legacy::{RESTART, RestartLink};
use super::plan::ActionOutcome;
use super::receipts::Accepted;
use crate::refusal::Checked;
use crate::{Form, Operator, Refusal};
use saga_engine::encoding::Encoding;
use saga_engine::{ClientError, Status, storage::codec, storage::new_run};
use saga_model::decide::RunSummary;
use saga_model::identity;
use saga_model::journal::{Entry, Run, RunContext};
use saga_model::payload::Payload;
use saga_model::run::{Priority, RunId, Timestamp};
use saga_store::audit::{AuditFilter, AuditRecord};
use saga_store::backend::backlog::priority_in;
use saga_store::{Change, DefinitionRow, Due, LeaseAction, NewRun, Refused, RunRow, limits, start_keys};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use uuid::Uuid;

/// A run's priority and context are among this many first entries of its journal.
const METADATA_WITHIN: u32 = 8;

/// For more runs than this, one scan of all restarts replaces a lookup for each run.
const MAX_LOOKUPS: usize = 100;

/// A run that an operator started by restarting an earlier run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Restart {
    /// The new run.
    pub run: RunId,
    /// The ID of the person who started it.
    pub by: String,
    /// The time of the restart.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub at: Timestamp,
}

struct RunSpec<'a> {
    run: RunId,
    definition: DefinitionRow,
    owner: String,
    deadline: Option<Duration>,
    priority: Option<Priority>,
    context: RunContext,
    tenant: String,
    key: Option<&'a str>,
    input: &'a str,
}

impl RunSpec<'_> {
    fn into_new_run(self, encoding: &Encoding) -> Result<NewRun, ClientError> {
        let RunSpec { run, definition, owner, deadline, priority, context, tenant, key, input } = self;
        let mut inputs = Payload::from_bytes(input.trim().as_bytes());
        encoding.encode("the input", &mut inputs)?;
        let DefinitionRow { saga, version, fingerprint } = definition.clone();
        let first = Entry::Started {
            saga,
            version,
            fingerprint,
            tenant: tenant.clone(),
            inputs: inputs.clone(),
            deadline,
            parent: None,
        };
        let state = Run::begin(run, &first, Timestamp(0)).map_err(|broken| ClientError::Journal(broken.to_string()))?;
        let entries = [first].into_iter().chain(priority.map(Entry::prioritized)).chain(Entry::context_set(&context));
        let entries = entries.map(|mut entry| codec::encode(&mut entry, Some(&state), encoding));
        Ok(NewRun {
            run,
            tenant,
            key: key.map_or_else(|| run.to_string(), str::to_owned),
            definition,
            owner,
            input_digest: new_run::input_digest(encoding, &inputs),
            input_size: Encoding::stored_size(&inputs),
            entries: entries.collect::<Result<_, _>>().map_err(ClientError::Journal)?,
            head: RunSummary::of(&state),
            claim: None,
            then: LeaseAction::Release(Due::Now),
        })
    }
}

impl Operator {
    /// Returns the form for the input of a saga, or a message if the saga is not registered. See [`NewStart::version`].
    pub async fn start_form(&self, saga: &str, version: Option<u32>) -> Result<Result<Form, String>, ClientError> {
        let definition = match self.client.start_definition(saga, version).await? {
            Ok(definition) => definition,
            Err(refusal) => return Ok(Err(refusal.to_string())),
        };
        let values = self.client.values(&definition).await?.unwrap_or_default();
        let parameters: Vec<(String, String)> =
            values.parameters.into_iter().map(|name| (name, String::new())).collect();
        Ok(Ok(Form::new(saga, &values.input, &parameters)))
    }

    /// Lists the runs that operators have started from this one, oldest first.
    pub async fn restarts(&self, run: RunId) -> Result<Vec<Restart>, ClientError> {
        let records = self.client.accepted_records(run, RESTART).await?;
        let links = RestartLink::successors(&records);
        Ok(links.map(|(run, record)| Restart { run, by: record.deed.actor.id.clone(), at: record.at }).collect())
    }

    /// Returns the latest restart of each of these runs that has ended and was restarted.
    pub async fn restarts_of(&self, runs: &[Status]) -> Result<BTreeMap<RunId, RunId>, ClientError> {
        let ended = BTreeSet::from_iter(runs.iter().filter(|run| run.state.is_terminal()).map(|run| run.run));
        let lookups = if ended.len() > MAX_LOOKUPS { vec![None] } else { ended.iter().copied().map(Some).collect() };
        let mut found = BTreeMap::new();
        for run in lookups {
            let filter = AuditFilter { run, action: Some(RESTART.to_owned()), ..AuditFilter::default() };
            let records = self.client.scan_accepted(filter, 0, usize::MAX).await?;
            for (new, record) in RestartLink::successors(&records) {
                found.extend(record.deed.run.filter(|old| ended.contains(old)).map(|old| (old, new)));
            }
        }
        Ok(found)
    }

    /// Returns the first restart of `run` that used this input, if any. Use it to detect a repeated request.
    pub async fn restarted_with(&self, run: RunId, inputs: &str) -> Result<Option<Restart>, ClientError> {
        for restart in self.restarts(run).await? {
            let Some(row) = self.client.store.run(restart.run).await? else { continue };
            let shape = self.client.values(&row.definition).await?.unwrap_or_default().input;
            let wanted = Payload::from_bytes(shape.with_exact_decimals(inputs).as_bytes());
            if matches!(self.first_entry(restart.run).await?, Some(Entry::Started { inputs, .. }) if inputs.same_value(&wanted))
            {
                return Ok(Some(restart));
            }
        }
        Ok(None)
    }

    /// Returns the definition that a start would use. See [`NewStart::version`].
    #[doc(hidden)]
    pub async fn definition_to_start(
        &self,
        saga: &str,
        version: Option<u32>,
    ) -> Result<Option<DefinitionRow>, ClientError> {
        Ok(self.client.start_definition(saga, version).await?.ok())
    }

    /// Returns the definition that a restart of this run would use.
    #[doc(hidden)]
    pub async fn definition_to_restart(&self, run: RunId) -> Result<DefinitionRow, ClientError> {
        self.client.restart_definition(&self.client.definition_row(run).await?).await
    }

    /// Returns the owner and the deadline that a definition gives its runs.
    pub(super) async fn owner_and_deadline(
        &self,
        definition: &DefinitionRow,
    ) -> Result<(String, Option<Duration>), ClientError> {
        let started = self.client.values(definition).await?.unwrap_or_default().started;
        let owner = self.client.definition(definition).await?.map(|known| known.owner.clone()).unwrap_or_default();
        Ok((owner, started["deadline"].as_u64().map(Duration::from_micros)))
    }

    async fn declared_priority(&self, definition: &DefinitionRow) -> Result<Option<Priority>, ClientError> {
        Ok(self.client.values(definition).await?.and_then(|values| values.priority))
    }

    /// Validates a request to start a run, except for its key. Returns the definition that the run would use, and the
    /// input to store.
    pub(crate) async fn check_start(&self, start: &NewStart) -> Checked<(DefinitionRow, String)> {
        let definition = match self.client.start_definition(&start.saga, start.version).await? {
            Ok(definition) => definition,
            Err(refusal) => return Ok(Err(refusal)),
        };
        if let Err(message) = start.context.validate() {
            return Ok(Err(Refusal::InvalidInput(message)));
        }
        let checked = self.client.check_described(&definition, &start.input).await?;
        Ok(checked.and_then(|input| {
            if !start.tenant.is_empty() {
                limits::name("a tenant", &start.tenant)?;
            }
            if let Some(key) = &start.key {
                limits::name("a key", key)?;
            }
            Ok((definition, input))
        }))
    }

    pub(super) async fn start_run(&self, execution: &mut Execution<'_>, start: &NewStart) -> ActionResult {
        let (definition, input) = self.check_start(start).await??;
        let key = start.key.as_deref();
        execution.details.version = Some(definition.version);
        execution.record.detail = format!("v{}", definition.version);
        let seed = self.check_key(&start.tenant, key).await??;
        if matches!(execution.mode, Mode::Plan) {
            // Predicts the failure of an input that is too large.
            self.encoding()
                .encode("the input", &mut Payload::from_bytes(input.as_bytes()))
                .map_err(ClientError::from)?;
        }
        let run = start_keys::run_id(seed, &start.tenant, &definition.saga, key);
        let record = AuditRecord { run: Some(run), ..execution.proceed()? };
        let (owner, deadline) = self.owner_and_deadline(&definition).await?;
        let priority = start.priority.or(self.declared_priority(&definition).await?);
        let context = start.context.clone();
        let tenant = start.tenant.clone();
        let spec = RunSpec { run, definition, owner, deadline, priority, context, tenant, key, input: &input };
        self.create_run(execution, spec, record).await
    }

    /// Starts a new run in place of `old`. Without an `input`, it uses the stored one, but only if that cannot repeat
    /// an effect. `seen` is the number of earlier restarts that the operator knows of.
    pub(super) async fn restart_run(
        &self,
        execution: &mut Execution<'_>,
        old: RunId,
        input: Option<&str>,
        key: Option<&str>,
        seen: Option<usize>,
    ) -> ActionResult {
        let Some(row) = self.client.store.run(old).await? else { return refuse(Refused::NoSuchRun(old)) };
        // Check the key before counting the restarts. Otherwise a restart in between would look like a key conflict.
        let key_check = self.check_key(&row.tenant, key).await?;
        let run = match seen {
            Some(seen) => identity::restart(old, self.count_restarts(old, seen).await??),
            None => RunId::fresh(),
        };
        let definition = self.client.restart_definition(&row.definition).await?;
        execution.details.version = Some(definition.version);
        let is_unchanged = definition == row.definition;
        let Some(Entry::Started { deadline, parent, inputs, .. }) = self.first_entry(old).await? else {
            return refuse(Refusal::InvalidState("the first entry of its journal cannot be read".to_owned()));
        };
        let derived_key = if input.is_none() && key.is_none() { self.restart_key(&row).await? } else { None };
        let key = key.or(derived_key.as_deref());
        let input = &match input {
            Some(input) if is_unchanged => self.client.check_input(&definition, input).await??,
            Some(input) => self.client.check_described(&definition, input).await??,
            None => self.stored_input(&row, &inputs, &definition).await?,
        };
        if let Some(parent) = parent.map(|parent| parent.run)
            && self.client.store.run(parent).await?.is_some_and(|row| !row.state.is_terminal())
        {
            let message = format!(
                "it is a child of run {parent}, which is open and would ignore the new run: rewind or cancel that run"
            );
            return refuse(Refusal::InvalidState(message));
        }
        if self.client.lacks_codec(old).await? {
            return refuse(Refusal::CodecRequired);
        }
        let context = self.stored_context(old).await?;
        key_check?;
        let record = AuditRecord { detail: RestartLink::To(run).encode(), ..execution.proceed()? };
        let (owner, deadline) =
            if is_unchanged { (row.owner, deadline) } else { self.owner_and_deadline(&definition).await? };
        let priority = self.priority_of(old).await?.or(self.declared_priority(&definition).await?);
        let spec = RunSpec { run, definition, owner, deadline, priority, context, tenant: row.tenant, key, input };
        let created = self.create_run(execution, spec, record.clone()).await;
        if created.is_ok() {
            let backlink =
                AuditRecord { run: Some(run), detail: RestartLink::From(old).encode(), batch: None, ..record };
            drop(self.write(Change::Record, backlink).await?);
        } else if let (Err(Stop::Final(_)), Some(seen)) = (&created, seen) {
            // A concurrent restart may have taken the ID.
            self.count_restarts(old, seen).await?.map_err(Stop::Final)?;
        }
        created
    }

    /// Returns the input of a run byte for byte, if the run may be restarted with it.
    async fn stored_input(&self, old: &RunRow, input: &Payload, definition: &DefinitionRow) -> ActionResult<String> {
        if let Some(reason) = self.client.restart_refusal(old).await? {
            return refuse(Refusal::InvalidState(reason));
        }
        if let Some(reason) = self.predecessor_refusal(old.run).await? {
            return refuse(Refusal::InvalidState(reason));
        }
        if input.plain().is_err() {
            let message = "its input cannot be read here: it needs the codec, or is in the blob store";
            return refuse(Refusal::InvalidState(message.to_owned()));
        }
        // The details of a mismatch could reveal a part of the input.
        let mismatch = || Refusal::InvalidState(format!("its input does not fit the deployed v{}", definition.version));
        if *definition == old.definition {
            let shape = self.client.values(definition).await?.unwrap_or_default().input;
            shape.misfit(input.bytes()).map_err(|_| mismatch())?;
        } else if let Err(refusal) = self.client.for_stored_values().check_described(definition, &input.text()).await? {
            return refuse(if matches!(refusal, Refusal::InvalidInput(_)) { mismatch() } else { refusal });
        }
        Ok(input.text())
    }

    /// Returns the reason why one of the runs that this one has replaced makes a restart unsafe.
    async fn predecessor_refusal(&self, mut run: RunId) -> Result<Option<String>, ClientError> {
        while let Some((earlier, _)) = RestartLink::predecessor(&self.client.accepted_records(run, RESTART).await?) {
            if self.restarts(earlier).await?.len() > 1 {
                let reason =
                    "it replaces a run that was started again more than once, so another run may have done its work";
                return Ok(Some(reason.to_owned()));
            }
            let Some(row) = self.client.store.run(earlier).await? else {
                return Ok(Some("it replaces a run that was removed, whose effects are unknown".to_owned()));
            };
            if let Some(reason) = self.client.restart_refusal(&row).await? {
                return Ok(Some(format!("it replaces a run that is not safe to repeat: {reason}")));
            }
            run = earlier;
        }
        Ok(None)
    }

    /// Returns a key by which people recognize the old run, unless it is too long or taken.
    async fn restart_key(&self, old: &RunRow) -> Result<Option<String>, ClientError> {
        let key = format!("{}.restart", old.key);
        let is_valid = old.key != old.run.to_string() && limits::name("a key", &key).is_ok();
        let is_usable = is_valid && self.check_key(&old.tenant, Some(&key)).await?.is_ok();
        Ok(if is_usable { Some(key) } else { None })
    }

    /// Returns the number of a run's restarts, or a refusal if that number exceeds `seen`.
    async fn count_restarts(&self, run: RunId, seen: usize) -> Checked<usize> {
        let restarts = self.restarts(run).await?;
        if restarts.len() > seen
            && let Some(Restart { run, by, at }) = restarts.last().cloned()
        {
            return Ok(Err(Refusal::AlreadyDone { by, at, what: format!("start again as run {run}") }));
        }
        Ok(Ok(restarts.len()))
    }

    async fn create_run(&self, execution: &Execution<'_>, spec: RunSpec<'_>, record: AuditRecord) -> ActionResult {
        let run = spec.run;
        let begin = Change::Begin(Box::new(spec.into_new_run(self.encoding())?));
        match self.write_decisive(execution, begin, record, Accepted::Started(run)).await? {
            Ok(at) => Ok(ActionOutcome::Started { run, at }),
            Err(Refused::KeyTaken { key, run, .. }) => Err(Stop::Final(self.key_taken(&key, run).await?)),
            Err(refused) => Err(Stop::by_store(refused)),
        }
    }

    /// Checks that a key is free. Returns the seed from which a start with it derives its ID, if any.
    async fn check_key(&self, tenant: &str, key: Option<&str>) -> Checked<Option<Uuid>> {
        let Some(key) = key.filter(|key| limits::name("a key", key).is_ok()) else { return Ok(Ok(None)) };
        if let Some(row) = self.client.store.find(tenant, key).await? {
            return self.key_taken(key, row.run).await.map(Err);
        }
        let registers = self.client.store.key_registers(tenant, key).await?;
        // Check at time zero first, when nothing has expired. If the key is free even then, the clock need not be read.
        if registers.check_key(tenant, key, Timestamp(0)).is_err()
            && let Err(refused) = registers.check_key(tenant, key, self.client.now().await?)
        {
            return Ok(Err(refused.into()));
        }
        Ok(Ok(registers.seed()?))
    }

    async fn key_taken(&self, key: &str, run: RunId) -> Result<Refusal, ClientError> {
        let records = self.client.accepted_records(run, RESTART).await?;
        let origin = RestartLink::predecessor(&records);
        let by = origin.map_or_else(String::new, |(_, record)| format!(" by {}", record.deed.actor.id));
        let at = self.client.store.run(run).await?.map_or_else(String::new, |row| format!(" at {}", row.created));
        let message = format!(
            "the key `{key}` belongs to run {run}, which was started{by}{at}: if you are retrying that start, it \
             already succeeded; for a second run, choose another key"
        );
        Ok(Refusal::KeyTaken { run: Some(run), message })
    }

    async fn priority_of(&self, run: RunId) -> Result<Option<Priority>, ClientError> {
        let entries = self.client.store.journal(run, 0, METADATA_WITHIN).await?;
        Ok(entries.iter().find_map(|entry| priority_in(&entry.kind, entry.step.as_deref())))
    }

    /// Returns the context that a restart of this run inherits.
    async fn stored_context(&self, run: RunId) -> ActionResult<RunContext> {
        let entries = self.client.store.journal(run, 0, METADATA_WITHIN).await.map_err(ClientError::from)?;
        let Some(stored) = entries.iter().find(|entry| entry.kind == "context_set") else {
            return Ok(RunContext::default());
        };
        let restored = self.encoding().read_journal(&*self.client.store, run, stored.sequence - 1, 1).await;
        if let Some(stored) = restored.map_err(ClientError::from)?.first()
            && let Ok(Entry::ContextSet(pairs)) = codec::decode(stored, self.encoding())
            && let Some(context) = RunContext::read(&pairs)
        {
            return Ok(context);
        }
        let message = "its context cannot be read here: it needs the codec, or is in the blob store";
        refuse(Refusal::InvalidState(message.to_owned()))
    }

    async fn first_entry(&self, run: RunId) -> Result<Option<Entry>, ClientError> {
        let entries = self.client.store.journal(run, 0, 1).await?;
        Ok(entries.first().and_then(|first| codec::decode(first, self.encoding()).ok()))
    }
}
