use saga_tests::prelude::*;
use typed_sagas::Limit;

const BANK: Limit = Limit::named("bank").max_concurrent(2);

#[step(irreversible, idempotent, limit = BANK, limit_key = std::time::SystemTime::now())]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
