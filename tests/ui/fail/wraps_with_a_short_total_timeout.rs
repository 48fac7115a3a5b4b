use saga_tests::prelude::*;

#[step(wraps = publish, total_timeout = "5s")]
pub async fn mine(_cx: &StepCx<Gateway>, id: u64) -> Result<(), Refused>;

fn main() {}
