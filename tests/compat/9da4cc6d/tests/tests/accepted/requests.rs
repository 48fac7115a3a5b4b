//! Requests: a branch of a race may answer before its first step, even in a loop, and a `Reply` may move into a part or
//! into `join!`.

use saga_tests::prelude::*;
use typed_sagas::{Reply, answer_request, first, join, part, request, show_state};

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

#[part]
async fn serve(cx: &mut Saga, asked: IsFree, reply: Reply<IsFree>) -> Result<(), Refusal> {
    let is_free = reserve(cx, asked.0).await.is_ok();
    answer_request(cx, reply, is_free).await;
    Ok(())
}

#[saga(version = 1, owner = "me", parts(serve), allow(lost_signal))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    for _ in 0..id {
        let (asked, reply) = request::<IsFree>(cx).forever().await;
        first!(
            cx,
            {
                let (_, reply) = request::<IsFree>(cx).forever().await;
                answer_request(cx, reply, false).await;
                show_state::<u64>(cx, id).await;
                Ok(*reserve(cx, id).await?)
            },
            { Ok::<u64, Refusal>(*reserve(cx, id).await?) },
        )
        .await
        .ok();
        join!(cx, { serve(cx, asked, reply).await }, { Ok(()) }).await?;
    }
    Ok(())
}
