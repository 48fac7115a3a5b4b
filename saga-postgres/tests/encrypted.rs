//! TLS: every connection is encrypted if the URL requires it, and the server is verified.

use saga_cluster::Cluster;
use saga_postgres::{PgOptions, PgStore};
use saga_programs::skip_without;

#[cfg(feature = "tls")]
#[tokio::test(flavor = "multi_thread")]
async fn all_connections_are_encrypted_and_verify_the_server() {
    skip_without!(OpenSsl);
    use crate::common::{LEASE, claim, leased_run, query_number, worker};
    use saga_core::store::Store;

    let mut cluster = Cluster::start().unwrap();
    let certificate = cluster.encrypt().unwrap();
    let unknown = PgStore::open(&format!("{}?sslmode=verify-ca", cluster.url())).await.unwrap_err();
    assert!(unknown.to_string().contains("certificate"), "{unknown}");

    let known = format!("sslmode=verify-full&sslrootcert={}", certificate.display());
    for mode in ["sslmode=require", &known] {
        let store = PgStore::open(&format!("{}?{mode}", cluster.url())).await.unwrap();
        let run = leased_run(&store, mode).await;
        claim(&store, "w1", 9).await.unwrap();
        store.renew(&worker(), LEASE).await.unwrap();
        store.run(run).await.unwrap();
        let open = "SELECT count(*) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid)
                    WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
        // Commits, claims, renewals and one pooled connection. The listener may not have connected yet.
        assert!(query_number(&cluster.url(), &format!("{open} AND ssl")).await >= 4, "{mode}");
        assert_eq!(query_number(&cluster.url(), &format!("{open} AND NOT ssl")).await, 0, "{mode}");
    }
}

/// The server's certificate changes while the store is open. The test reruns itself in a child process, because it
/// cannot change the system's root certificates in its own process.
#[cfg(feature = "tls")]
#[tokio::test(flavor = "multi_thread")]
async fn verify_ca_holds_for_later_connections() {
    skip_without!(OpenSsl);
    use crate::common::{LEASE, leased_run, server_certificate, worker};
    use saga_core::store::Store;
    use std::{env, fs, path::PathBuf, process::Command};

    let Some(folder) = env::var_os("SAGA_CERTIFICATES").map(PathBuf::from) else {
        let folder = tempfile::tempdir().unwrap();
        let issue = |file: &str, certificates: [(&str, &str); 2]| {
            let texts = certificates.map(|(name, host)| {
                server_certificate(folder.path(), name, &format!("subjectAltName={host} basicConstraints=CA:FALSE"));
                fs::read(folder.path().join(format!("{name}.crt"))).unwrap()
            });
            fs::write(folder.path().join(file), texts.concat()).unwrap();
        };
        issue("root.crt", [("first", "DNS:first.invalid"), ("second", "DNS:second.invalid")]);
        issue("system.crt", [("public", "IP:127.0.0.1"), ("namesake", "DNS:first.invalid")]);
        let mut child = Command::new(env::current_exe().unwrap());
        child
            .args(["--exact", "encrypted::verify_ca_holds_for_later_connections"])
            .env("SAGA_CERTIFICATES", folder.path());
        let output = child.env("SSL_CERT_FILE", folder.path().join("system.crt")).output().unwrap();
        let stdout = String::from_utf8_lossy(&output.stdout);
        return assert!(stdout.contains("1 passed"), "{stdout}");
    };
    let mut cluster = Cluster::start().unwrap();
    let (url, own) = (cluster.url(), cluster.encrypt().unwrap());
    let mut present = |name: &str| {
        let copy =
            |kind| fs::write(own.with_extension(kind), fs::read(folder.join(name).with_extension(kind)).unwrap());
        cluster.while_stopped(|| ["crt", "key"].into_iter().try_for_each(copy).unwrap()).unwrap();
    };
    present("first");
    let store =
        PgStore::open(&format!("{url}?sslmode=verify-ca&sslrootcert={}/root.crt", folder.display())).await.unwrap();
    let run = leased_run(&store, "order").await;
    store.run(run).await.unwrap();

    present("public");
    let error = store.run(run).await.unwrap_err();
    assert!(error.to_string().contains("certificate"), "the pool: {error}");
    present("namesake");
    let error = store.renew(&worker(), LEASE).await.unwrap_err();
    assert!(error.to_string().contains("sslrootcert"), "a dedicated connection: {error}");

    present("second");
    store.run(run).await.unwrap();
    store.renew(&worker(), LEASE).await.unwrap();
}

/// PostgreSQL does not start with the wrong key, so this server is a mock.
#[cfg(feature = "tls")]
#[tokio::test(flavor = "multi_thread")]
async fn certificate_with_the_wrong_key_fails_the_issuer_check() {
    skip_without!(OpenSsl);
    use std::sync::{Arc, mpsc};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
    use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
    use tokio_rustls::rustls::{ServerConfig, crypto::ring, server::Acceptor};

    let folder = tempfile::tempdir().unwrap();
    crate::common::server_certificate(folder.path(), "db", "subjectAltName=DNS:db.invalid basicConstraints=CA:FALSE");
    crate::common::certificate(folder.path(), "other");
    let root = folder.path().join("db.crt");
    #[allow(deprecated, reason = "the store uses this provider")]
    let provider = Arc::new(ring::default_provider());
    let key = PrivateKeyDer::from_pem_file(folder.path().join("other.key")).unwrap();
    let key = provider.key_provider.load_private_key(key).unwrap();
    let identity = SingleCertAndKey::from(CertifiedKey::new(vec![CertificateDer::from_pem_file(&root).unwrap()], key));
    let config = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let config = Arc::new(config.with_no_client_auth().with_cert_resolver(Arc::new(identity)));

    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url =
        format!("postgres://{}/db?sslmode=verify-ca&sslrootcert={}", listener.local_addr().unwrap(), root.display());
    let (sender, names) = mpsc::channel();
    tokio::spawn(async move {
        while let Ok((mut socket, _)) = listener.accept().await {
            socket.read_u64().await.unwrap();
            socket.write_u8(b'S').await.unwrap();
            let handshake = tokio_rustls::LazyConfigAcceptor::new(Acceptor::default(), socket).await.unwrap();
            sender.send(handshake.client_hello().server_name().map(str::to_owned)).unwrap();
            drop(handshake.into_stream(Arc::clone(&config)).await);
        }
    });
    let error = PgStore::open(&url).await.unwrap_err();
    assert!(error.to_string().contains("BadSignature"), "{error}");
    assert_eq!(names.try_iter().flatten().next(), None, "the store took the name from the certificate");
}

/// Starts a proxy that ends TLS with the certificate `router.crt` in this folder, and serves only the SNI name
/// `shop.invalid`. Returns a URL for it.
#[cfg(feature = "tls")]
async fn router(cluster: &Cluster, folder: &std::path::Path) -> String {
    use std::sync::Arc;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
    use tokio_rustls::rustls::{ServerConfig, crypto::ring};

    crate::common::server_certificate(folder, "router", "subjectAltName=DNS:router.invalid basicConstraints=CA:FALSE");
    let chain = vec![CertificateDer::from_pem_file(folder.join("router.crt")).unwrap()];
    let key = PrivateKeyDer::from_pem_file(folder.join("router.key")).unwrap();
    #[allow(deprecated, reason = "the store uses this provider")]
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()));
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config.with_single_cert(chain, key).unwrap()));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (port, server) = (listener.local_addr().unwrap().port(), cluster.port());
    tokio::spawn(async move {
        while let Ok((mut socket, _)) = listener.accept().await {
            let acceptor = acceptor.clone();
            tokio::spawn(async move {
                socket.read_u64().await?;
                socket.write_u8(b'S').await?;
                let mut client = acceptor.accept(socket).await?;
                if client.get_ref().1.server_name() == Some("shop.invalid") {
                    let mut server = tokio::net::TcpStream::connect(("127.0.0.1", server)).await?;
                    tokio::io::copy_bidirectional(&mut client, &mut server).await?;
                }
                std::io::Result::Ok(())
            });
        }
    });
    format!("postgres://postgres@shop.invalid:{port}/postgres?hostaddr=127.0.0.1")
}

#[cfg(feature = "tls")]
#[tokio::test(flavor = "multi_thread")]
async fn verify_ca_gives_up_the_name_check_for_an_sni_router_only_on_request() {
    skip_without!(OpenSsl);
    let (cluster, folder) = (Cluster::start().unwrap(), tempfile::tempdir().unwrap());
    let url = router(&cluster, folder.path()).await;
    let url = format!("{url}&sslmode=verify-ca&sslrootcert={}/router.crt", folder.path().display());
    for options in [PgOptions::url(&url), PgOptions::url(&url).pool_only()] {
        let error = options.open().await.unwrap_err().to_string();
        assert!(error.contains("verifies `router.invalid`") && error.contains("add `sslsni=1`"), "{error}");
    }
    PgStore::open(&format!("{url}&sslsni=1")).await.unwrap().pool().await.unwrap().acquire().await.unwrap();
}

#[cfg(feature = "tls")]
#[tokio::test(flavor = "multi_thread")]
async fn the_pool_refuses_a_server_that_replaces_a_self_signed_root() {
    skip_without!(OpenSsl);
    let mut cluster = Cluster::start().unwrap();
    let (url, own) = (cluster.url(), cluster.encrypt().unwrap());
    let issue = || crate::common::server_certificate(own.parent().unwrap(), "server", "basicConstraints=CA:TRUE");
    cluster.while_stopped(issue).unwrap();
    let root = own.with_file_name("root.crt");
    std::fs::copy(&own, &root).unwrap();
    let store = PgStore::open(&format!("{url}?sslmode=require&sslrootcert={}", root.display())).await.unwrap();
    let pool = store.pool().await.unwrap();
    pool.acquire().await.unwrap();
    cluster.while_stopped(issue).unwrap();
    // sqlx keeps trying until the pool's timeout.
    tokio::time::timeout(std::time::Duration::from_secs(2), pool.acquire()).await.unwrap_err();
    std::fs::copy(&own, &root).unwrap();
    pool.acquire().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn pool_only_refuses_a_server_that_fails_the_probe() {
    let cluster = Cluster::start().unwrap();
    drop(PgStore::open(&cluster.url()).await.unwrap());
    let url = format!("{}?require_auth=scram-sha-256", cluster.url());
    let error = PgOptions::url(&url).pool_only().open().await.unwrap_err();
    assert!(error.to_string().contains("`require_auth` does not allow"), "{error}");
}

#[cfg(not(feature = "tls"))]
#[tokio::test(flavor = "multi_thread")]
async fn requiring_tls_without_the_feature_names_the_feature() {
    skip_without!(OpenSsl);
    let cluster = Cluster::start().unwrap();
    let error = PgStore::open(&format!("{}?sslmode=require", cluster.url())).await.unwrap_err();
    assert!(error.to_string().contains("feature `tls`"), "{error}");
}
