//! Parts that are nested, called in loops and in races, satisfy a `requires`, or fail after the pivot with an error
//! that the saga ignores.

use saga_tests::prelude::*;
use typed_sagas::{all, first, join, part, start_detached, undo};

#[part]
async fn book(cx: &mut Saga, ids: &[u64]) -> Result<Done<reserve>, StepError<Refused>> {
    reserve(cx, ids[0]).await
}

#[part(parts(book))]
async fn book_if_approved(cx: &mut Saga, id: u64) -> Result<u64, Refusal> {
    let Decision::Approve = signal::<Decision>(cx).forever().await else { return Err(Refusal::No) };
    Ok(book(cx, &[id]).await?.into_inner())
}

#[saga(version = 1, owner = "me", parts(book, book_if_approved), after_undo = reservation(id), allow(lost_signal))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    for other in 0..id {
        let slot = book(cx, &[other]).await?;
        undo(cx, slot).await?;
    }
    first!(cx, { book_if_approved(cx, id).await }, { Ok(*reserve(cx, id).await?) }).await?;
    publish_any(cx).await?;
    let _extra = book_if_approved(cx, id).await.ok();
    start_detached(cx, publication(id)).await;
    Ok(())
}

#[part]
async fn book_all(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    join!(cx, { Ok(*reserve(cx, 0).await?) }, { Ok(*reserve(cx, 1).await?) }).await?;
    all!(cx, id in ids => { Ok(*reserve(cx, id).await?) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(book_all))]
pub async fn group(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    book_all(cx, ids).await
}
