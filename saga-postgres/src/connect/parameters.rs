//! The connection parameters of libpq 18 and their environment variables.
//!
//! Each parameter is honoured or ignored with a warning, but an unsupported security parameter is rejected. sqlx reads
//! `options` and `PGOPTIONS` itself. Messages never quote a value, which may be a secret.

use super::service;
use Scope::{Always, Encrypted, Socket, Verified};
use Support::{Any, Harmless, List, Number, Protects};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The connections to which libpq applies a security parameter.
#[derive(PartialEq)]
pub(super) enum Scope {
    Always,
    Encrypted,
    /// Connections whose certificate is verified.
    Verified,
    Socket,
}

/// How the store treats the values of a parameter.
enum Support {
    Any,
    Number,
    /// Comma-separated values, and the validator for each.
    List(fn(&str) -> bool),
    /// The supported values. Other values are ignored, with a warning that gives this reason.
    Harmless(&'static [&'static str], &'static str),
    /// The supported values. For connections in the scope, other values are rejected with this advice.
    Protects(&'static [&'static str], Scope, &'static str),
}

const VERIFY: &str = "remove it, and authenticate the server with `sslmode=verify-full`";
const NO_CRL: &str = "the driver checks no revocation lists";
const UNSUPPORTED: &str = "the driver does not support it";
const CREDENTIALS: &str = "supply a password or a token with `PgOptions::before_connect`";
const MODES: &[&str] = &["disable", "allow", "prefer", "require", "verify-ca", "verify-full"];

/// The name, environment variable and support of each parameter.
const PARAMETERS: &[(&str, &str, Support)] = &[
    ("host", "PGHOST", Any),
    ("hostaddr", "PGHOSTADDR", List(|address| address.parse::<IpAddr>().is_ok())),
    ("port", "PGPORT", List(|port| port.parse::<u16>().is_ok())),
    ("dbname", "PGDATABASE", Any),
    ("user", "PGUSER", Any),
    ("password", "PGPASSWORD", Any),
    ("passfile", "PGPASSFILE", Any),
    ("service", "PGSERVICE", Any),
    ("application_name", "PGAPPNAME", Any),
    ("fallback_application_name", "", Any),
    ("statement-cache-capacity", "", Number),
    ("connect_timeout", "PGCONNECT_TIMEOUT", Number),
    ("keepalives", "", Number),
    ("keepalives_idle", "", Number),
    ("keepalives_interval", "", Number),
    ("keepalives_count", "", Number),
    ("tcp_user_timeout", "", Number),
    ("sslmode", "PGSSLMODE", Protects(MODES, Always, "check the spelling")),
    ("sslrootcert", "PGSSLROOTCERT", Any),
    ("sslcert", "PGSSLCERT", Any),
    ("sslkey", "PGSSLKEY", Any),
    ("sslpassword", "", Harmless(&[], "`sslkey` must be a key without a password")),
    ("sslcrl", "PGSSLCRL", Protects(&[], Verified, NO_CRL)),
    ("sslcrldir", "PGSSLCRLDIR", Protects(&[], Verified, NO_CRL)),
    ("sslkeylogfile", "", Harmless(&[], UNSUPPORTED)),
    ("sslcertmode", "PGSSLCERTMODE", Protects(&["allow", "disable"], Always, VERIFY)),
    ("sslnegotiation", "PGSSLNEGOTIATION", Harmless(&["postgres"], UNSUPPORTED)),
    ("sslcompression", "PGSSLCOMPRESSION", Harmless(&["0"], UNSUPPORTED)),
    ("sslsni", "PGSSLSNI", Harmless(&["1"], UNSUPPORTED)),
    (
        "ssl_min_protocol_version",
        "PGSSLMINPROTOCOLVERSION",
        Protects(&["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"], Encrypted, "check the spelling"),
    ),
    ("ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION", Harmless(&["TLSv1.3"], "set the maximum on the server")),
    ("channel_binding", "PGCHANNELBINDING", Protects(&["disable", "prefer", "require"], Always, "check the spelling")),
    ("require_auth", "PGREQUIREAUTH", Any),
    // Prisma's parameter.
    ("sslaccept", "", Protects(&["strict", "accept_invalid_certs"], Always, "check the spelling")),
    ("requirepeer", "PGREQUIREPEER", Protects(&[], Socket, "protect the socket's directory instead")),
    ("gssencmode", "PGGSSENCMODE", Protects(&["disable", "prefer"], Always, VERIFY)),
    ("gssdelegation", "PGGSSDELEGATION", Harmless(&["0"], UNSUPPORTED)),
    ("gsslib", "PGGSSLIB", Harmless(&[], UNSUPPORTED)),
    ("krbsrvname", "PGKRBSRVNAME", Harmless(&["postgres"], UNSUPPORTED)),
    ("scram_client_key", "", Harmless(&[], CREDENTIALS)),
    ("scram_server_key", "", Harmless(&[], CREDENTIALS)),
    ("oauth_issuer", "", Harmless(&[], CREDENTIALS)),
    ("oauth_client_id", "", Harmless(&[], CREDENTIALS)),
    ("oauth_client_secret", "", Harmless(&[], CREDENTIALS)),
    ("oauth_scope", "", Harmless(&[], CREDENTIALS)),
    ("replication", "", Harmless(&["false", "off", "no", "0"], "the store needs ordinary sessions")),
    ("min_protocol_version", "PGMINPROTOCOLVERSION", Harmless(&["3.0"], "the driver uses protocol 3.0")),
    ("max_protocol_version", "PGMAXPROTOCOLVERSION", Any),
    // `PGCLIENTENCODING` describes a terminal, so the store does not read it.
    ("client_encoding", "", Harmless(&["UTF8", "UTF-8", "unicode", "auto"], "the store uses UTF-8")),
    (
        "target_session_attrs",
        "PGTARGETSESSIONATTRS",
        Harmless(&["any", "read-write", "primary"], "the store always uses the primary"),
    ),
    // There is one primary, whatever the order of the hosts.
    ("load_balance_hosts", "PGLOADBALANCEHOSTS", Any),
];

/// Translates sqlx's parameter names, and node-postgres's `sslmode=no-verify`, to their libpq equivalents.
fn canonical<'a>(name: &'a str, value: &'a str) -> (&'a str, &'a str) {
    match (name, value) {
        ("sslmode", "no-verify") => (name, "require"),
        ("ssl-mode", _) => ("sslmode", value),
        ("ssl-root-cert" | "ssl-ca", _) => ("sslrootcert", value),
        ("ssl-cert", _) => ("sslcert", value),
        ("ssl-key", _) => ("sslkey", value),
        _ => (name, value),
    }
}

/// Returns whether a parameter looks like a security requirement, even if it is misspelt or belongs to another driver.
pub(super) fn seems_to_protect(name: &str, value: &str) -> bool {
    const IN_NAMES: [&str; 8] = ["ssl", "tls", "cert", "crl", "requir", "peer", "binding", "encrypt"];
    const DEMANDS: [&str; 5] = ["require", "required", "verify-ca", "verify-full", "scram-sha-256"];
    const WAIVERS: [&str; 9] =
        ["0", "false", "off", "no", "disable", "allow", "prefer", "accept_invalid_certs", "nonvalidatingfactory"];
    let name = name.to_ascii_lowercase();
    let value = value.to_ascii_lowercase();
    let is_waived = WAIVERS.contains(&value.trim_start_matches("org.postgresql.ssl."));
    let is_demand = DEMANDS.contains(&value.replace('_', "-").as_str());
    let has_security_name = IN_NAMES.iter().any(|part| name.contains(part));
    is_demand || (has_security_name && !is_waived)
}

fn is_among(values: &[&str], value: &str) -> bool {
    values.iter().any(|known| known.eq_ignore_ascii_case(value))
}

struct Given {
    /// The name of the parameter or variable, as the user wrote it.
    source: String,
    value: String,
}

#[derive(Default)]
pub(super) struct Parameters {
    given: BTreeMap<&'static str, Given>,
    pub(super) warnings: BTreeSet<String>,
}

impl Parameters {
    /// Sets a parameter from the connection string, and returns whether the name is known.
    pub(super) fn set(&mut self, name: &str, value: &str) -> bool {
        // `ssl=true` and `requiressl=1` mean `sslmode=require`.
        if matches!((name, value), ("ssl" | "requiressl", "true" | "1")) {
            // libpq lets these older spellings downgrade `verify-ca` or `verify-full`. Keep the stricter mode instead.
            let mode = self.get("sslmode").map(str::to_owned).or_else(|| std::env::var("PGSSLMODE").ok());
            if mode.is_some_and(|mode| mode.to_ascii_lowercase().starts_with("verify")) {
                return true;
            }
            return self.insert(name, "sslmode", "require");
        }
        self.insert(name, name, value)
    }

    fn insert(&mut self, source: &str, name: &str, value: &str) -> bool {
        let (name, value) = canonical(name, value);
        let Some((name, ..)) = PARAMETERS.iter().find(|(known, ..)| *known == name) else { return false };
        self.given.insert(name, Given { source: source.to_owned(), value: value.to_owned() });
        true
    }

    /// Fills in missing parameters from the service file and the environment. Warns about unsupported parameters that
    /// are safe to ignore.
    pub(super) fn complete(&mut self) -> Result<(), String> {
        let service = self.get("service").map(str::to_owned).or_else(|| std::env::var("PGSERVICE").ok());
        for (name, value) in service.as_deref().map(service::settings).unwrap_or_default() {
            if seems_to_protect(&name, &value) && !self.given.contains_key(name.as_str()) {
                self.insert(&name, &name, &value);
            }
        }
        // Take the parameters that are still missing from the environment, and warn about unusable values.
        for (name, variable, support) in PARAMETERS {
            if !variable.is_empty()
                && !self.given.contains_key(name)
                && let Some(value) = std::env::var_os(variable).filter(|value| !value.is_empty())
            {
                let value = value.to_string_lossy();
                if matches!(support, List(is_valid) if !value.split(',').all(|item| item.is_empty() || is_valid(item)))
                {
                    self.warnings.insert(format!("`{variable}` is ignored: it is not a valid `{name}`"));
                } else {
                    self.insert(variable, name, &value);
                }
            }
            match (support, self.get(name)) {
                (Number, Some(value)) if value.parse::<i32>().is_err() => self.ignore(name, "it is not a whole number"),
                (Harmless(values, reason), Some(value)) if !is_among(values, value) => self.ignore(name, reason),
                _ => {}
            }
        }
        if std::env::var("PGREQUIRESSL").is_ok_and(|value| value.starts_with('1')) && self.get("sslmode").is_none() {
            self.insert("PGREQUIRESSL", "sslmode", "require");
        }
        if self.get("service").is_some() {
            let source = self.source("service");
            if self.get("host").or(self.get("hostaddr")).is_none() {
                return Err(format!("`{source}` cannot select the server: put the service's host into the URL"));
            }
            self.warnings.insert(format!("`{source}` is ignored, except for the service's security settings"));
        }
        Ok(())
    }

    /// Rejects unsupported security parameters that libpq would apply in one of `scopes`, and warns about the others.
    pub(super) fn check_protections(&mut self, scopes: &[Scope]) -> Result<(), String> {
        for (name, _, support) in PARAMETERS {
            let Protects(values, scope, advice) = support else { continue };
            let Some(value) = self.get(name) else { continue };
            if is_among(values, value) {
                continue;
            }
            if *scope != Always && !scopes.contains(scope) {
                self.ignore(name, "libpq would not apply it to this connection either");
            } else if values.is_empty() {
                return Err(format!("`{}` is not supported: {advice}", self.source(name)));
            } else {
                return Err(format!(
                    "`{}` is supported only as `{}`: {advice}",
                    self.source(name),
                    values.join("`, `")
                ));
            }
        }
        Ok(())
    }

    pub(super) fn ignore(&mut self, name: &str, reason: &str) {
        self.warnings.insert(format!("`{}` is ignored: {reason}", self.source(name)));
    }

    /// Returns the name of the parameter or variable that supplied a value.
    pub(super) fn source<'a>(&'a self, name: &'a str) -> &'a str {
        self.given.get(name).map_or(name, |given| &given.source)
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.given.get(name).map(|given| given.value.as_str()).filter(|value| !value.is_empty())
    }

    pub(super) fn is(&self, name: &str, value: &str) -> bool {
        self.get(name).is_some_and(|given| given.eq_ignore_ascii_case(value))
    }

    /// Returns a numeric parameter. As in libpq, a negative number means the default.
    pub(super) fn number(&self, name: &str) -> Option<u32> {
        self.get(name)?.parse::<i32>().ok()?.try_into().ok()
    }
}
