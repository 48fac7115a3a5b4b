//! The TLS handshake of a probe, which verifies the server's certificate against `sslrootcert` alone.
//!
//! sqlx always trusts the system's roots too, and accepts neither a custom verifier nor a socket.
//!
//! A *probe* is a separate connection on which the store checks the settings that sqlx cannot enforce.

use super::tls::Tls;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use std::io;
use std::sync::{Arc, OnceLock};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime, pem::PemObject};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};

/// The protocol's `SSLRequest`: its length, and the code 1234.5679.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

/// The result of verifying a certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Trust {
    /// A trusted issuer signed it for the URL's host.
    Host,
    /// A trusted issuer signed it for this name instead.
    OtherName(String),
    /// A trusted issuer signed it, but it has no name.
    NoName,
    /// It is itself a root certificate with `CA:TRUE`, which rustls rejects for a server.
    Root,
    /// It has no trusted issuer, and the probe does not need one.
    Unverified,
}

/// Returns whether the server agrees to use TLS.
pub(super) async fn request_tls(socket: &mut TcpStream) -> io::Result<bool> {
    socket.write_all(&SSL_REQUEST).await?;
    Ok(socket.read_u8().await? == b'S')
}

/// Verifies the server. The inner result is an error if the server then rejects the client.
pub(super) async fn handshake(
    socket: TcpStream,
    host: &str,
    tls: &Tls,
    options: &PgConnectOptions,
) -> io::Result<(Trust, io::Result<TlsStream<TcpStream>>)> {
    let parse = |pem: &[u8]| Vec::from_iter(CertificateDer::pem_slice_iter(pem).flatten());
    let roots = tls.root_for(options)?.as_deref().map(parse);
    let provider = saga_tls::provider()?;
    let verifier = Arc::new(Verifier {
        is_required: roots.is_some(),
        accepts_root: !tls.is_strict && matches!(options.get_ssl_mode(), PgSslMode::VerifyCa),
        roots: roots.unwrap_or_default(),
        algorithms: provider.signature_verification_algorithms,
        trust: OnceLock::new(),
    });
    let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let config = config.map_err(io::Error::other)?.dangerous().with_custom_certificate_verifier(verifier.clone());
    // sqlx reports a key that cannot be read.
    let identity = tls.identity().ok().flatten();
    let identity = identity.and_then(|(chain, key)| Some((parse(&chain), PrivateKeyDer::from_pem_slice(&key).ok()?)));
    let config = match identity {
        Some((chain, key)) => config.with_client_auth_cert(chain, key).map_err(io::Error::other)?,
        None => config.with_no_client_auth(),
    };
    let host = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let connected = TlsConnector::from(Arc::new(config)).connect(host, socket).await;
    match (connected, verifier.trust.get().cloned()) {
        (Ok(stream), Some(trust)) => Ok((trust, Ok(stream))),
        // A server that requires a client certificate sends an alert. By then, rustls has verified both the server's
        // certificate and its signature. Only sqlx's own verification makes it safe to go on.
        (Err(error), Some(trust)) if is_alert(&error) && trust != Trust::Root => Ok((trust, Err(error))),
        (Err(error), _) => Err(error),
        (Ok(_), None) => Err(io::Error::other("the server presented no certificate")),
    }
}

fn is_alert(error: &io::Error) -> bool {
    matches!(error.get_ref().and_then(|cause| cause.downcast_ref()), Some(Error::AlertReceived(_)))
}

fn name_of(certificate: &ParsedCertificate<'_>, host: &ServerName<'_>) -> Trust {
    let presented = match verify_server_name(certificate, host) {
        Ok(()) => return Trust::Host,
        Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. })) => presented,
        Err(_) => Vec::new(),
    };
    // rustls lists the names only in this error, as `DnsName("*.example.com")` or `IpAddress(10.0.0.5)`. A wildcard is
    // replaced by an arbitrary label, to get a name that the certificate is valid for.
    let mut names = presented
        .iter()
        .filter_map(|text| Some(text.split_once('(')?.1.trim_matches(['"', ')']).replace('*', "postgres")));
    let is_valid =
        |name: &str| ServerName::try_from(name).is_ok_and(|name| verify_server_name(certificate, &name).is_ok());
    names.find(|name| is_valid(name)).map_or(Trust::NoName, Trust::OtherName)
}

/// Verifies the certificate chain. It records the certificate's name, and does not require it to match.
#[derive(Debug)]
struct Verifier {
    roots: Vec<CertificateDer<'static>>,
    /// Whether [`Trust::Unverified`] is an error.
    is_required: bool,
    /// Whether [`Trust::Root`] is enough.
    accepts_root: bool,
    algorithms: WebPkiSupportedAlgorithms,
    trust: OnceLock<Trust>,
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
        let parsed = ParsedCertificate::try_from(certificate)?;
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(self.roots.iter().cloned());
        // rustls has no variant for this error, and reports it only after it has checked the validity period.
        let is_root =
            |error: &Error| error.to_string().contains("CaUsedAsEndEntity") && self.roots.contains(certificate);
        let trust =
            match verify_server_cert_signed_by_trust_anchor(&parsed, &roots, intermediates, now, self.algorithms.all) {
                Ok(()) => name_of(&parsed, host),
                Err(error) if self.accepts_root && is_root(&error) => Trust::Root,
                Err(error) if self.is_required => return Err(error),
                Err(_) => Trust::Unverified,
            };
        self.trust.get_or_init(|| trust);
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
