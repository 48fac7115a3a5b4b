//! A fixture with sagas that move money and wait for answers, and helpers that run whole command lines.

use super::Cli;
use saga_core::store::Store;
use saga_core::{Engine, Saga, Settings, Signal, StepCx, StepError, UndoCx, saga, signal, step};
use saga_faults::{FakeRemote, RemoteError, wait_until};
use saga_sqlite::SqliteStore;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;

/// May the goods go out?
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "credit-team")]
pub(crate) enum Verdict {
    /// Send them.
    Ship,
    /// Keep them.
    Hold {
        /// For how long.
        days: u8,
        /// What the customer is told.
        note: Option<String>,
    },
}

/// How much goes back?
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "credit-team", approval = "two")]
pub(crate) struct Goodwill {
    /// In cents.
    cents: u64,
}

#[step(
    compensable(undo = pay_back),
    idempotent(key),
    unknown = review,
    timeout = "1h",
    amount(value = cents, currency = "EUR"),
    approval(above = 10_000),
    link = "https://bank.example/payments?key={key}"
)]
pub async fn charge(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("charge", cx.key(), 1).await
}

pub(crate) async fn pay_back(cx: &UndoCx<FakeRemote>, _cents: u64, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("pay_back", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop")]
pub async fn sale(cx: &mut Saga, customer: String, cents: u64) -> Result<String, StepError<RemoteError>> {
    charge(cx, cents).await?;
    let verdict = signal::<Verdict>(cx).forever().await;
    Ok(format!("{customer}: {verdict:?}"))
}

#[saga(version = 1, owner = "shop")]
pub async fn complaint(cx: &mut Saga) -> Result<u64, StepError<RemoteError>> {
    Ok(signal::<Goodwill>(cx).forever().await.cents)
}

impl Cli {
    /// Runs a space-separated command line, asserts its exit code, and returns standard output and standard error.
    #[track_caller]
    pub(crate) fn expect_exit(&self, code: i32, line: &str) -> String {
        let (exit_code, printed, errors) = self.run(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(exit_code, code, "{line}: {printed}{errors}");
        printed + errors.as_str()
    }

    /// Like [`Cli::expect_exit`], and asserts that the output contains every fragment.
    #[track_caller]
    pub(crate) fn expect_output(&self, code: i32, line: &str, fragments: &[&str]) {
        let output = self.expect_exit(code, line);
        assert!(
            fragments.iter().all(|fragments| output.contains(fragments)),
            "{line}: not all of {fragments:?} in:\n{output}"
        );
    }

    /// Runs a command line that must succeed, and returns its JSON output.
    #[track_caller]
    pub(crate) fn json_line(&self, line: &str) -> Value {
        self.json(&line.split(' ').collect::<Vec<_>>())
    }

    /// Returns the value at the JSON `pointer` in each row of a list, or an empty string if a row has none.
    #[track_caller]
    pub(crate) fn column(&self, line: &str, pointer: &str) -> Vec<String> {
        let cell = |row: &Value| row.pointer(pointer).map(|cell| cell.as_str().map_or(cell.to_string(), str::to_owned));
        self.json_line(line).as_array().unwrap().iter().map(|row| cell(row).unwrap_or_default()).collect()
    }
}

pub(crate) struct Shop {
    pub(crate) engine: Engine<FakeRemote>,
    pub(crate) store: Arc<SqliteStore>,
    pub(crate) bank: FakeRemote,
    pub(crate) saga: Cli,
    pub(crate) folder: tempfile::TempDir,
}

impl Shop {
    pub(crate) async fn open() -> Shop {
        let (folder, bank) = (tempfile::tempdir().unwrap(), FakeRemote::default());
        let path = folder.path().join("shop.db");
        let store = Arc::new(SqliteStore::open(&path).unwrap());
        let mut settings = Settings::default();
        settings.poll = Duration::from_millis(20);
        let engine = Engine::builder(store.clone(), bank.clone()).saga::<sale>().saga::<complaint>().settings(settings);
        let saga = Cli { store: path.to_str().unwrap().to_owned() };
        Shop { engine: engine.start().await.unwrap(), store, bank, saga, folder }
    }

    /// Starts a sale, and waits until it opens its review.
    pub(crate) async fn sell(&self, key: &str, cents: u64) {
        let open = self.open_reviews().await;
        self.engine.start(sale("Ida".to_owned(), cents)).key(key).await.unwrap();
        wait_until!(self.open_reviews().await > open);
    }

    pub(crate) async fn open_reviews(&self) -> u64 {
        self.store.health().await.unwrap().open_reviews
    }

    /// Waits for the run to end, and returns its result.
    pub(crate) async fn result(&self, key: &str) -> String {
        wait_until!(self.store.find("", key).await.unwrap().unwrap().state.is_terminal());
        self.saga.json_line(&format!("run show {key} --payloads"))["result"].as_str().unwrap().to_owned()
    }

    pub(crate) fn path(&self, name: &str) -> String {
        self.folder.path().join(name).to_str().unwrap().to_owned()
    }
}
