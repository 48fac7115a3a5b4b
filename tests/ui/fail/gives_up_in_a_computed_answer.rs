#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::{answer_request, request};

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = Result<(), String>)]
pub struct Add(u64);

#[saga(version = 1, owner = "me")]
pub async fn tab(cx: &mut Saga) -> Result<(), Refusal> {
    while let Some((Add(id), reply)) = request::<Add>(cx).within(days(1)).await {
        let answer = match reserve(cx, id).await {
            Ok(_) => reserve(cx, id + 1).await.map(drop).map_err(|error| error.to_string()),
            Err(error) => Err(error.to_string()),
        };
        answer_request(cx, reply, answer).await;
    }
    Ok(())
}

fn main() {}
