//! A primary that becomes a replica, and still accepts the writes of an administrator.

use crate::common::{LONG, claim, column, create, execute, leased, worker};
use saga_cluster::MySqlServer;
use saga_core::blobs::BlobStore;
use saga_core::outbox::Outbox;
use saga_core::store::Store;
use saga_core::store::conformance::requests::{definition, new_run};
use saga_core::{Client, Timestamp};
use saga_faults::shop::order;
use saga_mysql::MySqlStore;
use std::sync::Arc;

#[tokio::test]
async fn an_administrator_writes_nothing_to_a_demoted_primary() {
    let server = MySqlServer::start().unwrap();
    let url = server.url();
    let store = MySqlStore::open(&url).await.unwrap();
    let (client, run) = (Client::new(Arc::new(store.clone())), leased(&store).await);
    create(&store, new_run("due")).await;
    store.put(run, "old", vec![1]).await.unwrap();
    let state = "SELECT SUM(commits) FROM saga_writers; SELECT digest FROM saga_blobs; SELECT due FROM saga_runs";
    let mut accepted = Vec::new();
    for request in ["renew", "claim", "enroll", "leave", "register", "outbox", "put", "remove", "inside"] {
        // The connection must be older than the demotion.
        execute(&url, "SET GLOBAL read_only = OFF").await;
        store.now().await.unwrap();
        execute(&url, "SET GLOBAL read_only = ON").await;
        let before = column(&url, state).await;
        let result = match request {
            "renew" => format!("{:?}", store.renew(&worker(), LONG).await),
            "claim" => format!("{:?}", store.claim(claim(1)).await),
            "enroll" => format!("{:?}", store.enroll(&worker(), vec![definition()], LONG).await),
            "leave" => format!("{:?}", store.leave(&worker()).await),
            "register" => format!("{:?}", store.registers().unwrap().swap_register("a", None, Some("b".into())).await),
            "outbox" => format!("{:?}", store.delivered(Vec::new()).await),
            "put" => format!("{:?}", store.put(run, "new", vec![1]).await),
            "remove" => format!("{:?}", store.remove(run, Timestamp::LATEST).await),
            _ => {
                let mut tx = store.pool().begin().await.unwrap();
                format!("{:?}", client.start(order(1, vec![])).key("a").in_transaction(&store, &mut tx).await.err())
            }
        };
        if !result.contains("`read_only`") || column(&url, state).await != before {
            accepted.push(request);
        }
    }
    assert_eq!(accepted, [""; 0]);
}
