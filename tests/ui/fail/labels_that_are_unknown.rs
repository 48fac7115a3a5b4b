use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", labels(number: u64 = id))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    Ok(())
}

pub fn search() {
    let _ = order::customer().is("C-17");
}

fn main() {}
