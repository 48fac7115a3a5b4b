//! Adoption: importing runs that started in another system. The caller supplies *evidence*: the steps that were already
//! sent, and their outputs if known. It becomes the first entries of a journal, from which workers continue.
//!
//! The saga's body runs once in a sandbox, where each step returns its evidence instead of executing. The journal is
//! therefore one that the body could have written, and no request is sent.

use super::{Engine, UntypedEngine};
use crate::authoring::step_table::{AnyStep, AttemptFuture, AttemptInput, StepTable};
use crate::authoring::{AttemptCx, DecodeError, Identity, RunsOn, SentTo, Signal, Start, Step, check_signal_type};
use crate::client::error::{ClientError, ClientFuture};
use crate::client::start::{StartOptions, UntypedStart};
use crate::client::step_view::{self, StepView};
use crate::encoding::Encoding;
use crate::storage::{codec, new_run};
use crate::sync::Mutex;
use saga_model::decide::{Item, Outcome, RunSummary, State};
use saga_model::definition::StoredDefinition;
use saga_model::exchange::Code;
use saga_model::journal::{By, Entry, Phase, Run};
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::{RunId, Timestamp};
use saga_store::{Due, LeaseAction, MemoryStore, NewEntry, NewRun, Refused, Store, Write, limits};
use std::collections::VecDeque;
use std::fmt;
use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The time limit for replaying the evidence. The replay does no I/O.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(10);

/// A builder that imports a run from another system. See [`Engine::adopt`].
///
/// Describe the steps in call order. The engine rejects steps that the saga would not call in that order. A step that
/// you omit counts as never sent, so the run sends it under a new idempotency key. Waits and the deadline start over.
///
/// Children and detached runs cannot be adopted, so you can describe only the steps before the first of them.
#[must_use = "an adoption does nothing until you call `by` or `dry_run`"]
pub struct Adoption<'a, P, S> {
    engine: &'a Engine<P>,
    untyped: UntypedAdoption,
    saga: PhantomData<fn() -> S>,
}

/// A type-erased [`Adoption`].
pub struct UntypedAdoption {
    start: UntypedStart,
    options: StartOptions,
    known: Result<Vec<StepEvidence>, ClientError>,
    signals: Vec<(&'static str, Payload)>,
}

impl<P, S> fmt::Debug for Adoption<'_, P, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Adoption").field("key", &self.untyped.options.key).finish_non_exhaustive()
    }
}

/// The operator who authorizes an [`Adoption`]. It is implemented for `Operator`, and for pointers to one.
pub trait Adopter: Sync {
    /// The error if the operator is not allowed to adopt the run.
    type Refusal;

    /// Checks the operator's permission, and stores the run together with its audit record.
    #[doc(hidden)]
    fn store_adopted<'a>(
        &'a self,
        run: NewRun,
        evidence: String,
        reason: &'a str,
    ) -> ClientFuture<'a, Result<RunId, Self::Refusal>>;
}

impl<P: Deref<Target: Adopter> + Sync> Adopter for P {
    type Refusal = <P::Target as Adopter>::Refusal;

    fn store_adopted<'a>(
        &'a self,
        run: NewRun,
        evidence: String,
        reason: &'a str,
    ) -> ClientFuture<'a, Result<RunId, Self::Refusal>> {
        (**self).store_adopted(run, evidence, reason)
    }
}

/// The caller's evidence about one step.
#[derive(Debug, Clone)]
struct StepEvidence {
    step: &'static str,
    /// `None` if the step was sent and its outcome is unknown.
    output: Option<Payload>,
    key: String,
    evidence: String,
}

/// The result of running a saga against the evidence.
struct Replayed {
    /// The run to store.
    new: NewRun,
    /// The state that its journal folds to.
    run: Run,
    /// The text for the audit record.
    evidence: String,
}

/// The state in which an adopted run would start, returned by [`Adoption::dry_run`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Adopted {
    /// The run's position in its lifecycle.
    pub state: State,
    /// The reason that the run would wait, if any.
    pub why: Option<String>,
    /// The steps that you described, as the console would show them.
    pub steps: Vec<StepView>,
}

impl<P: Send + Sync + 'static> Engine<P> {
    /// Prepares to adopt a run that started in another system.
    ///
    /// Describe each step in call order with [`Adoption::applied`] or [`Adoption::sent`], preview the result with
    /// [`Adoption::dry_run`], and then adopt the run with [`Adoption::by`]. The engine does not repeat an applied step.
    ///
    /// Waits and the saga's deadline are measured from the time of the adoption.
    pub fn adopt<S: RunsOn<P>>(&self, start: Start<S>) -> Adoption<'_, P, S> {
        let untyped = UntypedAdoption::new(UntypedStart::of(start), StartOptions::default());
        Adoption { engine: self, untyped, saga: PhantomData }
    }
}

impl<P: Send + Sync + 'static, S: RunsOn<P>> Adoption<'_, P, S> {
    /// Sets the tenant of the run; see [`StartRun::tenant`](crate::StartRun::tenant).
    pub fn tenant(mut self, tenant: impl Into<String>) -> Self {
        self.untyped.options.tenant = Some(tenant.into());
        self
    }

    /// Sets the run key, so that a repeated adoption is rejected with the ID of the existing run. See
    /// [`StartRun::key`](crate::StartRun::key).
    pub fn key(mut self, key: impl Into<String>) -> Self {
        self.untyped.options.key = Some(key.into());
        self
    }

    /// Adds a value to the run's context; see [`StartRun::context`](crate::StartRun::context).
    pub fn context(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.untyped.options.context.insert(name, value);
        self
    }

    /// Records that the next call, of the step `T`, succeeded with `output`.
    ///
    /// `key` is the key by which the remote service knows the effect. The undo gets it from
    /// [`StepCx::effect_key`](crate::authoring::StepCx::effect_key). Every form of the effect's key is then this
    /// text. `evidence` explains how you know, and is stored in the audit record.
    pub fn applied<T: Step>(mut self, output: &T::Output, key: impl Into<String>, evidence: impl Into<String>) -> Self {
        self.check_step::<T>();
        let output = Payload::of(output).map(Some);
        self.untyped = self.untyped.with(T::CONTRACT.name, output, key.into(), evidence.into());
        self
    }

    /// Records that the next call, of the step `T`, was sent under `key` with an unknown outcome.
    ///
    /// The engine resolves the outcome as the step declares: it runs the check, retries under that key, or opens a
    /// review. The remote service remembers `key` for a limited time, which the engine assumes to start at the
    /// adoption. If the service may already have forgotten the key, determine the outcome yourself.
    ///
    /// The adoption is refused if the step is `transactional`: look up its outcome in your database instead.
    pub fn sent<T: Step>(mut self, key: impl Into<String>, evidence: impl Into<String>) -> Self {
        self.check_step::<T>();
        if T::CONTRACT.writes_in_a_transaction() {
            let message = format!(
                "`{}` is `transactional`, so it would run again: check the database, then adopt it as `applied` or leave it out",
                T::CONTRACT.name
            );
            self.untyped.known = Err(Refused::Rejected(message).into());
        }
        self.untyped = self.untyped.with(T::CONTRACT.name, Ok(None), key.into(), evidence.into());
        self
    }

    /// Refuses the adoption if the saga calls another step with the name of `T`.
    fn check_step<T: Step>(&mut self) {
        let given = Identity::of::<T>(T::CONTRACT.name);
        let mut table = StepTable::new();
        S::register(&mut table);
        if let Err(clash) = table.types.steps.iter().try_for_each(|called| given.check_apart(*called, "step")) {
            self.untyped.known = Err(clash.into());
        }
    }

    /// Records that the run has already received this signal.
    pub fn received<M: SentTo<S>>(mut self, message: &M) -> Self {
        if let Err(clash) = check_signal_type::<S, M>() {
            self.untyped.known = Err(clash.into());
        }
        match Payload::of(message) {
            Ok(payload) => self.untyped.signals.push((<M as Signal>::NAME, payload)),
            Err(error) => self.untyped.known = Err(error.into()),
        }
        self
    }

    /// Returns the state in which the run would start, without changing anything.
    ///
    /// # Errors
    /// Fails if the saga does not reach a step that you described, the evidence does not match the saga, or the saga
    /// cannot start with this input.
    pub async fn dry_run(self) -> Result<Adopted, ClientError> {
        self.untyped.dry_run(self.engine.untyped()).await
    }

    /// Adopts the run on behalf of `operator`, who is named in the audit record. A worker then continues the run from
    /// where the evidence ends.
    ///
    /// # Errors
    /// Fails like [`Adoption::dry_run`], or if the store is unavailable. In both cases nothing is stored.
    pub async fn by<O: Adopter>(self, operator: &O, reason: &str) -> Result<Result<RunId, O::Refusal>, ClientError> {
        self.untyped.by(self.engine.untyped(), operator, reason).await
    }
}

impl UntypedAdoption {
    /// Creates an adoption without any evidence.
    pub fn new(start: UntypedStart, options: StartOptions) -> Self {
        UntypedAdoption { start, options, known: Ok(Vec::new()), signals: Vec::new() }
    }

    /// Adds the evidence for the next step. `output` is `None` if the step's outcome is unknown.
    pub fn with(
        mut self,
        step: &'static str,
        output: Result<Option<Payload>, PayloadError>,
        key: String,
        evidence: String,
    ) -> Self {
        self.known = self.known.and_then(|mut known| {
            limits::name("the key under which a step was sent", &key)?;
            if evidence.trim().is_empty() {
                let message = format!("the evidence is empty: say how the outcome of `{step}` is known");
                return Err(Refused::Rejected(message).into());
            }
            known.push(StepEvidence { step, output: output?, key, evidence });
            Ok(known)
        });
        self
    }

    fn dry_run(self, engine: UntypedEngine<'_>) -> ClientFuture<'_, Adopted> {
        Box::pin(async move {
            if let Some(key) = &self.options.key
                && let Some(existing) =
                    engine.client.store().find(self.options.tenant.as_deref().unwrap_or_default(), key).await?
            {
                return Err(Refused::KeyTaken { key: key.clone(), run: existing.run, other: "beginning" }.into());
            }
            let saga = self.start.saga;
            let Replayed { run, .. } = self.replay_evidence(engine).await?;
            let RunSummary { state, why, .. } = RunSummary::of(&run);
            let steps = step_view::steps(&run, Some(&StoredDefinition::of(saga)));
            Ok(Adopted { state, why, steps })
        })
    }

    /// Replays the evidence, and stores the run on behalf of `operator`.
    pub fn by<'a, O: Adopter>(
        self,
        engine: UntypedEngine<'a>,
        operator: &'a O,
        reason: &'a str,
    ) -> ClientFuture<'a, Result<RunId, O::Refusal>> {
        Box::pin(async move {
            let Replayed { new, evidence, .. } = self.replay_evidence(engine).await?;
            operator.store_adopted(new, evidence, reason).await
        })
    }

    /// Runs the saga against the evidence, and builds the run to store from the resulting journal.
    async fn replay_evidence(self, engine: UntypedEngine<'_>) -> Result<Replayed, ClientError> {
        let UntypedAdoption { start, options, known, signals } = self;
        let known = known?;
        let has_once = engine.worker.shared.registry.serving(start.saga).is_some_and(|saga| !saga.once.is_empty());
        let prepared = start.on(engine.client)?.prepare(options, &Encoding::default(), Timestamp(0))?;
        let new = prepared.new;
        let mut inputs = prepared.run.inputs;
        let entries = run_in_sandbox(&engine, new.clone(), &known, &signals).await?;
        let encoding = engine.client.encoding();
        let copy = JournalCopy { id: new.run, known: &known, signals: &signals, has_once, encoding };
        let (run, encoded) = copy.make(entries)?;
        encoding.encode("the input", &mut inputs)?;
        let new = NewRun {
            input_digest: new_run::input_digest(encoding, &inputs),
            input_size: Encoding::stored_size(&inputs),
            entries: encoded,
            head: RunSummary::of(&run),
            then: LeaseAction::Release(Due::Now),
            ..new
        };
        let evidence: Vec<String> =
            known.iter().map(|known| format!("{} ({}): {}", known.step, known.key, known.evidence)).collect();
        Ok(Replayed { new, run, evidence: evidence.join("; ") })
    }
}

/// Runs the body in a sandbox: an engine on a memory store, whose steps return their evidence. Returns the journal.
async fn run_in_sandbox(
    engine: &UntypedEngine<'_>,
    new: NewRun,
    known: &[StepEvidence],
    signals: &[(&'static str, Payload)],
) -> Result<Vec<(Timestamp, Entry)>, ClientError> {
    let id = new.run;
    let store = Arc::new(MemoryStore::new());
    let remaining = Arc::new(Mutex::new(VecDeque::from(known.to_vec())));
    let sandbox = engine.sandbox(store.clone(), &|step| Arc::new(EvidenceStep { step, remaining: remaining.clone() }));
    store.commit(vec![Write::Create(new)]).await?.into_iter().collect::<Result<Vec<_>, _>>()?;
    let sandbox = sandbox.start().await.map_err(journal_error)?;
    for (name, payload) in signals {
        sandbox.post(sandbox.signal_item(id, name, payload.clone(), None)?).await?;
    }
    let entries = await_replay(&*store, id, known, signals.len()).await;
    sandbox.stop(Duration::ZERO).await;
    entries
}

/// The information with which the sandbox's journal is turned into that of the adopted run.
struct JournalCopy<'a> {
    id: RunId,
    known: &'a [StepEvidence],
    signals: &'a [(&'static str, Payload)],
    /// Whether the saga has a step with `once`.
    has_once: bool,
    encoding: &'a Encoding,
}

impl JournalCopy<'_> {
    /// Copies the entries up to the end of the evidence, with the keys that the other system used. Returns the state of
    /// the run, and the encoded entries.
    fn make(self, entries: Vec<(Timestamp, Entry)>) -> Result<(Run, Vec<NewEntry>), ClientError> {
        let JournalCopy { id, known, signals, has_once, encoding } = self;
        let mut adopted: Option<Run> = None;
        let mut encoded = Vec::new();
        let mut remaining = known.iter();
        let mut received = 0;
        // Whether the body has reached a call that the workers have to make.
        let mut is_past_evidence = false;
        for (at, mut entry) in entries {
            is_past_evidence |= match &entry {
                Entry::StepIntended { child, .. } => child.is_some() || remaining.len() == 0,
                // If the saga has `once` steps, leave its end to a worker, which first claims their business keys.
                Entry::Ended { .. } => has_once,
                other => matches!(other, Entry::BeganAgain { .. } | Entry::Detached { .. }),
            };
            let is_adopted = |call| adopted.as_ref().is_some_and(|run| run.step(call).is_some());
            match &mut entry {
                // With branches, an adopted step may complete after the first call that has no evidence. Keep its
                // result.
                Entry::StepDone { call, by, .. } if is_adopted(*call) => *by = By::Person,
                _ if is_past_evidence => continue,
                Entry::StepIntended { step, key, worker, .. } if let Some(known) = remaining.next() => {
                    debug_assert_eq!(known.step, step.as_str());
                    *key = Some(known.key.clone());
                    *worker = None;
                }
                // Drop the attempts that the sandbox made for a step with an unknown outcome.
                Entry::AttemptStarted { .. } | Entry::AttemptFailed { .. } | Entry::AttemptDeferred { .. } => continue,
                Entry::SignalReceived { signal, .. } => {
                    *signal = Item::adopted_number(*signal);
                    received += 1;
                }
                _ => {}
            }
            match &mut adopted {
                Some(run) => run.apply(&entry, at).map_err(journal_error)?,
                None => adopted = Some(Run::begin(id, &entry, at).map_err(journal_error)?),
            }
            encoded.push(codec::encode(&mut entry, adopted.as_ref(), encoding).map_err(ClientError::Journal)?);
        }
        // Every step and signal that the caller described must be in the copy.
        let unused_step = remaining.next().map(|known| known.step);
        let unused_signal = signals.get(received).map(|(name, _)| *name);
        if let Some(unused) = unused_step.or(unused_signal) {
            return Err(ClientError::Journal(format!(
                "`{unused}` comes after a call that cannot be adopted: a child, a detached start, the next turn, or a step \
                 without evidence"
            )));
        }
        let run = adopted.ok_or_else(|| journal_error("the saga does not begin"))?;
        Ok((run, encoded))
    }
}

fn journal_error(error: impl ToString) -> ClientError {
    ClientError::Journal(error.to_string())
}

/// Waits until all evidence is in the sandbox's journal and the journal has stopped growing.
async fn await_replay(
    store: &dyn Store,
    id: RunId,
    known: &[StepEvidence],
    signals: usize,
) -> Result<Vec<(Timestamp, Entry)>, ClientError> {
    let deadline = Instant::now() + REPLAY_TIMEOUT;
    let mut previous_len = 0;
    let applied = known.iter().filter(|known| known.output.is_some()).count();
    loop {
        let row = store.run(id).await?;
        let stored = store.journal(id, 0, limits::LONGEST_BATCH).await?;
        let decoded: Vec<Entry> =
            codec::decode_all(&stored, &Encoding::default()).collect::<Result<_, _>>().map_err(journal_error)?;
        let entries = Vec::from_iter(stored.iter().map(|stored| stored.at).zip(decoded));
        let count = |is: &dyn Fn(&Entry) -> bool| entries.iter().filter(|(_, entry)| is(entry)).count();
        check_call_order(&entries, known)?;
        check_no_failure(&entries)?;
        let has_all_evidence = count(&|entry| matches!(entry, Entry::StepDone { .. })) == applied
            && count(&|entry| matches!(entry, Entry::StepIntended { .. })) >= known.len()
            && count(&|entry| matches!(entry, Entry::SignalReceived { .. })) == signals;
        // The journal has not grown since the last poll, so the saga cannot get any further.
        if has_all_evidence && stored.len() == previous_len {
            return Ok(entries);
        }
        previous_len = stored.len();
        let has_ended_early = !has_all_evidence && row.is_some_and(|row| row.state.is_terminal());
        if Instant::now() > deadline || has_ended_early {
            let steps: Vec<&str> = known.iter().map(|known| known.step).collect();
            return Err(ClientError::Journal(format!(
                "with this input and these signals the saga does not call all of {} in this order",
                steps.join(", ")
            )));
        }
        tokio::time::sleep(Duration::from_millis(30)).await;
    }
}

/// Fails if the body calls its steps in another order than the evidence lists them.
fn check_call_order(entries: &[(Timestamp, Entry)], known: &[StepEvidence]) -> Result<(), ClientError> {
    let called = entries.iter().filter_map(|(_, entry)| match entry {
        Entry::StepIntended { step, .. } => Some(step),
        _ => None,
    });
    if let Some((called, known)) = called.zip(known).find(|(called, known)| *called != known.step) {
        return Err(ClientError::Journal(format!(
            "the saga calls `{called}` where the evidence is about `{}`: list the evidence in call order",
            known.step
        )));
    }
    Ok(())
}

/// Fails if an attempt has failed in the sandbox, or a review has opened.
fn check_no_failure(entries: &[(Timestamp, Entry)]) -> Result<(), ClientError> {
    let failed = entries.iter().find_map(|(_, entry)| match entry {
        // A step without evidence never returns, so its timeout is expected.
        Entry::AttemptFailed { report, .. } if Code::of(report) != Some(Code::TimedOut) => Some(report.message.clone()),
        Entry::ReviewOpened { last, .. } => Some(last.message.clone()),
        _ => None,
    });
    if let Some(failed) = failed {
        return Err(ClientError::Journal(format!("the evidence does not fit the saga: {failed}")));
    }
    Ok(())
}

/// Replaces a step in the sandbox, and returns its evidence.
struct EvidenceStep {
    step: Arc<dyn AnyStep>,
    /// The evidence that no step has consumed yet.
    remaining: Arc<Mutex<VecDeque<StepEvidence>>>,
}

impl AnyStep for EvidenceStep {
    fn contract(&self) -> &'static saga_model::contract::StepContract {
        self.step.contract()
    }

    fn can_read(&self, run: RunId, input: &AttemptInput) -> Result<(), DecodeError> {
        self.step.can_read(run, input)
    }

    fn can_be_output(&self, output: &Payload) -> Result<(), PayloadError> {
        self.step.can_be_output(output)
    }

    fn attempt(&self, phase: Phase, _cx: AttemptCx, _input: AttemptInput) -> AttemptFuture {
        let mut left = self.remaining.lock();
        let is_next = phase == Phase::Forward && left.front().is_some_and(|known| known.step == self.contract().name);
        let output = if is_next { left.pop_front().and_then(|known| known.output) } else { None };
        drop(left);
        Box::pin(async move {
            match output {
                Some(output) => Ok(Outcome::Done(output).into()),
                // The evidence ends here.
                None => std::future::pending().await,
            }
        })
    }
}
