#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let booked = std::sync::Mutex::new(Vec::new());
    all!(cx, id in [1, 2], fail fast => {
        let slot = reserve(cx, id).await?;
        booked.lock().unwrap().push(*slot);
        Ok::<_, Refusal>(())
    }).await?;
    Ok(())
}

fn main() {}
