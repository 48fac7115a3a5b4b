use saga_tests::prelude::*;

#[step(no_undo, idempotent, once(coupon = code))]
pub async fn redeem(_cx: &StepCx<Gateway>, code: u32) -> Result<u32, Refused> {
    Ok(code)
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<bool, Refusal> {
    Ok(redeem(cx, 7).or_duplicate().await.is_ok())
}

fn main() {}
