use saga_tests::prelude::*;

#[step(compensable(undo = release), idempotent, once(slot = (id, std::time::SystemTime::now())))]
pub async fn hold(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

fn main() {}
