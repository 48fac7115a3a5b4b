//! Trusted proxies, and the client address of a proxied request.

use axum::extract::connect_info::ConnectInfo;
use axum::http::request::Parts;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

/// A proxy whose `X-Forwarded-For` header is trusted: an address such as `127.0.0.1`, or a network such as
/// `10.0.0.0/8`.
///
/// ```
/// use saga_console::Proxy;
///
/// let proxy: Proxy = "10.0.0.0/8".parse()?;
/// assert!("10.0.0.0/40".parse::<Proxy>().is_err());
/// # Ok::<(), saga_console::NotAProxy>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proxy {
    address: IpAddr,
    /// The prefix length of the network.
    bits: u32,
}

/// The error for a string that is neither an IP address nor a network.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid proxy \u{201c}{0}\u{201d}: expected an address such as 127.0.0.1, or a network such as 10.0.0.0/8")]
pub struct NotAProxy(String);

impl FromStr for Proxy {
    type Err = NotAProxy;

    fn from_str(text: &str) -> Result<Proxy, NotAProxy> {
        let invalid = || NotAProxy(text.to_owned());
        let (address, bits) = text.split_once('/').map_or((text, None), |(address, bits)| (address, Some(bits)));
        let address: IpAddr = address.parse().map_err(|_| invalid())?;
        let max_bits = if address.is_ipv4() { 32 } else { 128 };
        let bits = bits.map_or(Ok(max_bits), str::parse).map_err(|_| invalid())?;
        if bits > max_bits { Err(invalid()) } else { Ok(Proxy { address, bits }) }
    }
}

impl fmt::Display for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.address, self.bits)
    }
}

impl Proxy {
    /// Returns whether this network contains every address.
    pub(super) fn is_everybody(&self) -> bool {
        self.bits == 0
    }

    fn contains(&self, address: IpAddr) -> bool {
        // Compare only the prefix. For `/0` the shift overflows, and every address matches.
        match (self.address, address.to_canonical()) {
            (IpAddr::V4(own), IpAddr::V4(other)) => {
                (own.to_bits() ^ other.to_bits()).checked_shr(32 - self.bits).unwrap_or(0) == 0
            }
            (IpAddr::V6(own), IpAddr::V6(other)) => {
                (own.to_bits() ^ other.to_bits()).checked_shr(128 - self.bits).unwrap_or(0) == 0
            }
            _ => false,
        }
    }
}

/// Returns whether the TCP peer is one of these proxies. An unknown peer is not.
pub(super) fn is_trusted_peer(request: &Parts, proxies: &[Proxy]) -> bool {
    let peer = request.extensions.get::<ConnectInfo<SocketAddr>>();
    peer.is_some_and(|ConnectInfo(peer)| proxies.iter().any(|proxy| proxy.contains(peer.ip())))
}

/// Returns the client's address. Starts at the peer and walks `X-Forwarded-For` from right to left, until it reaches an
/// address that is not a trusted proxy. Entries further left could be forged.
#[doc(hidden)]
pub fn client_address(request: &Parts, proxies: &[Proxy]) -> Option<IpAddr> {
    let is_proxy = |address: IpAddr| proxies.iter().any(|proxy| proxy.contains(address));
    let ConnectInfo(peer) = request.extensions.get::<ConnectInfo<SocketAddr>>()?;
    let mut client = peer.ip();
    let lines = request.headers.get_all("x-forwarded-for").iter().filter_map(|line| line.to_str().ok());
    let hops: Vec<&str> = lines.flat_map(|line| line.split(',')).map(str::trim).collect();
    for hop in hops.into_iter().rev() {
        match hop.parse() {
            Ok(address) if is_proxy(client) => client = address,
            _ => break,
        }
    }
    Some(client.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::Request;

    #[test]
    fn forwarded_addresses_are_accepted_only_from_trusted_proxies() {
        let proxies: Vec<Proxy> = ["127.0.0.1", "10.0.0.0/8", "fd00::/8"].map(|proxy| proxy.parse().unwrap()).into();
        let resolve = |peer: &str, forwarded: &str| {
            let (mut parts, ()) = Request::get("/").header("x-forwarded-for", forwarded).body(()).unwrap().into_parts();
            parts.extensions.insert(ConnectInfo(SocketAddr::new(peer.parse().unwrap(), 1)));
            client_address(&parts, &proxies).unwrap().to_string()
        };
        assert_eq!(resolve("127.0.0.1", "192.0.2.7"), "192.0.2.7");
        assert_eq!(
            resolve("::ffff:127.0.0.1", "198.51.100.1, 192.0.2.7, 10.1.2.3"),
            "192.0.2.7",
            "entries left of the client are not trusted"
        );
        assert_eq!(resolve("192.0.2.9", "192.0.2.7"), "192.0.2.9", "the peer is not a trusted proxy");
        assert_eq!(resolve("127.0.0.1", "nobody"), "127.0.0.1");
        assert_eq!(resolve("fd00::1", "2001:db8::1"), "2001:db8::1");
        assert!("0.0.0.0/0".parse::<Proxy>().unwrap().contains("192.0.2.7".parse().unwrap()));
        for invalid in ["", "proxy", "10.0.0.0/33", "10.0.0.0/x", "10.0.0.0/-1"] {
            assert!(invalid.parse::<Proxy>().is_err(), "{invalid}");
        }
    }
}
