use saga_tests::prelude::*;

pub mod v1 {
    use super::*;

    #[saga(version = 1, owner = "me")]
    pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
        reserve(cx, id).await?;
        Ok(())
    }
}

#[saga(version = 2, owner = "me", continues = v1::order)]
pub async fn order(cx: &mut Saga, id: String) -> Result<(), Refusal> {
    reserve(cx, id.len() as u64).await?;
    Ok(())
}

fn main() {}
