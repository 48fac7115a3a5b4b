use saga_tests::prelude::*;

#[step(compensable(undo = refund, needs = output), unknown = review, idempotent)]
pub async fn pay(_cx: &StepCx<Gateway>, _order: &str) -> Result<String, Refused> {
    Ok("payment-1".to_owned())
}

pub async fn refund(_cx: &StepCx<Gateway>, _order: &str) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
