use saga_tests::prelude::*;

#[step(wraps = publish_reserved)]
pub async fn mine(_cx: &StepCx<Gateway>, _slot: Done<look>) -> Result<(), Refused>;

fn main() {}
