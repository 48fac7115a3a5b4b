use saga_tests::prelude::*;

#[step(irreversible, idempotent)]
pub async fn pay(cx: &StepCx<Gateway>, id: u64) -> Result<(), Refused> {
    publish(cx, id).await
}

fn main() {}
