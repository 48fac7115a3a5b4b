//! What the writer and the test share: the sagas, and a store whose clock is set.

pub mod sagas;
#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::blobs::{BlobStore, Blobs};
use saga_core::operator::{Operator, OperatorClient, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{Clock, OperatorStore};
use saga_core::{Client, Engine, EngineBuilder, Timestamp};
use sagas::{Remote, author, batch, booking, membership, notice, payment, posting, reader};
use std::sync::Arc;
use std::time::Instant;

pub type Fault = Box<dyn std::error::Error + Send + Sync>;

/// When the data was written: 2026-12-26 at 08:50 UTC.
pub const WRITTEN: Timestamp = Timestamp(1_798_275_000_000_000);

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

pub trait Database: OperatorStore + BlobStore + Clone {
    fn client(&self) -> Client {
        Client::new(Arc::new(self.clone()))
    }

    fn operator(&self, kind: ActorKind) -> Operator {
        let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind };
        let who = Principal { actor, role: Role::Admin, payloads: true, origin: "a test".to_owned() };
        OperatorClient::new(Arc::new(self.clone())).operator(who)
    }

    /// A worker with all sagas but `rental`, whose version the caller chooses.
    fn worker(&self, remote: &Remote) -> EngineBuilder<Remote> {
        let engine = Engine::builder(Arc::new(self.clone()), remote.clone()).blobs(Blobs::new(self.clone()));
        let engine = engine.saga::<notice>().saga::<payment>().saga::<booking>().saga::<posting>().saga::<batch>();
        engine.saga::<membership>().saga::<author>().saga::<reader>()
    }

    /// The lines of [`told::lines`], and one for each register.
    async fn contents(&self) -> Result<Vec<String>, Fault> {
        let mut lines = told::lines(self).await?;
        let registers = self.registers().ok_or("the store has no registers")?.registers_from("", 99).await?;
        lines.extend(registers.iter().map(|(name, value)| format!("register {name} = {value}")));
        Ok(lines)
    }
}

impl<S: OperatorStore + BlobStore + Clone> Database for S {}
