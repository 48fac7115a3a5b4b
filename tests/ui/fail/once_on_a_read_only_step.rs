use saga_tests::prelude::*;

#[step(read_only, idempotent, once(hold = id))]
pub async fn hold(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

fn main() {}
