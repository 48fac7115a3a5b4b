use saga_tests::prelude::*;

#[step(irreversible, idempotent, redact(pan))]
pub async fn pay(_cx: &StepCx<Gateway>, #[name = "card"] pan: u64) -> Result<u64, Refused> {
    Ok(pan % 10)
}

#[saga(version = 1, owner = "me", labels(number: u64 = pan))]
pub async fn order(cx: &mut Saga, pan: u64) -> Result<(), Refusal> {
    pay(cx, pan).await?;
    Ok(())
}

fn main() {}
