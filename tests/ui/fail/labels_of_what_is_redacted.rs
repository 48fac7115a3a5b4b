use saga_tests::prelude::*;

#[step(read_only, idempotent, redact(card))]
pub async fn examine(_cx: &StepCx<Gateway>, card: u64) -> Result<u64, Refused> {
    Ok(card % 10)
}

#[saga(version = 1, owner = "me", labels(number: u64 = card))]
pub async fn order(cx: &mut Saga, card: u64) -> Result<(), Refusal> {
    let _ = examine(cx, card).await?;
    Ok(())
}

fn main() {}
