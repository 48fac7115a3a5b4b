//! The database servers of the show, and what goes wrong with them.

use saga_cluster::{Cluster, Replicated};

/// They are gone when this is dropped.
#[derive(Debug)]
pub(crate) enum Databases {
    One(Cluster),
    /// The shop has three servers. The payment service and the kitchen have another, which forgets nothing when the shop's primary dies.
    Cluster {
        shop: Box<Replicated>,
        others: Cluster,
    },
}

impl Databases {
    pub(crate) fn start(cluster: bool) -> Result<Databases, String> {
        let one = Cluster::start()?;
        Ok(if cluster {
            Databases::Cluster { shop: Box::new(Replicated::start()?), others: one }
        } else {
            Databases::One(one)
        })
    }

    /// The address of the shop's database, with all its servers.
    pub(crate) fn shop(&self) -> String {
        match self {
            Databases::One(server) => server.url(),
            Databases::Cluster { shop, .. } => shop.url(),
        }
    }

    /// The address of the database of the payment service and the kitchen.
    pub(crate) fn others(&self) -> String {
        let (Databases::One(server) | Databases::Cluster { others: server, .. }) = self;
        server.url()
    }

    /// Restarts the one server, or kills the primary for good. Says what happened.
    pub(crate) fn fail(&mut self) -> Result<&'static str, String> {
        match self {
            Databases::One(server) => server.restart().map(|()| "The database was restarted."),
            Databases::Cluster { shop, .. } => shop
                .fail_over()
                .map(|()| "The primary was killed with SIGKILL, and its synchronous standby was promoted."),
        }
    }
}
