use saga_tests::prelude::*;

#[step(wraps = publish_any, requires(look))]
pub async fn mine(_cx: &StepCx<Gateway>) -> Result<(), Refused>;

fn main() {}
