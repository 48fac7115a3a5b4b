//! A proxy that adds network delay, and can count statements and round trips in PostgreSQL's wire protocol.
//!
//! Each connection has its own threads. Tokio's timer would round a delay up to whole milliseconds, and tasks would
//! compete with this library's worker but not with the workers of other engines, which are separate processes.

use crate::Result;
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

#[derive(Debug, Default)]
struct Counters {
    statements: AtomicU64,
    round_trips: AtomicU64,
}

/// The state that all connections share.
#[derive(Debug)]
struct Link {
    server: u16,
    delay_micros: AtomicU64,
    counters: Option<Counters>,
}

pub(crate) struct Proxy {
    port: u16,
    link: Arc<Link>,
    listener: JoinHandle<()>,
}

impl Proxy {
    /// Forwards connections of any protocol to a port on the loopback interface.
    pub(crate) async fn start(server: u16) -> Result<Proxy> {
        Proxy::listen(server, None).await
    }

    /// Forwards connections to PostgreSQL, and counts their traffic. They must not use TLS.
    pub(super) async fn start_counting(server: u16) -> Result<Proxy> {
        Proxy::listen(server, Some(Counters::default())).await
    }

    async fn listen(server: u16, counters: Option<Counters>) -> Result<Proxy> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let port = listener.local_addr()?.port();
        let link = Arc::new(Link { server, delay_micros: AtomicU64::new(0), counters });
        let shared = link.clone();
        let listener = tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let link = shared.clone();
                // An error closes the connection, and the store reports that.
                if let Ok(client) = client.into_std() {
                    thread::spawn(move || forward(&client, &link));
                }
            }
        });
        Ok(Proxy { port, link, listener })
    }

    pub(crate) fn port(&self) -> u16 {
        self.port
    }

    /// Returns the URL of the PostgreSQL server behind this proxy.
    pub(crate) fn postgres_url(&self) -> String {
        format!("postgres://postgres@127.0.0.1:{}/postgres?sslmode=disable", self.port)
    }

    /// Sets the time that is added to each round trip, also on the open connections.
    pub(crate) fn set_delay(&self, delay: Duration) {
        self.link.delay_micros.store(u64::try_from(delay.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// Returns the statements and the round trips that were counted so far.
    pub(super) fn totals(&self) -> (u64, u64) {
        let Some(counters) = &self.link.counters else { return (0, 0) };
        (counters.statements.load(Ordering::Relaxed), counters.round_trips.load(Ordering::Relaxed))
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.listener.abort();
    }
}

fn forward(mut client: &TcpStream, link: &Link) -> io::Result<()> {
    let server = TcpStream::connect((Ipv4Addr::LOCALHOST, link.server))?;
    client.set_nonblocking(false)?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    thread::scope(|scope| {
        let mut server = &server;
        // The end of either direction closes the socket on which the other one is blocked.
        scope.spawn(move || {
            drop(delay_requests(client, server, &link.delay_micros));
            drop(server.shutdown(Shutdown::Both));
        });
        let received = match &link.counters {
            Some(counters) => count_responses(server, client, counters),
            None => io::copy(&mut server, &mut client).map(drop),
        };
        drop(client.shutdown(Shutdown::Both));
        received
    })
}

/// Copies the client's bytes until the connection closes. Reading continues during the delay, so that pipelined
/// requests wait concurrently, as they would on a network.
fn delay_requests(mut client: impl Read, mut server: impl Write + Send, delay_micros: &AtomicU64) -> io::Result<()> {
    thread::scope(|scope| {
        let (sender, in_transit) = mpsc::channel::<(Instant, Vec<u8>)>();
        scope.spawn(move || {
            for (arrival, bytes) in in_transit {
                thread::sleep(arrival.saturating_duration_since(Instant::now()));
                server.write_all(&bytes)?;
            }
            io::Result::Ok(())
        });
        let mut buffer = vec![0; 65_536];
        while let length @ 1.. = client.read(&mut buffer)? {
            let arrival = Instant::now() + Duration::from_micros(delay_micros.load(Ordering::Relaxed));
            sender.send((arrival, buffer[..length].to_vec())).map_err(io::Error::other)?;
        }
        Ok(())
    })
}

/// Copies the server's messages until the connection closes. Each has a type byte, and a length that includes itself.
fn count_responses(server: impl Read, client: impl Write, counters: &Counters) -> io::Result<()> {
    let (mut server, mut client, mut body) = (BufReader::new(server), BufWriter::new(client), Vec::new());
    loop {
        let mut header = [0; 5];
        server.read_exact(&mut header)?;
        let [kind, length @ ..] = header;
        body.resize((u32::from_be_bytes(length) as usize).saturating_sub(4), 0);
        server.read_exact(&mut body)?;
        let counter = match kind {
            // A statement ends with `CommandComplete`, `ErrorResponse`, or `PortalSuspended` at a row limit.
            b'C' | b'E' | b's' => Some(&counters.statements),
            // `ReadyForQuery`
            b'Z' => Some(&counters.round_trips),
            _ => None,
        };
        if let Some(counter) = counter {
            counter.fetch_add(1, Ordering::Relaxed);
        }
        client.write_all(&header)?;
        client.write_all(&body)?;
        if server.buffer().is_empty() {
            client.flush()?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Yields one byte in each read.
    struct Trickle<'a>(&'a [u8]);

    impl Read for Trickle<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            self.0.read(&mut buffer[..1])
        }
    }

    #[test]
    fn delays_pipelined_requests_concurrently_and_delivers_them_after_the_client_has_closed() {
        let (requests, mut forwarded) = (Vec::from_iter(0..200), Vec::new());
        let (started, delay) = (Instant::now(), Duration::from_millis(50));
        delay_requests(Trickle(&requests), &mut forwarded, &AtomicU64::new(50_000)).unwrap();
        assert_eq!(forwarded, requests);
        assert!((delay..100 * delay).contains(&started.elapsed()));
    }

    #[test]
    fn counts_messages_and_not_the_bytes_in_their_bodies() {
        let messages = b"D\0\0\0\x07ZCZC\0\0\0\x0aBEGIN\0s\0\0\0\x04Z\0\0\0\x05I";
        let (counters, mut forwarded) = (Counters::default(), Vec::new());
        let end = count_responses(&messages[..], &mut forwarded, &counters).unwrap_err();
        assert_eq!(end.kind(), io::ErrorKind::UnexpectedEof);
        assert_eq!(forwarded, messages);
        assert_eq!((counters.statements.into_inner(), counters.round_trips.into_inner()), (2, 1));
    }
}
