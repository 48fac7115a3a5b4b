use saga_tests::prelude::*;
use typed_sagas::{Start, part};

#[part]
pub async fn delegate(cx: &mut Saga, make: impl Fn() -> Start<reservation>) -> Result<bool, Refusal> {
    Ok(child(cx, make()).await.is_ok())
}

fn main() {}
