//! Figures about the whole store, which one worker computes for all.
//!
//! A register holds the latest value, and the time at which it is computed next. The worker that moves that time forward
//! computes it. Every worker still exports the figure, so dashboards do not depend on which one that is.

use crate::runtime::shared::Shared;
use saga_model::run::Timestamp;
use saga_store::StoreError;
use saga_store::registers::{Register, Stored, families};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tokio::time::Instant;

/// The minimum time between two computations.
pub(super) const MIN_PAUSE: Duration = Duration::from_secs(30);

/// The pause between two computations is this multiple of the time that one takes, which limits the load on the store.
const PAUSE_FACTOR: u32 = 100;

/// Other workers read the figure this much later than it is due, or up to twice as much.
const HEAD_START: Duration = Duration::from_secs(1);

#[derive(Default, Serialize, Deserialize)]
struct State {
    /// The value, and the time at which it was computed.
    latest: Option<(Timestamp, serde_json::Value)>,
    /// The worker that computes the figure, and the time from which another may.
    owner: Option<(String, Timestamp)>,
}

/// The workers for which a value is computed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Audience {
    AllWorkers,
    ThisWorker,
}

pub(super) struct Figure {
    register_name: String,
    max_pause: Duration,
    /// The time of the value that [`Figure::update`] returned last.
    seen: Option<Timestamp>,
    /// The time until the next update.
    pub(super) pause: Duration,
}

impl Figure {
    pub(super) fn new(name: &str, max_pause: Duration) -> Figure {
        Figure { register_name: families::FIGURE.name(name), max_pause, seen: None, pause: MIN_PAUSE }
    }

    /// Returns a new value if there is one. It comes from `compute` if it is this worker's turn, and otherwise from the
    /// register. With [`Audience::ThisWorker`], the worker computes a value for itself alone, and leaves the
    /// register untouched.
    pub(super) async fn update<T: Serialize + DeserializeOwned>(
        &mut self,
        shared: &Shared,
        audience: Audience,
        compute: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<Option<T>, StoreError> {
        let now = shared.clock.now();
        let last_pause = std::mem::replace(&mut self.pause, MIN_PAUSE).max(MIN_PAUSE);
        // In paused time, the writes would keep the workers of a memory store from ever becoming idle.
        let is_shared = audience == Audience::AllWorkers && !shared.paused_time.is_paused();
        let register = match shared.store.registers() {
            Some(registers) if is_shared => families::FIGURE.named::<State>(registers, self.register_name.clone()),
            _ => return self.timed(compute).await.map(Some),
        };
        let Stored { text, value } = register.read().await?;
        let mut state = value.unwrap_or_default();
        if let Some(remaining) = self.turn_of_another(shared, &state, now) {
            // The first value should arrive soon, so do not wait for the end of that turn.
            let wait = if state.latest.is_some() { remaining } else { Duration::ZERO };
            return Ok(self.follow(shared, state, wait));
        }
        state.owner = Some((shared.worker.0.clone(), now.plus(last_pause)));
        let own_text = register.encode(&state)?;
        if !register.swap_text(text, Some(own_text.clone())).await? {
            return Ok(self.follow(shared, state, Duration::ZERO));
        }
        self.compute_for_all(shared, &register, state, own_text, compute).await.map(Some)
    }

    /// Returns the time for which another worker still owns the figure, if one does.
    fn turn_of_another(&self, shared: &Shared, state: &State, now: Timestamp) -> Option<Duration> {
        let (owner, until) = state.owner.as_ref()?;
        let remaining = until.since(now);
        // A time that is too far ahead was written before the clock was set back.
        let is_current = *until > now && remaining <= self.max_pause;
        if *owner != shared.worker.0 && is_current { Some(remaining) } else { None }
    }

    /// Returns the value of another worker if it is new, and plans the next read for shortly after `wait`.
    fn follow<T: DeserializeOwned>(&mut self, shared: &Shared, state: State, wait: Duration) -> Option<T> {
        self.pause = wait + HEAD_START.mul_f64(1.0 + shared.random.jitter());
        let (computed_at, value) = state.latest?;
        if self.seen.replace(computed_at) == Some(computed_at) {
            return None;
        }
        serde_json::from_value(value).ok()
    }

    /// Computes and stores the value, after this worker has taken its turn by writing `own_text`.
    async fn compute_for_all<T: Serialize>(
        &mut self,
        shared: &Shared,
        register: &Register<'_, State>,
        state: State,
        own_text: String,
        compute: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, StoreError> {
        let value = match self.timed(compute).await {
            Ok(value) => value,
            Err(error) => {
                // Another worker may succeed, for example because it has the codec's key.
                register.swap(Some(own_text), Some(&State { owner: None, ..state })).await?;
                return Err(error);
            }
        };
        let now = shared.clock.now();
        self.seen = Some(now);
        let state = State {
            latest: Some((now, serde_json::json!(value))),
            owner: Some((shared.worker.0.clone(), now.plus(self.pause))),
        };
        // If another worker has taken over meanwhile, its value follows.
        register.swap(Some(own_text), Some(&state)).await?;
        Ok(value)
    }

    async fn timed<T>(&mut self, compute: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
        let started = Instant::now();
        let value = compute.await?;
        self.pause = (started.elapsed() * PAUSE_FACTOR).clamp(MIN_PAUSE, self.max_pause);
        Ok(value)
    }
}
