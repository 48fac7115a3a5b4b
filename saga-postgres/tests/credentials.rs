//! Passwords and client certificates that change while a store is open.

use crate::common::{LEASE, claim, leased_run, query_number, run_sql, worker};
use saga_cluster::Cluster;
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::{Store, TransactionalStore};
use saga_faults::{person, wait_until};
use saga_postgres::{PgOptions, PgStore, PgTransaction};
use sqlx::{Executor, PgPool};
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

/// Creates the role `app`, with the password `first` and this authentication method. Returns the cluster and the role's
/// URL.
async fn server(mut cluster: Cluster, method: &str) -> (Cluster, String) {
    run_sql(&cluster.url(), "CREATE ROLE app LOGIN PASSWORD 'first'; CREATE SCHEMA saga AUTHORIZATION app").await;
    let kind = if method == "cert" { "hostssl" } else { "host" };
    cluster.authenticate(&format!("{kind} all app 127.0.0.1/32 {method}")).unwrap();
    let url = cluster.url().replace("postgres@", "app@");
    (cluster, url)
}

/// Changes the password to `second`, and terminates the sessions of `app`.
async fn rotate(cluster: &Cluster) {
    run_sql(&cluster.url(), "ALTER ROLE app PASSWORD 'second'").await;
    run_sql(&cluster.url(), "SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity WHERE usename = 'app'")
        .await;
}

async fn has_session(cluster: &Cluster, name: &str) -> bool {
    let count = format!("SELECT count(*) FROM pg_stat_activity WHERE application_name = '{name}'");
    query_number(&cluster.url(), &count).await > 0
}

/// Uses each kind of connection that a store has.
async fn use_every_connection(cluster: &Cluster, store: &PgStore, key: &str) {
    let step: PgTransaction = store.begin(LEASE).await.unwrap();
    store.roll_back(step).await.unwrap();
    store.pool().await.unwrap().execute("SELECT").await.unwrap();
    let run = leased_run(store, key).await;
    claim(store, "w1", 1).await.unwrap();
    store.journals(vec![run], 9).await.unwrap();
    store.renew(&worker(), LEASE).await.unwrap();
    let anna = OperatorClient::new(Arc::new(store.clone())).operator(person("anna", Role::Operator));
    assert!(anna.cancel(run, "closed").await.unwrap().is_accepted());
    wait_until!(has_session(cluster, "typed-sagas listen").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn new_options_of_a_shared_pool_reach_every_connection() {
    let (cluster, url) = server(Cluster::start().unwrap(), "scram-sha-256").await;
    let pool = PgPool::connect(&format!("{url}?password=first")).await.unwrap();
    let store = PgOptions::pool(pool.clone()).open().await.unwrap();
    use_every_connection(&cluster, &store, "before").await;
    pool.set_connect_options((*pool.connect_options()).clone().password("second"));
    rotate(&cluster).await;
    use_every_connection(&cluster, &store, "after").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_password_file_is_read_for_every_connection() {
    let (cluster, url) = server(Cluster::start().unwrap(), "scram-sha-256").await;
    let file = tempfile::NamedTempFile::new().unwrap();
    file.as_file().set_permissions(PermissionsExt::from_mode(0o600)).unwrap();
    std::fs::write(&file, "127.0.0.1:*:postgres:app:first\n").unwrap();
    let store = PgStore::open(&format!("{url}?passfile={}", file.path().display())).await.unwrap();
    use_every_connection(&cluster, &store, "before").await;
    std::fs::write(&file, "127.0.0.1:*:postgres:app:second\n").unwrap();
    rotate(&cluster).await;
    use_every_connection(&cluster, &store, "after").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn before_connect_supplies_the_password_of_every_connection() {
    let (cluster, url) = server(Cluster::start().unwrap(), "scram-sha-256").await;
    let (vault, secret) = tokio::sync::watch::channel(None);
    let options = PgOptions::url(&url).before_connect(move |options| {
        let password = *secret.borrow();
        async move { Ok(options.password(password.ok_or("the vault is sealed")?)) }
    });
    let error = options.clone().open().await.unwrap_err();
    assert!(error.to_string().contains("`before_connect` failed: the vault is sealed"), "{error}");
    vault.send_replace(Some("first"));
    let store = options.open().await.unwrap();
    use_every_connection(&cluster, &store, "before").await;
    vault.send_replace(Some("second"));
    rotate(&cluster).await;
    use_every_connection(&cluster, &store, "after").await;
}

#[cfg(feature = "tls")]
#[tokio::test(flavor = "multi_thread")]
async fn a_new_client_certificate_reaches_every_connection() {
    saga_programs::skip_without!(OpenSsl);
    let (mut cluster, folder) = (Cluster::start().unwrap(), tempfile::tempdir().unwrap());
    let trusted = cluster.encrypt().unwrap().with_file_name("clients.crt");
    let issue = || {
        crate::common::certificate(folder.path(), "app");
        std::fs::copy(folder.path().join("app.crt"), &trusted).unwrap();
    };
    issue();
    run_sql(&cluster.url(), &format!("ALTER SYSTEM SET ssl_ca_file = '{}'", trusted.display())).await;
    let (mut cluster, url) = server(cluster, "cert").await;
    let url = format!("{url}?sslmode=require&sslcert={0}/app.crt&sslkey={0}/app.key", folder.path().display());
    let store = PgStore::open(&url).await.unwrap();
    use_every_connection(&cluster, &store, "before").await;
    cluster.while_stopped(issue).unwrap();
    use_every_connection(&cluster, &store, "after").await;
}
