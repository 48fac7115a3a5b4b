use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, gold: bool) -> Result<(), Refusal> {
    match gold {
        true => reserve(cx, 5),
        false => reserve(cx, 9),
    }
    .await?;
    Ok(())
}

fn main() {}
