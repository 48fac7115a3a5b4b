#![deny(deprecated)]

use saga_tests::prelude::*;

#[step(may_stay, idempotent)]
pub async fn mail(_cx: &StepCx<Gateway>, _text: &str) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    match signal::<Decision>(cx).within(days(2)).await {
        Some(Decision::Approve) => {}
        Some(Decision::Reject) => return Err(Refusal::No),
        None => {
            mail(cx, "please answer").await?;
        }
    }
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
