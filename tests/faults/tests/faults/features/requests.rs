//! Requests and shown state across turns, races and cancellations, on every store.

use crate::harness::{on_all_stores, until_sent, with_one_worker};
use crate::steps::{Act, Failed, book};
use saga_core::{
    ClientError, Saga, Signal, answer_request, continue_as_new, first, publish_state, request, saga, signal,
};
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = u32)]
pub struct Add(u32);

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Enough;

#[saga(version = 1, owner = "me")]
pub async fn counter(cx: &mut Saga, sum: u32) -> Result<(), Failed> {
    let (Add(more), reply) = request::<Add>(cx).forever().await;
    publish_state::<u32>(cx, sum + more).await;
    answer_request(cx, reply, sum + more).await;
    continue_as_new(cx, counter(sum + more)).await
}

#[test]
fn answers_and_state_survive_turns_and_need_no_worker() {
    on_all_stores(async |store, remote| {
        let workers = store.workers(&remote, |engine| engine.saga::<counter>()).await;
        let run = store.client().start(counter(0)).await.unwrap();
        assert_eq!(run.published_state().await.unwrap(), None);
        assert_eq!(run.ask_once("first", Add(100)).await.unwrap(), 100);
        let (one, two, three) = tokio::join!(run.ask(Add(1)), run.ask(Add(1)), run.ask_once("other", Add(1)));
        let mut answers = [one.unwrap(), two.unwrap(), three.unwrap()];
        answers.sort_unstable();
        assert_eq!(answers, [101, 102, 103]);
        for worker in workers {
            worker.stop(Duration::from_secs(20)).await;
        }
        assert_eq!(run.ask_once("first", Add(100)).await.unwrap(), 100);
        assert_eq!(run.published_state().await.unwrap(), Some(103));
    });
}

#[test]
fn caller_gets_an_error_when_no_answer_will_come() {
    #[saga(version = 1, owner = "me")]
    pub async fn responder(cx: &mut Saga) -> Result<(), Failed> {
        let won = first!(
            cx,
            {
                let (Add(_), reply) = request::<Add>(cx).forever().await;
                let _booked = book(cx, "slow").await.is_ok();
                Ok(Some(reply))
            },
            {
                signal::<Enough>(cx).forever().await;
                Ok::<_, Failed>(None)
            }
        )
        .await;
        if let Ok(Some(reply)) = won {
            answer_request(cx, reply, 1).await;
        }
        signal::<Enough>(cx).forever().await;
        Ok(())
    }
    with_one_worker(async |store, remote| {
        remote.script("book", &[Act::Hold]);
        let _worker = store.worker(&remote, |engine| engine.saga::<responder>()).await;
        let run = store.client().start(responder()).await.unwrap();
        let (lost, ()) = tokio::join!(run.ask(Add(1)), async {
            until_sent(&remote, "book", 1).await;
            run.send(Enough).await.unwrap();
        });
        assert!(matches!(lost, Err(ClientError::Unanswered { why, .. }) if why.contains("lost a race")), "{lost:?}");
        remote.release("book");
        run.send_once("unread", Add(1)).await.unwrap();
        assert_eq!(run.cancel("anna", "").await.unwrap(), saga_core::CancelResult::Accepted);
        let undone = run.ask_once("unread", Add(1)).await;
        assert!(matches!(undone, Err(ClientError::Unanswered { why, .. }) if why.contains("undone")), "{undone:?}");
    });
}
