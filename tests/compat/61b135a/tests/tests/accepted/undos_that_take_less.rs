//! An undo may take the plainer reference that clippy asks for.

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

pub async fn find(_cx: &StepCx, name: &String) -> Result<Found<u64>, Refused> {
    Ok(Found::Applied(name.len() as u64))
}
