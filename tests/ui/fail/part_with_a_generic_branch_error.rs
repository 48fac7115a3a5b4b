use saga_tests::prelude::*;

#[typed_sagas::part]
pub async fn both<E: From<StepError<Refused>>>(cx: &mut Saga) -> Result<(), E> {
    join!(cx, { reserve(cx, 1).await }, { reserve(cx, 2).await }).await?;
    Ok(())
}

fn main() {}
