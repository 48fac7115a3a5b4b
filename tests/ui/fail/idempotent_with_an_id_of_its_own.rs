#![deny(deprecated)]

use saga_tests::prelude::*;

#[step(no_undo, idempotent)]
pub async fn insert(_cx: &StepCx<Gateway>, name: &str) -> Result<u64, Refused> {
    let id = Uuid::new_v4();
    send(name, &id.0).await
}

struct Uuid(String);

impl Uuid {
    fn new_v4() -> Uuid {
        Uuid(String::new())
    }
}

async fn send(_what: &str, _key: &str) -> Result<u64, Refused> {
    Ok(1)
}

fn main() {}
