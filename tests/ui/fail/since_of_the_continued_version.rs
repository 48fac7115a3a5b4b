#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::since;

pub mod v2 {
    use super::*;

    #[saga(version = 2, owner = "me")]
    pub async fn order(cx: &mut Saga) -> Result<u64, Refusal> {
        Ok(*reserve(cx, 1).await?)
    }
}

#[saga(version = 3, owner = "me", continues = v2::order)]
pub async fn order(cx: &mut Saga) -> Result<u64, Refusal> {
    if since(cx, 2).await {
        thank(cx).await?;
    }
    Ok(*reserve(cx, 1).await?)
}

fn main() {}
