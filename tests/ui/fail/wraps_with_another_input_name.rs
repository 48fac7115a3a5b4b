use saga_tests::prelude::*;

#[step(wraps = publish)]
pub async fn mine(_cx: &StepCx<Gateway>, number: u64) -> Result<(), Refused>;

fn main() {}
