#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, rows: Vec<Vec<u64>>) -> Result<u64, Refusal> {
    let mut found = None;
    for row in rows {
        for seat in row {
            if let Ok(slot) = reserve(cx, seat).await {
                found = Some(slot.into_inner());
                break;
            }
        }
    }
    found.ok_or(Refusal::No)
}

fn main() {}
