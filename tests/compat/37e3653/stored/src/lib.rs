//! What the writer and the test share: the sagas, and a store whose clock is set.

pub mod sagas;
#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::blobs::{BlobStore, Blobs};
use saga_core::store::{Clock, OperatorStore};
use saga_core::{Client, Engine, Timestamp};
use sagas::{booking, invoice, reminder, report, subscription, tick};
use std::sync::Arc;
use std::time::Instant;

pub type Fault = Box<dyn std::error::Error + Send + Sync>;

/// When the data was written: 2026-12-25 at 12:10 UTC.
pub const WRITTEN: Timestamp = Timestamp(1_798_200_600_000_000);

/// A clock that was set to a time, and has run since.
#[derive(Debug)]
pub struct SetClock(Timestamp, Instant);

impl SetClock {
    pub fn to(time: Timestamp) -> SetClock {
        SetClock(time, Instant::now())
    }
}

impl Clock for SetClock {
    fn now(&self) -> Timestamp {
        self.0.plus(self.1.elapsed())
    }
}

/// A store that also keeps the blobs.
pub trait Database: OperatorStore + BlobStore + Clone {
    fn small_blobs(&self) -> Blobs {
        Blobs::new(self.clone()).above(1_000)
    }

    fn client(&self) -> Client {
        Client::new(Arc::new(self.clone())).with_blobs(self.small_blobs())
    }

    async fn worker(&self) -> Result<Engine<()>, Fault> {
        let engine = Engine::builder(Arc::new(self.clone()), ()).blobs(self.small_blobs());
        let engine = engine.saga::<booking>().saga::<reminder>().saga::<invoice>();
        Ok(engine.saga::<subscription>().saga::<report>().saga::<tick>().start().await?)
    }
}

impl<S: OperatorStore + BlobStore + Clone> Database for S {}
