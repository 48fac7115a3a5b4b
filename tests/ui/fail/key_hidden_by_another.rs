use saga_tests::prelude::*;

#[step(no_undo, idempotent(key))]
pub async fn order(cx: &StepCx<Gateway>) -> Result<(), Refused> {
    let key = cx.key();
    println!("an order, {key}");
    let key = api_key();
    post(key).await
}

fn api_key() -> &'static str {
    "live"
}

async fn post(_key: &str) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
