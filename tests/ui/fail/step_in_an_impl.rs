use saga_tests::prelude::*;

pub struct Bank;

impl Bank {
    #[step(irreversible, idempotent)]
    pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
        Ok(())
    }
}

fn main() {}
