use saga_tests::prelude::*;

#[step(wraps = publish)]
pub async fn mine(_cx: &StepCx<Gateway>, id: i64) -> Result<(), Refused>;

fn main() {}
