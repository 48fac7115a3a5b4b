use saga_tests::prelude::*;

#[step(wraps = publish)]
pub async fn mine(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused>;

fn main() {}
