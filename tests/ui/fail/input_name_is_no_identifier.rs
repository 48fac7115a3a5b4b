use saga_tests::prelude::*;

#[step(irreversible, idempotent)]
pub async fn pay(_cx: &StepCx<Gateway>, #[name = "in cents"] _amount: u64) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
