//! TLS handshakes on loopback, between the library's clients and servers that the application configures.
#![allow(deprecated, reason = "many crates still call `builder()`, and applications still choose `ring`")]

use rustls::pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
use rustls::server::WantsServerCert;
use rustls::{CipherSuite, ClientConfig, ConfigBuilder, ServerConfig, ServerConnection, StreamOwned};
use saga_cluster::Cluster;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, mpsc};
use typed_sagas::contract::Class;
use typed_sagas::http::Remote;
use typed_sagas::journal::Reason;
use typed_sagas::store::ReviewRow;
use typed_sagas::webhook::{Format, Webhook};
use typed_sagas::{Defaults, FailureReport, Notice, Notifier, prelude::*};

/// The application's own calls of rustls do not panic, although it installs no provider, and the library's clients work.
pub fn https() {
    let identity = Identity::trusted();
    ClientConfig::builder();
    let (url, suites) = serve(ServerConfig::builder().with_no_client_auth(), identity);
    request(&url).unwrap();
    notify(&url);
    assert_eq!(suites.try_iter().count(), 2);
}

/// The clients use the installed provider, which has only a cipher suite that is never preferred.
#[cfg(feature = "ring")]
pub fn installed_provider() {
    const ONLY: CipherSuite = CipherSuite::TLS13_CHACHA20_POLY1305_SHA256;
    let identity = Identity::trusted();
    let full = rustls::crypto::ring::default_provider();
    let mut restricted = full.clone();
    restricted.cipher_suites.retain(|suite| suite.suite() == ONLY);
    let server = ServerConfig::builder_with_provider(Arc::new(full)).with_safe_default_protocol_versions().unwrap();
    let (url, suites) = serve(server.with_no_client_auth(), identity);
    // Creating a client must leave the choice open.
    Webhook::with_format(Format::Slack, &url, "").unwrap();
    restricted.install_default().unwrap();
    request(&url).unwrap();
    notify(&url);
    assert_eq!(Vec::from_iter(suites.try_iter()), [ONLY; 2]);
}

/// `sslrootcert` makes the store perform a handshake of its own, before that of sqlx.
#[tokio::main]
pub async fn postgres() {
    let mut cluster = Cluster::start().unwrap();
    let certificate = cluster.encrypt().unwrap();
    for mode in ["verify-ca", "verify-full"] {
        PgStore::open(&format!("{}?sslmode={mode}&sslrootcert={}", cluster.url(), certificate.display()))
            .await
            .unwrap();
    }
    ClientConfig::builder();
}

/// The application chose the `-no-provider` features, and then enabled neither a provider nor the TLS of sqlx.
pub fn no_provider() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let url = format!("https://{address}");
    let error = request(&url).unwrap_err();
    assert!(error.contains("rustls has no provider"), "{error}");
    let error = Webhook::with_format(Format::Slack, &url, "").unwrap_err().to_string();
    assert!(error.contains("rustls has no provider"), "{error}");
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let error = PgStore::open(&format!("postgres://shop@{address}/shop")).await.unwrap_err().to_string();
        assert!(error.contains("sqlx has no TLS"), "{error}");
        let error = MySqlStore::open(&format!("mysql://shop@{address}/shop")).await.unwrap_err().to_string();
        assert!(error.contains("sqlx has no TLS"), "{error}");
    });
}

/// A certificate for 127.0.0.1 and its key.
struct Identity {
    certificate: CertificateDer<'static>,
    key: PrivateKeyDer<'static>,
}

impl Identity {
    /// Loads the certificate that the stage has made the process trust.
    fn trusted() -> Identity {
        let certificate = std::path::PathBuf::from(std::env::var_os("SSL_CERT_FILE").unwrap());
        Identity {
            key: PrivateKeyDer::from_pem_file(certificate.with_extension("key")).unwrap(),
            certificate: CertificateDer::from_pem_file(certificate).unwrap(),
        }
    }
}

/// Starts an HTTPS server. Returns its URL, and the cipher suite of each request that it gets.
fn serve(
    builder: ConfigBuilder<ServerConfig, WantsServerCert>,
    identity: Identity,
) -> (String, mpsc::Receiver<CipherSuite>) {
    let config = Arc::new(builder.with_single_cert(vec![identity.certificate], identity.key).unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    let (sender, suites) = mpsc::channel();
    std::thread::spawn(move || {
        for socket in listener.incoming() {
            let mut stream = StreamOwned::new(ServerConnection::new(config.clone()).unwrap(), socket.unwrap());
            read_request(BufReader::new(&mut stream));
            sender.send(stream.conn.negotiated_cipher_suite().unwrap().suite()).unwrap();
            stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\nconnection: close\r\n\r\nok").unwrap();
            stream.flush().unwrap();
        }
    });
    (url, suites)
}

fn read_request(mut reader: impl BufRead) {
    let mut length = 0;
    for line in reader.by_ref().lines().map(Result::unwrap).take_while(|line| !line.is_empty()) {
        if let Some(value) = line.to_lowercase().strip_prefix("content-length: ") {
            length = value.parse().unwrap();
        }
    }
    Read::read_exact(&mut reader, &mut vec![0; length]).unwrap();
}

/// Returns the error as its output, so that the engine does not retry.
#[step(read_only, idempotent)]
async fn fetch(cx: &StepCx, url: &str) -> Result<Option<String>, PlainFailure> {
    let response = Remote::new(url).unwrap().get("/status").send(cx).await;
    Ok(response.err().map(|error| error.to_string()))
}

#[saga(version = 1, owner = "shop")]
async fn status(cx: &mut Saga, url: String) -> Result<Option<String>, StepError<PlainFailure>> {
    Ok(fetch(cx, &url).await?.into_inner())
}

/// Sends a request from a step.
#[tokio::main]
async fn request(url: &str) -> Result<(), String> {
    let store = Arc::new(SqliteStore::open_in_memory().unwrap());
    let engine = Engine::builder(store, ()).defaults(Defaults::V1).saga::<status>().start().await.unwrap();
    match engine.start(status(url.to_owned())).key("status").await.unwrap().outcome().await.unwrap() {
        RunOutcome::Completed(None) => Ok(()),
        RunOutcome::Completed(Some(error)) => Err(error),
        other => panic!("{other:?}"),
    }
}

/// Posts the notice of a review.
#[tokio::main]
async fn notify(url: &str) {
    let review = ReviewRow {
        run: RunId::fresh(),
        saga: "order".to_owned(),
        review: 1,
        call: None,
        step: None,
        reason: Reason::UnknownOutcome,
        owner: "shop".to_owned(),
        level: 0,
        last: FailureReport { class: Class::Unknown, code: None, reference: None, message: "no reply".to_owned() },
        first: None,
        actions: Vec::new(),
        opened: Timestamp(0),
        requested: None,
        settled: None,
    };
    Webhook::with_format(Format::Slack, url, "").unwrap().notify(&Notice::of(review, 1)).await.unwrap();
}
