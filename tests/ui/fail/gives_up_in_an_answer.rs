#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::{answer_request, request};

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct Book;

#[saga(version = 1, owner = "me")]
pub async fn support(cx: &mut Saga) -> Result<(), Refusal> {
    while let Some((Book, reply)) = request::<Book>(cx).within(days(1)).await {
        if reserve(cx, 1).await.is_err() {
            answer_request(cx, reply, false).await;
            continue;
        }
        let has_both = reserve(cx, 2).await.is_ok();
        answer_request(cx, reply, has_both).await;
    }
    Ok(())
}

fn main() {}
