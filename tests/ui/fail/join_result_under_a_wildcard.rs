#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::undo;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let (flight, hotel) = join!(cx, { Ok::<_, Refusal>(reserve(cx, 1).await) }, { Ok(reserve(cx, 2).await) }).await?;
    match (flight, hotel) {
        (Ok(flight), Err(_)) => undo(cx, flight).await?,
        (Ok(_), Ok(_)) => {}
        _ => {}
    }
    Ok(())
}

fn main() {}
