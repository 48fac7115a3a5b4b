use saga_tests::prelude::*;

#[step(wraps = publish, read_only)]
pub async fn mine(_cx: &StepCx<Gateway>, id: u64) -> Result<(), Refused>;

fn main() {}
