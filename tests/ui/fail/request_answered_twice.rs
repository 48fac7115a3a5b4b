use saga_tests::prelude::*;
use typed_sagas::{answer_request, request};

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let (asked, reply) = request::<IsFree>(cx).forever().await;
    answer_request(cx, reply, asked.0 > 7).await;
    answer_request(cx, reply, false).await;
    Ok(())
}

fn main() {}
