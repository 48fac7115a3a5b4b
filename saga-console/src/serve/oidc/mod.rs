//! OpenID Connect: the configuration, and the client side of the authorization code flow.

pub(super) mod attempt;
mod claims;
mod http;

use super::mapping::{LoginConfigError, Mapping, parse_config};
use super::sessions::MAX_LIFETIME;
use attempt::{Attempt, Attempts};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use claims::Claims;
use http::{Http, SubjectOnly, describe, is_protected};
use openidconnect::core::{CoreAuthenticationFlow, CoreClient, CoreClientAuthMethod, CoreGenderClaim};
use openidconnect::url::Url;
use openidconnect::{
    AdditionalClaims, AuthType, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet, EndpointNotSet,
    EndpointSet, IssuerUrl, JsonWebKeySet, LogoutRequest, Nonce, OAuth2TokenResponse, PkceCodeChallenge,
    PkceCodeVerifier, ProviderMetadataWithLogout, RedirectUrl, Scope, TokenResponse, UserInfoClaims,
};
use saga_core::operator::Identity;
use saga_operator::text::parse_duration;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::fmt;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

/// The path that starts a login, relative to the console.
pub(super) const START_PATH: &str = "/login/oidc";
/// The path of the redirect URI, relative to the console.
pub(super) const CALLBACK_PATH: &str = "/login/oidc/callback";

/// The default lifetime of a session. It is short, because the console learns of changed claims only at a login.
const DEFAULT_LIFETIME: Duration = Duration::from_secs(3_600);
/// The time for which the discovery document is cached.
const DISCOVERY_LIFETIME: Duration = Duration::from_secs(3_600);

/// The standard claims that many providers let users edit, without any verification.
const PROFILE_CLAIMS: &str = "preferred_username name given_name family_name middle_name nickname profile picture \
                              website gender birthdate zoneinfo locale";

/// The other common claims that can change, differ at each login, or be shared by two users. With one of them as the
/// ID, a user could approve their own proposal.
const UNSTABLE_CLAIMS: &str = "email phone_number updated_at upn unique_name sid jti nonce at_hash c_hash \
                               session_state auth_time iat exp nbf iss aud azp acr amr";

type Client =
    CoreClient<EndpointSet, EndpointNotSet, EndpointNotSet, EndpointNotSet, EndpointMaybeSet, EndpointMaybeSet>;

/// Login with an OpenID Connect provider. Pass it to [`ConsoleServer::with_oidc`](crate::ConsoleServer::with_oidc).
///
/// Register `<console_url>/login/oidc/callback` as the redirect URI at the provider.
///
/// ```
/// let config = r#"{
///     "issuer": "https://login.example.com/realms/staff",
///     "client_id": "saga-console",
///     "console_url": "https://ops.example.com",
///     "mapping": {"id": "sub", "name": "name", "groups": "realm_access.roles", "roles": {"operator": ["support"]}}
/// }"#;
/// # let secret = "secret";
/// let oidc = saga_console::Oidc::read(config, secret)?;
/// # Ok::<(), saga_console::LoginConfigError>(())
/// ```
///
#[doc = include_str!("../../docs/oidc.md")]
pub struct Oidc {
    issuer: IssuerUrl,
    client_id: ClientId,
    client_secret: ClientSecret,
    /// The console's URL as browsers see it, without a trailing slash.
    pub(super) console_url: String,
    pub(super) redirect_url: RedirectUrl,
    scopes: Vec<String>,
    userinfo: bool,
    pub(super) session_lifetime: Duration,
    mapping: Mapping,
    trusted_claims: Vec<String>,
    trusted_audiences: Vec<String>,
    http: Http,
    pub(super) attempts: Attempts,
    discovered: Mutex<Option<(Instant, ProviderMetadataWithLogout)>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `issuer`, `client_id`, `console_url` and `mapping`")]
struct Config {
    issuer: String,
    client_id: String,
    console_url: String,
    scopes: Option<Vec<String>>,
    #[serde(default)]
    userinfo: bool,
    session_lifetime: Option<String>,
    mapping: Mapping,
    #[serde(default)]
    trusted_claims: Vec<String>,
    #[serde(default)]
    trusted_audiences: Vec<String>,
    outgoing_proxy: Option<String>,
}

/// The claims that `openidconnect` has no fields for.
#[derive(Debug, Serialize, Deserialize)]
struct OtherClaims(Map<String, Value>);

impl AdditionalClaims for OtherClaims {}

/// A user whom the provider has authenticated.
pub(super) struct Authenticated {
    /// The user's identity, or the reason why the mapping refuses them.
    pub(super) identity: Result<Identity, String>,
    /// The provider's page that ends its own session.
    pub(super) logout_url: Option<String>,
}

impl fmt::Debug for Oidc {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Oidc").field("issuer", &self.issuer).finish_non_exhaustive()
    }
}

fn parse_url(field: &str, text: &str) -> Result<Url, LoginConfigError> {
    let is_plain = |url: &Url| {
        url.query().is_none() && url.fragment().is_none() && url.username().is_empty() && url.password().is_none()
    };
    Url::parse(text).ok().filter(|url| is_protected(url) && is_plain(url)).ok_or_else(|| {
        LoginConfigError(format!(
            "`{field}`: expected an https URL without a query or credentials; http is allowed only on a loopback address"
        ))
    })
}

/// Rejects an entry of `trusted_claims` that has no effect, and warns if users may be able to choose their own access.
fn check_trusted_claims(mapping: &Mapping, trusted: &[String]) -> Result<(), LoginConfigError> {
    if let Some(unused) = trusted.iter().find(|claim| !mapping.attributes().any(|used| used == *claim)) {
        return Err(LoginConfigError(format!("`trusted_claims` has {unused:?}: expected a claim that `mapping` uses")));
    }
    let is_editable = |claim: &String| PROFILE_CLAIMS.split(' ').any(|editable| editable == claim);
    for claim in mapping.granting().filter(|claim| is_editable(claim) && !trusted.contains(claim)) {
        tracing::warn!(
            "`mapping` grants access by the claim `{claim}`, which many providers let users edit: use another claim, \
             or add it to `trusted_claims` if yours does not"
        );
    }
    Ok(())
}

impl Oidc {
    /// Parses a JSON configuration, without contacting the provider. [`Oidc`] lists its fields.
    ///
    /// # Errors
    /// Returns an error that says what was expected, if the configuration is invalid.
    pub fn read(json: &str, client_secret: &str) -> Result<Oidc, LoginConfigError> {
        let Config {
            issuer,
            client_id,
            console_url,
            scopes,
            userinfo,
            session_lifetime,
            mapping,
            trusted_claims,
            trusted_audiences,
            outgoing_proxy,
        } = parse_config(json)?;
        let invalid = |message: &str| LoginConfigError(message.to_owned());
        mapping.validate()?;
        if PROFILE_CLAIMS.split(' ').chain(UNSTABLE_CLAIMS.split(' ')).any(|claim| claim == mapping.id) {
            return Err(LoginConfigError(format!(
                "`mapping.id`: the claim `{}` can change or be shared, which defeats the two-person rule; expected \
                 `sub`, or another claim that is permanent and unique",
                mapping.id
            )));
        }
        check_trusted_claims(&mapping, &trusted_claims)?;
        let http = outgoing_proxy
            .map_or_else(|| Some(Http::default()), |url| Http::with_proxy(&url))
            .ok_or_else(|| invalid("`outgoing_proxy`: expected a URL such as http://proxy.example.com:3128"))?;
        if client_id.trim().is_empty() || client_secret.trim().is_empty() {
            return Err(invalid("`client_id` or the client secret is empty: expected the values from the provider"));
        }
        let scopes = scopes.unwrap_or_else(|| vec!["profile".to_owned()]);
        if scopes.iter().any(|scope| scope.is_empty() || scope.contains(char::is_whitespace)) {
            return Err(invalid(r#"`scopes`: expected one scope in each string, such as ["profile", "groups"]"#));
        }
        let session_lifetime = session_lifetime
            .map_or(Some(DEFAULT_LIFETIME), |text| parse_duration(&text).ok())
            .filter(|lifetime| !lifetime.is_zero() && *lifetime <= MAX_LIFETIME)
            .ok_or_else(|| invalid("`session_lifetime`: expected a duration of at most 12h, such as 30m"))?;
        parse_url("issuer", &issuer)?;
        let console_url = parse_url("console_url", &console_url)?.as_str().trim_end_matches('/').to_owned();
        Ok(Oidc {
            // Issuers are compared as text, so this keeps the original spelling.
            issuer: IssuerUrl::new(issuer).map_err(|error| LoginConfigError(format!("`issuer`: {error}")))?,
            client_id: ClientId::new(client_id),
            client_secret: ClientSecret::new(client_secret.to_owned()),
            redirect_url: RedirectUrl::from_url(parse_url("console_url", &format!("{console_url}{CALLBACK_PATH}"))?),
            console_url,
            scopes: scopes.into_iter().filter(|scope| scope != "openid").collect(),
            userinfo,
            session_lifetime,
            mapping,
            trusted_claims,
            trusted_audiences,
            http,
            attempts: Attempts::new(),
            discovered: Mutex::default(),
        })
    }

    /// Fetches the provider's discovery document, to find a wrong `issuer` at startup. Otherwise the first login does.
    ///
    /// # Errors
    /// Returns an error if the provider is unreachable, or does not match the configuration.
    pub async fn discover(&self) -> Result<(), LoginConfigError> {
        self.metadata().await.map(drop).map_err(LoginConfigError)
    }

    fn discovered(&self) -> MutexGuard<'_, Option<(Instant, ProviderMetadataWithLogout)>> {
        self.discovered.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn metadata(&self) -> Result<ProviderMetadataWithLogout, String> {
        let cached = self.discovered().clone();
        if let Some((_, metadata)) = cached.filter(|(at, _)| at.elapsed() < DISCOVERY_LIFETIME) {
            return Ok(metadata);
        }
        let metadata = ProviderMetadataWithLogout::discover_async(self.issuer.clone(), &self.http).await;
        let metadata = metadata.map_err(|error| format!("cannot discover the provider: {}", describe(&error)))?;
        let endpoints = [
            ("authorization_endpoint", true, Some(metadata.authorization_endpoint().url())),
            ("token_endpoint", true, metadata.token_endpoint().map(|endpoint| endpoint.url())),
            ("userinfo_endpoint", self.userinfo, metadata.userinfo_endpoint().map(|endpoint| endpoint.url())),
        ];
        if let Some((name, ..)) = endpoints.iter().find(|(_, is_used, url)| *is_used && !url.is_some_and(is_protected))
        {
            return Err(format!("expected an https URL as `{name}` in the provider's discovery document"));
        }
        *self.discovered() = Some((Instant::now(), metadata.clone()));
        Ok(metadata)
    }

    fn client(&self, metadata: ProviderMetadataWithLogout) -> Client {
        // HTTP Basic is the default of the specification.
        let needs_body = metadata.token_endpoint_auth_methods_supported().is_some_and(|methods| {
            methods.contains(&CoreClientAuthMethod::ClientSecretPost)
                && !methods.contains(&CoreClientAuthMethod::ClientSecretBasic)
        });
        CoreClient::from_provider_metadata(metadata, self.client_id.clone(), Some(self.client_secret.clone()))
            .set_auth_type(if needs_body { AuthType::RequestBody } else { AuthType::BasicAuth })
            .set_redirect_uri(self.redirect_url.clone())
    }

    /// Returns the provider's page at which the user logs in.
    pub(super) async fn authorization_url(&self, attempt: &Attempt) -> Result<Url, String> {
        let state = CsrfToken::new(attempt.state.clone());
        let nonce = Nonce::new(attempt.nonce.clone());
        let challenge = PkceCodeChallenge::from_code_verifier_sha256(&PkceCodeVerifier::new(attempt.verifier.clone()));
        let client = self.client(self.metadata().await?);
        let request = client.authorize_url(CoreAuthenticationFlow::AuthorizationCode, || state, || nonce);
        Ok(request.add_scopes(self.scopes.iter().cloned().map(Scope::new)).set_pkce_challenge(challenge).url().0)
    }

    /// Redeems an authorization code, and verifies the ID token. `issuer` is the response's `iss` parameter (RFC 9207).
    /// An error is meant for the log, not for the user.
    pub(super) async fn redeem(
        &self,
        attempt: &Attempt,
        code: &str,
        issuer: Option<&str>,
        origin: String,
    ) -> Result<Authenticated, String> {
        if issuer.is_some_and(|issuer| issuer != self.issuer.as_str()) {
            return Err("the response names another issuer".to_owned());
        }
        let metadata = self.metadata().await?;
        let client = self.client(metadata.clone());
        let request =
            client.exchange_code(AuthorizationCode::new(code.to_owned())).map_err(failed("redeem the code"))?;
        let request = request.set_pkce_verifier(PkceCodeVerifier::new(attempt.verifier.clone()));
        let tokens = request.request_async(&self.http).await.map_err(failed("redeem the code"))?;
        let id_token = tokens.id_token().ok_or("the provider sent no ID token")?;

        // Fetching the keys for every login accepts a new key at once, and stops accepting a withdrawn one. Only a
        // valid code gets this far.
        let keys =
            JsonWebKeySet::fetch_async(metadata.jwks_uri(), &self.http).await.map_err(failed("fetch the keys"))?;
        let logout_url =
            metadata.additional_metadata().end_session_endpoint.clone().filter(|url| is_protected(url.url()));
        let client = self.client(metadata.set_jwks(keys));
        let token = payload(&id_token.to_string()).ok_or("the ID token's payload is not a JSON object")?;
        // A token can have other audiences besides this client: Zitadel, for example, adds its whole project. They are
        // accepted if `azp` names this client as the one that the token was issued to. Without `azp`, each of them
        // must be in `trusted_audiences`.
        let is_issued_to_us = token.get("azp").map(|party| party == self.client_id.as_str());
        let verifier = client.id_token_verifier().set_other_audience_verifier_fn(|audience| {
            is_issued_to_us.unwrap_or_else(|| self.trusted_audiences.contains(audience))
        });
        let verified = id_token.claims(&verifier, &Nonce::new(attempt.nonce.clone()));
        let subject = verified.map_err(failed("verify the ID token"))?.subject().clone();

        let is_cognito = token.keys().any(|claim| claim.starts_with("cognito:"));
        let mut sources = vec![token];
        if self.userinfo {
            // With a subject, the request rejects the claims of any other user.
            let request =
                client.user_info(tokens.access_token().clone(), Some(subject)).map_err(failed("read userinfo"))?;
            let http = SubjectOnly { http: self.http.clone(), claims: OnceLock::new() };
            let info: UserInfoClaims<OtherClaims, CoreGenderClaim> =
                request.request_async(&http).await.map_err(failed("read userinfo"))?;
            let signed = || serde_json::to_value(info).and_then(serde_json::from_value);
            sources.push(http.claims.into_inner().map_or_else(signed, Ok).map_err(failed("read userinfo"))?);
        }
        let logout = logout_url.map(|url| LogoutRequest::from(url).set_client_id(self.client_id.clone()));
        let mut logout = logout.map(|logout| logout.set_id_token_hint(id_token).http_get_url());
        // Cognito's endpoint is not the standard one, and fails without this parameter.
        if is_cognito && let Some(url) = &mut logout {
            url.query_pairs_mut().append_pair("logout_uri", &format!("{}/login", self.console_url));
        }
        Ok(Authenticated {
            identity: self.mapping.identity(&Claims { sources, trusted: &self.trusted_claims }, origin),
            logout_url: logout.map(String::from),
        })
    }
}

fn failed<E: std::error::Error + 'static>(action: &str) -> impl Fn(E) -> String {
    move |error| format!("cannot {action}: {}", describe(&error))
}

/// Returns all claims of a token, without verifying it.
fn payload(token: &str) -> Option<Map<String, Value>> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?).ok()
}
