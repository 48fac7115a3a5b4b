#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "support")]
pub async fn both(cx: &mut Saga) -> Result<bool, String> {
    let (one, other) = join!(
        cx,
        { Ok(signal::<Decision>(cx).within(days(1)).await) },
        { Ok(signal::<Decision>(cx).within(days(1)).await) },
    )
    .await?;
    Ok(matches!((one, other), (Some(Decision::Approve), Some(Decision::Approve))))
}

fn main() {}
