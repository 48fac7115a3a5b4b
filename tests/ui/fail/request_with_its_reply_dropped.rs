use saga_tests::prelude::*;
use typed_sagas::request;

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let (asked, _) = request::<IsFree>(cx).forever().await;
    reserve(cx, asked.0).await?;
    Ok(())
}

fn main() {}
