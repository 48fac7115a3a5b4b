//! Checks the security settings that sqlx cannot enforce, on a separate connection: the probe.
//!
//! The probe refuses a server that does not meet a setting. It cannot stop an attacker who lets the probe pass and
//! intercepts the next connection, so it makes sqlx verify as much as it can, and warns about the rest.

use super::address::Address;
use super::login::{self, Stream};
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

/// The result of a successful probe.
#[derive(Clone, Default)]
struct Findings {
    /// The strictest mode in which sqlx can connect.
    mode: Option<PgSslMode>,
    /// A name from the certificate for sqlx to require, and the server's address.
    alias: Option<(String, IpAddr)>,
    /// The parameters that only the probe enforces.
    unenforced: Vec<String>,
    warnings: Vec<String>,
}

#[derive(Default)]
struct State {
    /// The time, the server and the result of the last successful probe.
    last: Option<(Instant, (String, u16), Findings)>,
    warned: BTreeSet<String>,
    /// Whether sqlx has ever connected, which shows that no proxy needs the URL's host as SNI.
    has_connected: bool,
}

#[derive(Default)]
pub(super) struct Probe(Mutex<State>);

impl Probe {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether some setting is enforced by nothing but the probe.
    pub(super) fn is_only_check(&self) -> bool {
        self.state().last.as_ref().is_some_and(|(.., findings)| !findings.unenforced.is_empty())
    }

    pub(super) fn note_connection(&self) {
        self.state().has_connected = true;
    }

    /// Adds advice to the error of the first connection if sqlx has sent another name as SNI than the URL's host. The
    /// advice weakens verification, so it must not appear in a later outage.
    pub(super) fn explain(&self, error: sqlx::Error) -> sqlx::Error {
        let Some((_, (host, _), Findings { alias: Some((name, _)), .. })) = self.state().last.clone() else {
            return error;
        };
        if host.parse::<IpAddr>().is_ok() || self.state().has_connected {
            return error;
        }
        let advice = format!(
            "the server's certificate does not name `{host}`, so the store verifies `{name}` and sends that as SNI. If a \
             proxy routes by SNI, add `sslsni=1` to the URL, which also accepts any certificate that the system trusts"
        );
        sqlx::Error::Tls(format!("{advice} ({error})").into())
    }

    /// Probes the server if a setting needs it, unless that succeeded less than `max_age` ago. Returns the options for
    /// sqlx.
    pub(super) async fn check(
        &self,
        address: &Address,
        options: PgConnectOptions,
        max_age: Duration,
    ) -> io::Result<PgConnectOptions> {
        let Address { tls, auth, .. } = address;
        let has_root = cfg!(feature = "tls-no-provider") && tls.has_root_for(&options);
        let needs_probe = has_root || auth.is_some() || tls.tls13.is_some();
        if !needs_probe {
            return Ok(options);
        }
        let server = (host(&options).to_owned(), options.get_port());
        let last = self.state().last.clone().filter(|(at, probed, _)| *probed == server && at.elapsed() < max_age);
        let findings = match last {
            Some((.., findings)) => findings,
            None => {
                let findings = probe(address, &options).await?;
                self.warn_once(&findings);
                self.state().last = Some((Instant::now(), server, findings.clone()));
                findings
            }
        };
        let mode = findings.mode.unwrap_or(options.get_ssl_mode());
        Ok(match findings.alias {
            Some((name, peer)) => options.host(&name).hostaddr(peer).ssl_mode(mode),
            None => options.ssl_mode(mode),
        })
    }

    fn warn_once(&self, Findings { unenforced, warnings, .. }: &Findings) {
        let mut parts = warnings.clone();
        if !unenforced.is_empty() {
            parts.push(format!(
                "the server meets `{}`, but the store can check that only on a separate connection. Only `sslmode=verify-full` \
                 keeps an attacker from intercepting the others",
                unenforced.join("` and `")
            ));
        }
        let warning = parts.join("; ");
        if !warning.is_empty() && self.state().warned.insert(warning.clone()) {
            tracing::warn!("connecting to PostgreSQL: {warning}");
        }
    }
}

fn host(options: &PgConnectOptions) -> &str {
    options.get_host().trim_matches(['[', ']'])
}

/// Returns the directory of the server's Unix socket, or `None` for a TCP connection.
#[cfg(unix)]
fn socket_folder(options: &PgConnectOptions) -> Option<std::path::PathBuf> {
    match options.get_socket() {
        Some(folder) => Some(folder.clone()),
        None if host(options).starts_with('/') => Some(host(options).into()),
        None => None,
    }
}

async fn probe(address: &Address, options: &PgConnectOptions) -> io::Result<Findings> {
    #[cfg(unix)]
    if let Some(folder) = socket_folder(options) {
        let socket = tokio::net::UnixStream::connect(folder.join(format!(".s.PGSQL.{}", options.get_port()))).await?;
        return unencrypted(socket, address, options).await;
    }
    let target = address.hostaddr.map_or_else(|| host(options).to_owned(), |address| address.to_string());
    let socket = TcpStream::connect((target, options.get_port())).await?;
    match options.get_ssl_mode() {
        PgSslMode::Disable | PgSslMode::Allow => unencrypted(socket, address, options).await,
        _ => encrypted(socket, address, options).await,
    }
}

async fn unencrypted(mut socket: impl Stream, address: &Address, options: &PgConnectOptions) -> io::Result<Findings> {
    if !matches!(options.get_ssl_mode(), PgSslMode::Disable | PgSslMode::Allow | PgSslMode::Prefer) {
        return Err(io::Error::other("server does not support TLS"));
    }
    let mut findings = Findings::default();
    let ignored = |source| format!("`{source}` is ignored: the connection is not encrypted");
    findings.warnings.extend(address.tls.tls13.as_ref().map(ignored));
    if let Some(auth) = &address.auth {
        auth.check(&login::start(&mut socket, options).await?)?;
        findings.unenforced.push(auth.source.clone());
    }
    close(socket).await;
    Ok(findings)
}

/// Closes the connection and waits briefly for the server to do the same. That avoids an error in the server's log.
async fn close(mut stream: impl Stream) {
    drop(stream.shutdown().await);
    drop(tokio::time::timeout(Duration::from_millis(100), tokio::io::copy(&mut stream, &mut tokio::io::sink())).await);
}

#[cfg(not(feature = "tls-no-provider"))]
async fn encrypted(socket: TcpStream, address: &Address, options: &PgConnectOptions) -> io::Result<Findings> {
    let requires_tls = !matches!(options.get_ssl_mode(), PgSslMode::Prefer);
    let auth = if requires_tls { address.auth.as_ref().map(|auth| &auth.source) } else { None };
    match address.tls.tls13.as_ref().or(auth) {
        Some(source) => Err(io::Error::other(format!("checking `{source}` needs the feature `postgres-tls`"))),
        None => unencrypted(socket, address, options).await,
    }
}

#[cfg(feature = "tls-no-provider")]
async fn encrypted(mut socket: TcpStream, address: &Address, options: &PgConnectOptions) -> io::Result<Findings> {
    use super::issuer;

    let Address { tls, auth, .. } = address;
    let peer = socket.peer_addr()?.ip();
    if !issuer::request_tls(&mut socket).await? {
        return unencrypted(socket, address, options).await;
    }
    let (trust, stream) = issuer::handshake(socket, host(options), tls, options).await?;
    let mut findings = Findings::of_certificate(trust, address, options, peer);
    let required = Vec::from_iter([tls.tls13.as_ref(), auth.as_ref().map(|auth| &auth.source)].into_iter().flatten());
    let mut stream = match stream {
        // `before_connect` may supply a client certificate that the probe lacks.
        Err(_) if required.is_empty() => return Ok(findings),
        stream => stream?,
    };
    let session = stream.get_ref().1;
    let is_tls13 = session.protocol_version() == Some(tokio_rustls::rustls::ProtocolVersion::TLSv1_3);
    if let Some(source) = &tls.tls13
        && !is_tls13
    {
        return Err(io::Error::other(format!("`{source}` requires TLS 1.3, which the server does not support")));
    }
    if let Some(auth) = auth {
        auth.check(&login::start(&mut stream, options).await?)?;
    }
    close(stream).await;
    findings.unenforced.extend(required.into_iter().cloned());
    Ok(findings)
}

#[cfg(feature = "tls-no-provider")]
impl Findings {
    /// Chooses how sqlx verifies the server. sqlx trusts the system's roots too, so it should also require a name.
    fn of_certificate(
        trust: super::issuer::Trust,
        address: &Address,
        options: &PgConnectOptions,
        peer: IpAddr,
    ) -> Findings {
        use super::issuer::Trust;

        let verified = Findings { mode: Some(PgSslMode::VerifyFull), ..Findings::default() };
        let weaker = |mode, warning: &str| Findings {
            mode: Some(mode),
            alias: None,
            unenforced: if address.tls.has_root_for(options) { vec!["sslrootcert".to_owned()] } else { Vec::new() },
            warnings: vec![warning.to_owned()],
        };
        // sqlx sends the name that it verifies as SNI, and a router needs the URL's. An IP address is never sent.
        let must_keep_host = address.tls.sends_host && host(options).parse::<IpAddr>().is_err();
        match trust {
            _ if matches!(options.get_ssl_mode(), PgSslMode::VerifyFull) => verified,
            Trust::Unverified => Findings::default(),
            Trust::Host => verified,
            Trust::OtherName(name) if !must_keep_host => Findings { alias: Some((name, peer)), ..verified },
            Trust::OtherName(_) | Trust::NoName => weaker(
                PgSslMode::VerifyCa,
                "the server's certificate has no host name that matches the URL, so the driver also accepts any certificate that the system trusts",
            ),
            Trust::Root => {
                weaker(PgSslMode::Require, "the server's certificate has `CA:TRUE`, so the driver cannot verify it")
            }
        }
    }
}
