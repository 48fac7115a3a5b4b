//! A randomized test in which operator actions, provider reports and worker crashes interfere with one run. The run
//! must end with exactly its expected effects, or with none.

use crate::fixtures::{Act, FakeRemote, RemoteError};
use crate::harness::{Failed, Go, Harness, let_workers_run, ship};
use crate::payloads::codec::cipher;
use saga_core::decide::State;
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{Operator, OperatorClient, Report, Role};
use saga_core::store::audit::ActorKind;
use saga_core::store::{Page, ReviewFilter, RunFilter, Store};
use saga_core::time::{millis, seconds};
use saga_core::{
    Engine, Limit, RunId, Saga, Signal, StepCx, StepOutput, UndoCx, child, first, join, saga, signal, sleep, step,
};
use saga_faults::person;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const HOTEL: Limit = Limit::named("hotel").max_concurrent(1).rate(3, seconds(1));

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "support")]
pub struct Confirmed(bool);

#[step(
    compensable(undo = release, retry(max_attempts = 30, initial_interval = "100ms")),
    idempotent(key),
    retry(max_attempts = 30, initial_interval = "100ms"),
    amount(value = cents, currency = "EUR"),
    limit = HOTEL,
    timeout = "1m"
)]
pub async fn hold(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("hold", cx.key(), 1).await
}

pub async fn release(cx: &UndoCx<FakeRemote>, _cents: u64, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("release", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "support", exclusive(guest))]
pub async fn room(cx: &mut Saga, guest: u32) -> Result<u64, Failed> {
    Ok(hold(cx, guest.into()).await?.into_inner())
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum JourneyError {
    #[error(transparent)]
    Step(#[from] Failed),
    #[error(transparent)]
    Room(#[from] saga_core::StepError<Failed>),
}

/// A completed run has seven effects of `hold`.
#[saga(version = 1, owner = "support", exclusive(guest))]
pub async fn journey(cx: &mut Saga, guest: u32) -> Result<(), JourneyError> {
    hold(cx, 1).await?;
    child(cx, room(guest)).await?;
    join!(cx, { Ok::<u64, JourneyError>(*hold(cx, 2).await?) }, { Ok(child(cx, room(guest)).await?) }).await?;
    first!(
        cx,
        {
            hold(cx, 3).await?;
            signal::<Go>(cx).forever().await;
            Ok::<(), JourneyError>(())
        },
        {
            hold(cx, 4).await?;
            sleep(cx, seconds(9)).await;
            Ok(())
        },
    )
    .await?;
    for cents in [5, 6] {
        hold(cx, cents).await?;
        let _ = signal::<Confirmed>(cx).forever().await;
    }
    ship(cx).await?;
    Ok(())
}

struct Scenario {
    harness: Harness,
    uses_codec: bool,
    rng_state: u64,
    /// How often each kind of interference was accepted.
    accepted: BTreeMap<&'static str, u32>,
}

impl Scenario {
    /// Returns a pseudo-random number below `bound`.
    fn random_below(&mut self, bound: usize) -> usize {
        self.rng_state = self.rng_state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.rng_state >> 33) as usize % bound
    }

    async fn worker(&self) -> Engine<FakeRemote> {
        let worker = self.harness.worker().saga::<journey>().saga::<room>();
        if self.uses_codec { worker.codec(cipher(1)) } else { worker }.start().await.unwrap()
    }

    fn operator(&self, kind: ActorKind) -> Operator {
        let (mut principal, client) = (person("anna", Role::Admin), OperatorClient::new(self.harness.store.clone()));
        principal.actor.kind = kind;
        if self.uses_codec { client.with_codec(cipher(1)) } else { client }.operator(principal)
    }

    /// Answers each open review, and retries crash loops. Any other kind of review fails the test.
    async fn answer(&self) {
        let anna = self.operator(ActorKind::Person);
        for review in anna.reviews(ReviewFilter::default(), Page::first(99)).await.unwrap() {
            let answer = match review.reason {
                Reason::AnswerWanted => anna.answer(review.run, review.review, "true", "x").await,
                Reason::CrashLoop => anna.decide(review.run, review.review, Decision::Retry, "x", None).await,
                _ => panic!("{review:?}"),
            };
            answer.unwrap();
        }
    }

    async fn interfere(&mut self, run: RunId) {
        let anna = self.operator(ActorKind::Person);
        let (action, answer) = match self.random_below(40) {
            0..10 => {
                let steps = anna.rewind_targets(run).await.unwrap();
                let Some((to, _)) = steps.get(self.random_below(steps.len().max(1))) else { return };
                ("back", anna.rewind(&anna.preview_rewind(run, *to).await.unwrap(), "x").await)
            }
            10..14 => ("pause", anna.pause_run(run, "x").await),
            14..24 => ("resume", anna.resume_run(run, "x").await),
            24 => ("cancel", anna.cancel(run, "x").await),
            25..28 => ("send", anna.send(run, "Go", "null", "x").await),
            28..34 => return self.answer().await,
            _ => {
                // The provider truthfully reports the effect of the last request.
                let Some(key) = self.harness.remote.keys("hold").pop() else { return };
                if matches!(self.harness.remote.look("hold", &key).await, Ok(saga_core::CheckResult::Applied(_))) {
                    let at = anna.effect(&key).await.unwrap().unwrap().at;
                    self.operator(ActorKind::Key).report(Report::applied::<hold>(key, &7).at(at)).await.unwrap();
                }
                return;
            }
        };
        *self.accepted.entry(action).or_default() += u32::from(answer.unwrap().is_accepted());
    }

    async fn play(&mut self) -> State {
        for step in ["hold", "release"] {
            let acts = [Act::Apply, Act::Slow(seconds(2)), Act::Slow(seconds(12)), Act::Busy, Act::LoseReply];
            let acts: Vec<Act> = (0..20).map(|_| acts[self.random_below(acts.len())]).collect();
            self.harness.remote.script(step, &acts);
        }
        let mut workers = vec![self.worker().await, self.worker().await];
        let run = workers[0].start(journey(1)).await.unwrap().id();
        for _ in 0..25 {
            tokio::time::sleep(millis(self.random_below(12_000) as u32)).await;
            if self.random_below(8) == 0 {
                workers.remove(0);
                workers.push(self.worker().await);
            }
            self.interfere(run).await;
        }
        for _ in 0..100 {
            let rows = self.harness.store.list(RunFilter::default(), Page::first(99)).await.unwrap();
            assert!(rows.iter().all(|row| row.quarantined.is_none()), "{rows:#?}");
            if rows.iter().all(|row| row.state.is_terminal()) {
                return rows.iter().find(|row| row.run == run).unwrap().state;
            }
            self.operator(ActorKind::Person).resume_run(run, "x").await.unwrap();
            self.answer().await;
            let_workers_run().await;
        }
        panic!("the run is stuck: {:#?}", self.operator(ActorKind::Person).run(run, false).await.unwrap().moments);
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_ends_with_all_of_its_effects_or_with_none() {
    let (mut accepted, mut completed) = (BTreeMap::new(), 0);
    let seeds: u64 = std::env::var("SAGA_SEEDS").map_or(30, |seeds| seeds.parse().unwrap());
    for seed in 0..seeds {
        eprintln!("seed {seed}");
        let mut scenario = Scenario { harness: Harness::new(), uses_codec: seed % 3 == 0, rng_state: seed, accepted };
        let is_completed = scenario.play().await == State::Completed;
        let remote = &scenario.harness.remote;
        assert_eq!((remote.standing("hold"), remote.standing("ship")), if is_completed { (7, 1) } else { (0, 0) });
        let anna = scenario.operator(ActorKind::Person);
        assert_eq!(anna.reviews(ReviewFilter::default(), Page::first(9)).await.unwrap(), []);
        (accepted, completed) = (scenario.accepted, completed + u64::from(is_completed));
    }
    assert!(completed > 0 && accepted.len() == 5 && accepted.values().all(|times| *times > 0), "{accepted:?}");
}
