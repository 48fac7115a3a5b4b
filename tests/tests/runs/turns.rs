//! The operator's view of an endless saga: links between turns, and the warning about a long journal.

use crate::fixtures::virtual_store;
use saga_core::operator::{OperatorClient, Role};
use saga_core::time::{minutes, seconds};
use saga_core::{CodecError, Engine, PayloadCodec, PlainFailure, RunOutcome, Saga, continue_as_new, now, saga, sleep};

#[saga(version = 1, owner = "me")]
pub async fn countdown(cx: &mut Saga, left: u32, values: u32) -> Result<u32, PlainFailure> {
    for _ in 0..values {
        now(cx).await;
    }
    sleep(cx, minutes(1)).await;
    if left == 0 { Ok(7) } else { continue_as_new(cx, countdown(left - 1, 0)).await }
}

struct Reversed;

impl PayloadCodec for Reversed {
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError> {
        Ok(plain.iter().rev().copied().collect())
    }

    fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, CodecError> {
        self.encode(coded)
    }
}

#[tokio::test(start_paused = true)]
async fn turns_are_linked_and_a_long_journal_is_reported() {
    let store = virtual_store();
    let engine = Engine::builder(store.clone(), ()).saga::<countdown>().codec(Reversed).start().await.unwrap();
    let first = engine.start(countdown(2, 2_500)).key("a").await.unwrap();
    tokio::time::sleep(seconds(30)).await;
    assert_eq!(first.status().await.unwrap().why.unwrap(), "sleeps; its journal is 25% full");
    assert_eq!(first.outcome().await.unwrap(), RunOutcome::Completed(7));
    let last = engine.start(countdown(2, 2_500)).key("a").await.expect("a start can be repeated, also with a codec");
    let second = engine.inspect(first.id()).await.unwrap().next_turn.unwrap();
    let page = OperatorClient::new(store)
        .operator(saga_faults::person("anna", Role::Viewer))
        .run(second, false)
        .await
        .unwrap();
    assert_eq!(page.related(), [("previous turn", first.id()), ("next turn", last.id())]);
}
