#![deny(deprecated)]

use saga_tests::prelude::*;

#[step(irreversible, idempotent(key))]
pub async fn transfer(cx: &StepCx<Gateway>, cents: u64) -> Result<u64, Refused> {
    let nonce = std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), 0);
    send(&format!("{}/{nonce}", cx.key()), cents).await
}

async fn send(_key: &str, cents: u64) -> Result<u64, Refused> {
    Ok(cents)
}

fn main() {}
