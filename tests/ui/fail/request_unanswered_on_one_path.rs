use saga_tests::prelude::*;
use typed_sagas::{answer_request, request};

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let (asked, reply) = request::<IsFree>(cx).forever().await;
    if asked.0 > 7 {
        answer_request(cx, reply, true).await;
    }
    Ok(())
}

fn main() {}
