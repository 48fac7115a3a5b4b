//! A TCP proxy that injects network faults. It can stall traffic, drop it silently, or cut a connection when a message
//! contains a given string. It does not parse any protocol.

use std::io::{Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How [`Proxy::cut_at`] cuts a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// The server receives and executes the message, but its response is lost.
    Answer,
    /// The connection closes before the server receives the message.
    Message,
    /// The message and all later traffic are dropped, and neither side sees the connection close.
    Silence,
}

/// A handle to a proxy, which runs until the process exits.
#[derive(Debug, Clone)]
pub struct Proxy {
    port: u16,
    server: Arc<AtomicU16>,
    cut: Arc<Mutex<Option<(&'static str, Cut)>>>,
    cuts: Arc<AtomicU32>,
    stalled_until: Arc<Mutex<Option<Instant>>>,
    refuses_connections: Arc<AtomicBool>,
    connections: Arc<Mutex<Vec<Arc<Connection>>>>,
}

/// The fault state of one connection.
#[derive(Debug, Default)]
struct Connection {
    is_cut: AtomicBool,
    is_silent: AtomicBool,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Proxy {
    /// Starts a proxy to the given local port.
    ///
    /// # Errors
    /// Returns an error if the proxy cannot bind a port.
    pub fn to(server: u16) -> std::io::Result<Proxy> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let port = listener.local_addr()?.port();
        let proxy = Proxy {
            port,
            server: Arc::new(AtomicU16::new(server)),
            cut: Arc::default(),
            cuts: Arc::default(),
            stalled_until: Arc::default(),
            refuses_connections: Arc::default(),
            connections: Arc::default(),
        };
        let serving = proxy.clone();
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                if serving.refuses_connections.load(Ordering::SeqCst) {
                    continue;
                }
                let server = (Ipv4Addr::LOCALHOST, serving.server.load(Ordering::SeqCst));
                let Ok(server) = TcpStream::connect(server) else { continue };
                // Nagle's algorithm would delay a short message until the previous one is acknowledged.
                drop((client.set_nodelay(true), server.set_nodelay(true)));
                let proxy = serving.clone();
                std::thread::spawn(move || proxy.forward(client, server));
            }
        });
        Ok(proxy)
    }

    /// Routes new connections to `server` and leaves open ones alone, like a DNS change after a failover.
    pub fn lead_to(&self, server: u16) {
        self.server.store(server, Ordering::SeqCst);
    }

    /// Cuts the next connection on which a client sends `pattern`.
    pub fn cut_at(&self, pattern: &'static str, cut: Cut) {
        *lock(&self.cut) = Some((pattern, cut));
    }

    /// Drops all further traffic on the open connections without closing them. New connections work.
    pub fn fall_silent(&self) {
        for connection in lock(&self.connections).drain(..) {
            connection.is_silent.store(true, Ordering::SeqCst);
        }
    }

    /// Holds back traffic in both directions for `duration`, and then delivers it.
    pub fn stall(&self, duration: Duration) {
        *lock(&self.stalled_until) = Some(Instant::now() + duration);
    }

    /// Sets whether new connections are closed immediately. Open connections are not affected.
    pub fn refuse_connections(&self, refuse: bool) {
        self.refuses_connections.store(refuse, Ordering::SeqCst);
    }

    /// Returns the number of connections cut so far.
    pub fn cuts(&self) -> u32 {
        self.cuts.load(Ordering::SeqCst)
    }

    /// Returns the port that the proxy listens on.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns the URL of the `postgres` database through the proxy.
    pub fn url(&self) -> String {
        format!("postgres://postgres@127.0.0.1:{}/postgres?sslmode=disable", self.port)
    }

    /// Blocks while the proxy is stalled. On a silent connection it blocks forever, which keeps the sockets open.
    fn block_if_stalled(&self, connection: &Connection) {
        while connection.is_silent.load(Ordering::SeqCst) {
            std::thread::park();
        }
        while lock(&self.stalled_until).is_some_and(|end| Instant::now() < end) {
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    fn forward(&self, mut client: TcpStream, mut server: TcpStream) {
        let (Ok(mut from), Ok(mut to)) = (server.try_clone(), client.try_clone()) else { return };
        let connection = Arc::new(Connection::default());
        lock(&self.connections).push(connection.clone());
        let (proxy, shared) = (self.clone(), connection.clone());
        std::thread::spawn(move || {
            let mut buffer = [0; 65_536];
            while let Ok(read) = from.read(&mut buffer) {
                proxy.block_if_stalled(&shared);
                if read == 0 || shared.is_cut.load(Ordering::SeqCst) || to.write_all(&buffer[..read]).is_err() {
                    break;
                }
            }
            proxy.block_if_stalled(&shared);
            drop(to.shutdown(Shutdown::Both));
        });
        let mut buffer = [0; 65_536];
        while let Ok(read) = client.read(&mut buffer) {
            self.block_if_stalled(&connection);
            if read == 0 {
                break;
            }
            let message = &buffer[..read];
            let hit = {
                let mut cut = lock(&self.cut);
                let contains = |pattern: &str| message.windows(pattern.len()).any(|part| part == pattern.as_bytes());
                match *cut {
                    Some((pattern, _)) if contains(pattern) => cut.take(),
                    _ => None,
                }
            };
            if let Some((_, cut)) = hit {
                connection.is_cut.store(true, Ordering::SeqCst);
                connection.is_silent.store(cut == Cut::Silence, Ordering::SeqCst);
                self.cuts.fetch_add(1, Ordering::SeqCst);
                self.block_if_stalled(&connection);
            }
            if hit.is_none_or(|(_, cut)| cut == Cut::Answer) && server.write_all(message).is_err() {
                break;
            }
            if hit.is_some() {
                // Give the server time to execute the message.
                std::thread::sleep(Duration::from_millis(200));
                break;
            }
        }
        self.block_if_stalled(&connection);
        drop(server.shutdown(Shutdown::Both));
        drop(client.shutdown(Shutdown::Both));
    }
}
