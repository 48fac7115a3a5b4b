#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::since;

mod v1 {
    use super::*;

    #[saga(version = 1, owner = "me")]
    pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
        reserve(cx, 1).await?;
        sleep(cx, days(1)).await;
        Ok(())
    }
}

#[saga(version = 2, owner = "me", continues = v1::order)]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    if !since(cx, 2).await { reserve(cx, 1).await?; }
    sleep(cx, days(1)).await;
    reserve(cx, 1).await?;
    Ok(())
}

fn main() {}
