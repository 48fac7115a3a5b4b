//! TLS settings: maps libpq's modes to those of sqlx, and explains failed handshakes.

use super::parameters::{Parameters, Scope};
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use std::path::Path;

const MIN_VERSION: &str = "ssl_min_protocol_version";

/// TLS settings. Each certificate or key is a path or inline PEM text, because sqlx accepts both in the environment.
#[derive(Clone)]
pub(super) struct Tls {
    mode: PgSslMode,
    /// The parameter that caused the mode to be raised to `verify-full`.
    raised_for: Option<String>,
    /// The parameter that requires TLS 1.3.
    pub(super) tls13: Option<String>,
    /// Whether `sslmode` itself is `verify-ca`, rather than `require` with a root certificate.
    #[cfg(feature = "tls-no-provider")]
    pub(super) is_strict: bool,
    /// Whether `sslsni=1` asks for the URL's host as SNI, even if that keeps sqlx from requiring any name.
    #[cfg(feature = "tls-no-provider")]
    pub(super) sends_host: bool,
    root: Option<String>,
    certificate: Option<String>,
    key: Option<String>,
}

fn is_inline(source: &str) -> bool {
    source.trim_start().starts_with("-----BEGIN")
}

#[cfg(feature = "tls-no-provider")]
fn read(source: &str) -> std::io::Result<Vec<u8>> {
    if is_inline(source) { Ok(source.into()) } else { std::fs::read(source) }
}

/// Returns the path of one of libpq's default files, if it exists.
fn default_file(name: &str) -> Option<String> {
    let folder = if cfg!(windows) {
        Path::new(&std::env::var_os("APPDATA")?).join("postgresql")
    } else {
        std::env::home_dir()?.join(".postgresql")
    };
    folder.join(name).into_os_string().into_string().ok().filter(|path| Path::new(path).exists())
}

/// Returns the mode that libpq would apply, and the root certificate if that mode uses one.
fn mode_and_root(parameters: &mut Parameters) -> Result<(PgSslMode, Option<String>), String> {
    let requested = parameters.get("sslmode").and_then(|mode| mode.parse().ok());
    let root = parameters.get("sslrootcert").map(str::to_owned).or_else(|| default_file("root.crt"));
    Ok(match (requested, root.as_deref()) {
        (Some(PgSslMode::Disable), Some("system")) => {
            parameters.ignore("sslrootcert", "`sslmode` is `disable`");
            (PgSslMode::Disable, None)
        }
        (Some(PgSslMode::Allow | PgSslMode::Prefer), Some("system")) => {
            return Err("`sslrootcert=system` needs `sslmode=verify-full`".to_owned());
        }
        (_, Some("system")) => (PgSslMode::VerifyFull, None),
        (Some(PgSslMode::Require), Some(path)) if !is_inline(path) && !Path::new(path).exists() => {
            parameters
                .ignore("sslrootcert", "the file does not exist, so `sslmode=require` does not verify the server");
            (PgSslMode::Require, None)
        }
        (Some(PgSslMode::Require), Some(_)) => (PgSslMode::VerifyCa, root),
        (requested, _) => (requested.unwrap_or_default(), root),
    })
}

/// Returns the client's certificate and key.
fn identity(parameters: &mut Parameters) -> Result<(Option<String>, Option<String>), String> {
    let [certificate, key] = ["sslcert", "sslkey"].map(|name| parameters.get(name).map(str::to_owned));
    if parameters.is("sslcertmode", "disable") {
        // sqlx has no way to unset a certificate that it read from the environment.
        let conflict =
            || format!("`{}` forbids a client certificate: remove `sslcert`", parameters.source("sslcertmode"));
        return if certificate.is_some() { Err(conflict()) } else { Ok((None, None)) };
    }
    // Files that the user named are used as they are. A default certificate is used only if the driver can load it.
    let is_given = certificate.is_some() || key.is_some();
    match (certificate.or_else(|| default_file("postgresql.crt")), key.or_else(|| default_file("postgresql.key"))) {
        (None, _) => Ok((None, None)),
        given if is_given => Ok(given),
        (Some(certificate), Some(key)) if can_present(&certificate, &key) => Ok((Some(certificate), Some(key))),
        (Some(certificate), _) => {
            parameters.warnings.insert(format!(
                "{certificate} is ignored: it must be of X.509 version 3, with a key without a password in postgresql.key"
            ));
            Ok((None, None))
        }
    }
}

/// Returns whether the driver can use these files as a client certificate.
#[cfg(feature = "tls-no-provider")]
fn can_present(certificate: &str, key: &str) -> bool {
    use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
    use tokio_rustls::rustls::sign::CertifiedKey;
    let (Ok(certificate), Ok(key)) = (CertificateDer::from_pem_file(certificate), PrivateKeyDer::from_pem_file(key))
    else {
        return false;
    };
    saga_tls::provider().is_ok_and(|provider| CertifiedKey::from_der(vec![certificate], key, &provider).is_ok())
}

#[cfg(not(feature = "tls-no-provider"))]
fn can_present(_certificate: &str, key: &str) -> bool {
    std::fs::read_to_string(key).is_ok_and(|key| !key.contains("ENCRYPTED"))
}

fn verifies(mode: PgSslMode) -> bool {
    matches!(mode, PgSslMode::VerifyCa | PgSslMode::VerifyFull)
}

/// Applies the two parameters that can raise the mode to `verify-full`: Prisma's `sslaccept`, and `channel_binding`.
/// Returns the resulting mode, and the parameter that raised it.
fn raise_mode(parameters: &mut Parameters, mut mode: PgSslMode) -> Result<(PgSslMode, Option<String>), String> {
    let mut raised_for = None;
    if parameters.is("sslaccept", "strict") && !matches!(mode, PgSslMode::Disable) {
        mode = PgSslMode::VerifyFull;
        raised_for = Some("sslaccept".to_owned());
    } else if parameters.get("sslaccept").is_some() {
        parameters.ignore("sslaccept", "`sslmode` decides whether the server is verified");
    }
    // Channel binding authenticates the server of each connection. sqlx does not support it, and a probe would not
    // protect the other connections, so verify the certificate instead.
    if parameters.is("channel_binding", "require") {
        let source = parameters.source("channel_binding").to_owned();
        if matches!(mode, PgSslMode::Disable) {
            return Err(format!("`{source}` needs an encrypted connection: use TCP and `sslmode=verify-full`"));
        }
        parameters.warnings.insert(format!(
            "the driver does not support `{source}`: the store authenticates the server with `sslmode=verify-full` instead"
        ));
        if !matches!(mode, PgSslMode::VerifyFull) {
            mode = PgSslMode::VerifyFull;
            raised_for = Some(source);
        }
    }
    Ok((mode, raised_for))
}

/// Returns the scopes of the security parameters that libpq applies to a TCP connection in this mode.
fn tcp_scopes(mode: PgSslMode) -> &'static [Scope] {
    match mode {
        PgSslMode::Disable | PgSslMode::Allow => &[],
        PgSslMode::Prefer | PgSslMode::Require => &[Scope::Encrypted],
        PgSslMode::VerifyCa | PgSslMode::VerifyFull => &[Scope::Encrypted, Scope::Verified],
    }
}

/// Fails if the application has enabled the store's TLS feature, but none of sqlx's. `sslmode=prefer` would then never
/// encrypt.
fn check_driver_has_tls() -> Result<(), String> {
    let driver_lacks_tls = cfg!(feature = "tls-no-provider") && !sqlx_core::net::tls::available();
    if driver_lacks_tls {
        return Err(
            "sqlx has no TLS: enable one of its features, such as `tls-rustls-aws-lc-rs-native-roots`".to_owned()
        );
    }
    Ok(())
}

/// Rejects or warns about the cases in which the store would accept more certificates than the user expects.
fn check_root(parameters: &mut Parameters, mode: PgSslMode, root: Option<&str>) -> Result<(), String> {
    if root.is_some()
        && let Some(list) = default_file("root.crl")
    {
        return Err(format!("libpq would check the revocation list {list}, and `sslcrl` is not supported"));
    }
    let warning = match (mode, root) {
        (PgSslMode::VerifyCa, None) => {
            Some("without `sslrootcert`, `sslmode=verify-ca` accepts any certificate that the system trusts")
        }
        (_, Some(_)) if !cfg!(feature = "tls-no-provider") => {
            Some("without the feature `postgres-tls`, the system's roots are trusted as much as `sslrootcert`")
        }
        _ => None,
    };
    parameters.warnings.extend(warning.map(str::to_owned));
    Ok(())
}

/// Returns the parameter that requires TLS 1.3, if there is one and it applies to connections in these scopes.
fn tls13_source(parameters: &mut Parameters, scopes: &[Scope]) -> Option<String> {
    if !parameters.is(MIN_VERSION, "TLSv1.3") {
        return None;
    }
    if !scopes.contains(&Scope::Encrypted) {
        parameters.ignore(MIN_VERSION, "the connection is not encrypted");
        return None;
    }
    Some(parameters.source(MIN_VERSION).to_owned())
}

impl Tls {
    /// Derives the settings for one server. Fails if the store cannot provide the security that the parameters ask for,
    /// and adds a warning to `parameters` for each one that it ignores.
    pub(super) fn new(parameters: &mut Parameters, is_socket: bool) -> Result<Tls, String> {
        let (mode, root) = if is_socket { (PgSslMode::Disable, None) } else { mode_and_root(parameters)? };
        let (mode, raised_for) = raise_mode(parameters, mode)?;
        if matches!(mode, PgSslMode::Allow | PgSslMode::Prefer) && parameters.get("sslrootcert").is_some() {
            parameters.ignore("sslrootcert", "set `sslmode=verify-full` to verify the server");
        }
        let root = if verifies(mode) { root } else { None };

        // The mode is now final. Reject the unsupported security parameters that libpq would apply in it.
        let scopes: &[Scope] = if is_socket { &[Scope::Socket] } else { tcp_scopes(mode) };
        parameters.check_protections(scopes)?;
        let may_encrypt = scopes.contains(&Scope::Encrypted);
        if may_encrypt {
            check_driver_has_tls()?;
        }
        check_root(parameters, mode, root.as_deref())?;

        let (certificate, key) = if may_encrypt { identity(parameters)? } else { (None, None) };
        let tls13 = tls13_source(parameters, scopes);
        Ok(Tls {
            mode,
            raised_for,
            tls13,
            #[cfg(feature = "tls-no-provider")]
            is_strict: parameters.is("sslmode", "verify-ca"),
            #[cfg(feature = "tls-no-provider")]
            sends_host: parameters.is("sslsni", "1"),
            root,
            certificate,
            key,
        })
    }

    /// Returns whether a connection with these options must be verified against `sslrootcert`.
    pub(super) fn has_root_for(&self, options: &PgConnectOptions) -> bool {
        self.root.is_some() && verifies(options.get_ssl_mode())
    }

    /// Reads the current root certificates, if a connection with these options must be verified against them.
    #[cfg(feature = "tls-no-provider")]
    pub(super) fn root_for(&self, options: &PgConnectOptions) -> std::io::Result<Option<Vec<u8>>> {
        if !self.has_root_for(options) {
            return Ok(None);
        }
        self.root.as_deref().map(read).transpose()
    }

    /// Reads the client's current certificate and key.
    #[cfg(feature = "tls-no-provider")]
    pub(super) fn identity(&self) -> std::io::Result<Option<(Vec<u8>, Vec<u8>)>> {
        let sources = self.certificate.as_ref().zip(self.key.as_ref());
        sources.map(|(certificate, key)| Ok((read(certificate)?, read(key)?))).transpose()
    }

    /// Applies the settings, which also drops the certificates that sqlx has cached in the options.
    pub(super) fn apply(&self, options: PgConnectOptions) -> PgConnectOptions {
        let options = match &self.root {
            Some(path) if !is_inline(path) => options.ssl_root_cert(path),
            // An empty string overrides what sqlx read from `PGSSLROOTCERT`.
            text => options.ssl_root_cert_from_pem(text.clone().unwrap_or_default().into_bytes()),
        };
        let options = match &self.certificate {
            Some(text) if is_inline(text) => options.ssl_client_cert_from_pem(text),
            Some(path) => options.ssl_client_cert(path),
            None => options,
        };
        let options = match &self.key {
            Some(text) if is_inline(text) => options.ssl_client_key_from_pem(text),
            Some(path) => options.ssl_client_key(path),
            None => options,
        };
        options.ssl_mode(self.mode)
    }

    /// Returns advice if the text of a connection error shows that one of the configured files cannot be opened.
    fn unreadable_file_advice(&self, error_text: &str) -> Option<String> {
        for (name, source) in [("sslrootcert", &self.root), ("sslcert", &self.certificate), ("sslkey", &self.key)] {
            let Some(path) = source.as_ref().filter(|source| !is_inline(source)) else { continue };
            let Err(cause) = std::fs::File::open(path) else { continue };
            if error_text.contains(&cause.to_string()) {
                // Do not print the `sslkey` value: malformed inline PEM is treated as a path, so it may be the key
                // itself.
                let location = if name == "sslkey" { String::new() } else { format!(" at {path}") };
                return Some(format!("cannot read `{name}`{location}"));
            }
        }
        None
    }

    /// Returns advice if the server failed verification after a parameter raised the mode to `verify-full`.
    fn raised_mode_advice(&self, error_text: &str) -> Option<String> {
        let source = self.raised_for.as_ref()?;
        let is_server_error = error_text.contains("peer certificate") || error_text.contains("does not support TLS");
        if !is_server_error {
            return None;
        }
        Some(format!(
            "in place of `{source}`, the store verifies the server's certificate and name, as with `sslmode=verify-full`. \
             Add `sslrootcert=FILE` with the certificate's issuer, and connect by a name in the certificate. Or remove \
             `{source}`, to verify only what `sslmode` asks for"
        ))
    }

    /// Adds advice to a connection error, naming the relevant parameter.
    pub(super) fn explain(&self, error: sqlx::Error) -> sqlx::Error {
        let text = error.to_string();
        let advice = self.unreadable_file_advice(&text).or_else(|| self.raised_mode_advice(&text));
        let advice = match &advice {
            Some(advice) => advice,
            None if text.contains("UnsupportedCertVersion") => "certificates must be of X.509 version 3",
            None if text.contains("CaUsedAsEndEntity") => {
                "the server's certificate has `CA:TRUE`: issue one with `CA:FALSE`, or use `sslmode=require` with that very certificate as `sslrootcert`"
            }
            None if text.contains("UnknownIssuer") => {
                "set `sslrootcert` to the CA that issued the server's certificate"
            }
            None if text.contains("no keys found") => "`sslkey` must be a PEM file without a password",
            None if matches!(self.mode, PgSslMode::Allow) && text.contains("no encryption") => {
                "the store does not encrypt with `sslmode=allow`: use `prefer`"
            }
            None => return error,
        };
        sqlx::Error::Tls(format!("{advice} ({text})").into())
    }
}
