//! A TCP proxy between a store and its server. It can stall, fall silent, or cut a connection at a word. It knows no protocol.

use std::io::{Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// When a wire is cut, and what of the message that has the word still goes through.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// The server gets the message and does what it says; its answer is lost.
    Answer,
    /// The server does not get the message.
    Message,
    /// The server does not get the message, and neither side hears anything of the other again: not even that it is gone.
    Silence,
}

/// The proxy. It lives as long as the process.
#[derive(Debug, Clone)]
pub struct Proxy {
    port: u16,
    server: Arc<AtomicU16>,
    cut: Arc<Mutex<Option<(&'static str, Cut)>>>,
    cuts: Arc<AtomicU32>,
    stalled_until: Arc<Mutex<Option<Instant>>>,
    is_shut: Arc<AtomicBool>,
    wires: Arc<Mutex<Vec<Arc<Wire>>>>,
}

/// What has become of one connection.
#[derive(Debug, Default)]
struct Wire {
    is_cut: AtomicBool,
    is_silent: AtomicBool,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Proxy {
    /// A proxy to this port of this machine.
    ///
    /// # Errors
    /// If it gets no port of its own.
    pub fn to(server: u16) -> std::io::Result<Proxy> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let port = listener.local_addr()?.port();
        let proxy = Proxy {
            port,
            server: Arc::new(AtomicU16::new(server)),
            cut: Arc::default(),
            cuts: Arc::default(),
            stalled_until: Arc::default(),
            is_shut: Arc::default(),
            wires: Arc::default(),
        };
        let serving = proxy.clone();
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                if serving.is_shut.load(Ordering::SeqCst) {
                    continue;
                }
                let server = (Ipv4Addr::LOCALHOST, serving.server.load(Ordering::SeqCst));
                let Ok(server) = TcpStream::connect(server) else { continue };
                // Otherwise a short message would wait for the acknowledgement of the one before it.
                drop((client.set_nodelay(true), server.set_nodelay(true)));
                let proxy = serving.clone();
                std::thread::spawn(move || proxy.carry(client, server));
            }
        });
        Ok(proxy)
    }

    /// New connections lead to this server; those that there are stay as they are. So does a name after a fail-over.
    pub fn lead_to(&self, server: u16) {
        self.server.store(server, Ordering::SeqCst);
    }

    /// The next message with this word cuts its wire.
    pub fn cut_at(&self, word: &'static str, cut: Cut) {
        *lock(&self.cut) = Some((word, cut));
    }

    /// Every connection that there is carries nothing from now on, and none of them ends. New ones work.
    pub fn fall_silent(&self) {
        for wire in lock(&self.wires).drain(..) {
            wire.is_silent.store(true, Ordering::SeqCst);
        }
    }

    /// Carries nothing for so long, in both directions, and then all of it.
    pub fn stall(&self, length: Duration) {
        *lock(&self.stalled_until) = Some(Instant::now() + length);
    }

    /// Sets whether new connections are closed at once. Open ones stay.
    pub fn refuse_connections(&self, refuse: bool) {
        self.is_shut.store(refuse, Ordering::SeqCst);
    }

    /// How many connections it has cut.
    pub fn cuts(&self) -> u32 {
        self.cuts.load(Ordering::SeqCst)
    }

    /// The port on which it listens.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The address of the database `postgres` behind it.
    pub fn url(&self) -> String {
        format!("postgres://postgres@127.0.0.1:{}/postgres?sslmode=disable", self.port)
    }

    /// Returns when the wire carries again. A silent one never does, and is not closed either.
    fn hold(&self, wire: &Wire) {
        while wire.is_silent.load(Ordering::SeqCst) {
            std::thread::park();
        }
        while lock(&self.stalled_until).is_some_and(|end| Instant::now() < end) {
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    fn carry(&self, mut client: TcpStream, mut server: TcpStream) {
        let (Ok(mut from), Ok(mut to)) = (server.try_clone(), client.try_clone()) else { return };
        let wire = Arc::new(Wire::default());
        lock(&self.wires).push(wire.clone());
        let (proxy, answers) = (self.clone(), wire.clone());
        std::thread::spawn(move || {
            let mut buffer = [0; 65_536];
            while let Ok(read) = from.read(&mut buffer) {
                proxy.hold(&answers);
                if read == 0 || answers.is_cut.load(Ordering::SeqCst) || to.write_all(&buffer[..read]).is_err() {
                    break;
                }
            }
            proxy.hold(&answers);
            drop(to.shutdown(Shutdown::Both));
        });
        let mut buffer = [0; 65_536];
        while let Ok(read) = client.read(&mut buffer) {
            self.hold(&wire);
            if read == 0 {
                break;
            }
            let message = &buffer[..read];
            let hit = {
                let mut cut = lock(&self.cut);
                let has = |word: &str| message.windows(word.len()).any(|part| part == word.as_bytes());
                match *cut {
                    Some((word, _)) if has(word) => cut.take(),
                    _ => None,
                }
            };
            if let Some((_, cut)) = hit {
                wire.is_cut.store(true, Ordering::SeqCst);
                wire.is_silent.store(cut == Cut::Silence, Ordering::SeqCst);
                self.cuts.fetch_add(1, Ordering::SeqCst);
                self.hold(&wire);
            }
            if hit.is_none_or(|(_, cut)| cut == Cut::Answer) && server.write_all(message).is_err() {
                break;
            }
            if hit.is_some() {
                // The server has time to do it.
                std::thread::sleep(Duration::from_millis(200));
                break;
            }
        }
        self.hold(&wire);
        drop(server.shutdown(Shutdown::Both));
        drop(client.shutdown(Shutdown::Both));
    }
}
