//! Login by the identity headers of a trusted proxy.

use super::mapping::{Attributes, LoginConfigError, Mapping, parse_config};
use super::proxy::{Proxy, is_trusted_peer};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, Uri};
use saga_core::operator::Identity;
use serde::Deserialize;
use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// The interval between two login records of a person whose permissions do not change.
const AUDIT_PERIOD: Duration = Duration::from_secs(12 * 3_600);

/// Login by the headers of an authenticating proxy, such as oauth2-proxy. Pass it to
/// [`ConsoleServer::with_proxy_login`](crate::ConsoleServer::with_proxy_login).
///
/// The proxy must overwrite or remove **every** header in the mapping. Otherwise users can choose their own.
///
/// ```
/// let login = saga_console::ProxyLogin::read(
///     r#"{
///         "proxies": ["127.0.0.1"],
///         "mapping": {"id": "X-Forwarded-User", "groups": "X-Forwarded-Groups", "roles": {"operator": ["support"]}}
///     }"#,
/// )?;
/// # Ok::<(), saga_console::LoginConfigError>(())
/// ```
///
/// | field | meaning | default |
/// | --- | --- | --- |
/// | `proxies` | the addresses or networks that may name users. They also count as `--proxy`, but not the reverse | required |
/// | `mapping` | the mapping of headers to an identity: see "Single sign-on" in the book | required |
/// | `separator` | the character between the values of a list. A group name must not contain it | `,` |
/// | `logout_url` | the page that "Log out" opens | none |
///
/// The console refuses a request if:
///
/// - the ID header comes from a TCP peer that is not in `proxies`, or has a comma;
/// - a mapped header occurs twice, is not UTF-8, or has control characters;
/// - the ID or the name has more than 255 bytes.
///
/// Empty values do not count, so a user with a limit on tenants never sees runs without a tenant.
///
/// The headers take precedence over a session. A request without the ID header can use the other logins.
#[derive(Debug)]
pub struct ProxyLogin {
    pub(super) proxies: Vec<Proxy>,
    pub(super) logout_url: Option<String>,
    separator: char,
    mapping: Mapping,
    /// The last login record of each person, by ID.
    audited: Mutex<HashMap<String, (Instant, Identity)>>,
    /// Held while a login record is written, so that concurrent requests write only one.
    auditing: tokio::sync::Mutex<()>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `proxies` and `mapping`")]
struct Config {
    proxies: Vec<String>,
    logout_url: Option<String>,
    separator: Option<char>,
    mapping: Mapping,
}

impl ProxyLogin {
    /// Parses a JSON configuration. [`ProxyLogin`] lists its fields.
    ///
    /// # Errors
    /// Returns an error that says what was expected, if the configuration is invalid.
    pub fn read(json: &str) -> Result<ProxyLogin, LoginConfigError> {
        let Config { proxies, logout_url, separator, mapping } = parse_config(json)?;
        let invalid = |message: String| Err(LoginConfigError(message));
        mapping.validate()?;
        let proxies: Result<Vec<Proxy>, _> = proxies.iter().map(|proxy| proxy.parse()).collect();
        let proxies = proxies.map_err(|error| LoginConfigError(format!("`proxies`: {error}")))?;
        if proxies.is_empty() || proxies.iter().any(Proxy::is_everybody) {
            return invalid(
                r#"`proxies`: expected the addresses of the proxy alone, such as ["127.0.0.1"]"#.to_owned(),
            );
        }
        if let Some(name) = mapping.attributes().find(|name| HeaderName::try_from(*name).is_err()) {
            return invalid(format!("`mapping` has {name:?}: expected the name of a header, such as X-Forwarded-User"));
        }
        let separator = separator.unwrap_or(',');
        if let Some(group) = mapping.groups().find(|group| group.contains(separator) || group.trim() != *group) {
            return invalid(format!(
                "the group {group:?} can never match: expected a name without surrounding spaces and without the \
                 `separator` {separator:?}"
            ));
        }
        let is_link = |url: &str| ["/", "https://", "http://"].iter().any(|start| url.starts_with(start));
        if logout_url.as_ref().is_some_and(|url| !is_link(url) || url.parse::<Uri>().is_err()) {
            return invalid("`logout_url`: expected a URL or a path, such as /oauth2/sign_out".to_owned());
        }
        Ok(ProxyLogin {
            proxies,
            logout_url,
            separator,
            mapping,
            audited: Mutex::default(),
            auditing: Default::default(),
        })
    }

    /// Returns whether the request claims an identity in its headers.
    pub(super) fn is_claimed(&self, request: &Parts) -> bool {
        request.headers.contains_key(&self.mapping.id)
    }

    /// Returns the identity in the headers, or the reason for a refusal.
    pub(super) fn identity(&self, request: &Parts, origin: String) -> Result<Identity, String> {
        if !is_trusted_peer(request, &self.proxies) {
            return Err(format!("The header \u{201c}{}\u{201d} did not come from a trusted proxy.", self.mapping.id));
        }
        let headers = Headers { headers: &request.headers, separator: self.separator };
        // A misconfigured proxy may append to a header that the client has sent, instead of replacing it. The ID is
        // then a list, such as `admin, anna`, in which the client has chosen the first item.
        if headers.one(&self.mapping.id)?.is_some_and(|id| id.contains(',')) {
            return Err(format!("The header \u{201c}{}\u{201d} must have one ID, without a comma.", self.mapping.id));
        }
        self.mapping.identity(&headers, origin)
    }

    /// Runs `audit`, unless this person has a recent login record with the same permissions.
    pub(super) async fn audit_once<E>(
        &self,
        identity: &Identity,
        audit: impl Future<Output = Result<(), E>>,
    ) -> Result<(), E> {
        let mut identity = identity.clone();
        // A user's address can change with every request.
        identity.principal.origin.clear();
        let id = identity.principal.actor.id.clone();
        let is_audited =
            || self.audited().get(&id).is_some_and(|(at, last)| at.elapsed() < AUDIT_PERIOD && *last == identity);
        if is_audited() {
            return Ok(());
        }
        let _auditing = self.auditing.lock().await;
        if !is_audited() {
            audit.await?;
            let mut audited = self.audited();
            audited.retain(|_, (at, _)| at.elapsed() < AUDIT_PERIOD);
            audited.insert(id, (Instant::now(), identity));
        }
        Ok(())
    }

    fn audited(&self) -> MutexGuard<'_, HashMap<String, (Instant, Identity)>> {
        self.audited.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct Headers<'a> {
    headers: &'a HeaderMap,
    separator: char,
}

impl Attributes for Headers<'_> {
    const NOUN: &'static str = "header";

    fn one(&self, name: &str) -> Result<Option<String>, String> {
        let mut values = self.headers.get_all(name).iter();
        let Some(value) = values.next() else { return Ok(None) };
        // If the header occurs twice, the proxy may have passed on one that the client has forged.
        if values.next().is_some() {
            return Err(format!("The header \u{201c}{name}\u{201d} must occur only once."));
        }
        let text = std::str::from_utf8(value.as_bytes()).ok().filter(|text| !text.contains(char::is_control));
        let text = text
            .ok_or_else(|| format!("The header \u{201c}{name}\u{201d} must be UTF-8, without control characters."))?;
        Ok(Some(text.trim().to_owned()))
    }

    fn all(&self, name: &str) -> Result<Vec<String>, String> {
        let list = self.one(name)?.unwrap_or_default();
        Ok(list.split(self.separator).map(str::trim).filter(|value| !value.is_empty()).map(str::to_owned).collect())
    }
}
