#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn payroll(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for _ in 0..3 {
        let paid = all!(cx, id in ids.clone() => { Ok(publish(cx, id).await.is_ok()) }).await?;
        if paid.iter().all(|is_paid| *is_paid) {
            break;
        }
    }
    Ok(())
}

fn main() {}
