#![deny(deprecated)]

use saga_tests::prelude::*;

#[step(irreversible, verifiable(check = find, settle = "5m"), not_idempotent)]
pub async fn pay_out(_cx: &StepCx<Gateway>, iban: &str) -> Result<u64, Refused> {
    send("payouts", iban).await
}

pub async fn find(_cx: &StepCx<Gateway>, iban: &str) -> Result<CheckResult<u64>, Refused> {
    send("payouts", iban).await.map(CheckResult::Applied)
}

async fn send(_what: &str, _key: &str) -> Result<u64, Refused> {
    Ok(1)
}

fn main() {}
