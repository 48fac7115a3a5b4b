#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn stay(cx: &mut Saga, budget: u64) -> Result<u64, Failed> {
    match child(cx, reservation(1)).await {
        Ok(price) if price <= budget => Ok(price),
        _ => Ok(child(cx, reservation(2)).await?),
    }
}

fn main() {}
