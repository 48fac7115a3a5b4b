use saga_tests::prelude::*;

macro_rules! error {
    () => {
        return Err(Refusal::No)
    };
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    publish(cx, id).await?;
    if id > 9 {
        error!();
    }
    Ok(())
}

fn main() {}
