use saga_tests::prelude::*;

#[step(no_undo, idempotent, provisional)]
pub async fn hold(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

fn main() {}
