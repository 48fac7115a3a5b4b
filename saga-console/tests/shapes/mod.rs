//! Sagas of many shapes for the tests of the run page, and a worker that runs them.

use crate::shop::{FakeRemote, RemoteError, principal};
use saga_core::operator::{Operator, OperatorClient, Role};
use saga_core::store::{Clock, SystemClock};
use saga_core::time::{days, millis};
use saga_core::{
    Engine, RunId, Saga, Settings, Signal, StepCx, StepError, Timestamp, UndoCx, all, child, continue_as_new, first,
    join, now, part, saga, signal, since, step, undo, undo_on_error,
};
use saga_faults::wait_until;
use saga_sqlite::{SqliteOptions, SqliteStore};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

pub type Failed = StepError<RemoteError>;

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum NoTrip {
    #[error(transparent)]
    Step(#[from] Failed),
    #[error(transparent)]
    Child(#[from] StepError<Failed>),
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Amend;

#[step(read_only, idempotent)]
pub async fn echo(_cx: &StepCx<FakeRemote>, number: u32) -> Result<u32, RemoteError> {
    Ok(number)
}

#[step(read_only, idempotent)]
pub async fn price(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("price", cx.key(), 1).await
}

#[step(compensable(undo = release), idempotent(key), retry(max_attempts = 4, initial_interval = "40ms", jitter = false))]
pub async fn book(cx: &StepCx<FakeRemote>, _what: u32) -> Result<u64, RemoteError> {
    cx.env().act("book", cx.key(), 1).await
}
pub async fn release(cx: &UndoCx<FakeRemote>, _what: u32, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("release", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "tests")]
pub async fn loan(cx: &mut Saga) -> Result<(), Failed> {
    let _ = signal::<Go>(cx).within(days(30)).await;
    echo(cx, 1).await?;
    signal::<Amend>(cx).forever().await;
    echo(cx, 2).await?;
    let _ = signal::<Go>(cx).within(millis(1)).await;
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn arms(cx: &mut Saga, left: bool) -> Result<(), Failed> {
    if left {
        echo(cx, 1).await?;
        signal::<Go>(cx).forever().await;
        price(cx).await?;
    } else {
        echo(cx, 2).await?;
        signal::<Go>(cx).forever().await;
        book(cx, 1).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn fallback(cx: &mut Saga) -> Result<(), Failed> {
    match price(cx).await {
        Ok(_) => {
            echo(cx, 1).await?;
        }
        Err(_) => {
            echo(cx, 2).await?;
        }
    }
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn looped(cx: &mut Saga, count: u32) -> Result<(), Failed> {
    for number in 0..count {
        echo(cx, number).await?;
    }
    signal::<Go>(cx).forever().await;
    echo(cx, 0).await?;
    Ok(())
}

#[part]
pub async fn confirm(cx: &mut Saga, number: u32) -> Result<(), Failed> {
    echo(cx, number).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "tests", parts(confirm))]
pub async fn twice(cx: &mut Saga) -> Result<(), Failed> {
    confirm(cx, 1).await?;
    confirm(cx, 2).await?;
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn joined(cx: &mut Saga) -> Result<(), Failed> {
    join!(
        cx,
        {
            signal::<Go>(cx).forever().await;
            Ok(echo(cx, 1).await?.into_inner())
        },
        {
            signal::<Amend>(cx).forever().await;
            Ok(echo(cx, 2).await?.into_inner())
        },
    )
    .await?;
    price(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn each(cx: &mut Saga, count: u32, most: usize) -> Result<(), Failed> {
    all!(cx, number in 0..count, at most most => {
        now(cx).await;
        echo(cx, number).await?;
        Ok(book(cx, number).await?.into_inner())
    })
    .await?;
    signal::<Go>(cx).forever().await;
    echo(cx, 0).await?;
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn race(cx: &mut Saga) -> Result<(), Failed> {
    first!(
        cx,
        {
            book(cx, 1).await?;
            signal::<Go>(cx).forever().await;
            Ok(echo(cx, 1).await?.into_inner())
        },
        {
            signal::<Amend>(cx).forever().await;
            Ok(echo(cx, 2).await?.into_inner())
        },
    )
    .await?;
    Ok(())
}

#[saga(version = 1, owner = "tests", allow(endless_branch))]
pub async fn nested(cx: &mut Saga) -> Result<(), Failed> {
    join!(
        cx,
        {
            all!(cx, number in 0..3, fail fast => {
                join!(cx, { Ok(book(cx, number).await?.into_inner()) }, { Ok(echo(cx, number).await?.into_inner()) },).await
            })
            .await?;
            first!(cx, number in 0..2 => {
                signal::<Go>(cx).any().forever().await;
                Ok(echo(cx, number).await?.into_inner())
            })
            .await?;
            Ok(price(cx).await?.into_inner())
        },
        {
            signal::<Amend>(cx).forever().await;
            Ok(())
        },
    )
    .await?;
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn second_thoughts(cx: &mut Saga) -> Result<(), Failed> {
    let seat = book(cx, 1).await?;
    undo(cx, seat).await?;
    let _ = undo_on_error!(cx, {
        book(cx, 2).await?;
        Ok(price(cx).await?.into_inner())
    })
    .await;
    signal::<Go>(cx).forever().await;
    book(cx, 3).await?;
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn endless(cx: &mut Saga, turn: u32) -> Result<(), Failed> {
    echo(cx, turn).await?;
    signal::<Go>(cx).forever().await;
    if turn > 1 {
        return Ok(());
    }
    continue_as_new(cx, endless(turn + 1)).await
}

#[saga(version = 1, owner = "tests")]
pub async fn payment(cx: &mut Saga) -> Result<(), Failed> {
    price(cx).await?;
    book(cx, 7).await?;
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn trip(cx: &mut Saga) -> Result<(), NoTrip> {
    book(cx, 1).await?;
    child(cx, payment()).await?;
    join!(cx, { Ok(book(cx, 2).await?.into_inner()) }, { Ok(price(cx).await?.into_inner()) },).await?;
    signal::<Go>(cx).forever().await;
    book(cx, 3).await?;
    signal::<Amend>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "tests")]
pub async fn rebooking(cx: &mut Saga) -> Result<(), Failed> {
    let seat = book(cx, 1).await?;
    book(cx, 2).await?;
    undo(cx, seat).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

pub mod v1 {
    use super::*;

    #[saga(version = 1, owner = "tests")]
    pub async fn patched(cx: &mut Saga) -> Result<(), Failed> {
        echo(cx, 1).await?;
        signal::<Go>(cx).forever().await;
        Ok(())
    }
}

#[saga(version = 2, owner = "tests", continues = v1::patched)]
pub async fn patched(cx: &mut Saga) -> Result<(), Failed> {
    if since(cx, 2).await {
        price(cx).await?;
    }
    echo(cx, 1).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

/// A clock that lags the system clock by an adjustable number of days.
#[derive(Debug, Clone, Default)]
struct Lagging(Arc<AtomicU32>);

impl Clock for Lagging {
    fn now(&self) -> Timestamp {
        SystemClock.now().minus(days(self.0.load(Ordering::Relaxed)))
    }
}

pub struct Shapes {
    _folder: tempfile::TempDir,
    clock: Lagging,
    pub store: Arc<SqliteStore>,
    pub remote: FakeRemote,
    pub engine: Engine<FakeRemote>,
    pub client: OperatorClient,
    pub admin: Operator,
}

pub fn settings() -> Settings {
    let mut settings = Settings::default();
    settings.poll = millis(20);
    settings
}

async fn worker(store: &Arc<SqliteStore>, remote: &FakeRemote) -> Engine<FakeRemote> {
    let engine = Engine::builder(store.clone(), remote.clone()).settings(settings());
    let engine = engine.saga::<loan>().saga::<arms>().saga::<fallback>().saga::<looped>().saga::<twice>();
    let engine = engine.saga::<joined>().saga::<each>().saga::<race>().saga::<second_thoughts>().saga::<endless>();
    engine.saga::<nested>().saga::<rebooking>().saga::<payment>().saga::<trip>().start().await.unwrap()
}

/// Starts a worker on a store whose clock is three days late.
pub async fn shapes() -> Shapes {
    let (folder, clock, remote) = (tempfile::tempdir().unwrap(), Lagging::default(), FakeRemote::default());
    clock.0.store(3, Ordering::Relaxed);
    let store = Arc::new(SqliteOptions::file(folder.path().join("s.db")).clock(clock.clone()).open().unwrap());
    let client = OperatorClient::new(store.clone());
    let (engine, admin) = (worker(&store, &remote).await, client.operator(principal("adam", Role::Admin)));
    Shapes { _folder: folder, clock, store, remote, engine, client, admin }
}

impl Shapes {
    /// Lets three days pass. The worker is replaced, so that no lease sees the clock jump.
    pub async fn skip_three_days(self) -> Shapes {
        assert!(self.engine.stop(millis(5_000)).await);
        self.clock.0.store(0, Ordering::Relaxed);
        Shapes { engine: worker(&self.store, &self.remote).await, ..self }
    }

    /// Waits until the run's status contains `text`.
    pub async fn until(&self, run: RunId, text: &str) {
        let status = async || self.admin.run(run, false).await.unwrap().status.to_string();
        wait_until!(status().await.contains(text), seconds = 30, "no {text:?} in: {}", status().await);
    }
}
