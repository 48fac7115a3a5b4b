//! Endless sagas: signals, cancellations and repeated starts that race with the next turn.

use crate::harness::{on_all_stores, with_one_worker};
use crate::steps::{Failed, book};
use saga_core::decide::State;
use saga_core::store::{Page, RunFilter};
use saga_core::{CancelResult, RunOutcome, Saga, Signal, continue_as_new, saga, signal};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Email(Option<u32>);

#[saga(version = 1, owner = "me", keeps(book))]
pub async fn mailbox(cx: &mut Saga, read: Vec<u32>) -> Result<Vec<u32>, Failed> {
    book(cx, "turn").await?;
    let Email(Some(number)) = signal::<Email>(cx).forever().await else { return Ok(read) };
    continue_as_new(cx, mailbox([read, vec![number]].concat())).await
}

mod second {
    use super::*;

    #[saga(version = 2, owner = "me")]
    pub async fn mailbox(cx: &mut Saga, read: Vec<u32>) -> Result<Vec<u32>, Failed> {
        book(cx, "last").await?;
        let Email(last) = signal::<Email>(cx).forever().await;
        Ok(read.into_iter().chain(last).collect())
    }
}

#[test]
fn signals_arrive_once_and_in_order_across_turns() {
    on_all_stores(async |store, remote| {
        let (client, key) = (store.client(), "k".repeat(255));
        let start = async |read| client.start(mailbox(read)).tenant("t").key(&key).await;
        let run = start(vec![]).await.unwrap();
        let send = async |numbers: std::ops::Range<u32>| {
            for number in numbers {
                run.send_once(&number.to_string(), Email(Some(number))).await.unwrap();
            }
        };
        send(0..5).await;
        let _workers = store.workers(&remote, |engine| engine.saga::<mailbox>()).await;
        let (outcome, ()) = tokio::join!(run.outcome(), async {
            send(3..20).await;
            wait_until!(remote.made("book") == 21);
            send(0..20).await;
            start(vec![9]).await.unwrap_err();
            start(vec![]).await.unwrap().send(Email(None)).await.unwrap();
        });
        assert_eq!(outcome.unwrap(), RunOutcome::Completed((0..20).collect()));
        let turns = client.store().list(RunFilter::default(), Page::first(99)).await.unwrap();
        assert_eq!(turns.iter().filter(|turn| turn.state == State::Completed && turn.length <= 8).count(), 21);
    });
}

#[test]
fn next_turn_uses_newest_version_and_is_cancelled_alone() {
    with_one_worker(async |store, remote| {
        let _worker = store.worker(&remote, |engine| engine.saga::<mailbox>().saga::<second::mailbox>()).await;
        let client = store.client();
        let first = client.start(mailbox(vec![])).await.unwrap();
        first.send(Email(Some(1))).await.unwrap();
        wait_until!(remote.made("book") == 2);
        let by_id = client.run::<second::mailbox>(first.id()).await.unwrap();
        assert_eq!(by_id.status().await.unwrap().version, 2);
        assert_eq!(by_id.cancel("anna", "").await.unwrap(), CancelResult::Accepted);
        assert!(matches!(first.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        assert_eq!((remote.standing("book"), remote.left(first.id())), (1, 1));
    });
}
