#![deny(deprecated)]

use saga_tests::prelude::*;

#[step(no_undo, idempotent(key))]
pub async fn order(cx: &StepCx<Gateway>) -> Result<(), Refused> {
    let mut headers = vec!["Accept: text/plain".to_owned()];
    headers.push(format!("Idempotency-Key: {}", cx.key()));
    post(&[]).await
}

async fn post(_headers: &[String]) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
