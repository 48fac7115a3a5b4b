use saga_tests::prelude::*;
use typed_sagas::UndoCx;

#[step(compensable(undo = refund(booking)), idempotent)]
pub async fn pay(_cx: &StepCx, order: u64, cents: u32) -> Result<u64, Refused> {
    Ok(order + u64::from(cents))
}

pub async fn refund(_cx: &UndoCx, _order: u64) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
