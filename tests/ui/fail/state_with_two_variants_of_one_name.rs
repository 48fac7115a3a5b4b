use saga_tests::prelude::*;

mod hotel {
    pub use saga_tests::prelude::publish as reserve;
}

#[saga(version = 1, owner = "me", state = OrderState)]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    hotel::reserve(cx, 1).await?;
    Ok(())
}

fn main() {}
