use saga_tests::prelude::*;
use typed_sagas::Limit;

const BANK: Limit = Limit::named("bank").max_concurrent(0);

#[step(irreversible, idempotent, limit = BANK)]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
