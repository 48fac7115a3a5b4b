//! A worker for one shape, with a client process if the shape needs one.

use super::client;
use super::shapes::Shape;
use crate::Result;
use crate::harness::closed_loop::{self, Amount, Measurement, Timings};
use crate::harness::database::{self, Database};
use crate::harness::driver::Driver;
use crate::harness::sqlite_counts::SqliteCounts;
use saga_core::Engine;
use std::sync::Arc;
use std::time::Duration;

pub(crate) struct Deployment {
    shape: Shape,
    at_once: usize,
    engine: Arc<Engine>,
    client: Option<Driver>,
}

impl Deployment {
    pub(crate) async fn start(database: &Database, shape: Shape, at_once: usize) -> Result<Deployment> {
        let engine = Arc::new(shape.engine(database.open().await?, at_once).await?);
        let client =
            if shape == Shape::Client { Some(client::spawn(&database.address()?, false).await?) } else { None };
        Ok(Deployment { shape, at_once, engine, client })
    }

    /// Starts a deployment whose database work is counted. `address` may be that of a proxy.
    pub(crate) async fn start_counted(address: &str, shape: Shape, at_once: usize) -> Result<Deployment> {
        Deployment::start_at(address, shape, at_once, true).await
    }

    async fn start_at(address: &str, shape: Shape, at_once: usize, is_counted: bool) -> Result<Deployment> {
        let engine = Arc::new(shape.engine(database::open(address).await?, at_once).await?);
        let client = if shape == Shape::Client { Some(client::spawn(address, is_counted).await?) } else { None };
        Ok(Deployment { shape, at_once, engine, client })
    }

    /// Runs sagas in a closed loop, and checks the outcome of each.
    pub(crate) async fn run(&mut self, amount: Amount) -> Result<Timings> {
        self.load(self.at_once, amount).await
    }

    /// Opens the connections and prepares the statements, by running sagas for this long.
    pub(crate) async fn warm_up(&mut self, length: Duration) -> Result<()> {
        let (at_once, amount) = warm_up_load(self.at_once, length);
        self.load(at_once, amount).await.map(drop)
    }

    async fn load(&mut self, at_once: usize, amount: Amount) -> Result<Timings> {
        let (shape, engine) = (self.shape, self.engine.clone());
        match &mut self.client {
            Some(client) => client.run(shape, at_once, amount).await,
            None => closed_loop::run(at_once, amount, Arc::new(move || shape.run(engine.clone()))).await,
        }
    }

    /// Returns the totals of the client process, or zeros if there is none.
    pub(crate) async fn client_counts(&mut self) -> Result<SqliteCounts> {
        match &mut self.client {
            Some(client) => client::counts(client).await,
            None => Ok(SqliteCounts::default()),
        }
    }

    /// Deregisters the worker, so that it does not affect the next one on the same store.
    pub(crate) async fn stop(self) {
        self.engine.stop(Duration::ZERO).await;
    }
}

/// Returns the concurrency and the amount of a warm-up of this length. The concurrency is capped, because 2,000
/// sagas would take a slow engine as long as the measurement itself.
pub(crate) fn warm_up_load(at_once: usize, length: Duration) -> (usize, Amount) {
    (at_once.min(32), Amount::lasting(length))
}

/// Measures a shape on a new worker, after a warm-up.
pub(crate) async fn measure(
    address: &str,
    shape: Shape,
    at_once: usize,
    warm_up: Duration,
    length: Duration,
) -> Result<Measurement> {
    let mut deployment = Deployment::start_at(address, shape, at_once, false).await?;
    deployment.warm_up(warm_up).await?;
    let measured = Measurement::of(deployment.run(Amount::lasting(length))).await;
    deployment.stop().await;
    measured
}
