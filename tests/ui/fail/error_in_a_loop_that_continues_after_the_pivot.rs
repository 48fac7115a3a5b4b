use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, mut stage: u8) -> Result<(), Refusal> {
    loop {
        stage = match stage {
            0 => return Err(Refusal::No),
            1 => announce(cx).await.map(|_| 2)?,
            _ => return Ok(()),
        };
    }
}

fn main() {}
