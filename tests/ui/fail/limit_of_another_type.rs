use saga_tests::prelude::*;

const BANK: u32 = 10;

#[step(irreversible, idempotent, limit = BANK)]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
