use saga_tests::prelude::*;

#[step(may_stay, idempotent, provisional)]
pub async fn hold(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

fn main() {}
