use saga_tests::prelude::*;

#[typed_sagas::part]
pub async fn hold(cx: &mut Saga) -> Result<u64, Refusal> {
    Ok(*reserve(cx, 1).await?)
}

#[saga(version = 1, owner = "me", parts(hold))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    hold(cx).await?;
    Ok(())
}

pub fn register(builder: typed_sagas::EngineBuilder<u8>) {
    let _ = builder.saga::<order>();
}

fn main() {}
