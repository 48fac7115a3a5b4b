//! A fake provider that keeps books, and fails as a test tells it to.
//!
//! It deduplicates a write by its key: a retry gets 409 while the first request is in progress, and the stored response
//! afterwards. An undo and a check name the key of their effect. Work goes on even if its caller has gone.

use super::draw;
use saga_core::time::{hours, millis};
use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The time for which the provider remembers a key.
const KEY_MEMORY: Duration = hours(24);

/// The duration of a request without a fault.
const NORMAL: Duration = millis(100);

/// How the provider treats a write whose key was undone.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(super) enum Style {
    /// It rejects the write with 410, as the tutorial's bank does.
    Tutorial,
    /// It accepts the write, or replays its success. An undo that finds nothing gets 404.
    #[default]
    Stripe,
}

/// A request as a client sends it, apart from its key.
#[derive(Debug)]
pub(super) enum Message {
    /// Creates the effect with this name, at most once for each key.
    KeyedWrite(String),
    /// Creates the effect with this name each time.
    PlainWrite(String),
    Check,
    Undo,
}

/// A request as a test refers to it: by the name of its effect.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Request {
    Write(String),
    Check(String),
    Undo(String),
}

pub(super) fn write(effect: &str) -> Request {
    Request::Write(effect.to_owned())
}

pub(super) fn check(effect: &str) -> Request {
    Request::Check(effect.to_owned())
}

pub(super) fn undo(effect: &str) -> Request {
    Request::Undo(effect.to_owned())
}

/// What happens to one request.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Fate {
    /// The provider works for this long, and answers.
    Takes(Duration),
    /// The caller gets this status, and the request does not reach the provider.
    Rejected(u16),
    /// The provider does the work, but the caller gets 502.
    LostReply,
    /// The provider does the work, and never answers.
    Silence,
    /// The caller gets 504 at once, and the provider works for this long.
    GatewayTimeout(Duration),
    /// The provider stores a 500 as the key's response, as Stripe does.
    Stored500 { has_effect: bool },
}

impl Fate {
    /// Returns the fate of a request in a bad hour.
    fn random(seed: u64, request: &Request, earlier_requests: usize) -> Fate {
        let subject = (seed, request, earlier_requests);
        let millis_between = |min: u64, max: u64| Duration::from_millis(min + draw((subject, "duration"), max - min));
        match draw(subject, 1_000) {
            0..10 => Fate::LostReply,
            10..15 => Fate::Rejected(503),
            15..20 => Fate::Rejected(429),
            20..22 => Fate::Silence,
            22..24 => Fate::GatewayTimeout(millis_between(2_000, 10_000)),
            24..34 => Fate::Takes(millis_between(3_000, 8_000)),
            _ => Fate::Takes(millis_between(100, 800)),
        }
    }

    fn duration(self) -> Duration {
        match self {
            Fate::Takes(duration) | Fate::GatewayTimeout(duration) => duration,
            _ => NORMAL,
        }
    }
}

/// The faults that a test has arranged. The first field that applies to a request decides its fate.
#[derive(Default)]
struct Faults {
    next: HashMap<Request, VecDeque<Fate>>,
    lasting: HashMap<Request, Fate>,
    is_down: bool,
    seed: Option<u64>,
}

impl Faults {
    fn fate(&mut self, request: &Request, earlier_requests: usize) -> Fate {
        if let Some(fate) = self.next.get_mut(request).and_then(VecDeque::pop_front) {
            fate
        } else if let Some(fate) = self.lasting.get(request) {
            *fate
        } else if self.is_down {
            Fate::Rejected(503)
        } else if let Some(seed) = self.seed {
            Fate::random(seed, request, earlier_requests)
        } else {
            Fate::Takes(NORMAL)
        }
    }
}

struct StoredResponse {
    status: u16,
    first_seen: Instant,
}

#[derive(Default)]
struct Books {
    style: Style,
    faults: Faults,
    declined: HashSet<String>,
    arrivals: HashMap<Request, Vec<Instant>>,
    requests_in_progress: usize,
    effect_of_key: HashMap<String, String>,
    responses: HashMap<String, StoredResponse>,
    undone_keys: HashSet<String>,
    /// The keys of the existing effects, by the effect's name. A key is listed once for each copy.
    effects: HashMap<String, Vec<String>>,
    doubled: BTreeSet<String>,
}

impl Books {
    /// Records the arrival of a message, and decides its fate.
    fn receive(&mut self, message: &Message, key: &str) -> (Request, Fate) {
        let known_effect = self.effect_of_key.get(key).cloned().unwrap_or_default();
        let request = match message {
            Message::KeyedWrite(effect) | Message::PlainWrite(effect) => {
                self.effect_of_key.insert(key.to_owned(), effect.clone());
                write(effect)
            }
            Message::Check => Request::Check(known_effect),
            Message::Undo => Request::Undo(known_effect),
        };
        let arrivals = self.arrivals.entry(request.clone()).or_default();
        let fate = self.faults.fate(&request, arrivals.len());
        arrivals.push(Instant::now());
        (request, fate)
    }

    fn rejects(&self, key: &str) -> bool {
        self.style == Style::Tutorial && self.undone_keys.contains(key)
    }

    /// Returns the response to a known key. Marks a new key as in progress.
    fn deduplicate(&mut self, key: &str) -> Option<u16> {
        match self.responses.get(key) {
            Some(_) if self.rejects(key) => Some(410),
            Some(stored) if stored.first_seen.elapsed() < KEY_MEMORY => Some(stored.status),
            _ => {
                self.responses.insert(key.to_owned(), StoredResponse { status: 409, first_seen: Instant::now() });
                None
            }
        }
    }

    /// Does the work of a request, and returns its status.
    fn perform(&mut self, request: &Request, key: &str, fate: Fate) -> u16 {
        match request {
            Request::Write(effect) => self.create(effect, key, fate),
            Request::Check(effect) if self.exists(effect, key) => 200,
            Request::Check(_) => 404,
            Request::Undo(effect) => {
                let status = if self.exists(effect, key) || self.style == Style::Tutorial { 200 } else { 404 };
                self.effects.entry(effect.clone()).or_default().retain(|other| other != key);
                self.undone_keys.insert(key.to_owned());
                status
            }
        }
    }

    fn create(&mut self, effect: &str, key: &str, fate: Fate) -> u16 {
        let (status, has_effect) = match fate {
            _ if self.rejects(key) => (410, false),
            Fate::Stored500 { has_effect } => (500, has_effect),
            _ if self.declined.contains(effect) => (402, false),
            _ => (200, true),
        };
        if let Some(stored) = self.responses.get_mut(key) {
            stored.status = status;
        }
        if has_effect {
            let copies = self.effects.entry(effect.to_owned()).or_default();
            copies.push(key.to_owned());
            if copies.len() > 1 {
                self.doubled.insert(effect.to_owned());
            }
        }
        status
    }

    fn exists(&self, effect: &str, key: &str) -> bool {
        self.effects.get(effect).is_some_and(|keys| keys.iter().any(|other| other == key))
    }
}

#[derive(Clone)]
pub(super) struct Provider(Arc<Mutex<Books>>);

impl Provider {
    pub(super) fn new(style: Style) -> Provider {
        Provider(Arc::new(Mutex::new(Books { style, ..Books::default() })))
    }

    fn books(&self) -> MutexGuard<'_, Books> {
        self.0.lock().unwrap()
    }

    /// Returns the status that the caller gets.
    pub(super) async fn serve(&self, message: Message, key: &str) -> u16 {
        let (request, fate) = self.books().receive(&message, key);
        if let Fate::Rejected(status) = fate {
            return status;
        }
        let stored = match message {
            Message::KeyedWrite(_) => self.books().deduplicate(key),
            _ => None,
        };
        let work = match stored {
            Some(status) => tokio::spawn(async move {
                sleep(NORMAL / 2).await;
                status
            }),
            None => {
                self.books().requests_in_progress += 1;
                tokio::spawn(self.clone().work(request, key.to_owned(), fate))
            }
        };
        if let Fate::GatewayTimeout(_) = fate {
            return 504;
        }
        let status = work.await.unwrap();
        match fate {
            Fate::LostReply => 502,
            Fate::Silence => std::future::pending().await,
            _ => status,
        }
    }

    async fn work(self, request: Request, key: String, fate: Fate) -> u16 {
        sleep(fate.duration()).await;
        let mut books = self.books();
        books.requests_in_progress -= 1;
        books.perform(&request, &key, fate)
    }

    /// Decides the fate of the next such request whose fate is still open.
    pub(super) fn next(&self, request: Request, fate: Fate) {
        self.books().faults.next.entry(request).or_default().push_back(fate);
    }

    /// Decides the fate of every such request, until [`Provider::recover`].
    pub(super) fn always(&self, request: Request, fate: Fate) {
        self.books().faults.lasting.insert(request, fate);
    }

    /// Answers all requests with 503, until [`Provider::recover`].
    pub(super) fn go_down(&self) {
        self.books().faults.is_down = true;
    }

    pub(super) fn recover(&self) {
        let faults = &mut self.books().faults;
        faults.lasting.clear();
        faults.is_down = false;
    }

    pub(super) fn fail_at_random(&self, seed: u64) {
        self.books().faults.seed = Some(seed);
    }

    /// Declines every write of this effect with 402.
    pub(super) fn decline(&self, effect: &str) {
        self.books().declined.insert(effect.to_owned());
    }

    /// Returns the times at which such a request was sent.
    pub(super) fn arrivals(&self, request: &Request) -> Vec<Instant> {
        self.books().arrivals.get(request).cloned().unwrap_or_default()
    }

    /// Returns how often each request was sent.
    pub(super) fn traffic(&self) -> BTreeSet<String> {
        self.books().arrivals.iter().map(|(request, times)| format!("{} x {request:?}", times.len())).collect()
    }

    pub(super) fn is_idle(&self) -> bool {
        self.books().requests_in_progress == 0
    }

    pub(super) fn copies(&self, effect: &str) -> usize {
        self.books().effects.get(effect).map_or(0, Vec::len)
    }

    /// Returns whether two copies of this effect have ever existed at the same time.
    pub(super) fn has_doubled(&self, effect: &str) -> bool {
        self.books().doubled.contains(effect)
    }

    /// Returns the sorted names of the existing effects, once for each copy.
    pub(super) fn effects(&self) -> Vec<String> {
        let mut names = Vec::new();
        for (effect, copies) in &self.books().effects {
            names.extend(std::iter::repeat_n(effect.clone(), copies.len()));
        }
        names.sort();
        names
    }
}
