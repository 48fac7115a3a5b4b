//! The peers: which shapes each has, and how it is installed and started.

use super::network::{Delay, DistantDatabase};
use super::restate::Restate;
use super::{install, temporal};
use crate::Result;
use crate::harness::closed_loop::{Amount, Timings};
use crate::harness::database::StoreKind;
use crate::harness::driver::Driver;
use crate::workload::shapes::Shape;
use serde::Serialize;
use std::fmt;
use std::process::Command;
use std::time::Duration;

/// The time that the JIT compiler of Node.js gets before the first measurement.
const JIT_WARM_UP: Duration = Duration::from_millis(1_500);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Peer {
    Dbos,
    Durare,
    Restate,
    Temporal,
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl Peer {
    pub(super) const ALL: [Peer; 4] = [Peer::Dbos, Peer::Durare, Peer::Restate, Peer::Temporal];

    /// Returns whether the peer has this shape, and is compared with this store of ours. Restate writes its own log to
    /// a local disk, which is closest to SQLite.
    pub(super) fn has(self, store: StoreKind, shape: Shape) -> bool {
        match self {
            Peer::Dbos => store == StoreKind::Postgres,
            // Its program is built only for these two databases.
            Peer::Durare => matches!(store, StoreKind::Sqlite | StoreKind::Postgres),
            // Restate's flow control is opt-in, and limits invocations instead of steps.
            Peer::Restate => store == StoreKind::Sqlite && shape != Shape::Limit,
            // A workflow ID rejects a second run. It does not queue it. The development server has one shard, whose
            // writes time out and are repeated under overload, so 2,000 runs would measure only that.
            Peer::Temporal => store == StoreKind::Sqlite && !matches!(shape, Shape::Exclusive | Shape::Realistic),
        }
    }

    pub(super) fn install(self) -> Result<()> {
        match self {
            Peer::Dbos => install::node_packages(),
            Peer::Durare => install::rust_program("durare"),
            Peer::Restate => install::node_packages().and_then(|()| install::rust_program("restate")),
            Peer::Temporal => install::node_packages().and_then(|()| install::temporal_server()),
        }
    }

    /// Starts the installed peer on an empty database.
    pub(super) async fn start(self, store: StoreKind, delay: Delay) -> Result<Running> {
        let (address, backend) = match self {
            Peer::Restate => return Ok(Running::Restate(Restate::start().await?)),
            Peer::Temporal => {
                let server = temporal::Server::start().await?;
                (server.address.clone(), Backend::Temporal { _server: server })
            }
            Peer::Dbos | Peer::Durare => {
                let database = DistantDatabase::new(store, delay).await?;
                (database.address()?, Backend::Database { _database: database })
            }
        };
        let worker = self.program("worker", &address).await?;
        let mut programs = Programs { peer: self, address, worker, client: None, _backend: backend };
        programs.warm_up(Shape::Plain).await?;
        Ok(Running::Programs(Box::new(programs)))
    }

    /// Starts the peer's program from `benches/peers` as a `worker` or a `client`.
    async fn program(self, role: &str, address: &str) -> Result<Driver> {
        let folder = install::folder()?;
        let mut command = if self == Peer::Durare {
            Command::new(folder.join("durare/release/durare-peer"))
        } else {
            let mut node = Command::new("node");
            node.arg("--no-deprecation").arg(folder.join(format!("{self}.mjs")));
            node
        };
        Driver::start(&format!("the {self} {role}"), command.args([role, address])).await
    }
}

/// A started peer. Dropping it stops all its processes.
pub(super) enum Running {
    Restate(Restate),
    Programs(Box<Programs>),
}

impl Running {
    /// Must be called before the loads of each shape and concurrency.
    pub(super) async fn prepare(&mut self, shape: Shape, at_once: usize) -> Result<()> {
        match self {
            Running::Restate(_) => Ok(()),
            Running::Programs(programs) => programs.prepare(shape, at_once).await,
        }
    }

    pub(super) async fn run(&mut self, shape: Shape, at_once: usize, amount: Amount) -> Result<Timings> {
        match self {
            Running::Restate(restate) => restate.run(shape, at_once, amount).await,
            Running::Programs(programs) => programs.driver(shape).run(shape, at_once, amount).await,
        }
    }
}

/// A peer whose own programs generate the load. The fields drop in order, so the programs stop before their database.
pub(super) struct Programs {
    peer: Peer,
    address: String,
    worker: Driver,
    /// Started for the first load of the client shape.
    client: Option<Driver>,
    _backend: Backend,
}

enum Backend {
    Database { _database: DistantDatabase },
    Temporal { _server: temporal::Server },
}

impl Programs {
    fn driver(&mut self, shape: Shape) -> &mut Driver {
        self.client.as_mut().filter(|_| shape == Shape::Client).unwrap_or(&mut self.worker)
    }

    async fn prepare(&mut self, shape: Shape, at_once: usize) -> Result<()> {
        if shape == Shape::Client && self.client.is_none() {
            self.client = Some(self.peer.program("client", &self.address).await?);
            self.warm_up(shape).await?;
        }
        self.configure(shape, at_once).await
    }

    async fn configure(&mut self, shape: Shape, at_once: usize) -> Result<()> {
        self.worker.prepare(shape, at_once).await?;
        match &mut self.client {
            Some(client) => client.prepare(shape, at_once).await,
            None => Ok(()),
        }
    }

    /// Warms up the program that generates the load of this shape, if it runs in Node.js.
    async fn warm_up(&mut self, shape: Shape) -> Result<()> {
        if self.peer != Peer::Durare {
            self.configure(shape, 16).await?;
            self.driver(shape).run(shape, 16, Amount::lasting(JIT_WARM_UP)).await?;
        }
        Ok(())
    }
}
