//! [`Remote`], the client for one remote service, and its builder.

use crate::endpoint::Endpoint;
use crate::preset::Preset;
use crate::request::{self, Request};
use crate::response::Response;
use crate::transport::{HttpService, Transport};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use http::header::{AUTHORIZATION, USER_AGENT};
use http::{HeaderMap, HeaderValue, Method, Uri};
use saga_model::contract::Class;
use saga_model::key::KeyForm;
use std::fmt;
use std::sync::Arc;

/// A client for one remote service. Put it into your steps' environment. Clones share their connections.
///
/// By default it speaks HTTP/1.1, trusts the system's certificate authorities, follows no redirects and uses no proxy.
/// It gives up connecting after 5 seconds. For other needs, pass your own client to [`RemoteBuilder::client`] or
/// [`RemoteBuilder::service`].
#[derive(Clone)]
pub struct Remote {
    /// The base URL, without a trailing slash.
    base: String,
    headers: HeaderMap,
    endpoint: Endpoint,
}

/// The error for an invalid base URL or header.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the remote service is configured incorrectly: {0}")]
pub struct InvalidRemote(String);

impl Remote {
    /// Creates a client with the default settings. Paths are appended to `base_url`, such as
    /// `https://api.stripe.com/v1`.
    ///
    /// # Errors
    /// Fails like [`RemoteBuilder::build`].
    pub fn new(base_url: impl AsRef<str>) -> Result<Remote, InvalidRemote> {
        Remote::builder(base_url).build()
    }

    /// Returns a builder, to set credentials, the format of the key or your own classification.
    pub fn builder(base_url: impl AsRef<str>) -> RemoteBuilder {
        RemoteBuilder(parse_base(base_url.as_ref()).map(|uri| {
            let agent = HeaderValue::from_static(concat!("typed-sagas/", env!("CARGO_PKG_VERSION")));
            let transport = Transport::direct(uri.scheme_str() == Some("https"));
            Remote {
                base: uri.to_string().trim_end_matches('/').to_owned(),
                headers: HeaderMap::from_iter([(USER_AGENT, agent)]),
                endpoint: Endpoint::new(transport),
            }
        }))
    }

    /// Returns the base URL, without a trailing slash.
    pub fn base_url(&self) -> &str {
        &self.base
    }

    /// Starts a request. `path` starts with `/`; encode the values in it with [`segment`](crate::segment).
    pub fn request(&self, method: Method, path: impl AsRef<str>) -> Request<'_> {
        Request::new(&self.endpoint, method, &self.base, path.as_ref(), self.headers.clone())
    }

    /// Starts a `GET` request.
    pub fn get(&self, path: impl AsRef<str>) -> Request<'_> {
        self.request(Method::GET, path)
    }

    /// Starts a `POST` request.
    pub fn post(&self, path: impl AsRef<str>) -> Request<'_> {
        self.request(Method::POST, path)
    }

    /// Starts a `PUT` request.
    pub fn put(&self, path: impl AsRef<str>) -> Request<'_> {
        self.request(Method::PUT, path)
    }

    /// Starts a `PATCH` request.
    pub fn patch(&self, path: impl AsRef<str>) -> Request<'_> {
        self.request(Method::PATCH, path)
    }

    /// Starts a `DELETE` request.
    pub fn delete(&self, path: impl AsRef<str>) -> Request<'_> {
        self.request(Method::DELETE, path)
    }
}

impl fmt::Debug for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Remote").field("base_url", &self.base).finish_non_exhaustive()
    }
}

/// The errors do not quote the URL, because it may contain a password.
fn parse_base(url: &str) -> Result<Uri, String> {
    let is_absolute = |uri: &Uri| {
        matches!(uri.scheme_str(), Some("http" | "https")) && uri.host().is_some_and(|host| !host.is_empty())
    };
    let uri = match url.parse() {
        Ok(uri) if is_absolute(&uri) => uri,
        _ => return Err("expected a base URL such as `https://api.example.com/v1`".to_owned()),
    };
    let authority = uri.authority().map_or("", |authority| authority.as_str());
    let host = uri.host().unwrap_or("");
    if authority.contains('@') {
        Err("the base URL contains credentials: pass them to `basic_auth` instead".to_owned())
    } else if authority != host && uri.port().is_none() {
        Err("the port of the base URL is not a number from 0 to 65535".to_owned())
    } else if url.contains(['?', '#']) {
        Err("the base URL has a query or a fragment: add parameters to each request with `query`".to_owned())
    } else {
        Ok(uri)
    }
}

/// A builder for a [`Remote`].
#[derive(Debug)]
#[must_use = "call `build` to get the `Remote`"]
pub struct RemoteBuilder(Result<Remote, String>);

impl RemoteBuilder {
    /// Adds a header to every request, such as an API key.
    pub fn header(self, name: impl AsRef<str>, value: impl AsRef<str>) -> Self {
        RemoteBuilder(self.0.and_then(|mut remote| {
            let (name, value) = request::header(name.as_ref(), value.as_ref())?;
            remote.headers.append(name, value);
            Ok(remote)
        }))
    }

    /// Authenticates every request with a bearer token.
    pub fn bearer(self, token: impl fmt::Display) -> Self {
        self.header(AUTHORIZATION, format!("Bearer {token}"))
    }

    /// Authenticates every request with a user name and a password.
    ///
    /// Both are sent unchanged. An OAuth server expects a client's ID and secret to be URL-encoded first, which
    /// [`segment`](crate::segment) does.
    pub fn basic_auth(self, user: impl fmt::Display, password: impl fmt::Display) -> Self {
        self.header(AUTHORIZATION, format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
    }

    /// Declares the header from which the service reads the idempotency key. The default is `Idempotency-Key`.
    pub fn key_header(self, name: impl AsRef<str>) -> Self {
        match request::header(name.as_ref(), "") {
            Ok((name, _)) => self.change(|endpoint| endpoint.key_style.header = Some(name)),
            Err(problem) => RemoteBuilder(self.0.and(Err(problem))),
        }
    }

    /// Sends no idempotency key in a header, for a service that takes it in the body or the path.
    pub fn no_key_header(self) -> Self {
        self.change(|endpoint| endpoint.key_style.header = None)
    }

    /// Sends the idempotency key in another form. The default, [`KeyForm::Long`], can exceed Adyen's limit of 64
    /// characters.
    ///
    /// Checks and undos must name the effect in the same form, with `effect_key_in`.
    ///
    /// A key in a header must be printable ASCII. The long form contains the step's name, so choose a shorter form if
    /// that name has other characters.
    pub fn key_form(self, form: KeyForm) -> Self {
        self.change(|endpoint| endpoint.key_style.form = form)
    }

    /// Sends the idempotency key in double quotes, as the IETF draft specifies. Stripe and Adyen expect no quotes.
    ///
    /// A service that follows [the draft] answers a reused key with 422. That counts as a refusal of this attempt, so
    /// an earlier attempt with an unknown outcome stays in doubt.
    ///
    /// [the draft]: https://datatracker.ietf.org/doc/draft-ietf-httpapi-idempotency-key-header/
    pub fn quoted_key(self) -> Self {
        self.change(|endpoint| endpoint.key_style.is_quoted = true)
    }

    /// Applies the settings for a well-known service: its successes, its "not found", and how it takes keys.
    /// [`classify`](Self::classify) and later settings override them.
    ///
    /// Open runs must keep their keys. If they have sent another form or header, set that again after this call.
    pub fn preset(self, preset: Preset) -> Self {
        let builder = match preset {
            Preset::Stripe | Preset::GraphQl => self,
            Preset::Adyen => self.key_form(KeyForm::Uuid),
            // A minimal response may omit the status of an order's payments.
            Preset::PayPal => {
                self.key_form(KeyForm::Uuid).key_header("paypal-request-id").header("prefer", "return=representation")
            }
        };
        builder
            .not_found(move |response| preset.is_not_found(response))
            .change(|endpoint| endpoint.preset = Some(preset))
    }

    /// Overrides the classification of responses. Return a class to fail the request with it, even for a 2xx status, or
    /// `None` for [the default](crate::HttpFailure).
    ///
    /// Return `Transient` or `Refused` only if the service documents that the request then had no effect. If you call
    /// this method several times, the first class that is returned applies. The class also applies to
    /// [`Request::send_optional`].
    ///
    /// For example, 409 is unknown by default. If it is a final answer of your service, such as a taken seat, return
    /// `Refused`, but only if the body shows that the conflict is not with a request in progress.
    pub fn classify(self, classify: impl Fn(&Response) -> Option<Class> + Send + Sync + 'static) -> Self {
        self.change(|endpoint| {
            let earlier = endpoint.classifier.take();
            endpoint.classifier = Some(Arc::new(move |response| {
                if let Some(earlier) = &earlier
                    && let Some(class) = earlier(response)
                {
                    return Some(class);
                }
                classify(response)
            }));
        })
    }

    /// Describes the service's own 404 and 410 responses, for example by an error code in the body. Any other response
    /// with such a status is unknown, because a proxy also answers 404 while the service is down.
    ///
    /// Under `Defaults::V1`, the check of a `not_idempotent` step trusts no such response until you describe it.
    /// Elsewhere, the default distrusts only HTML, a text about the status or routing, and the responses of well-known
    /// proxies.
    ///
    /// If a check or an undo ignores a 404 that is not trusted, its attempt still fails.
    pub fn not_found(self, is_own: impl Fn(&Response) -> bool + Send + Sync + 'static) -> Self {
        self.change(|endpoint| endpoint.not_found = Some(Arc::new(is_own)))
    }

    /// Sends requests with your own reqwest client, for example for a proxy, HTTP/2 or a client certificate.
    ///
    /// Build it with `redirect(Policy::none())`, and without retries. If it follows the redirect of a write, the
    /// outcome is unknown.
    pub fn client(self, client: reqwest::Client) -> Self {
        self.change(|endpoint| endpoint.transport = Transport::reqwest(client))
    }

    /// Sends requests to a `tower::Service`: a client with middleware, or an axum router as a mock in a test.
    ///
    /// The service must not retry requests or follow redirects. Its errors are unknown, unless `poll_ready` returns
    /// them or they show that no connection was made.
    pub fn service(self, service: impl HttpService) -> Self {
        self.change(|endpoint| endpoint.transport = service.into_transport())
    }

    /// Creates the client. It does not connect yet.
    ///
    /// # Errors
    /// Fails if a header is invalid, or if the base URL is not an `http` or `https` URL without credentials and query.
    pub fn build(self) -> Result<Remote, InvalidRemote> {
        self.0.map_err(InvalidRemote)
    }

    fn change(mut self, change: impl FnOnce(&mut Endpoint)) -> Self {
        if let Ok(remote) = &mut self.0 {
            change(&mut remote.endpoint);
        }
        self
    }
}
