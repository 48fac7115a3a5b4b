//! Verifies the server's certificate against `sslrootcert` alone, in a separate handshake.
//!
//! sqlx always trusts the system's roots too, and accepts neither a custom verifier nor a socket. Its `verify-ca` mode
//! would therefore accept any publicly issued certificate. To prevent that, this module verifies the certificate first,
//! and then makes sqlx require a host name from that certificate.

use sqlx::postgres::{PgConnectOptions, PgSslMode};
use std::io;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, Once, OnceLock, PoisonError};
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, ring, verify_tls12_signature, verify_tls13_signature};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime, pem::PemObject};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};

/// The protocol's `SSLRequest`: its length, and the code 1234.5679.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

/// A name that a certificate is valid for: the URL's host, another name, or none.
#[derive(Debug, Clone)]
enum Name {
    Host,
    Other(String),
    None,
}

/// A successful verification.
#[derive(Clone)]
struct Passed {
    at: Instant,
    server: (String, u16),
    peer: IpAddr,
    name: Name,
}

pub(super) struct IssuerCheck {
    last: Mutex<Option<Passed>>,
    warned: Once,
}

impl IssuerCheck {
    pub(super) fn new() -> IssuerCheck {
        IssuerCheck { last: Mutex::new(None), warned: Once::new() }
    }

    /// Verifies the server's certificate, unless that succeeded less than `max_age` ago. Returns options that make sqlx
    /// require a host name from the certificate.
    pub(super) async fn bind(
        &self,
        options: PgConnectOptions,
        root: &[u8],
        hostaddr: Option<IpAddr>,
        max_age: Duration,
    ) -> io::Result<PgConnectOptions> {
        let server = (options.get_host().trim_matches(['[', ']']).to_owned(), options.get_port());
        let last = self.last.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let passed = match last.filter(|last| last.server == server && last.at.elapsed() < max_age) {
            Some(passed) => passed,
            None => {
                let passed = check(root, server, hostaddr).await?;
                *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(passed.clone());
                passed
            }
        };
        Ok(match (options.get_ssl_mode(), passed.name) {
            (PgSslMode::VerifyCa, Name::Host) => options.ssl_mode(PgSslMode::VerifyFull),
            (PgSslMode::VerifyCa, Name::Other(name)) => {
                options.host(&name).hostaddr(passed.peer).ssl_mode(PgSslMode::VerifyFull)
            }
            (PgSslMode::VerifyCa, Name::None) => {
                self.warned.call_once(|| {
                    tracing::warn!(
                        "the server's certificate matches `sslrootcert` but has no host name, so the driver would also accept any \
                         certificate that the system trusts: issue one with a subject alternative name"
                    );
                });
                options
            }
            _ => options,
        })
    }
}

async fn check(root: &[u8], server: (String, u16), hostaddr: Option<IpAddr>) -> io::Result<Passed> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(CertificateDer::pem_slice_iter(root).flatten());
    #[allow(deprecated, reason = "sqlx uses this provider too, and it needs only a C compiler")]
    let provider = Arc::new(ring::default_provider());
    let verifier =
        Arc::new(Verifier { roots, algorithms: provider.signature_verification_algorithms, name: OnceLock::new() });
    let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let config = config.map_err(io::Error::other)?.dangerous();
    let config = config.with_custom_certificate_verifier(verifier.clone()).with_no_client_auth();

    let target = hostaddr.map_or_else(|| server.0.clone(), |address| address.to_string());
    let mut socket = TcpStream::connect((target, server.1)).await?;
    let peer = socket.peer_addr()?.ip();
    socket.write_all(&SSL_REQUEST).await?;
    if socket.read_u8().await? != b'S' {
        return Err(io::Error::other("server does not support TLS"));
    }
    let host = ServerName::try_from(server.0.clone()).map_err(io::Error::other)?;
    match TlsConnector::from(Arc::new(config)).connect(host, socket).await {
        // A clean shutdown only avoids an error in the server's log.
        Ok(mut stream) => drop(stream.shutdown().await),
        // A server that requires a client certificate sends an alert. By then, rustls has verified both the server's
        // certificate and its signature.
        Err(error) if is_alert(&error) && verifier.name.get().is_some() => {}
        Err(error) => return Err(error),
    }
    let name = verifier.name.get().cloned().ok_or_else(|| io::Error::other("the server presented no certificate"))?;
    Ok(Passed { at: Instant::now(), server, peer, name })
}

fn is_alert(error: &io::Error) -> bool {
    matches!(error.get_ref().and_then(|cause| cause.downcast_ref()), Some(Error::AlertReceived(_)))
}

fn name_of(certificate: &ParsedCertificate<'_>, host: &ServerName<'_>) -> Name {
    let presented = match verify_server_name(certificate, host) {
        Ok(()) => return Name::Host,
        Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. })) => presented,
        Err(_) => Vec::new(),
    };
    // rustls lists the names only in this error, as `DnsName("*.example.com")` or `IpAddress(10.0.0.5)`.
    let mut names = presented
        .iter()
        .filter_map(|text| Some(text.split_once('(')?.1.trim_matches(['"', ')']).replace('*', "postgres")));
    let is_valid =
        |name: &str| ServerName::try_from(name).is_ok_and(|name| verify_server_name(certificate, &name).is_ok());
    names.find(|name| is_valid(name)).map_or(Name::None, Name::Other)
}

/// Verifies the certificate chain. It records the certificate's name, and does not require it to match.
#[derive(Debug)]
struct Verifier {
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
    name: OnceLock<Name>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let certificate = ParsedCertificate::try_from(certificate)?;
        verify_server_cert_signed_by_trust_anchor(&certificate, &self.roots, intermediates, now, self.algorithms.all)?;
        self.name.get_or_init(|| name_of(&certificate, host));
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
