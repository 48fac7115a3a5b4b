//! Runs a test of the API on each kind of store.

use crate::company::{ADMIN, identify, identity, request, send};
use axum::Router;
use saga_api::Api;
use saga_cluster::{Cluster, MySqlServer};
use saga_core::operator::{Operator, OperatorClient};
use saga_core::store::{MemoryStore, OperatorStore, RunRow};
use saga_core::{Engine, EngineBuilder, RunId};
use saga_faults::stores::{StoreKind, select};
use saga_mysql::MySqlStore;
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use std::sync::Arc;

/// A store with an API server, but without a worker.
pub struct Service {
    pub store: Arc<dyn OperatorStore>,
    pub api: Router,
}

impl Service {
    pub fn new(store: impl OperatorStore) -> Service {
        let store = Arc::new(store);
        Service { api: Api::new(OperatorClient::new(store.clone()), identify).router(), store }
    }

    pub fn worker(&self) -> EngineBuilder<()> {
        Engine::builder(self.store.clone(), ())
    }

    pub fn operator(&self, user: &str) -> Operator {
        OperatorClient::new(self.store.clone()).operator_for(identity(user).unwrap())
    }

    /// Makes a call that must succeed, and returns the `run` of its response.
    pub async fn call(&self, line: &str) -> RunId {
        let response = send(&self.api, request(ADMIN, line)).await;
        assert_eq!(response.status, 200, "{line}: {}", response.text);
        response.json()["run"].as_str().unwrap().parse().unwrap()
    }

    pub async fn row(&self, run: RunId) -> RunRow {
        self.store.run(run).await.unwrap().unwrap()
    }
}

pub async fn on_all_stores(test: impl AsyncFn(Service)) {
    for kind in select(&StoreKind::ALL) {
        eprintln!("on {kind:?}");
        match kind {
            StoreKind::Memory => test(Service::new(MemoryStore::default())).await,
            StoreKind::Sqlite => {
                let folder = tempfile::tempdir().unwrap();
                test(Service::new(SqliteStore::open(folder.path().join("sagas.db")).unwrap())).await;
            }
            StoreKind::Postgres => {
                let server = Cluster::start().unwrap();
                test(Service::new(PgStore::open(&server.url()).await.unwrap())).await;
            }
            StoreKind::MySql => {
                let server = MySqlServer::start().unwrap();
                test(Service::new(MySqlStore::open(&server.url()).await.unwrap())).await;
            }
        }
    }
}
