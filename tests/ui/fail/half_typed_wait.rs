use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let _decision = signal::<Decision>(cx).with;
    Ok(())
}

pub async fn approve(run: typed_sagas::Handle<order>) {
    let _ = run.send(Decision::Approve).await;
}

fn main() {}
