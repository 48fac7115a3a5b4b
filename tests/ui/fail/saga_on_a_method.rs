use saga_tests::prelude::*;

pub struct Office;

impl Office {
    #[saga(version = 1, owner = "me")]
    pub async fn order(&self, cx: &mut Saga) -> Result<(), Refusal> {
        publish(cx, 1).await?;
        Ok(())
    }
}

fn main() {}
