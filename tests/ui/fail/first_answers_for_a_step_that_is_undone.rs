use saga_tests::prelude::*;
use typed_sagas::{answer_request, first, request};

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    first!(cx, {
        loop {
            let (asked, reply) = request::<IsFree>(cx).forever().await;
            let is_free = reserve(cx, asked.0).await.is_ok();
            answer_request(cx, reply, is_free).await;
        }
    }, {
        let _ = signal::<Decision>(cx).forever().await;
        Ok(())
    })
    .await
}

fn main() {}
