//! Reserves a port for a server that another process runs, also while that server restarts.

use std::hash::{BuildHasher as _, RandomState};
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;

/// Below the ports that the system gives to outgoing connections and to listeners on port 0.
const PORTS: Range<u16> = 20_000..30_000;

/// A free TCP port of this machine. No other test gets it until this is dropped.
#[derive(Debug)]
pub struct Port {
    number: u16,
    /// The UDP port of the same number is the lock: it does not hinder the server, and it ends with this process.
    _lock: UdpSocket,
}

impl Port {
    /// Reserves a port.
    ///
    /// # Errors
    /// If none is free.
    pub fn reserve() -> Result<Port, String> {
        let reserve = |number| {
            let lock = UdpSocket::bind((Ipv4Addr::LOCALHOST, number)).ok()?;
            TcpListener::bind((Ipv4Addr::LOCALHOST, number)).ok().map(|_| Port { number, _lock: lock })
        };
        // A random start: clients of a server that has just ended may still call its port.
        let first = RandomState::new().hash_one(()) as usize % PORTS.len();
        PORTS
            .cycle()
            .skip(first)
            .take(PORTS.len())
            .find_map(reserve)
            .ok_or_else(|| format!("no port in {PORTS:?} is free"))
    }

    /// Its number.
    pub fn number(&self) -> u16 {
        self.number
    }
}
