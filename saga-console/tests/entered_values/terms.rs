//! Sagas whose inputs and signals have the common types, and random values of those types as a person would type them.
//! The tests of the `saga` command include this file too.

use proptest::prelude::*;
use proptest::{collection, option};
use rust_decimal::Decimal;
use saga_core::store::Store;
use saga_core::{Engine, RunId, RunOutcome, Saga, Settings, Signal, StepCx, StepError, saga, signal, step};
use saga_faults::{FakeRemote, RemoteError, wait_until};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::num::NonZeroI16;
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Terms {
    pub numbers: Numbers,
    pub times: Times,
    pub id: uuid::Uuid,
    pub host: IpAddr,
    pub grade: char,
    pub title: String,
    pub note: Option<String>,
    pub tags: Option<Vec<String>>,
    pub payments: Vec<Payment>,
    pub prices: BTreeMap<String, Decimal>,
    pub stock: BTreeMap<u32, Vec<u128>>,
    pub pair: (u8, f64),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Numbers {
    pub sum: Decimal,
    pub big: u128,
    pub signed: i128,
    pub rate: f64,
    pub small: f32,
    pub step: NonZeroI16,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Times {
    pub day: chrono::NaiveDate,
    pub local: chrono::NaiveDateTime,
    pub utc: chrono::DateTime<chrono::Utc>,
    pub clock: jiff::civil::Time,
    pub due: jiff::Timestamp,
    pub term: jiff::SignedDuration,
    pub stamp: time::OffsetDateTime,
    pub grace: Option<Duration>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Payment {
    Cash,
    Voucher(Option<Decimal>),
    Transfer { urgent: bool, country: Country },
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Country {
    De,
    Other(String),
}

#[saga(version = 1, owner = "credit")]
pub async fn quote(cx: &mut Saga, terms: Terms) -> Result<Terms, StepError<RemoteError>> {
    score(cx).await?;
    Ok(terms)
}

#[step(read_only, idempotent)]
pub async fn score(_cx: &StepCx<FakeRemote>) -> Result<(), RemoteError> {
    Ok(())
}

/// A code whose check only a worker can run.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Code(String);

impl TryFrom<String> for Code {
    type Error = &'static str;
    fn try_from(text: String) -> Result<Code, Self::Error> {
        if text.starts_with("C-") { Ok(Code(text)) } else { Err("a code starts with C-") }
    }
}

/// Is the customer who they say?
#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
#[signal(ask = "support")]
pub struct Identity {
    /// As on the passport.
    pub born: chrono::NaiveDate,
    pub fee: Decimal,
    pub code: Code,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Address {
    pub street: String,
    pub country: Country,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Application {
    pub sum: Decimal,
    pub big: Option<u128>,
    pub due: Option<jiff::Timestamp>,
    pub id: Option<uuid::Uuid>,
    pub address: Option<Address>,
    pub tags: Vec<String>,
    pub extra: BTreeMap<String, u32>,
}

#[saga(version = 1, owner = "support")]
pub async fn apply(cx: &mut Saga, form: Application) -> Result<String, StepError<RemoteError>> {
    let identity = signal::<Identity>(cx).forever().await;
    Ok(format!("{form:?} {identity:?}"))
}

pub async fn engine(store: Arc<dyn Store>) -> Engine<FakeRemote> {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(20);
    let builder = Engine::builder(store, FakeRemote::default()).saga::<quote>().saga::<apply>();
    builder.settings(settings).start().await.unwrap()
}

/// Asserts that a run of `quote` got these terms. `Debug` shows the trailing zeros that `==` ignores.
pub async fn assert_received(engine: &Engine<FakeRemote>, run: RunId, terms: &Terms) {
    let run = engine.run::<quote>(run).await.unwrap();
    wait_until!(run.status().await.unwrap().state.is_terminal(), seconds = 20, "{:?}", run.status().await);
    let RunOutcome::Completed(received) = run.outcome().await.unwrap() else { panic!("the run did not complete") };
    assert_eq!(format!("{received:?}"), format!("{terms:?}"));
}

/// Returns the same random terms in every test run.
pub fn random_terms(count: usize) -> Vec<Terms> {
    let (mut runner, strategy) = (proptest::test_runner::TestRunner::deterministic(), terms());
    (0..count).map(|_| proptest::strategy::ValueTree::current(&strategy.new_tree(&mut runner).unwrap())).collect()
}

fn text() -> impl Strategy<Value = String> {
    "[ a\u{e9}0\"\\\\<&=\n\t\u{1f600}]{0,4}"
}

fn decimal() -> impl Strategy<Value = Decimal> {
    let digits = prop_oneof![-(1_i128 << 96) + 1..1 << 96, (-999..999_i128).prop_map(|cents| cents * 100)];
    (digits, 0..=28_u32).prop_map(|(digits, scale)| Decimal::from_i128_with_scale(digits, scale))
}

fn times() -> impl Strategy<Value = Times> {
    let nanos = prop_oneof![Just(0), 0..1_000_000_000_u32];
    (0..200_000_000_000_i64, nanos, -12..12_i8, option::of(any::<u64>())).prop_map(|(seconds, nanos, hours, grace)| {
        let utc = chrono::DateTime::from_timestamp(seconds, nanos).unwrap();
        let term = jiff::SignedDuration::new(seconds, nanos.cast_signed());
        let due = jiff::Timestamp::UNIX_EPOCH + term;
        let stamp = time::OffsetDateTime::from_unix_timestamp(seconds).unwrap().replace_nanosecond(nanos).unwrap();
        Times {
            day: utc.date_naive(),
            local: utc.naive_utc(),
            utc,
            clock: jiff::tz::TimeZone::UTC.to_datetime(due).time(),
            due,
            term,
            stamp: stamp.to_offset(time::UtcOffset::from_hms(hours, 0, 0).unwrap()),
            grace: grace.map(|seconds| Duration::new(seconds, nanos)),
        }
    })
}

fn terms() -> impl Strategy<Value = Terms> {
    let step = any::<i16>().prop_filter_map("zero", NonZeroI16::new);
    let numbers = (decimal(), any::<u128>(), any::<i128>(), any::<f64>(), any::<f32>(), step)
        .prop_map(|(sum, big, signed, rate, small, step)| Numbers { sum, big, signed, rate, small, step });
    let country = prop_oneof![Just(Country::De), text().prop_map(Country::Other)];
    let payment = prop_oneof![
        Just(Payment::Cash),
        option::of(decimal()).prop_map(Payment::Voucher),
        (any::<bool>(), country).prop_map(|(urgent, country)| Payment::Transfer { urgent, country }),
    ];
    let grade = proptest::sample::select(vec!['a', ' ', '"', '\n', '\u{1f600}']);
    let scalars = (any::<u128>(), any::<IpAddr>(), grade, text(), option::of(text()), any::<(u8, f64)>());
    let collections = (
        option::of(collection::vec(text(), 0..3)),
        collection::vec(payment, 0..4),
        collection::btree_map(text(), decimal(), 0..3),
        collection::btree_map(any::<u32>(), collection::vec(any::<u128>(), 0..3), 0..3),
    );
    (numbers, times(), scalars, collections).prop_map(|(numbers, times, scalars, collections)| {
        let ((id, host, grade, title, note, pair), (tags, payments, prices, stock)) = (scalars, collections);
        let id = uuid::Uuid::from_u128(id);
        Terms { numbers, times, id, host, grade, title, note, tags, payments, prices, stock, pair }
    })
}

#[derive(Default)]
struct Typed(Vec<(String, String)>);

impl Typed {
    fn set(&mut self, path: &str, value: impl ToString) {
        self.0.push((format!("terms.{path}"), value.to_string()));
    }

    fn text(&mut self, path: &str, text: &str) {
        if text.is_empty() { self.set(&format!("{path}.#empty"), "yes") } else { self.set(path, text) }
    }

    fn rows<T>(&mut self, path: &str, rows: impl ExactSizeIterator<Item = T>, row: impl Fn(&mut Typed, &str, T)) {
        self.set(&format!("{path}.#rows"), rows.len());
        if rows.len() == 0 {
            self.text(path, "");
        }
        rows.enumerate().for_each(|(index, item)| row(self, &format!("{path}.{index}"), item));
    }

    fn payment(&mut self, path: &str, payment: &Payment) {
        match payment {
            Payment::Cash => self.set(path, "Cash"),
            Payment::Voucher(sum) => {
                self.set(path, "Voucher");
                sum.iter().for_each(|sum| self.set(&format!("{path}.Voucher"), sum));
            }
            Payment::Transfer { urgent, country } => {
                self.set(path, "Transfer");
                self.set(&format!("{path}.Transfer.urgent"), if *urgent { "yes" } else { "no" });
                let path = format!("{path}.Transfer.country");
                self.set(&path, if let Country::De = country { "De" } else { "Other" });
                if let Country::Other(name) = country {
                    self.text(&format!("{path}.Other"), name);
                }
            }
        }
    }
}

impl Terms {
    /// Returns the path and the text of each field of the form.
    pub fn typed(&self) -> Vec<(String, String)> {
        let (mut typed, Terms { numbers, times, .. }) = (Typed::default(), self);
        typed.set("numbers.sum", numbers.sum);
        typed.set("numbers.big", numbers.big);
        typed.set("numbers.signed", numbers.signed);
        typed.set("numbers.rate", format!("{:?}", numbers.rate));
        typed.set("numbers.small", numbers.small);
        typed.set("numbers.step", numbers.step);
        typed.set("times.day", times.day);
        typed.set("times.local", times.local);
        typed.set("times.utc", times.utc.to_rfc3339());
        typed.set("times.clock", times.clock);
        typed.set("times.due", times.due);
        typed.set("times.term", format!("{:#}", times.term));
        typed.set("times.stamp", times.stamp.format(&time::format_description::well_known::Rfc3339).unwrap());
        if let Some(grace) = times.grace {
            typed.set("times.grace.secs", grace.as_secs());
            typed.set("times.grace.nanos", grace.subsec_nanos());
        }
        typed.set("id", self.id);
        typed.set("host", self.host);
        typed.set("grade", self.grade);
        typed.set("pair.0", self.pair.0);
        typed.set("pair.1", self.pair.1);
        typed.text("title", &self.title);
        self.note.iter().for_each(|note| typed.text("note", note));
        self.tags.iter().for_each(|tags| typed.rows("tags", tags.iter(), |typed, path, tag| typed.text(path, tag)));
        typed.rows("payments", self.payments.iter(), Typed::payment);
        typed.rows("prices", self.prices.iter(), |typed, path, (name, price)| {
            typed.text(&format!("{path}.key"), name);
            typed.set(&format!("{path}.value"), price);
        });
        typed.rows("stock", self.stock.iter(), |typed, path, (shelf, serials)| {
            typed.set(&format!("{path}.key"), shelf);
            typed.rows(&format!("{path}.value"), serials.iter(), |typed, path, serial| typed.set(path, serial));
        });
        typed.0
    }

    /// Returns the saga's input as JSON, with `sum` written as a JSON number.
    pub fn json(&self) -> String {
        let (json, sum) = (serde_json::to_string(self).unwrap(), self.numbers.sum);
        format!("{{\"terms\":{}}}", json.replacen(&format!("\"sum\":\"{sum}\""), &format!("\"sum\":{sum}"), 1))
    }
}

/// A path, a text that is invalid there, and a part of the error.
pub const MISTAKES: [(&str, &str, &str); 14] = [
    ("terms.times.day", "31.01.2026", "a date such as"),
    ("terms.times.day", "2026-02-30", "a date such as"),
    ("terms.times.due", "2026-01-31 12:00", "with an offset"),
    ("terms.times.utc", "2026-01-31T25:00:00Z", "with an offset"),
    ("terms.times.stamp", "2026-01-31", "with an offset"),
    ("terms.times.clock", "noon", "a time such as"),
    ("terms.times.term", "soon", "a duration such as"),
    ("terms.id", "abc", "a UUID"),
    ("terms.host", "192.0.2.256", "an IP address"),
    ("terms.grade", "ab", "one character"),
    ("terms.numbers.sum", "12,50", "a decimal number such as"),
    ("terms.numbers.big", "5.0", "a whole number"),
    ("terms.numbers.small", "1e50", "a number"),
    ("terms.numbers.step", "0", "except 0"),
];
