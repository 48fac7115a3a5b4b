#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::again;

#[saga(version = 1, owner = "me")]
pub async fn payroll(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    let paid = all!(cx, id in ids.clone() => { Ok(publish(cx, id).await.is_ok()) }).await?;
    if paid.iter().all(|is_paid| *is_paid) {
        return Ok(());
    }
    sleep(cx, days(1)).await;
    again(cx, payroll(ids)).await
}

fn main() {}
