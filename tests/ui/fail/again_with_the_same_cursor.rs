#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::again;

#[saga(version = 1, owner = "me")]
pub async fn payroll(cx: &mut Saga, ids: Vec<u64>, cursor: usize) -> Result<(), Refusal> {
    let Some(id) = ids.get(cursor) else { return Ok(()) };
    publish(cx, *id).await?;
    sleep(cx, days(1)).await;
    again(cx, payroll(ids, cursor)).await
}

fn main() {}
