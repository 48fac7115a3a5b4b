use saga_tests::prelude::*;
use typed_sagas::contract::Retry;

const NEVER: Retry = Retry { times: 0, ..Retry::DEFAULT };

#[step(read_only, idempotent, retry = NEVER)]
pub async fn ask(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
