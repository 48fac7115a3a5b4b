use saga_tests::prelude::*;

#[step(read_only, idempotent)]
pub async fn screen(_cx: &StepCx<Gateway>) -> Result<(), Refused> { Ok(()) }

#[step(read_only, idempotent, name = "screen")]
pub async fn skim(_cx: &StepCx<Gateway>) -> Result<(), Refused> { Ok(()) }

#[saga(version = 1, owner = "me", name = "order")]
pub async fn old(cx: &mut Saga) -> Result<(), Refusal> {
    screen(cx).await?;
    Ok(())
}

#[saga(version = 2, owner = "me", continues = old)]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    skim(cx).await?;
    Ok(())
}

fn main() {}
