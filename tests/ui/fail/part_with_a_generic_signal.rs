use saga_tests::prelude::*;

#[typed_sagas::part]
pub async fn wait<M: Signal>(cx: &mut Saga) -> Result<M, Refusal> {
    signal::<M>(cx).within(days(1)).await.ok_or(Refusal::No)
}

fn main() {}
