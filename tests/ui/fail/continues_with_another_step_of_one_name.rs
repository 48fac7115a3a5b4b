use saga_tests::prelude::*;

pub mod v1 {
    use saga_tests::prelude::*;

    #[step(read_only, idempotent)]
    pub async fn price(_cx: &StepCx<Gateway>) -> Result<u64, Refused> {
        Ok(250)
    }
    #[saga(version = 1, owner = "me")]
    pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
        Ok(price(cx).await.map(drop)?)
    }
}

#[step(read_only, idempotent)]
pub async fn price(_cx: &StepCx<Gateway>) -> Result<f64, Refused> {
    Ok(2.5)
}
#[saga(version = 2, owner = "me", continues = v1::order)]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    Ok(price(cx).await.map(drop)?)
}

fn main() {}
