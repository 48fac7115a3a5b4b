//! The table `saga_blobs`.

use crate::common::{leased, number, say};
use saga_cluster::Cluster;
use saga_core::blobs::{BlobStore, conformance};
use saga_postgres::PgStore;

#[tokio::test(flavor = "multi_thread")]
async fn the_store_is_a_blob_store_whose_pieces_go_with_their_run() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased(&store, "a").await;
    store.put(run, "digest", vec![1]).await.unwrap();
    assert_eq!(number(&cluster.url(), "SELECT count(*) FROM saga.saga_blobs").await, 1);
    say(&cluster.url(), "DELETE FROM saga.saga_runs").await;
    conformance::check(&store).await;
}
