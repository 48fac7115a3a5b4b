//! Adopts runs that began in another system: what you know of them becomes the beginning of a journal, and workers go on from there.
//!
//! The saga's own code runs once, with your evidence in place of its steps. So the journal is one that this code can have written, and nothing is
//! sent outside.

use super::{Engine, UntypedEngine};
use crate::authoring::step_table::{AnyStep, AttemptFuture, AttemptInput};
use crate::authoring::{AttemptCx, DecodeError, RunsOn, SentTo, Signal, Start, Step};
use crate::client::error::{ClientError, ClientFuture};
use crate::client::start::{StartOptions, UntypedStart};
use crate::client::step_view::{self, StepView};
use crate::storage::codec;
use saga_model::decide::{Item, Outcome, RunSummary, State};
use saga_model::definition::StoredDefinition;
use saga_model::journal::{By, Entry, Phase, Run};
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::{RunId, Timestamp};
use saga_store::{Due, LeaseAction, MemoryStore, NewRun, Refused, Store, Write, limits};
use std::collections::VecDeque;
use std::fmt;
use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// How long the saga may take to come to where the evidence ends: nothing outside holds it up.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(10);

/// A run that began in another system, with what you know of it. See [`Engine::adopt`].
#[must_use = "nothing is adopted until that is asked for"]
pub struct Adoption<'a, P, S> {
    engine: &'a Engine<P>,
    untyped: UntypedAdoption,
    saga: PhantomData<fn() -> S>,
}

/// An [`Adoption`] without the types of its saga and its engine.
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
    /// The answer if the operator may not adopt the run.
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

/// What is known of one step.
#[derive(Debug, Clone)]
struct StepEvidence {
    step: &'static str,
    /// Its output; nothing if it was sent and nobody knows what became of it.
    output: Option<Payload>,
    key: String,
    evidence: String,
}

/// The state in which an adopted run would begin.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Adopted {
    /// Its state.
    pub state: State,
    /// What it waits for, if it waits.
    pub why: Option<String>,
    /// The steps that you described, as the run's page would show them.
    pub steps: Vec<StepView>,
}

impl<P: Send + Sync + 'static> Engine<P> {
    /// Prepares the adoption of a run that began in another system. Describe each step with [`Adoption::applied`] or [`Adoption::sent`], in the order
    /// of their calls; look at [`Adoption::dry_run`]; then adopt the run with [`Adoption::by`]. The engine does not send an applied step again.
    ///
    /// Waits and the saga's deadline begin with the adoption.
    pub fn adopt<S: RunsOn<P>>(&self, start: Start<S>) -> Adoption<'_, P, S> {
        Adoption {
            engine: self,
            untyped: UntypedAdoption::new(UntypedStart::of(start), StartOptions::default()),
            saga: PhantomData,
        }
    }
}

impl<P: Send + Sync + 'static, S: RunsOn<P>> Adoption<'_, P, S> {
    /// Sets the tenant of the run; see [`StartRun::tenant`](crate::StartRun::tenant).
    pub fn tenant(mut self, tenant: impl Into<String>) -> Self {
        self.untyped.options.tenant = Some(tenant.into());
        self
    }

    /// Sets the key of the run, so that you cannot adopt it twice. See [`StartRun::key`](crate::StartRun::key).
    pub fn key(mut self, key: impl Into<String>) -> Self {
        self.untyped.options.key = Some(key.into());
        self
    }

    /// The next call of this step took place, and returned `output`. `key` is the key that the other side knows the effect by: the undo gets it from
    /// [`StepCx::effect_key`](crate::authoring::StepCx::effect_key). `evidence` says how you know this, and goes into the audit records.
    pub fn applied<T: Step>(mut self, output: &T::Output, key: impl Into<String>, evidence: impl Into<String>) -> Self {
        let output = Payload::of(output).map(Some);
        self.untyped = self.untyped.with(T::CONTRACT.name, output, key.into(), evidence.into());
        self
    }

    /// The next call of this step was sent under `key`, and nobody knows whether it took place. The engine finds out in the way that the step declares: it
    /// looks the effect up, sends the step again under that key, or opens a review.
    ///
    /// The time for which the other side remembers `key` counts from the adoption. If it may have forgotten the key by now, find the outcome out
    /// yourself. The adoption of a `transactional` step is refused: the database shows whether it took place.
    pub fn sent<T: Step>(mut self, key: impl Into<String>, evidence: impl Into<String>) -> Self {
        if T::CONTRACT.is_transactional() {
            let words = format!(
                "`{}` is `transactional`, so it would run again: check the database, then adopt it as `applied` or leave it out",
                T::CONTRACT.name
            );
            self.untyped.known = Err(Refused::Rejected(words).into());
        }
        self.untyped = self.untyped.with(T::CONTRACT.name, Ok(None), key.into(), evidence.into());
        self
    }

    /// This signal has arrived already.
    pub fn received<M: SentTo<S>>(mut self, message: &M) -> Self {
        match Payload::of(message) {
            Ok(payload) => self.untyped.signals.push((<M as Signal>::NAME, payload)),
            Err(error) => self.untyped.known = Err(error.into()),
        }
        self
    }

    /// Returns the state in which the run would begin, and changes nothing.
    ///
    /// # Errors
    /// When the saga does not reach a step that you described, the evidence does not fit the saga, or the saga cannot start with this input.
    pub async fn dry_run(self) -> Result<Adopted, ClientError> {
        self.untyped.dry_run(self.engine.untyped()).await
    }

    /// Adopts the run: it begins where the evidence ends, and a worker takes it up at once. The audit records name the operator.
    ///
    /// # Errors
    /// As [`Adoption::dry_run`]; and when the store does not answer: then nothing was done.
    pub async fn by<O: Adopter>(self, operator: &O, why: &str) -> Result<Result<RunId, O::Refusal>, ClientError> {
        self.untyped.by(self.engine.untyped(), operator, why).await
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
                let words = format!("say how `{step}` is known: its evidence is empty");
                return Err(Refused::Rejected(words).into());
            }
            known.push(StepEvidence { step, output: output?, key, evidence });
            Ok(known)
        });
        self
    }

    fn dry_run(self, engine: UntypedEngine<'_>) -> ClientFuture<'_, Adopted> {
        Box::pin(async move {
            if let Some(key) = &self.options.key
                && let Some(there) =
                    engine.client.store().find(self.options.tenant.as_deref().unwrap_or_default(), key).await?
            {
                return Err(Refused::KeyTaken { key: key.clone(), run: there.run, other: "beginning" }.into());
            }
            let saga = self.start.saga;
            let (_, run, _) = self.replay_evidence(engine).await?;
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
        why: &'a str,
    ) -> ClientFuture<'a, Result<RunId, O::Refusal>> {
        Box::pin(async move {
            let (new, _, evidence) = self.replay_evidence(engine).await?;
            operator.store_adopted(new, evidence, why).await
        })
    }

    /// Plays the saga against what is known. What it would be stored as, the run as it then is, and the evidence in words.
    async fn replay_evidence(self, engine: UntypedEngine<'_>) -> Result<(NewRun, Run, String), ClientError> {
        let UntypedAdoption { start, options, known, signals } = self;
        let known = known?;
        let begun = start.prepare(options, &Default::default(), Timestamp(0))?;
        let (new, inputs) = (begun.new, begun.run.inputs);
        let (id, store) = (new.run, Arc::new(MemoryStore::new()));
        let told = Arc::new(RemainingEvidence { left: Mutex::new(known.iter().cloned().collect()) });
        let stage = engine.sandbox(store.clone(), &|step| Arc::new(EvidenceStep { step, told: told.clone() }));
        store.commit(vec![Write::Create(new.clone())]).await?.into_iter().collect::<Result<Vec<_>, _>>()?;
        let stage = stage.start().await.map_err(|error| ClientError::Journal(error.to_string()))?;
        for (name, payload) in &signals {
            stage.send_untyped(id, name, payload.clone()).await?;
        }
        let entries = settled(&*store, id, &known, signals.len()).await;
        stage.stop(Duration::ZERO).await;
        let encoding = &engine.client.encoding();
        let mut adopted: Option<Run> = None;
        let mut encoded = Vec::new();
        let (mut told, mut received) = (known.iter(), 0);
        // Whether the body has reached a call that the workers have to make.
        let mut is_beyond = false;
        for (at, mut entry) in entries? {
            is_beyond |= match &entry {
                Entry::StepIntended { child, .. } => child.is_some() || told.len() == 0,
                other => matches!(other, Entry::BeganAgain { .. } | Entry::Detached { .. }),
            };
            let is_adopted = |call| adopted.as_ref().is_some_and(|run| run.step(call).is_some());
            match &mut entry {
                // In branches, the result of a known step may come after that call.
                Entry::StepDone { call, by, .. } if is_adopted(*call) => *by = By::Person,
                _ if is_beyond => continue,
                Entry::StepIntended { step, key, worker, .. } if let Some(known) = told.next() => {
                    // The tests of this workspace have all features, and no debug assertions.
                    if cfg!(any(debug_assertions, feature = "simulate")) {
                        assert_eq!(known.step, step.as_str());
                    }
                    (*key, *worker) = (Some(known.key.clone()), None);
                }
                // The hand's own, behind a step of which nothing more is known.
                Entry::AttemptStarted { .. } | Entry::AttemptFailed { .. } | Entry::AttemptDeferred { .. } => continue,
                Entry::SignalReceived { signal, .. } => {
                    (*signal, received) = (Item::adopted_number(*signal), received + 1)
                }
                _ => {}
            }
            match &mut adopted {
                Some(run) => run.apply(&entry, at).map_err(|broken| ClientError::Journal(broken.to_string()))?,
                None => {
                    adopted =
                        Some(Run::begin(id, &entry, at).map_err(|broken| ClientError::Journal(broken.to_string()))?)
                }
            }
            encoded.push(codec::encode(&mut entry, adopted.as_ref(), encoding).map_err(ClientError::Journal)?);
        }
        if let Some(unused) = told.next().map(|known| known.step).or(signals.get(received).map(|(name, _)| *name)) {
            return Err(ClientError::Journal(format!(
                "`{unused}` comes after a call that cannot be adopted: a child, a detached start, the next turn, or a step \
                 without evidence"
            )));
        }
        let run = adopted.ok_or_else(|| ClientError::Journal("the saga does not begin".to_owned()))?;
        let mut inputs = inputs;
        encoding.encode("the input", &mut inputs)?;
        let new = NewRun {
            input_digest: crate::storage::new_run::input_digest(encoding, &inputs),
            input_size: crate::storage::encoding::Encoding::stored_size(&inputs),
            entries: encoded,
            head: RunSummary::of(&run),
            then: LeaseAction::Release(Due::Now),
            ..new
        };
        let evidence: Vec<String> =
            known.iter().map(|known| format!("{} ({}): {}", known.step, known.key, known.evidence)).collect();
        Ok((new, run, evidence.join("; ")))
    }
}

/// Waits until everything that is known is in the journal, and nothing more can be.
async fn settled(
    store: &dyn Store,
    id: RunId,
    known: &[StepEvidence],
    signals: usize,
) -> Result<Vec<(Timestamp, Entry)>, ClientError> {
    let until = Instant::now() + REPLAY_TIMEOUT;
    let (mut before, applied) = (0, known.iter().filter(|known| known.output.is_some()).count());
    loop {
        let row = store.run(id).await?;
        let stored = store.journal(id, 0, limits::LONGEST_BATCH).await?;
        let entries: Result<Vec<(Timestamp, Entry)>, _> =
            stored.iter().map(|stored| Ok((stored.at, codec::decode(stored, &Default::default())?))).collect();
        let entries =
            entries.map_err(|broken: saga_model::journal::Broken| ClientError::Journal(broken.to_string()))?;
        let count = |is: &dyn Fn(&Entry) -> bool| entries.iter().filter(|(_, entry)| is(entry)).count();
        let called = entries.iter().filter_map(|(_, entry)| match entry {
            Entry::StepIntended { step, .. } => Some(step),
            _ => None,
        });
        if let Some((called, known)) = called.zip(known).find(|(called, known)| *called != known.step) {
            return Err(ClientError::Journal(format!(
                "the saga calls `{called}` where the evidence is about `{}`: say what is known in the order of the calls",
                known.step
            )));
        }
        let failed = entries.iter().find_map(|(_, entry)| match entry {
            // A step of which nothing is known takes as long as it may.
            Entry::AttemptFailed { report, .. } if report.code.as_deref() != Some("timed_out") => {
                Some(report.message.clone())
            }
            Entry::ReviewOpened { last, .. } => Some(last.message.clone()),
            _ => None,
        });
        if let Some(failed) = failed {
            return Err(ClientError::Journal(format!("what is known does not fit the saga: {failed}")));
        }
        let all = count(&|entry| matches!(entry, Entry::StepDone { .. })) == applied
            && count(&|entry| matches!(entry, Entry::StepIntended { .. })) >= known.len()
            && count(&|entry| matches!(entry, Entry::SignalReceived { .. })) == signals;
        // Twice the same: the saga has come as far as it can.
        if all && stored.len() == before {
            return Ok(entries);
        }
        before = stored.len();
        let ended = row.is_some_and(|row| row.state.is_terminal());
        if Instant::now() > until || (ended && !all) {
            let steps: Vec<&str> = known.iter().map(|known| known.step).collect();
            return Err(ClientError::Journal(format!(
                "with this input and these signals the saga does not call all of {} in this order",
                steps.join(", ")
            )));
        }
        tokio::time::sleep(Duration::from_millis(30)).await;
    }
}

/// What is known and was not asked for yet.
#[derive(Debug)]
struct RemainingEvidence {
    left: Mutex<VecDeque<StepEvidence>>,
}

/// Stands in a step's place and says what is known.
struct EvidenceStep {
    step: Arc<dyn AnyStep>,
    told: Arc<RemainingEvidence>,
}

impl AnyStep for EvidenceStep {
    fn contract(&self) -> &'static saga_model::contract::StepContract {
        self.step.contract()
    }

    fn can_read(&self, run: RunId, material: &AttemptInput) -> Result<(), DecodeError> {
        self.step.can_read(run, material)
    }

    fn can_be_output(&self, output: &Payload) -> Result<(), PayloadError> {
        self.step.can_be_output(output)
    }

    fn attempt(&self, phase: Phase, _cx: AttemptCx, _material: AttemptInput) -> AttemptFuture {
        let mut left = self.told.left.lock().unwrap_or_else(PoisonError::into_inner);
        let is_next = phase == Phase::Forward && left.front().is_some_and(|known| known.step == self.contract().name);
        let output = if is_next { left.pop_front().and_then(|known| known.output) } else { None };
        drop(left);
        Box::pin(async move {
            match output {
                Some(output) => Ok(Outcome::Done(output).into()),
                // Here the evidence ends.
                None => std::future::pending().await,
            }
        })
    }
}
