#![deny(deprecated)]

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    join!(cx, { Ok(signal::<Decision>(cx).within(days(3)).await) }, {
        let _ = look(cx).await?;
        Ok(())
    })
    .await?;
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
