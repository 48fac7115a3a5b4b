//! The stores that tests run on. A test opens a SQLite file, unless [`run_on`] calls it with another backend.

use saga_cluster::Cluster;
use saga_core::shards::{ShardTable, ShardedStore};
use saga_core::store::OperatorStore;
use saga_postgres::PgOptions;
use saga_sqlite::SqliteStore;
use serde_json::json;
use sqlx::{AssertSqlSafe, Connection, PgConnection};
use std::cell::RefCell;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// The tenant of all runs. In a sharded store, it is on the second shard.
pub const TENANT: &str = "acme";

#[derive(Clone, Default)]
pub struct Backend {
    /// Without a server, each store is a SQLite file.
    server: Option<Arc<Cluster>>,
    is_sharded: bool,
}

impl Backend {
    pub fn postgres() -> Backend {
        Backend { server: Some(Arc::new(Cluster::start().unwrap())), is_sharded: false }
    }

    /// Returns a sharded backend: two PostgreSQL schemas, or two SQLite files when only short tests run.
    pub fn shards() -> Backend {
        let is_short = std::env::var_os("SAGA_SHORT_TESTS").is_some();
        Backend { is_sharded: true, ..if is_short { Backend::default() } else { Backend::postgres() } }
    }
}

thread_local! {
    static BACKEND: RefCell<Backend> = RefCell::default();
}

/// Runs tests sequentially on a backend, so that they share one server.
pub fn run_on(backend: Backend, tests: &[fn()]) {
    BACKEND.set(backend);
    tests.iter().for_each(|test| test());
    BACKEND.take();
}

enum Location {
    File(PathBuf),
    Schema { url: String, schema: String },
}

impl Location {
    fn new(backend: &Backend, folder: &tempfile::TempDir) -> Location {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let name = format!("saga_{}", COUNT.fetch_add(1, Ordering::Relaxed));
        match &backend.server {
            Some(server) => Location::Schema { url: server.url(), schema: name },
            None => Location::File(folder.path().join(name)),
        }
    }

    async fn open(&self) -> Arc<dyn OperatorStore> {
        match self {
            Location::File(file) => Arc::new(SqliteStore::open(file).unwrap()),
            Location::Schema { url, schema } => Arc::new(PgOptions::url(url).schema(schema).open().await.unwrap()),
        }
    }
}

pub struct TestStore {
    all_shards: Arc<dyn OperatorStore>,
    tenant_shard: Arc<dyn OperatorStore>,
    location: Location,
    _folder: tempfile::TempDir,
}

impl TestStore {
    pub async fn open() -> TestStore {
        let (backend, folder) = (BACKEND.with_borrow(Backend::clone), tempfile::tempdir().unwrap());
        let location = Location::new(&backend, &folder);
        let tenant_shard = location.open().await;
        let mut all_shards = tenant_shard.clone();
        if backend.is_sharded {
            let first = Location::new(&backend, &folder).open().await;
            let table = json!({ "shards": [
                { "name": "first", "address": "first" },
                { "name": "second", "address": "second", "tenants": [TENANT] },
            ] });
            let open =
                async |address: &str| Ok::<_, ()>(if address == "first" { &first } else { &tenant_shard }.clone());
            let shards = ShardTable::from_json(&table.to_string()).unwrap().open(open).await.unwrap();
            all_shards = Arc::new(ShardedStore::new(shards));
        }
        TestStore { all_shards, tenant_shard, location, _folder: folder }
    }

    /// Returns the store for operators and receivers, which spans all shards.
    pub fn all_shards(&self) -> Arc<dyn OperatorStore> {
        self.all_shards.clone()
    }

    /// Returns the store for an engine: the shard of [`TENANT`].
    pub fn tenant_shard(&self) -> Arc<dyn OperatorStore> {
        self.tenant_shard.clone()
    }

    /// Makes the tenant's store fail to write audit records, as on a full disk, or repairs it.
    pub async fn fail_audit_records(&self, fails: bool) {
        match &self.location {
            Location::File(file) => {
                let fail = "CREATE TRIGGER fail BEFORE INSERT ON saga_audit BEGIN SELECT RAISE(ABORT, 'full'); END";
                let connection = rusqlite::Connection::open(file).unwrap();
                connection.execute_batch(if fails { fail } else { "DROP TRIGGER fail" }).unwrap();
            }
            Location::Schema { url, schema } => {
                let fail = format!(
                    "CREATE FUNCTION {schema}.fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
                     CREATE TRIGGER fail BEFORE INSERT ON {schema}.saga_audit EXECUTE FUNCTION {schema}.fail()"
                );
                let sql = if fails { fail } else { format!("DROP FUNCTION {schema}.fail CASCADE") };
                let mut connection = PgConnection::connect(url).await.unwrap();
                sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut connection).await.unwrap();
            }
        }
    }
}
