//! The flow analysis tracks the result of a step through chained method calls.

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await.map_err(Refusal::from)?;
    publish_reserved(cx, slot).await.map(|done| done.into_inner()).map_err(|refused| refused.into())
}

/// The key is passed on inside a `format!` argument.
#[step(irreversible, idempotent(key))]
pub async fn order_number(cx: &StepCx<Gateway>) -> Result<String, Refused> {
    fn send(key: &str) -> usize {
        key.len()
    }
    Ok(format!("order {}", send(cx.key())))
}
