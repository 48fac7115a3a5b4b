//! The database servers of the crash tests.

use saga_cluster::shared::MYSQL_SETTINGS;
use saga_cluster::{Cluster, MySqlServer, Proxy};

/// A server, which stops on drop.
pub(crate) enum Server {
    Postgres(Cluster),
    MySql(MySqlServer),
}

impl Server {
    pub(crate) fn postgres() -> Server {
        Server::Postgres(Cluster::start().unwrap())
    }

    pub(crate) fn mysql() -> Server {
        Server::MySql(MySqlServer::with(MYSQL_SETTINGS).unwrap())
    }

    pub(crate) fn url(&self) -> String {
        match self {
            Server::Postgres(server) => server.url(),
            Server::MySql(server) => server.url(),
        }
    }

    /// Starts a proxy to the server.
    pub(crate) fn proxy(&self) -> Proxy {
        let port = match self {
            Server::Postgres(server) => server.port(),
            Server::MySql(server) => server.port(),
        };
        Proxy::to(port).unwrap()
    }

    pub(crate) fn url_through(&self, proxy: &Proxy) -> String {
        match self {
            Server::Postgres(_) => proxy.url(),
            Server::MySql(_) => MySqlServer::url_at(proxy.port(), "shop"),
        }
    }

    /// Kills the server with SIGKILL, and restarts it.
    pub(crate) fn crash(&mut self) {
        match self {
            Server::Postgres(server) => server.crash().unwrap(),
            Server::MySql(server) => server.crash().unwrap(),
        }
    }
}
