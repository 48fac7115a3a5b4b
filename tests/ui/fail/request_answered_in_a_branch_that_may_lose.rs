use saga_tests::prelude::*;
use typed_sagas::{answer_request, first, request};

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let (_, reply) = request::<IsFree>(cx).forever().await;
    first!(cx, {
        let _ = signal::<Decision>(cx).forever().await;
        answer_request(cx, reply, true).await;
        Ok(())
    }, { Ok(()) })
    .await
}

fn main() {}
