use saga_tests::prelude::*;
use typed_sagas::contract::Retry;

const NEVER: Retry = Retry::DEFAULT.max_attempts(0);

#[step(read_only, idempotent, retry = NEVER)]
pub async fn ask(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
