use saga_tests::prelude::*;
use typed_sagas::PlainFailure;

#[step(read_only, idempotent)]
pub async fn count(_cx: &StepCx, text: &str) -> Result<u64, PlainFailure> {
    Ok(text.parse::<u64>()?)
}

fn main() {}
