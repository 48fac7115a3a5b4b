use saga_tests::prelude::*;

pub mod v1 {
    use super::*;

    #[saga(version = 1, owner = "me")]
    pub async fn booking(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
        reserve(cx, id).await?;
        Ok(())
    }
}

#[saga(version = 2, owner = "me", continues = v1::booking)]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    Ok(())
}

fn main() {}
