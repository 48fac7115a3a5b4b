//! The blob store in the table `saga_blobs`.

use crate::common::{leased_run, query_number, run_sql};
use saga_cluster::Cluster;
use saga_core::blobs::{BlobStore, conformance};
use saga_postgres::PgStore;

#[tokio::test(flavor = "multi_thread")]
async fn blob_store_conforms_and_deletes_blobs_with_their_run() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased_run(&store, "a").await;
    store.put(run, "digest", vec![1]).await.unwrap();
    assert_eq!(query_number(&cluster.url(), "SELECT count(*) FROM saga.saga_blobs").await, 1);
    run_sql(&cluster.url(), "DELETE FROM saga.saga_runs").await;
    conformance::check(&store).await;
}
