use saga_tests::prelude::*;
use typed_sagas::part;

#[part]
pub async fn pause(cx: &mut Saga) {
    sleep(cx, days(1)).await;
}

fn main() {}
