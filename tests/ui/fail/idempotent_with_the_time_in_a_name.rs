#![deny(deprecated)]

use saga_tests::prelude::*;

#[step(no_undo, idempotent)]
pub async fn save(_cx: &StepCx<Gateway>, title: &str) -> Result<u64, Refused> {
    let now = std::time::Instant::now();
    send("put", &format!("drafts/{title}-{now:?}")).await
}

async fn send(_what: &str, _key: &str) -> Result<u64, Refused> {
    Ok(1)
}

fn main() {}
