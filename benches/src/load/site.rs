//! A temporary database, with the counters that its kind offers.

use crate::Result;
use crate::harness::counted_postgres::Server;
use crate::harness::database::{self, Database, StoreKind};
use crate::harness::proxy::Proxy;
use crate::harness::sqlite_counts::{Counting, SqliteCounts};
use saga_cluster::MySqlServer;
use saga_core::operator::{Operator, OperatorClient, Principal, Role};
use saga_core::store::OperatorStore;
use saga_core::store::audit::{Actor, ActorKind};
use saga_mysql::sqlx::{self, Connection as _, MySqlConnection, Row as _};
use std::sync::Arc;
use std::time::Duration;

/// The delay that distant workers have in each round trip.
pub(super) const NETWORK_DELAY: Duration = Duration::from_millis(2);

/// A fleet needs several hundred connections. Autovacuum is off, because it would change plans during a count.
const POSTGRES_SETTINGS: [&str; 2] = ["max_connections=1200", "autovacuum=off"];

pub(super) enum Site {
    Sqlite { database: Database, _counting: Counting },
    Postgres(Box<Server>),
    MySql { database: Database, proxy: Proxy },
}

impl Site {
    pub(super) async fn new(kind: StoreKind) -> Result<Site> {
        Ok(match kind {
            StoreKind::Sqlite => Site::Sqlite { database: Database::new(kind)?, _counting: Counting::start() },
            StoreKind::Postgres => Site::Postgres(Box::new(Server::start(&POSTGRES_SETTINGS).await?)),
            StoreKind::MySql => {
                let server = database::start_mysql()?;
                Site::MySql { proxy: Proxy::start(server.port()).await?, database: Database::MySql(server) }
            }
            StoreKind::Memory => return Err("the memory store has no counters".into()),
        })
    }

    pub(super) fn postgres(&self) -> Result<&Server> {
        match self {
            Site::Postgres(server) => Ok(server),
            _ => Err("this count needs PostgreSQL".into()),
        }
    }

    /// Opens a store with its own connections, as another process would.
    pub(super) async fn open(&self) -> Result<Arc<dyn OperatorStore>> {
        match self {
            Site::Postgres(server) => database::open(&server.direct_url()).await,
            Site::Sqlite { database, .. } | Site::MySql { database, .. } => database.open().await,
        }
    }

    /// Like [`Site::open`], but connects to a server through its proxy.
    pub(super) async fn open_counted(&self) -> Result<Arc<dyn OperatorStore>> {
        match self {
            Site::Postgres(server) => database::open(&server.url()).await,
            Site::MySql { proxy, .. } => database::open(&MySqlServer::url_at(proxy.port(), "shop")).await,
            Site::Sqlite { .. } => self.open().await,
        }
    }

    /// Sets the time that is added to each round trip of the stores from [`Site::open_counted`]. SQLite has none.
    pub(super) fn set_delay(&self, delay: Duration) {
        match self {
            Site::Postgres(server) => server.set_delay(delay),
            Site::MySql { proxy, .. } => proxy.set_delay(delay),
            Site::Sqlite { .. } => {}
        }
    }

    /// Updates PostgreSQL's statistics after a bulk insert, as autovacuum would.
    pub(super) async fn analyze(&self) -> Result<()> {
        match self {
            Site::Postgres(server) => server.vacuum().await,
            _ => Ok(()),
        }
    }

    /// Returns the statements so far. On PostgreSQL, only those of [`Site::open_counted`] are included.
    pub(super) async fn statements(&self) -> Result<u64> {
        match self {
            Site::Sqlite { .. } => Ok(SqliteCounts::now().statements),
            Site::Postgres(server) => Ok(server.traffic().0),
            Site::MySql { database, .. } => {
                let mut connection = MySqlConnection::connect(&database.address()?).await?;
                let row = sqlx::raw_sql("SHOW GLOBAL STATUS LIKE 'Questions'").fetch_one(&mut connection).await?;
                connection.close().await?;
                Ok(row.try_get_unchecked::<String, _>(1)?.parse()?)
            }
        }
    }

    /// Returns the size of all tables. MySQL gives none, because it allocates megabytes at a time.
    pub(super) async fn table_bytes(&self) -> Result<Option<f64>> {
        match self {
            Site::Sqlite { database, .. } => {
                let size = "SELECT 1.0 * page_count * page_size FROM pragma_page_count, pragma_page_size";
                Ok(Some(rusqlite::Connection::open(database.address()?)?.query_row(size, [], |row| row.get(0))?))
            }
            Site::Postgres(server) => server.table_bytes().await.map(Some),
            Site::MySql { .. } => Ok(None),
        }
    }
}

/// Returns an operator with all rights.
pub(super) fn administrator(store: Arc<dyn OperatorStore>) -> Operator {
    let actor = Actor { id: "benches".to_owned(), name: "benches".to_owned(), kind: ActorKind::Person };
    OperatorClient::new(store).operator(Principal {
        actor,
        role: Role::Admin,
        payloads: false,
        origin: "bench load".to_owned(),
    })
}
