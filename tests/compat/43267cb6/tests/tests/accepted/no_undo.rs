//! A `no_undo` step, such as sending mail, needs neither an undo nor a check.

use saga_tests::prelude::*;

#[step(no_undo, not_idempotent)]
pub async fn mail(_cx: &StepCx<Gateway>, _to: &str) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    mail(cx, "we look for a place").await?;
    publish(cx, 1).await?;
    let _ = mail(cx, "it is published").await;
    Ok(())
}
