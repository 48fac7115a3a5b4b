//! An undo or a check may take a deref-coerced reference, such as `&str` for `&String`, as clippy recommends.

use saga_tests::prelude::*;

#[step(compensable(undo = revoke, needs = output), unknown = review, idempotent)]
pub async fn issue(_cx: &StepCx, name: &String, items: &Vec<u8>) -> Result<Vec<u8>, Refused> {
    Ok([name.as_bytes(), items].concat())
}

pub async fn revoke(_cx: &StepCx, name: &str, items: &[u8], made: &[u8]) -> Result<(), Refused> {
    assert_eq!(made, [name.as_bytes(), items].concat());
    Ok(())
}

#[step(verifiable(check = find), idempotent)]
pub async fn file(_cx: &StepCx, name: &Box<String>) -> Result<u64, Refused> {
    Ok(name.len() as u64)
}

pub async fn find(_cx: &StepCx, name: &String) -> Result<CheckResult<u64>, Refused> {
    Ok(CheckResult::Applied(name.len() as u64))
}
