use saga_tests::prelude::*;

#[step(irreversible, idempotent)]
pub async fn pay(_cx: &StepCx<Gateway>, _cents: u64, #[name = "_cents"] _fee: u64) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
