use saga_tests::prelude::*;

pub struct Client;

impl Client {
    fn key(&self) -> &str {
        "the key of the account"
    }
    async fn send(&self, _key: &str) -> Result<u64, Refused> {
        Ok(1)
    }
}

#[step(no_undo, idempotent(key))]
pub async fn order(cx: &StepCx<Client>) -> Result<u64, Refused> {
    let cx = cx.env();
    cx.send(cx.key()).await
}

fn main() {}
