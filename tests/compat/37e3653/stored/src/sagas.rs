//! The sagas of the stored runs. Each waits for `Go`, or for a time, before it ends.

use saga_core::blobs::{Blob, BlobError};
use saga_core::schedule::ScheduledTime;
use saga_core::{Made, PlainFailure, Saga, Signal, StepCx, StepError, Timestamp, UndoCx, saga, step};
use saga_core::{again, answer_request, first, request, show_state, signal, sleep_until, start_detached};
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Transfer;

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = u32)]
pub struct Extend(pub u32);

#[step(compensable(undo = release), idempotent)]
pub async fn reserve(_cx: &StepCx) -> Result<u32, PlainFailure> {
    Ok(7)
}

pub async fn release(_cx: &UndoCx, _made: Made<'_, u32>) -> Result<(), PlainFailure> {
    Ok(())
}

/// Labels, a detached run, a state, and two requests.
#[saga(version = 1, owner = "desk", labels(guest: String = guest, nights: u32 = nights))]
pub async fn booking(cx: &mut Saga, guest: String, mut nights: u32, arrival: Timestamp) -> Result<u32, PlainFailure> {
    start_detached(cx, reminder(guest, arrival)).await;
    for _ in 0..2 {
        let (Extend(more), reply) = request::<Extend>(cx).forever().await;
        nights += more;
        show_state::<u32>(cx, nights).await;
        answer_request(cx, reply, nights).await;
    }
    Ok(nights)
}

#[saga(version = 1, owner = "desk")]
pub async fn reminder(cx: &mut Saga, guest: String, arrival: Timestamp) -> Result<String, PlainFailure> {
    sleep_until(cx, arrival).await;
    Ok(guest)
}

/// Whether a transfer has won the race.
#[saga(version = 1, owner = "desk")]
pub async fn invoice(cx: &mut Saga, due: Timestamp) -> Result<bool, PlainFailure> {
    let by_transfer = first!(
        cx,
        {
            reserve(cx).await?;
            sleep_until(cx, due).await;
            Ok::<_, PlainFailure>(false)
        },
        {
            signal::<Transfer>(cx).forever().await;
            Ok(true)
        },
    )
    .await?;
    signal::<Go>(cx).forever().await;
    Ok(by_transfer)
}

#[saga(version = 1, owner = "desk")]
pub async fn subscription(cx: &mut Saga, turn: u32) -> Result<u32, PlainFailure> {
    signal::<Go>(cx).forever().await;
    if turn == 3 {
        return Ok(turn);
    }
    again(cx, subscription(turn + 1)).await
}

/// A large input, and a blob with the same text.
#[saga(version = 1, owner = "desk")]
pub async fn report(cx: &mut Saga, text: String) -> Result<bool, StepError<BlobError>> {
    let file = save(cx, &text).await?.into_inner();
    signal::<Go>(cx).forever().await;
    Ok(*load(cx, &file).await? == text)
}

#[step(read_only, idempotent)]
pub async fn save(cx: &StepCx, text: &str) -> Result<Blob, BlobError> {
    let mut file = cx.write_blob()?;
    file.write(text.as_bytes()).await?;
    file.finish().await
}

#[step(read_only, idempotent)]
pub async fn load(cx: &StepCx, file: &Blob) -> Result<String, BlobError> {
    let piece = cx.read_blob(file).await?.next().await?.unwrap_or_default();
    Ok(String::from_utf8_lossy(&piece).into_owned())
}

#[saga(version = 1, owner = "desk")]
pub async fn tick(cx: &mut Saga, time: ScheduledTime) -> Result<String, PlainFailure> {
    reserve(cx).await?;
    Ok(time.to_string())
}
