//! The sagas of the stored runs, and the remote system that their steps call.

use saga_core::blobs::{Blob, BlobError};
use saga_core::time::hours;
use saga_core::{Limit, Made, PlainFailure, Saga, Signal, StepCx, StepError, UndoCx};
use saga_core::{again, all, child, join, saga, show_state, signal, step};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};

/// Records the requests that it answers.
#[derive(Debug, Clone, Default)]
pub struct Remote {
    /// Whether charges and undos time out.
    pub is_stalled: bool,
    pub requests: Arc<Mutex<Vec<&'static str>>>,
}

impl Remote {
    fn answer(&self, request: &'static str) -> Result<(), PlainFailure> {
        self.requests.lock().unwrap().push(request);
        Ok(())
    }

    async fn answer_unless_stalled(&self, request: &'static str) -> Result<(), PlainFailure> {
        if self.is_stalled {
            std::future::pending::<()>().await;
        }
        self.answer(request)
    }
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Attachment(pub Blob);

pub const TEXTS: Limit = Limit::named("texts").rate(1, hours(1));

#[step(read_only, idempotent, limit = TEXTS)]
pub async fn text(cx: &StepCx<Remote>) -> Result<(), PlainFailure> {
    cx.env().answer("text")
}

#[step(compensable(undo = release), idempotent, timeout = "1s")]
pub async fn reserve(cx: &StepCx<Remote>) -> Result<(), PlainFailure> {
    cx.env().answer("reserve")
}

pub async fn release(cx: &UndoCx<Remote>, _made: Made<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().answer_unless_stalled("release").await
}

#[step(compensable(undo = refund), idempotent, timeout = "1s", retry(times = 3, base = "1h", cap = "1h"), within = "24h")]
pub async fn charge(cx: &StepCx<Remote>) -> Result<(), PlainFailure> {
    cx.env().answer_unless_stalled("charge").await
}

pub async fn refund(cx: &UndoCx<Remote>, _made: Made<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().answer("refund")
}

/// The second text waits at its limit while the other branch goes on.
#[saga(version = 1, owner = "shop")]
pub async fn notice(cx: &mut Saga) -> Result<(), PlainFailure> {
    text(cx).await?;
    join!(cx, { Ok::<_, PlainFailure>(*text(cx).await?) }, { Ok(*reserve(cx).await?) }).await?;
    Ok(())
}

/// Returns whether the charge has succeeded.
#[saga(version = 1, owner = "shop")]
pub async fn payment(cx: &mut Saga) -> Result<bool, PlainFailure> {
    let is_paid = match charge(cx).await {
        Ok(_) => true,
        Err(_) => false,
    };
    signal::<Go>(cx).forever().await;
    Ok(is_paid)
}

#[saga(version = 1, owner = "shop")]
pub async fn booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    reserve(cx).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop", alone(account))]
pub async fn posting(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    signal::<Go>(cx).forever().await;
    Ok(account)
}

/// Two children need the same key.
#[saga(version = 1, owner = "shop")]
pub async fn batch(cx: &mut Saga) -> Result<(), PlainFailure> {
    all!(cx, account in [1_u32, 1] => { Ok::<_, PlainFailure>(child(cx, posting(account)).await?) }).await?;
    Ok(())
}

/// Only the first turn shows a state.
#[saga(version = 1, owner = "shop")]
pub async fn membership(cx: &mut Saga, turn: u32) -> Result<u32, PlainFailure> {
    if turn == 1 {
        show_state::<String>(cx, "gold".to_owned()).await;
    }
    signal::<Go>(cx).forever().await;
    if turn == 3 {
        return Ok(turn);
    }
    again(cx, membership(turn + 1)).await
}

#[step(read_only, idempotent)]
pub async fn save(cx: &StepCx<Remote>) -> Result<Blob, BlobError> {
    let mut file = cx.write_blob()?;
    file.write(b"prices").await?;
    file.finish().await
}

#[step(read_only, idempotent)]
pub async fn load(cx: &StepCx<Remote>, file: &Blob) -> Result<String, BlobError> {
    let piece = cx.read_blob(file).await?.next().await?.unwrap_or_default();
    Ok(String::from_utf8_lossy(&piece).into_owned())
}

#[saga(version = 1, owner = "shop")]
pub async fn author(cx: &mut Saga) -> Result<Blob, StepError<BlobError>> {
    Ok(save(cx).await?.into_inner())
}

/// Reads the blob of a run that has ended.
#[saga(version = 1, owner = "shop")]
pub async fn reader(cx: &mut Saga) -> Result<String, StepError<BlobError>> {
    let Attachment(file) = signal::<Attachment>(cx).forever().await;
    signal::<Go>(cx).forever().await;
    Ok(load(cx, &file).await?.into_inner())
}

pub mod v1 {
    use super::*;

    #[saga(version = 1, owner = "shop")]
    pub async fn rental(cx: &mut Saga) -> Result<(), PlainFailure> {
        signal::<Go>(cx).forever().await;
        Ok(())
    }
}

pub mod v2 {
    use super::*;

    /// Adds a deadline, which is over when the test opens the store.
    #[saga(version = 2, owner = "shop", deadline = "2h", continues = v1::rental)]
    pub async fn rental(cx: &mut Saga) -> Result<(), PlainFailure> {
        signal::<Go>(cx).forever().await;
        Ok(())
    }
}
