use saga_tests::prelude::*;
use typed_sagas::{Reply, answer_request, part};

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

#[part]
pub async fn serve(cx: &mut Saga, asked: IsFree, reply: Reply<IsFree>) -> Result<(), Refusal> {
    reserve(cx, asked.0).await?;
    answer_request(cx, reply, true).await;
    Ok(())
}

fn main() {}
