//! A proxy that counts statements and round trips in PostgreSQL's wire protocol, and can add network delay.
//! It does not support TLS.

use crate::Result;
use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader, BufWriter};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::unbounded_channel;
use tokio::task::JoinHandle;
use tokio::time::Instant;

#[derive(Debug, Default)]
struct Counters {
    statements: AtomicU64,
    round_trips: AtomicU64,
}

pub(super) struct Proxy {
    port: u16,
    counters: Arc<Counters>,
    listener: JoinHandle<()>,
}

impl Proxy {
    /// Forwards connections to a port on the loopback interface, and adds `delay` to each round trip.
    pub(super) async fn start(server: u16, delay: Duration) -> Result<Proxy> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let (port, counters) = (listener.local_addr()?.port(), Arc::<Counters>::default());
        let shared = counters.clone();
        let listener = tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                // An error closes the connection, and the store reports that.
                tokio::spawn(forward(client, server, delay, shared.clone()));
            }
        });
        Ok(Proxy { port, counters, listener })
    }

    pub(super) fn port(&self) -> u16 {
        self.port
    }

    /// Returns the statements and the round trips so far.
    pub(super) fn totals(&self) -> (u64, u64) {
        (self.counters.statements.load(Ordering::Relaxed), self.counters.round_trips.load(Ordering::Relaxed))
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.listener.abort();
    }
}

async fn forward(mut client: TcpStream, server: u16, delay: Duration, counters: Arc<Counters>) -> io::Result<()> {
    let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, server)).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let ((from_client, to_client), (from_server, to_server)) = (client.split(), server.split());
    tokio::select! {
        sent = delay_requests(from_client, to_server, delay) => sent,
        received = count_responses(from_server, to_client, &counters) => received,
    }
}

/// Copies the client's bytes until the connection closes. Reading continues during the delay, so that pipelined
/// requests wait concurrently, as they would on a network.
async fn delay_requests(
    mut client: impl AsyncRead + Unpin,
    mut server: impl AsyncWrite + Unpin,
    delay: Duration,
) -> io::Result<()> {
    if delay.is_zero() {
        return tokio::io::copy(&mut client, &mut server).await.map(drop);
    }
    let (sender, mut in_transit) = unbounded_channel();
    let read = async move {
        let mut buffer = vec![0; 16_384];
        while let length @ 1.. = client.read(&mut buffer).await? {
            sender.send((Instant::now() + delay, buffer[..length].to_vec())).map_err(io::Error::other)?;
        }
        io::Result::Ok(())
    };
    let write = async {
        while let Some((arrival, bytes)) = in_transit.recv().await {
            tokio::time::sleep_until(arrival).await;
            server.write_all(&bytes).await?;
        }
        Ok(())
    };
    tokio::try_join!(read, write).map(drop)
}

/// Copies the server's messages until the connection closes. Each has a type byte, and a length that includes itself.
async fn count_responses(
    server: impl AsyncRead + Unpin,
    client: impl AsyncWrite + Unpin,
    counters: &Counters,
) -> io::Result<()> {
    let (mut server, mut client, mut body) = (BufReader::new(server), BufWriter::new(client), Vec::new());
    loop {
        let (kind, length) = (server.read_u8().await?, server.read_u32().await?);
        body.resize((length as usize).saturating_sub(4), 0);
        server.read_exact(&mut body).await?;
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
        client.write_u8(kind).await?;
        client.write_u32(length).await?;
        client.write_all(&body).await?;
        if server.buffer().is_empty() {
            client.flush().await?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn delivers_delayed_requests_after_the_client_has_closed() {
        let (started, delay, mut forwarded) = (Instant::now(), Duration::from_millis(5), Vec::new());
        delay_requests(b"first".chain(&b" second"[..]), &mut forwarded, delay).await.unwrap();
        assert_eq!(forwarded, b"first second");
        assert!(started.elapsed() >= delay);
    }

    #[tokio::test]
    async fn counts_messages_and_not_the_bytes_in_their_bodies() {
        let messages = b"D\0\0\0\x07ZCZC\0\0\0\x0aBEGIN\0s\0\0\0\x04Z\0\0\0\x05I";
        let (counters, mut forwarded) = (Counters::default(), Vec::new());
        let end = count_responses(&messages[..], &mut forwarded, &counters).await.unwrap_err();
        assert_eq!(end.kind(), io::ErrorKind::UnexpectedEof);
        assert_eq!(forwarded, messages);
        assert_eq!((counters.statements.into_inner(), counters.round_trips.into_inner()), (2, 1));
    }
}
