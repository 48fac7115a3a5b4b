use saga_tests::prelude::*;
use typed_sagas::{answer_request, first, request};

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let next = first!(cx, { Ok(Some(request::<IsFree>(cx).forever().await)) }, { Ok::<_, Refusal>(None) }).await?;
    if let Some((asked, reply)) = next {
        reserve(cx, asked.0).await?;
        answer_request(cx, reply, true).await;
    }
    Ok(())
}

fn main() {}
