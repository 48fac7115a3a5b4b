//! A public saga may have private steps, with private types.

pub mod shop {
    use saga_tests::prelude::*;

    #[derive(Debug, serde::Serialize, serde::Deserialize)]
    struct Receipt(u64);

    #[step(compensable(undo = refund), idempotent(key))]
    async fn pay(cx: &StepCx, amount: u64) -> Result<Receipt, Refused> {
        Ok(Receipt(amount + send(cx.key())))
    }

    fn send(key: &str) -> u64 {
        key.len() as u64
    }

    async fn refund(_cx: &StepCx, _amount: u64, _made: Option<&Receipt>) -> Result<(), Refused> {
        Ok(())
    }

    #[saga(version = 1, owner = "me")]
    pub async fn order(cx: &mut Saga, amount: u64) -> Result<u64, StepError<Refused>> {
        Ok(pay(cx, amount).await?.0)
    }
}

#[test]
fn a_saga_with_private_steps_can_be_started() {
    let _ = shop::order(1);
}
