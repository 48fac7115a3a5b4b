//! `deprecated` and `expect` cause no warning at the item that has them.
#![deny(deprecated, unfulfilled_lint_expectations)]

use saga_core::{PlainFailure, Saga, StepCx, continue_as_new, part, saga, sleep, step, time::days};

#[deprecated]
#[step(read_only, idempotent)]
pub async fn old_fee(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(1)
}

#[step(read_only, idempotent)]
#[expect(unused_variables, non_snake_case, reason = "one lint is about the body, and one about the signature")]
pub async fn flat_fee(cx: &StepCx, Cents: u64) -> Result<u64, PlainFailure> {
    Ok(1)
}

#[deprecated]
#[part]
#[expect(unused_variables, reason = "the expectation is the subject")]
pub async fn old_part(cx: &mut Saga, cents: u64) -> Result<u64, PlainFailure> {
    Ok(*flat_fee(cx, 1).await?)
}

#[deprecated]
#[saga(version = 1, owner = "shop", labels(day: u64 = day))]
pub async fn old_daily(cx: &mut Saga, day: u64) -> Result<(), PlainFailure> {
    sleep(cx, days(1)).await;
    continue_as_new(cx, old_daily(day + 1)).await
}

#[saga(version = 1, owner = "shop")]
#[expect(deprecated, reason = "open runs still make this call")]
pub async fn quote(cx: &mut Saga) -> Result<u64, PlainFailure> {
    Ok(*old_fee(cx).await?)
}
