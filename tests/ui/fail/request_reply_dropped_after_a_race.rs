#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::{first, request};

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<u64, Refusal> {
    let asked = first!(cx, { Ok(Some(request::<IsFree>(cx).forever().await)) }, {
        sleep(cx, days(1)).await;
        Ok(None)
    })
    .await?;
    let Some((IsFree(id), _)) = asked else { return Ok(0) };
    Ok(id)
}

fn main() {}
