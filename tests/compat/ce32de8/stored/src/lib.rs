//! What the writer and the test share: the sagas, and a store whose clock is set.

pub mod sagas;
#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::operator::{Operator, OperatorClient, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{Clock, OperatorStore};
use saga_core::{Client, Engine, Timestamp};
use sagas::payment;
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

pub trait Database: OperatorStore + Clone {
    fn client(&self) -> Client {
        Client::new(Arc::new(self.clone()))
    }

    fn operator(&self, kind: ActorKind) -> Operator {
        let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind };
        let who = Principal { actor, role: Role::Admin, payloads: true, origin: "a test".to_owned() };
        OperatorClient::new(Arc::new(self.clone())).operator(who)
    }

    async fn worker(&self) -> Result<Engine<()>, Fault> {
        Ok(Engine::builder(Arc::new(self.clone()), ()).saga::<payment>().start().await?)
    }
}

impl<S: OperatorStore + Clone> Database for S {}
