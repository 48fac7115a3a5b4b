use saga_tests::prelude::*;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Vote {
    voter: String,
}

#[saga(version = 1, owner = "support")]
pub async fn asks(cx: &mut Saga, voter: String) -> Result<bool, String> {
    Ok(signal::<Vote>(cx).matching(&voter).within(days(1)).await.is_some())
}

fn main() {}
