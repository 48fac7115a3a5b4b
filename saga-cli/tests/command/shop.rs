//! A shop whose sagas ask people and move money, and the command as its operators type it.

use super::Shell;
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
#[signal(ask = "credit-desk")]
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
#[signal(ask = "credit-desk", approval = "two")]
pub(crate) struct Goodwill {
    /// In cents.
    cents: u64,
}

#[step(
    compensable(undo = pay_back),
    idempotent(key),
    unknown = review,
    timeout = "1h",
    worth(amount = cents, currency = "EUR"),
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

impl Shell {
    /// What a line prints on both outputs, where it exits with this code. Spaces separate its arguments.
    #[track_caller]
    pub(crate) fn says(&self, code: i32, line: &str) -> String {
        let (ended, printed, errors) = self.ends(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(ended, code, "{line}: {printed}{errors}");
        printed + &errors
    }

    #[track_caller]
    pub(crate) fn tells(&self, code: i32, line: &str, words: &[&str]) {
        let said = self.says(code, line);
        assert!(words.iter().all(|words| said.contains(words)), "{line}: not all of {words:?} in:\n{said}");
    }

    #[track_caller]
    pub(crate) fn data(&self, line: &str) -> Value {
        self.json(&line.split(' ').collect::<Vec<_>>())
    }

    #[track_caller]
    pub(crate) fn column(&self, line: &str, pointer: &str) -> Vec<String> {
        let cell = |row: &Value| row.pointer(pointer).map(|cell| cell.as_str().map_or(cell.to_string(), str::to_owned));
        self.data(line).as_array().unwrap().iter().map(|row| cell(row).unwrap_or_default()).collect()
    }
}

pub(crate) struct Shop {
    pub(crate) engine: Engine<FakeRemote>,
    pub(crate) store: Arc<SqliteStore>,
    pub(crate) bank: FakeRemote,
    pub(crate) saga: Shell,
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
        let saga = Shell { store: path.to_str().unwrap().to_owned() };
        Shop { engine: engine.start().await.unwrap(), store, bank, saga, folder }
    }

    /// Starts a sale, and waits until it asks a person.
    pub(crate) async fn sell(&self, key: &str, cents: u64) {
        let open = self.open_reviews().await;
        self.engine.start(sale("Ida".to_owned(), cents)).key(key).await.unwrap();
        wait_until!(self.open_reviews().await > open);
    }

    pub(crate) async fn open_reviews(&self) -> u64 {
        self.store.health().await.unwrap().open_reviews
    }

    /// What a run returns, when it has ended.
    pub(crate) async fn result(&self, key: &str) -> String {
        wait_until!(self.store.find("", key).await.unwrap().unwrap().state.is_terminal());
        self.saga.data(&format!("run show {key} --payloads"))["result"].as_str().unwrap().to_owned()
    }

    pub(crate) fn path(&self, name: &str) -> String {
        self.folder.path().join(name).to_str().unwrap().to_owned()
    }
}
