//! The HTTP proxy between a step's real client and the user's mock, which injects faults into single requests.

use super::network::Network;
use crate::choice::Choice;
use bytes::Bytes;
use http::header::TRANSFER_ENCODING;
use http::{Request, Response, StatusCode, Uri};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use tokio::net::{TcpListener, TcpStream};

/// Closes the client's connection without a response.
type Hangup = Box<dyn std::error::Error + Send + Sync>;

impl Network {
    /// Starts a proxy in front of the mock at `url`, and returns the URL to give to your client instead. Needs the
    /// feature `simulate-proxy`.
    ///
    /// The proxy can lose or delay each request of a step, check or undo, lose its response, or answer with 429, 500 or
    /// 504. Your client and your error handling see these faults as they would in production. The proxy speaks HTTP/1
    /// without TLS, and forwards only to the address in `url`.
    ///
    /// # Panics
    /// Panics unless `url` is an `http://` URL of this machine, such as `http://127.0.0.1:8420/v1`.
    #[track_caller]
    #[must_use = "give this URL to your client, or its requests get no faults"]
    #[allow(clippy::panic, reason = "that is how a test fails")]
    pub fn proxy(&self, url: impl AsRef<str>) -> String {
        let url = url.as_ref();
        let Some((mock, path)) = parse_loopback_url(url) else {
            panic!(
                "`proxy` expects the URL of a mock on this machine, such as `http://127.0.0.1:8420`, but got `{url}`"
            )
        };
        match self.listen(mock) {
            Ok(address) => format!("http://{address}{path}"),
            Err(error) => panic!("the proxy for `{url}` cannot listen: {error}"),
        }
    }

    fn listen(&self, mock: Vec<SocketAddr>) -> io::Result<SocketAddr> {
        let _entered = self.runtime.enter();
        let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        let listener = TcpListener::from_std(listener)?;
        let network = self.clone();
        tokio::spawn(async move {
            loop {
                match listener.accept().await {
                    Ok((stream, _)) => drop(tokio::spawn(network.clone().serve(stream, mock.clone()))),
                    Err(error) => return network.fail(format!("the proxy cannot accept a connection: {error}")),
                }
            }
        });
        Ok(address)
    }

    async fn serve(self, stream: TcpStream, mock: Vec<SocketAddr>) {
        let service = hyper::service::service_fn(move |request| self.clone().answer(request, mock.clone()));
        // Clients may repeat a request that fails on a reused connection, so reuse would make schedules vary.
        let connection = hyper::server::conn::http1::Builder::new()
            .keep_alive(false)
            .serve_connection(TokioIo::new(stream), service);
        // An error is an injected fault, or a client that has given up.
        let _ = connection.await;
    }

    async fn answer(self, request: Request<Incoming>, mock: Vec<SocketAddr>) -> Result<Response<Full<Bytes>>, Hangup> {
        let (mut head, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        head.headers.remove(TRANSFER_ENCODING);
        head.uri = head.uri.path_and_query().map_or("/", |target| target.as_str()).parse()?;
        let choice = match &mut self.state().choose {
            Some(choose) => choose(format!("{} {}", head.method, head.uri.path()), head.method.is_safe()),
            None => Choice::Go,
        };
        let forwarded = Forwarded { network: self.clone(), mock, request: Request::from_parts(head, Full::new(body)) };
        // First decide whether and when the mock gets the request.
        match choice {
            Choice::RequestLost | Choice::Throttled => {}
            Choice::Late | Choice::InProgress => {
                let delivery = Box::pin(async move { drop(forwarded.send().await) });
                self.state().delayed.push((choice, delivery));
            }
            Choice::ReplyLost | Choice::ServerError => drop(forwarded.send().await?),
            _ => return forwarded.send().await,
        }
        // After a fault, the client gets an error status or a closed connection instead of the mock's response.
        let status = match choice {
            Choice::Throttled => StatusCode::TOO_MANY_REQUESTS,
            Choice::ServerError => StatusCode::INTERNAL_SERVER_ERROR,
            Choice::InProgress => StatusCode::GATEWAY_TIMEOUT,
            _ => return Err("an injected fault".into()),
        };
        Ok(Response::builder().status(status).body(Full::from(status.to_string()))?)
    }

    fn fail(&self, error: String) {
        self.state().error.get_or_insert(error);
    }
}

/// A request on its way to a mock.
struct Forwarded {
    network: Network,
    mock: Vec<SocketAddr>,
    request: Request<Full<Bytes>>,
}

impl Forwarded {
    async fn send(self) -> Result<Response<Full<Bytes>>, Hangup> {
        let Forwarded { network, mock, request } = self;
        let stream = TcpStream::connect(&*mock).await.inspect_err(|error| {
            network.fail(format!("the proxy cannot connect to the mock at {mock:?}: {error}"));
        })?;
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        let (mut head, body) = sender.send_request(request).await?.into_parts();
        head.headers.remove(TRANSFER_ENCODING);
        Ok(Response::from_parts(head, Full::new(body.collect().await?.to_bytes())))
    }
}

/// Returns the addresses of the URL's host, and the text after its port. Resolves no names.
fn parse_loopback_url(url: &str) -> Option<(Vec<SocketAddr>, &str)> {
    let uri: Uri = url.parse().ok()?;
    let authority = uri.authority()?;
    if authority.as_str().contains('@') {
        return None;
    }
    let path = url.strip_prefix("http://")?.strip_prefix(authority.as_str())?;
    let hosts: Vec<IpAddr> = match authority.host() {
        "localhost" => vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()],
        host => vec![host.trim_matches(['[', ']']).parse().ok().filter(IpAddr::is_loopback)?],
    };
    let port = if authority.as_str() == authority.host() { 80 } else { authority.port_u16()? };
    Some((hosts.into_iter().map(|host| SocketAddr::new(host, port)).collect(), path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_loopback_urls_are_accepted() {
        let parse = |url| parse_loopback_url(url).map(|(addresses, path)| format!("{addresses:?} {path}"));
        assert_eq!(parse("http://127.0.0.1:8420/v1/").as_deref(), Some("[127.0.0.1:8420] /v1/"));
        assert_eq!(parse("http://[::1]:81").as_deref(), Some("[[::1]:81] "));
        assert_eq!(parse("http://localhost").as_deref(), Some("[127.0.0.1:80, [::1]:80] "));
        for url in [
            "https://127.0.0.1:1",
            "127.0.0.1:1",
            "http://127.0.0.1:99999",
            "http://192.0.2.1",
            "http://localhost.example",
            "http://localhost@pay.example",
        ] {
            assert_eq!(parse(url), None, "{url}");
        }
    }
}
