use saga_tests::prelude::*;
use typed_sagas::{first, part};

#[part]
pub async fn wait_until(cx: &mut Saga, end: std::time::SystemTime) -> Result<Option<Decision>, Refusal> {
    first!(cx, { Ok(Some(signal::<Decision>(cx).forever().await)) }, {
        sleep(cx, end.duration_since(std::time::SystemTime::now()).unwrap_or_default()).await;
        Ok(None)
    })
    .await
}

fn main() {}
