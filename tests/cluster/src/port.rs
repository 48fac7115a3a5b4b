//! Port reservations for servers in other processes. A reservation also holds while the server restarts.

use std::hash::{BuildHasher as _, RandomState};
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;

/// The ports to choose from. They are below the ephemeral range, which the system uses for outgoing connections and for
/// listeners on port 0.
const PORTS: Range<u16> = 20_000..30_000;

/// A free local TCP port. No other test can reserve it until this value is dropped.
#[derive(Debug)]
pub struct Port {
    number: u16,
    /// A UDP socket on the same port number, which acts as the lock. The server can still bind the TCP port, and the OS
    /// releases the lock when this process exits.
    _lock: UdpSocket,
}

impl Port {
    /// Reserves a free port.
    ///
    /// # Errors
    /// Returns an error if no port is free.
    pub fn reserve() -> Result<Port, String> {
        let reserve = |number| {
            let lock = UdpSocket::bind((Ipv4Addr::LOCALHOST, number)).ok()?;
            TcpListener::bind((Ipv4Addr::LOCALHOST, number)).ok().map(|_| Port { number, _lock: lock })
        };
        // Start at a random port: clients of a server that has just stopped may still connect to its port.
        let first = RandomState::new().hash_one(()) as usize % PORTS.len();
        PORTS
            .cycle()
            .skip(first)
            .take(PORTS.len())
            .find_map(reserve)
            .ok_or_else(|| format!("no port in {PORTS:?} is free"))
    }

    /// Returns the port number.
    pub fn number(&self) -> u16 {
        self.number
    }
}
