use saga_tests::prelude::*;

#[step(irreversible, idempotent)]
pub async fn pay(_cx: &StepCx<Gateway>, #[name = "_cents"] _net: u64, #[name = "_cents"] _fee: u64) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
