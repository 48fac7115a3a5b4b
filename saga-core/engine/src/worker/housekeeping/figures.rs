//! Figures about the whole store, which one worker computes for all.
//!
//! A register holds the latest value, and the time at which it is computed next. The worker that moves that time forward
//! computes it. Every worker still exports the figure, so dashboards do not depend on which one that is.

use crate::runtime::shared::Shared;
use saga_model::run::Timestamp;
use saga_store::{StoreError, registers};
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
struct Stored {
    /// The value, and the time at which it was computed.
    latest: Option<(Timestamp, serde_json::Value)>,
    /// The worker that computes the figure, and the time from which another may.
    owner: Option<(String, Timestamp)>,
}

pub(super) struct Figure {
    register: String,
    max_pause: Duration,
    /// The time of the value that [`Figure::update`] returned last.
    seen: Option<Timestamp>,
    /// The time until the next update.
    pub(super) pause: Duration,
}

impl Figure {
    pub(super) fn new(name: &str, max_pause: Duration) -> Figure {
        Figure { register: format!("figure {name}"), max_pause, seen: None, pause: MIN_PAUSE }
    }

    /// Returns a new value if there is one. It comes from `compute` if it is this worker's turn, or if `is_own` is set.
    pub(super) async fn update<T: Serialize + DeserializeOwned>(
        &mut self,
        shared: &Shared,
        is_own: bool,
        compute: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<Option<T>, StoreError> {
        let (me, now, longest) = (&shared.worker.0, shared.clock.now(), self.max_pause);
        let last_pause = std::mem::replace(&mut self.pause, MIN_PAUSE).max(MIN_PAUSE);
        // In paused time, the writes would keep the workers of a memory store from ever becoming idle.
        let Some(store) = shared.store.registers().filter(|_| !is_own && !shared.paused_time.is_paused()) else {
            return self.timed(compute).await.map(Some);
        };
        let (text, mut stored) = registers::read_json::<Stored>(store, &self.register).await?;
        // A time that is too far ahead was written before the clock was set back.
        let is_taken =
            |(owner, until): &(String, Timestamp)| owner != me && *until > now && until.since(now) <= longest;
        let taken_for = stored.owner.take().filter(is_taken).map(|(_, until)| until.since(now));
        stored.owner = Some((me.clone(), now.plus(last_pause)));
        let claim = serde_json::json!(stored).to_string();
        if taken_for.is_some() || !store.swap_register(&self.register, text, Some(claim.clone())).await? {
            let wait = taken_for.filter(|_| stored.latest.is_some()).unwrap_or_default();
            self.pause = wait + HEAD_START.mul_f64(1.0 + shared.random.jitter());
            let new = stored.latest.filter(|(at, _)| self.seen.replace(*at) != Some(*at));
            return Ok(new.and_then(|(_, value)| serde_json::from_value(value).ok()));
        }
        let value = match self.timed(compute).await {
            Ok(value) => value,
            Err(error) => {
                // Another worker may succeed, for example because it has the codec's key.
                stored.owner = None;
                store.swap_register(&self.register, Some(claim), Some(serde_json::json!(stored).to_string())).await?;
                return Err(error);
            }
        };
        let now = *self.seen.insert(shared.clock.now());
        let stored =
            Stored { latest: Some((now, serde_json::json!(value))), owner: Some((me.clone(), now.plus(self.pause))) };
        // If another worker has taken over meanwhile, its value follows.
        store.swap_register(&self.register, Some(claim), Some(serde_json::json!(stored).to_string())).await?;
        Ok(Some(value))
    }

    async fn timed<T>(&mut self, compute: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
        let started = Instant::now();
        let value = compute.await?;
        self.pause = (started.elapsed() * PAUSE_FACTOR).clamp(MIN_PAUSE, self.max_pause);
        Ok(value)
    }
}
