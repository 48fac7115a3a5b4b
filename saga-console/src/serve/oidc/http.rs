//! The HTTP client for the provider. It follows no redirects, and limits the time and the size of a response.

use axum::body::Bytes;
use axum::http::Uri;
use http_body_util::{BodyExt, Full, Limited};
use hyper_rustls::HttpsConnectorBuilder;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::{HttpConnector, proxy::Tunnel};
use hyper_util::client::proxy::matcher::Matcher;
use hyper_util::rt::TokioExecutor;
use openidconnect::url::{Host, Url};
use openidconnect::{AsyncHttpClient, HttpRequest, HttpResponse};
use serde_json::{Map, Value, json};
use std::error::Error;
use std::io;
use std::pin::Pin;
use std::sync::OnceLock;
use std::time::Duration;

/// The time limit of one request, including its response body.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The size limit of a response body.
const MAX_BYTES: usize = 1 << 20;

/// Returns whether secrets may be sent to this URL: it is HTTPS, or HTTP on a loopback address.
pub(super) fn is_protected(url: &Url) -> bool {
    let is_loopback = match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    };
    url.scheme() == "https" || (url.scheme() == "http" && is_loopback)
}

/// Joins the messages of an error and its causes. The outer messages of `openidconnect` say little.
pub(super) fn describe(error: &(dyn Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |&error| error.source()).take(8);
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// Opens a connection for each request, because logins are too rare for a pool.
#[derive(Clone, Default)]
pub(super) struct Http {
    proxy: Option<Tunnel<HttpConnector>>,
}

impl Http {
    /// Returns a client that tunnels HTTPS through a proxy, or `None` if `url` is not that of an HTTP proxy.
    pub(super) fn with_proxy(url: &str) -> Option<Http> {
        let parsed = Url::parse(url).ok()?;
        let has_path_or_query = parsed.path() != "/" || parsed.query().is_some();
        if parsed.scheme() != "http" || has_path_or_query {
            return None;
        }
        // The matcher decodes the credentials. It has no exceptions, so any HTTPS URL selects the proxy.
        let matcher = Matcher::builder().https(url).build_strict().ok()?;
        let proxy = matcher.intercept(&Uri::from_static("https://provider.invalid"))?;
        let mut tunnel = Tunnel::new(proxy.uri().clone(), HttpConnector::new());
        if let Some(credentials) = proxy.basic_auth() {
            tunnel = tunnel.with_auth(credentials.clone());
        }
        Some(Http { proxy: Some(tunnel) })
    }
}

impl<'c> AsyncHttpClient<'c> for Http {
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<HttpResponse>> + Send>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        let proxy = self.proxy.clone();
        Box::pin(async move {
            let uri = request.uri().to_string();
            let reason = match tokio::time::timeout(TIMEOUT, send(request, proxy)).await {
                Ok(Ok(response)) => return Ok(response),
                Ok(Err(error)) => describe(&*error),
                Err(_) => format!("no response within {} seconds", TIMEOUT.as_secs()),
            };
            Err(io::Error::other(format!("{uri}: {reason}")))
        })
    }
}

/// A client for the userinfo endpoint, which keeps the claims of a JSON response and passes on only `sub`.
///
/// `openidconnect` rejects the whole response if any standard claim has the wrong type, such as a string in
/// `updated_at`, even if the mapping does not use that claim.
pub(super) struct SubjectOnly {
    pub(super) http: Http,
    pub(super) claims: OnceLock<Map<String, Value>>,
}

impl<'c> AsyncHttpClient<'c> for SubjectOnly {
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<HttpResponse>> + Send + 'c>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async move {
            let mut response = self.http.call(request).await?;
            if let Ok(claims) = serde_json::from_slice(response.body()) {
                *response.body_mut() = json!({"sub": self.claims.get_or_init(|| claims).get("sub")}).to_string().into();
            }
            Ok(response)
        })
    }
}

async fn send(
    mut request: HttpRequest,
    proxy: Option<Tunnel<HttpConnector>>,
) -> Result<HttpResponse, Box<dyn Error + Send + Sync>> {
    let url = Url::parse(&request.uri().to_string())?;
    if !is_protected(&url) {
        return Err("expected an https URL".into());
    }
    // Some firewalls reject a request without this header.
    request.headers_mut().insert("user-agent", "saga-console".parse()?);
    let client = Client::builder(TokioExecutor::new());
    let request = request.map(Full::<Bytes>::from);
    let response = if url.scheme() == "https" {
        let provider = saga_tls::provider()?;
        // Loading the system's certificates reads many files.
        let tls =
            tokio::task::spawn_blocking(|| HttpsConnectorBuilder::new().with_provider_and_platform_verifier(provider));
        let tls = tls.await??.https_only().enable_http1();
        match proxy {
            Some(tunnel) => client.build(tls.wrap_connector(tunnel)).request(request),
            None => client.build(tls.build()).request(request),
        }
    } else {
        client.build_http().request(request)
    };
    let (head, body) = response.await?.into_parts();
    Ok(HttpResponse::from_parts(head, Limited::new(body, MAX_BYTES).collect().await?.to_bytes().into()))
}
