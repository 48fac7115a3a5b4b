#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::{part, request};

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

#[part]
pub async fn receive(cx: &mut Saga) -> Result<(IsFree, typed_sagas::Reply<IsFree>), Refusal> {
    Ok(request::<IsFree>(cx).forever().await)
}

#[saga(version = 1, owner = "me", parts(receive))]
pub async fn order(cx: &mut Saga) -> Result<u64, Refusal> {
    let received = receive(cx).await?;
    Ok(received.0.0)
}

fn main() {}
