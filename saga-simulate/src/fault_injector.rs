//! The fault injector between the engine and a step: it lets attempts fail, get lost and come late, and holds each to its rules.
//!
//! Decides what may happen around an attempt, by the step's declared class. The step itself is the user's own code, or its
//! declared output.

use super::choice::Choice;
use super::events::{self, reports};
use super::invariants::limits;
use super::record::Generation;
use super::reduction;
use super::stage::Stage;
use super::store::SimulatedStore;
use super::verdict;
use saga_engine::authoring::step::Commit;
use saga_engine::authoring::step_table::{AnyStep, AttemptFuture, AttemptInput, AttemptResult, UNRECORDABLE};
use saga_engine::authoring::{AttemptCx, DecodeError, FailureReport, Found};
use saga_engine::runtime::body::catch_async_panic;
use saga_model::contract::duration::LONGEST;
use saga_model::contract::{Class, Idempotency, Reversibility, StepContract};
use saga_model::decide::Outcome;
use saga_model::journal::Phase;
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::{CallNumber, RunId};
use std::sync::Arc;
use std::time::Duration;

/// Longer than whatever goes on beside it on a good day.
const SLOW: Duration = Duration::from_millis(1);

/// How late an effect comes where no settle window says what is possible.
const LATE: Duration = Duration::from_secs(1);

/// How long an attempt keeps its place at a limit while other runs compete for it, so that they have to wait.
const CONGESTED: Duration = Duration::from_secs(10);

const OTHER_FORM: &str = ": check that it does not use the key in another form than the step";

/// What a step gives where the user's own code does not run.
pub(crate) type Declared = Arc<dyn Fn() -> Result<Payload, PayloadError> + Send + Sync>;

pub(crate) struct FaultInjector {
    pub(crate) step: Arc<dyn AnyStep>,
    pub(crate) stage: Arc<Stage>,
    pub(crate) worker: u32,
    pub(crate) generation: Generation,
    pub(crate) declared: Option<Declared>,
}

impl AnyStep for FaultInjector {
    fn contract(&self) -> &'static StepContract {
        self.step.contract()
    }

    fn can_read(&self, run: RunId, material: &AttemptInput) -> Result<(), DecodeError> {
        self.step.can_read(run, material)
    }

    fn can_be_output(&self, output: &Payload) -> Result<(), PayloadError> {
        self.step.can_be_output(output)
    }

    fn attempt(&self, phase: Phase, cx: AttemptCx, material: AttemptInput) -> AttemptFuture {
        let injector = FaultInjector {
            step: self.step.clone(),
            stage: self.stage.clone(),
            worker: self.worker,
            generation: self.generation,
            declared: self.declared.clone(),
        };
        Box::pin(async move {
            let (director, worker, run, call) = (injector.stage.director.clone(), injector.worker, cx.run, cx.call);
            director.begins(injector.contract().name, run, call);
            let attempted = injector.perform(phase, cx, material).await?;
            director.ends(worker, run, call, &attempted.outcome);
            Ok(attempted)
        })
    }
}

impl FaultInjector {
    async fn perform(self, phase: Phase, cx: AttemptCx, material: AttemptInput) -> Result<AttemptResult, DecodeError> {
        let (stage, worker, contract) = (self.stage.clone(), self.worker, self.contract());
        stage.director.gate(worker).await;
        let what = match phase {
            Phase::Forward => "runs",
            Phase::Check => "checks",
            Phase::Undo => "undoes",
        };
        let place = format!("worker {worker} {what} {} ({}), attempt {}", contract.name, cx.call, cx.attempt);
        if stage.director.is_new_ground()
            && let Some(fault) = verdict::before(&stage, contract, phase, &cx).await
        {
            stage.director.fault(format!("{place}: {fault}"));
        }
        let _at_its_limit = if stage.has_events { self.travel(phase, &cx).await } else { None };
        if !events::is_explored(&stage, cx.run) {
            return self.act(phase, cx, material).await;
        }
        let state = match stage.director.asks_for_the_state() {
            true => stage.state(cx.run, &format!("{what} {}", cx.call), &[]).await,
            false => 0,
        };
        let lost =
            |class, words: &str| Ok(Outcome::Failed(FailureReport::internal(class, "simulated", words), None).into());
        let mut options = options(contract, phase);
        options.extend(self.may_lag(phase, &cx).await.then_some(Choice::Lags));
        if stage.goes_on_beside(cx.run, cx.call).await {
            options.insert(1, Choice::Slow);
        }
        let must_not_repeat = phase == Phase::Forward && contract.idempotency == Idempotency::NotIdempotent;
        if !contract.is_transactional() && reduction::may_disconnect(&stage, must_not_repeat) {
            options.push(Choice::Disconnect);
        }
        if stage.has_events && cx.blobs.is_some() && self.declared.is_none() {
            options.push(Choice::BlobStoreFails);
        }
        reduction::faults_of_an_attempt(&stage, &mut options);
        let choice = stage.director.at(place, options, state).await;
        if !choice.is_free() {
            stage.director.disturbs((cx.run, cx.call, phase));
        }
        if matches!(choice, Choice::DieBefore | Choice::DieAfter) {
            stage.lose_a_worker();
        }
        if matches!(choice, Choice::Transient | Choice::Refused | Choice::RequestLost | Choice::DieBefore) {
            self.note_request(phase, (cx.run, cx.call), &cx.effect_key, None);
        }
        match choice {
            Choice::Slow => {
                tokio::time::sleep(SLOW).await;
                self.act(phase, cx, material).await
            }
            Choice::Transient => lost(Class::Transient, "try again"),
            Choice::Refused => lost(Class::Refused, "refused"),
            Choice::RequestLost => lost(Class::Unknown, "the request was lost"),
            Choice::Pending => Ok(Outcome::Found(Found::Pending).into()),
            Choice::Lags => Ok(Outcome::Found(Found::NotApplied).into()),
            Choice::CannotTell => Ok(Outcome::Found(Found::CannotTell).into()),
            Choice::DieBefore => stage.director.die(worker).await,
            Choice::DieAfter => {
                let _ = self.act(phase, cx, material).await;
                stage.director.die(worker).await
            }
            Choice::Disconnect => {
                let attempted = self.act(phase, cx, material).await;
                // The worker drops the attempt when its lease ends.
                stage.disconnect(worker).await;
                attempted
            }
            Choice::BlobStoreFails => {
                cx.blobs.iter().for_each(|blobs| blobs.simulate_outage());
                self.act(phase, cx, material).await
            }
            Choice::ReplyLost => {
                self.act(phase, cx, material).await?;
                lost(Class::Unknown, "the reply was lost")
            }
            Choice::Late => {
                let late = contract.verification.map_or(LATE, |verification| verification.settle / 2);
                let key = stage.world.sent_as(&cx.effect_key);
                stage.world.under_way(&key);
                tokio::spawn(async move {
                    tokio::time::sleep(late).await;
                    self.stage.world.arrives(&key);
                    let _ = self.act(phase, cx, material).await;
                    if self.stage.has_events {
                        self.stage.change();
                        self.stage.director.happened.notify_one();
                    }
                });
                lost(Class::Unknown, "it takes its time")
            }
            _ => self.act(phase, cx, material).await,
        }
    }

    /// The request is on its way to the other side. Returns its place at the step's limit.
    async fn travel(&self, phase: Phase, cx: &AttemptCx) -> Option<limits::UnderWay> {
        let (stage, contract) = (&self.stage, self.contract());
        let limit = stage.with_run(cx.run, |run| stage.limit_of(run, contract.name)).await.ok().flatten();
        // Old workers may not know the limit.
        let limit = limit.filter(|_| self.generation == Generation::New);
        let under_way = limit.map(|limit| limits::begin(stage, limit, self.worker));
        let is_congested = limit.is_some() && phase == Phase::Forward && !stage.record().competitors.is_empty();
        tokio::time::sleep(if is_congested { CONGESTED.min(contract.timeout / 2) } else { reports::LATENCY }).await;
        under_way
    }

    fn note_request(&self, phase: Phase, call: (RunId, CallNumber), key: &str, outcome: Option<&Outcome>) {
        let contract = self.contract();
        if self.stage.has_events && phase == Phase::Forward && !contract.is_read_only() && !contract.is_transactional()
        {
            reports::note_request(&self.stage, call, &self.stage.world.sent_as(key), outcome);
        }
    }

    /// Whether a lookup may not see an effect that is there: within the settle window; or at any time where a step that must not be sent twice says of
    /// none.
    async fn may_lag(&self, phase: Phase, cx: &AttemptCx) -> bool {
        let (contract, stage) = (self.contract(), &self.stage);
        let (Phase::Check, Some(verification)) = (phase, contract.verification) else { return false };
        let since = stage.with_run(cx.run, |run| run.step(cx.call).and_then(|step| step.doubt)).await.ok().flatten();
        // A commit that follows a jump of the clock has the new time, but its request was sent long before.
        let since = since.filter(|since| Some(*since) > stage.record().jumped_to);
        let in_time = || since.is_some_and(|since| stage.now() < since.plus(verification.settle));
        let unsaid = !verification.declares_settle() && contract.idempotency == Idempotency::NotIdempotent;
        stage.world.has_effect(&stage.world.sent_as(&cx.effect_key)) && (unsaid || in_time())
    }

    /// Something is wrong with the code of the step, of its undo or of its check: says so, and where the step is declared.
    fn is_wrong(&self, words: String) {
        let place = self.step.place().map_or_else(String::new, |place| format!("\n  --> {place}"));
        self.stage.director.fault(words + &place);
    }

    /// Lets the request arrive, and has the provider remember it.
    async fn act(&self, phase: Phase, cx: AttemptCx, material: AttemptInput) -> Result<AttemptResult, DecodeError> {
        let (call, key) = ((cx.run, cx.call), cx.effect_key.clone());
        let attempted = self.take_effect(phase, cx, material).await?;
        self.note_request(phase, call, &key, Some(&attempted.outcome));
        Ok(attempted)
    }

    /// What really happens out there.
    async fn take_effect(
        &self,
        phase: Phase,
        cx: AttemptCx,
        material: AttemptInput,
    ) -> Result<AttemptResult, DecodeError> {
        let contract = self.contract();
        if contract.is_transactional() {
            return self.act_in_a_transaction(phase, self.stage.world.sent_as(&cx.effect_key).into());
        }
        let world = &self.stage.world;
        let (key, made) = (world.sent_as(&cx.effect_key), material.made.clone());
        if let Some(declared) = &self.declared {
            if phase == Phase::Forward {
                took_place(world, contract, &key);
            }
            let output = || declared().map_err(|source| DecodeError::Input { name: "the declared output", source });
            let outcome = match phase {
                Phase::Forward => Outcome::Done(output()?),
                Phase::Check if world.has_effect(&key) => Outcome::Found(Found::Applied(output()?)),
                Phase::Check => Outcome::Found(Found::NotApplied),
                Phase::Undo => {
                    world.revert_any_form(&key);
                    Outcome::Undone
                }
            };
            return Ok(outcome.into());
        }
        let (there, own_key) = (world.has_effect(&key), world.sent_as(&cx.key));
        world.announce(&cx.effect_key, cx.effect_target());
        world.announce(&cx.key, cx.target());
        let sent = world.sent(&key);
        let may_lag = self.may_lag(phase, &cx).await;
        world.begins(&key);
        let (place, blobs) = (format!("{} ({})", contract.name, cx.call), cx.blobs.clone());
        let mut own = std::pin::pin!(catch_async_panic(self.step.attempt(phase, cx, material)));
        // Counted only while its own code runs: others use the world whenever it waits.
        let mut has_spoken = false;
        let own = std::future::poll_fn(|context| {
            let asked = world.asked();
            let polled = own.as_mut().poll(context);
            has_spoken |= world.asked() > asked;
            polled
        });
        let wrong = match tokio::time::timeout(contract.timeout.min(LONGEST), own).await {
            Ok(Ok(attempted)) => Ok(attempted?.outcome),
            Ok(Err(words)) => Err(format!("{} panics: {words}", of(phase, &place))),
            Err(_) => Err(format!(
                "{} takes longer than its limit of {:?}, although nothing holds it up",
                of(phase, &place),
                contract.timeout
            )),
        };
        let was_alone = world.ends(&key);
        let outcome = match wrong {
            Ok(outcome) => outcome,
            Err(words) => {
                let report = FailureReport::internal(Class::Unknown, "simulated", words.clone());
                self.is_wrong(words);
                return Ok(Outcome::Failed(report, None).into());
            }
        };
        if has_spoken || was_alone && world.sent(&key) > sent {
            world.speaks(contract.name);
        }
        if phase == Phase::Forward && was_alone && world.sent(&key) > sent + 1 {
            self.is_wrong(
                format!(
                    "{place} sends {} requests in one attempt: if a later one fails, the earlier ones stay, and under one key the other side may drop \
                     them; make each a step of its own",
                    world.sent(&key) - sent
                ),
            );
        }
        let speaks = world.is_spoken_to_by(contract.name);
        match (&outcome, phase) {
            // The engine replaces the step's error.
            (Outcome::Failed(..), _) if blobs.is_some_and(|blobs| blobs.failure().is_some()) => {}
            (Outcome::Failed(report, None), Phase::Forward) if report.code.as_deref() != Some(UNRECORDABLE) => {
                self.is_wrong(format!(
                    "{place} fails with an error that cannot be read back from JSON ({}), so the saga would never see it: serde cannot tag a variant \
                     that holds a plain text or number, so give it a named field",
                    report.message
                ));
            }
            (Outcome::Done(_), Phase::Forward) if !speaks => took_place(world, contract, &key),
            (Outcome::Undone, Phase::Undo) if !speaks => world.revert_any_form(&key),
            (Outcome::Undone, Phase::Undo) if world.has_effect(&key) => {
                let why = if world.was_reverted(&own_key) {
                    ": it undoes what was sent under its own key; name the effect by `cx.effect_key()`"
                } else if world.has_alias(&key) {
                    OTHER_FORM
                } else if made.is_none() {
                    ": it was called without an output, because the outcome was unknown"
                } else {
                    ""
                };
                self.is_wrong(format!(
                    "the undo of {place} says that it is undone, and the effect is still there{why}"
                ));
            }
            (Outcome::Failed(report, _), Phase::Undo) if report.class == Class::Refused && !there => {
                self.is_wrong(
                    format!(
                        "the undo of {place} refuses although there is nothing to undo ({}): an undo may come twice, or where \
                         nothing took place",
                        report.message
                    ),
                );
            }
            (Outcome::Failed(report, _), Phase::Forward)
                if report.class == Class::Refused && there && contract.idempotency != Idempotency::NotIdempotent =>
            {
                self.is_wrong(format!(
                    "{place} refuses what it has done itself ({}): after a lost reply it is sent again, and then has to answer as it would have \
                     the first time",
                    report.message
                ));
            }
            // It may lag, and says so.
            (Outcome::Found(Found::NotApplied), Phase::Check) if there && !may_lag => {
                let form = if world.has_alias(&key) { OTHER_FORM } else { "" };
                self.is_wrong(format!(
                    "the check of {place} says that it is not there, and it is{form}; if it sees effects later, say how much later: `settle = \"..\"`"
                ));
            }
            (Outcome::Found(Found::Applied(_)), Phase::Check) if !there && !contract.is_read_only() => {
                self.is_wrong(format!("the check of {place} says that it is there, and it is not"));
            }
            _ => {}
        }
        Ok(outcome.into())
    }

    /// An effect that takes place when its outcome is committed, or not at all. There is no database here in which the step's own code
    /// could work.
    fn act_in_a_transaction(&self, phase: Phase, key: Arc<str>) -> Result<AttemptResult, DecodeError> {
        let Some(declared) = &self.declared else {
            let name = self.contract().name;
            self.stage.director.fault(format!(
                "`{name}` is transactional, and here is no database: say what it makes, `.output::<{name}>(..)`"
            ));
            return Ok(Outcome::Interrupted.into());
        };
        let output = || declared().map_err(|source| DecodeError::Input { name: "the declared output", source });
        let outcome = if phase == Phase::Undo { Outcome::Undone } else { Outcome::Done(output()?) };
        let store = SimulatedStore { stage: self.stage.clone(), worker: self.worker, generation: self.generation };
        let world = self.stage.world.clone();
        // Not by its key: it takes place as often as it is committed.
        let effect = move || match phase {
            Phase::Undo => world.revert_any_form(&key),
            _ => world.add(&key),
        };
        let commit: Commit = Box::new(move |append| Box::pin(async move { store.commit_with(append, &effect).await }));
        Ok(AttemptResult { commit: Some(commit), ..outcome.into() })
    }
}

/// The code of a step, of its check or of its undo.
fn of(phase: Phase, place: &str) -> String {
    match phase {
        Phase::Forward => place.to_owned(),
        Phase::Check => format!("the check of {place}"),
        Phase::Undo => format!("the undo of {place}"),
    }
}

/// The effect, where the step itself does not speak to the simulated world: as its class declares it.
fn took_place(world: &super::World, contract: &StepContract, key: &str) {
    world.accept_any_form(key);
    match (contract.reversibility, contract.idempotency) {
        (Reversibility::ReadOnly, _) => {}
        (_, Idempotency::NotIdempotent) => world.add(key),
        _ => drop(world.apply(key)),
    }
}

fn options(contract: &StepContract, phase: Phase) -> Vec<Choice> {
    if contract.is_transactional() {
        // What can go wrong behind it, goes wrong at its commit.
        let mut options = vec![Choice::Go, Choice::Transient, Choice::DieBefore];
        options.extend((phase == Phase::Undo || !contract.retriable).then_some(Choice::Refused));
        return options;
    }
    let mut options = vec![Choice::Go, Choice::Transient, Choice::DieBefore, Choice::DieAfter];
    match phase {
        Phase::Forward => {
            options.extend([Choice::RequestLost, Choice::ReplyLost]);
            options.extend((!contract.retriable).then_some(Choice::Refused));
            // Where the other side cannot refuse what comes after its undo, and no window says how late an effect may come,
            // nobody could be right.
            let window = contract.verification.is_some_and(|verification| verification.declares_settle());
            let late = window || contract.undo_is_safe_when_absent();
            options.extend(late.then_some(Choice::Late));
        }
        Phase::Check => options.extend([Choice::Pending, Choice::CannotTell]),
        Phase::Undo => options.extend([Choice::RequestLost, Choice::ReplyLost, Choice::Refused]),
    }
    options
}
