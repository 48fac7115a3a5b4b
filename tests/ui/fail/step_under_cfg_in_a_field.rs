use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<Stock, Refusal> {
    Ok(Stock {
        #[cfg(unix)]
        found: look(cx).await?.into_inner(),
    })
}

#[derive(Serialize, Deserialize)]
pub struct Stock {
    #[cfg(unix)]
    found: bool,
}

fn main() {}
