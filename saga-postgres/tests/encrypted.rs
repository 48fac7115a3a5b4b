//! Connections that are encrypted, where the address asks for it: all of them, to a server that is the right one.

use saga_cluster::Cluster;
use saga_postgres::PgStore;

#[cfg(feature = "tls")]
#[tokio::test(flavor = "multi_thread")]
async fn all_connections_are_encrypted_and_go_to_a_server_that_is_known() {
    use crate::common::{LEASE, claim, leased, number, worker};
    use saga_core::store::Store;

    let mut cluster = Cluster::start().unwrap();
    let certificate = cluster.encrypt().unwrap();
    let unknown = PgStore::open(&format!("{}?sslmode=verify-ca", cluster.url())).await.unwrap_err();
    assert!(unknown.to_string().contains("certificate"), "{unknown}");

    let known = format!("sslmode=verify-full&sslrootcert={}", certificate.display());
    for mode in ["sslmode=require", &known] {
        let store = PgStore::open(&format!("{}?{mode}", cluster.url())).await.unwrap();
        let run = leased(&store, mode).await;
        claim(&store, "w1", 9).await.unwrap();
        store.renew(&worker(), LEASE).await.unwrap();
        store.run(run).await.unwrap();
        let open = "SELECT count(*) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid)
                    WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
        // To write, to claim, to renew, and one of the pool; the one that listens may still be on its way.
        assert!(number(&cluster.url(), &format!("{open} AND ssl")).await >= 4, "{mode}");
        assert_eq!(number(&cluster.url(), &format!("{open} AND NOT ssl")).await, 0, "{mode}");
    }
}

#[cfg(not(feature = "tls"))]
#[tokio::test(flavor = "multi_thread")]
async fn whoever_asks_for_encryption_without_the_feature_is_told_its_name() {
    let cluster = Cluster::start().unwrap();
    let error = PgStore::open(&format!("{}?sslmode=require", cluster.url())).await.unwrap_err();
    assert!(error.to_string().contains("feature `tls`"), "{error}");
}
