use saga_tests::prelude::*;
use typed_sagas::UndoCx;

#[step(compensable(undo = refund(output)), idempotent)]
pub async fn pay(_cx: &StepCx, output: u64) -> Result<u64, Refused> {
    Ok(output)
}

pub async fn refund(_cx: &UndoCx, _output: u64) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
