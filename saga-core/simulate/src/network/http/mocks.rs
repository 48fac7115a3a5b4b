//! The mocks of a simulation, and their traffic during one schedule.

use super::exchange::Exchange;
use crate::names::StepPath;
use crate::world::World;
use http::Uri;
use saga_http::transport::Transport;
use saga_model::journal::Phase;
use saga_model::payload::Payload;
use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

type Factory = Box<dyn Fn(&World) -> Transport + Send + Sync>;

/// The functions that create the mocks, by base URL.
#[derive(Default)]
pub(crate) struct Mocks {
    factories: Vec<(String, Factory)>,
    timeless: Timeless,
}

/// The steps and undos whose requests have stayed the same while the real clock ticked, in any schedule.
type Timeless = Arc<Mutex<HashSet<(StepPath, Phase)>>>;

impl Mocks {
    pub(crate) fn add(&mut self, url: &str, factory: Factory) -> Result<(), String> {
        let base = saga_http::Remote::new(url).map_err(|error| format!("`.mock(..)`: {error}"))?.base_url().to_owned();
        if self.factories.iter().any(|(known, _)| *known == base) {
            return Err(format!("`.mock(..)` is called twice for `{base}`: merge the two routers"));
        }
        self.factories.push((base, factory));
        Ok(())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.factories.is_empty()
    }

    /// Creates the mocks for one schedule. All its workers share them.
    pub(crate) fn start(&self, world: &World) -> Arc<Traffic> {
        let services = self.factories.iter().map(|(base, factory)| (base.clone(), factory(world))).collect();
        Arc::new(Traffic { services, histories: Mutex::default(), timeless: self.timeless.clone() })
    }
}

pub(crate) struct Traffic {
    services: Vec<(String, Transport)>,
    /// By idempotency key. A step and its undo have separate histories.
    histories: Mutex<HashMap<Arc<str>, History>>,
    timeless: Timeless,
}

/// The requests with an effect that all attempts of a step or undo have sent.
#[derive(Debug, Default)]
pub(crate) struct History {
    pub(super) sent: Vec<Exchange>,
    /// The first request that took effect, and the step's output for it.
    pub(super) applied: Option<(Exchange, Option<Payload>)>,
    /// Whether the mock gave a response that leaves open whether the effect exists.
    pub(super) has_unclear_response: bool,
    /// The number of playbacks that have not ended.
    pub(super) playbacks: u32,
}

impl History {
    /// Whether a request has reached the mock, and may have an effect that the world does not show.
    pub(super) fn is_uncertain(&self) -> bool {
        self.has_unclear_response || self.playbacks > 0
    }
}

impl Traffic {
    pub(crate) fn has_mocks(&self) -> bool {
        !self.services.is_empty()
    }

    /// Returns the mock with the longest base URL that `uri` is under.
    pub(super) fn service(&self, uri: &Uri) -> Option<Transport> {
        let url = uri.to_string();
        let is_under =
            |base: &str| url.strip_prefix(base).is_some_and(|rest| rest.is_empty() || rest.starts_with(['/', '?']));
        let matching = self.services.iter().filter(|(base, _)| is_under(base));
        matching.max_by_key(|(base, _)| base.len()).map(|(_, service)| service.clone())
    }

    pub(super) fn with_history<T>(&self, key: &Arc<str>, action: impl FnOnce(&mut History) -> T) -> T {
        action(self.histories().entry(key.clone()).or_default())
    }

    pub(super) fn timeless(&self) -> MutexGuard<'_, HashSet<(StepPath, Phase)>> {
        self.timeless.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn histories(&self) -> MutexGuard<'_, HashMap<Arc<str>, History>> {
        self.histories.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
