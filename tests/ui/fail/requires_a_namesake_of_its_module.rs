use saga_tests::prelude::*;

#[step(read_only, idempotent)]
pub async fn screen(_cx: &StepCx<Gateway>) -> Result<(), Refused> { Ok(()) }

#[step(read_only, idempotent, name = "screen")]
pub async fn skim(_cx: &StepCx<Gateway>) -> Result<(), Refused> { Ok(()) }

#[step(irreversible, idempotent, requires(screen))]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    skim(cx).await?;
    pay(cx).await?;
    Ok(())
}

fn main() {}
