use saga_tests::prelude::*;

#[step(read_only, idempotent, name = "payments/fee")]
pub async fn fee(_cx: &StepCx) -> Result<u64, Refused> {
    Ok(30)
}

fn main() {}
